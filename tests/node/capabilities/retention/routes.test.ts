// Retention over HTTP: rules, requests to forget, and what readers and workers then see.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { filesWith } from '../../../unpacked.ts'
import { startNode, startNodes, type TestNode, turnsUntil } from '../../harness.ts'
import {
  changeRule,
  forget,
  idsIn,
  MINUTE_MS,
  pass,
  publish,
  purge,
  rulesOf,
  send,
  setRules,
  untilIdsExpired,
  useNewestFormat,
} from './tools.ts'

const HOUR_MS = 3_600_000

describe('forgotten on request', () => {
  let node: TestNode
  beforeEach(async () => {
    node = await startNode()
    await useNewestFormat([node])
    await publish(node, 'customers.1', 'a', 'b')
    await publish(node, 'customers.2', 'c')
  })

  test('a single event', async () => {
    const ids = [
      { topic: 'customers.1', event_id: 'a' },
      { topic: 'customers.1', event_id: 'x' },
    ]
    const answer = await forget(node, { ids })

    expect(answer.body).toEqual({
      results: [
        { ...ids[0], position: 1 },
        { ...ids[1], position: null },
      ],
    })
    expect((await forget(node, { ids })).body).toEqual(answer.body)
    expect(await idsIn(node)).toEqual(['b', 'c'])
    expect(await node.request('/events/customers.1/a')).toMatchObject({
      status: 410,
      body: { code: 'event_forgotten' },
    })
    const again = await publish(node, 'customers.1', 'a')
    expect(again.body.results).toMatchObject([{ outcome: 'duplicate', position: 1 }])
    expect(again.text).not.toContain('conflict')
  })

  test('all events of a topic, but not those that come later', async () => {
    expect((await forget(node, { topic: 'customers.1' })).body).toEqual({
      topic: 'customers.1',
      forgotten_to: 3,
    })
    await publish(node, 'customers.1', 'd')

    expect(await idsIn(node)).toEqual(['c', 'd'])
    expect(await idsIn(node, '?topic=customers.1&order=desc')).toEqual(['d'])
  })

  test('the content leaves the disk, and the node stays whole', async () => {
    const { digest } = node.machine.stats()
    await forget(node, { ids: [{ topic: 'customers.1', event_id: 'a' }] })
    await forget(node, { topic: 'customers.2' })
    await purge(node)

    expect(await node.machine.maintenance.scrub()).toBe(true)
    expect(node.machine.stats().digest).toBe(digest)
    const { data } = await node.machine.readChunk(node.machine.offer(), 0, 1_000_000)
    expect(String(data)).toContain('about b')
    expect(String(data)).not.toContain('about a')
    expect(String(data)).not.toContain('about c')
  })

  test('a worker does not get it, also if it was about to', async () => {
    const consume = async () => {
      const asked = { topic: 'customers.1', max: 1 }
      return (await send(node, 'POST', '/queue/consume', asked)).body.messages
    }
    const [first] = await consume()
    expect(first.id).toBe('a')
    await publish(node, 'customers.1', 'd')
    await forget(node, { ids: [{ topic: 'customers.1', event_id: 'b' }] })

    expect(await consume()).toMatchObject([{ id: 'd' }])
    const { body } = await node.request('/queue/groups?topic=customers.1')
    expect(body.groups).toMatchObject([{ waiting: 0, held: 2 }])
  })

  test('a reader that continues hears that it has missed something', async () => {
    await forget(node, { topic: 'customers.**' })

    const at = async (query: string) => (await node.request(`/events${query}`)).body
    expect(await at('?after=1')).toEqual({ events: [], next: null, forgotten_to: 3 })
    expect(await at('?after=1&topic=orders')).toEqual({ events: [], next: null })
    expect(await at('?after=3')).toEqual({ events: [], next: null })
    expect(await at('')).toEqual({ events: [], next: null })
  })
})

describe('by rules', () => {
  test('events that are too old go on all nodes, and nothing else', async () => {
    const nodes = await startNodes(3)
    const [n1, n2] = nodes as [TestNode, TestNode]
    await useNewestFormat(nodes)
    await publish(n1, 'logs.a', '1')
    await pass(nodes, HOUR_MS)
    await publish(n2, 'logs.b', '2')
    await publish(n2, 'orders', '3')
    const set = await setRules(n2, { topic: 'logs.**', max_age_sec: 5_400 })
    expect(set.body).toEqual({ rules: [{ topic: 'logs.**', max_age_sec: 5_400, forgotten_to: 0 }] })

    await pass(nodes, MINUTE_MS)
    for (const node of nodes) expect(await idsIn(node)).toEqual(['1', '2', '3'])
    await pass(nodes, HOUR_MS / 2)
    for (const node of nodes) expect(await idsIn(node)).toEqual(['2', '3'])
    await pass(nodes, HOUR_MS)
    for (const node of nodes) expect(await idsIn(node)).toEqual(['3'])
  })

  test('the oldest events go if there are too many bytes', async () => {
    const node = await startNode()
    await useNewestFormat([node])
    const text = 'x'.repeat(400_000)
    for (const event_id of ['1', '2', '3', '4'])
      await node.publish({ topic: 'big', event_id, payload: { text } })
    const rule = { topic: 'big', max_bytes: 1_048_576 }
    const dry = await send(node, 'PUT', '/retention?dry_run=1', { rules: [rule] })
    expect(dry.body.rules).toMatchObject([{ would_forget: { to: 2, events: 2, more: false } }])
    expect((await node.request('/retention')).body).toEqual({ rules: [] })

    await setRules(node, rule)
    await pass([node], MINUTE_MS)
    expect(await idsIn(node)).toEqual(['3', '4'])
    const [shown] = (await node.request('/retention')).body.rules
    expect(shown).toMatchObject({ ...rule, forgotten_to: 2, purged_to: 0 })
    expect(shown.kept_bytes).toBeGreaterThan(800_000)
    expect(shown.kept_bytes).toBeLessThan(801_000)
  })

  test('ids go later than their events, and are new again', async () => {
    const node = await startNode()
    await useNewestFormat([node])
    await publish(node, 'logs', '1', '2')
    await setRules(node, { topic: 'logs', max_age_sec: 60, max_id_age_sec: 3_600 })
    const read = async () => (await node.request('/events/logs/1')).status
    await pass([node], 2 * MINUTE_MS)
    expect(await read()).toBe(410)
    expect((await publish(node, 'logs', '1')).body.results[0].outcome).toBe('duplicate')

    await pass([node], HOUR_MS)
    expect(await read()).toBe(404)
    const [rule] = (await node.request('/retention')).body.rules
    expect(rule).toMatchObject({ max_id_age_sec: 3_600, forgotten_to: 2, ids_forgotten_to: 2 })
    const again = await publish(node, 'logs', '1')
    expect(again.body.results).toMatchObject([{ outcome: 'accepted', position: 3 }])
  })

  test('a new rule lets no id expire in its first two seconds', async () => {
    const node = await startNode()
    await useNewestFormat([node])
    await publish(node, 'logs', '1')
    await pass([node], 2 * MINUTE_MS)
    await setRules(node, { topic: 'logs', max_age_sec: 60, max_id_age_sec: 60 })
    for (let steps = 0; (await rulesOf(node))[0].forgotten_to === 0; steps++) {
      expect(steps).toBeLessThan(30)
      await pass([node], 400)
    }

    await pass([node], 1_500)
    expect(await rulesOf(node)).toMatchObject([{ ids_forgotten_to: 0 }])
    await pass([node], 1_000)
    expect(await rulesOf(node)).toMatchObject([{ ids_forgotten_to: 1 }])
  })

  test('forgotten events stay forgotten without the rule', async () => {
    const node = await startNode()
    await useNewestFormat([node])
    await publish(node, 'logs', '1')
    await setRules(node, { topic: '**', max_age_sec: 60 })
    await pass([node], 2 * MINUTE_MS)
    expect(await idsIn(node)).toEqual([])
    await publish(node, 'logs', '2')

    expect((await setRules(node)).body).toEqual({ rules: [] })
    await pass([node], 2 * MINUTE_MS)
    expect(await idsIn(node)).toEqual(['2'])
  })
})

test.each([
  ['rules.0', [{ topic: 'a' }]],
  ['rules.0.max_age_sec', [{ topic: 'a', max_age_sec: 59 }]],
  ['rules.0.max_bytes', [{ topic: 'a', max_bytes: 1000 }]],
  ['rules.0', [{ topic: 'a', max_id_age_sec: 60 }]],
  ['rules.0.max_id_age_sec', [{ topic: 'a', max_age_sec: 90, max_id_age_sec: 60 }]],
  ['rules.0.topic', [{ topic: 'a.**.b', max_age_sec: 60 }]],
  ['rules.0.max_age', [{ topic: 'a', max_age: 60 }]],
  [
    'rules.1.topic',
    [
      { topic: 'a', max_age_sec: 60 },
      { topic: 'a', max_age_sec: 90 },
    ],
  ],
])('a wrong rule is refused: %s', async (field, rules) => {
  const node = await startNode()

  expect(await setRules(node, ...rules)).toMatchObject({ status: 422, body: { field } })
})

test('POST /forget takes ids or a topic', async () => {
  const node = await startNode()
  const ids = [{ topic: 'a', event_id: '1' }]

  for (const body of [{}, { ids, topic: 'a' }, { ids: [] }])
    expect(await forget(node, body)).toMatchObject({ status: 422, body: { field: 'ids' } })
})

test('erasures at the same time get their own results, and a repeated one is not logged again', async () => {
  const node = await startNode()
  await useNewestFormat([node])
  await publish(node, 'mails', 'a', 'b', 'c', 'd')
  const erase = (...ids: string[]) =>
    forget(node, { ids: ids.map((event_id) => ({ topic: 'mails', event_id })) })

  const replies = await Promise.all([erase('c'), erase('x', 'a'), erase('a', 'b')])
  const { erasures } = node.machine
  await erase('a', 'c')

  const positions = replies.map(({ body }) =>
    body.results.map(({ position }: { position: number }) => position),
  )
  expect(positions).toEqual([[3], [null, 1], [1, 2]])
  expect([await idsIn(node), node.machine.erasures]).toEqual([['d'], erasures])
})

test('1,000 ids with long topics become erasures that each fit the smallest frame', async () => {
  const node = await startNode()
  await useNewestFormat([node])
  const topic = 't'.repeat(255)
  const ids = Array.from({ length: 1_000 }, (_, id) => ({ topic, event_id: String(id) }))
  await node.publish(ids.map((id) => ({ ...id, payload: {} })))

  const { status } = await forget(node, { ids })

  expect([status, await idsIn(node), node.machine.erasures]).toEqual([200, [], 3])
})

test('the ordering key of a message that was done leaves the files after a rule has forgotten it', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'sekali-key-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const node = await startNode({ directory })
  const hasKey = () => filesWith(directory, 'SECRET').length > 0
  await useNewestFormat([node])
  await send(node, 'PUT', '/queue/groups', { topic: 'people', order: 'source' })
  await node.publish({ topic: 'people', event_id: 'a', source: 'SECRET', payload: {} })
  const { token } = (await send(node, 'POST', '/queue/consume', { topic: 'people' })).body
  await node.machine.recorded((await node.machine.checkpoint())!.index)
  await send(node, 'POST', '/queue/ack', { topic: 'people', token })
  expect(node.machine.maintenance.expungeImages()).toBe(false)
  await changeRule(node, { topic: 'people', max_age_sec: 60 })
  const isForgotten = async () => {
    await pass([node], MINUTE_MS)
    return (await idsIn(node)).length === 0
  }
  await expect.poll(isForgotten, { timeout: 30_000 }).toBe(true)
  await purge(node)
  expect(hasKey()).toBe(true)
  await publish(node, 'other', 'b')

  expect(node.machine.maintenance.expungeImages()).toBe(true)
  await purge(node)

  expect(hasKey()).toBe(false)
})

test('the reason of a dead letter leaves the files with its event', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'sekali-reason-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const node = await startNode({ directory })
  const hasReason = () => filesWith(directory, 'SECRET').length > 0
  await useNewestFormat([node])
  await publish(node, 'people', 'a')
  const { token } = (await send(node, 'POST', '/queue/consume', { topic: 'people' })).body
  await send(node, 'POST', '/queue/nack', {
    topic: 'people',
    token,
    positions: [1],
    mode: 'dead',
    reason: 'SECRET',
  })
  await node.machine.recorded((await node.machine.checkpoint())!.index)
  expect(hasReason()).toBe(true)

  await forget(node, { topic: 'people' })

  const isPurged = async () => {
    await pass([node], MINUTE_MS)
    await purge(node)
    return !hasReason()
  }
  await expect.poll(isPurged, { timeout: 30_000 }).toBe(true)
})

test.each(['logs.web', 'logs.*'])(
  'the watermark of a rule for %s stays at its last event, so a reader that has it is not warned',
  async (topic) => {
    const node = await startNode()
    await useNewestFormat([node])
    await node.publish(['logs.web', 'orders'].map((topic) => ({ topic, event_id: '1' })))
    await publish(node, 'orders', '2', '3')
    await setRules(node, { topic, max_age_sec: 60, max_id_age_sec: 60 })

    await untilIdsExpired(node, 1)

    expect(await rulesOf(node)).toMatchObject([{ forgotten_to: 1, ids_forgotten_to: 1 }])
    const { body } = await node.request(`/events?topic=${topic}&after=1`)
    expect(body).toEqual({ events: [], next: null })
    await publish(node, 'logs.web', '2')
    await untilIdsExpired(node, 5)
    expect(await rulesOf(node)).toMatchObject([{ forgotten_to: 5, ids_forgotten_to: 5 }])
  },
)

test('a preview of many rules ends at its deadline, and says that there may be more', async () => {
  const node = await startNode()
  await useNewestFormat([node])
  await publish(node, 'a', '1')
  const survey = node.machine.survey.bind(node.machine)
  const searches = vi.spyOn(node.machine, 'survey').mockImplementation(() => {
    node.clock.advance(3_000)
    return survey()
  })
  const rules = ['a', 'b', 'c', 'd'].map((topic) => ({ topic, max_age_sec: 60 }))

  const { body } = await send(node, 'PUT', '/retention?dry_run=1', { rules })

  expect(body.rules.map(({ would_forget }) => would_forget.more)).toEqual([
    false,
    false,
    true,
    true,
  ])
  expect(searches).toHaveBeenCalledTimes(2)
})

test('exceptions with more than 250,000 levels together are refused', async () => {
  const node = await startNode()
  const except = Array.from({ length: 32 }, (_, one) => `${'a.'.repeat(99)}${one}`)
  const rules = Array.from({ length: 79 }, (_, rule) => ({
    topic: `${rule}.**`,
    max_age_sec: 60,
    except,
  }))

  expect((await setRules(node, ...rules)).body.limit.name).toBe('exceptionLevelsMax')
})

test.each([{ topic: 't' }, { ids: [{ topic: 't', event_id: 'a' }] }])(
  'the erasure of %j is written at once on each node, and before the response',
  async (request) => {
    const nodes = await startNodes(2)
    await useNewestFormat(nodes)
    await publish(nodes[0]!, 't', 'a')
    const written = Promise.withResolvers<void>()
    const writers = new Set()
    for (const node of nodes) {
      vi.spyOn(node.machine, 'flush').mockImplementation(() => {
        writers.add(node)
        return written.promise
      })
    }
    const responded = vi.fn()

    const response = forget(nodes[0]!, request).then(responded)
    await turnsUntil(() => writers.size === 2)
    await nodes[0]!.request('/stats')
    expect(responded).not.toHaveBeenCalled()

    written.resolve()
    await response
  },
)
