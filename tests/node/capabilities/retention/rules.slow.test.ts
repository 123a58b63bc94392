// Rules beside each other: exceptions, warnings, changes of one rule, and sizes (rule 11).

import { beforeEach, describe, expect, test } from 'vitest'
import { startNode, startNodes, type TestNode } from '../../harness.ts'
import {
  changeRule,
  forget,
  idsIn,
  MINUTE_MS,
  pass,
  publish,
  purge,
  rulesOf,
  setRules,
  useNewestFormat,
} from './tools.ts'

const MIB = 1024 * 1024
const TEN_YEARS_SEC = 3_650 * 86_400

let node: TestNode

beforeEach(async () => {
  node = await startNode()
  await useNewestFormat([node])
})

describe('a short rule for all topics, and a long one for audit', () => {
  beforeEach(async () => {
    await publish(node, 'audit.logins', 'audit')
    await publish(node, 'clicks', 'click')
    await changeRule(node, { topic: 'audit.**', max_age_sec: TEN_YEARS_SEC })
  })

  test('both apply where they overlap in part; the preview, the response and the list say so', async () => {
    const all = { topic: '*.logins', max_age_sec: 60 }
    const preview = await changeRule(node, all, '?dry_run=1')
    expect(await rulesOf(node)).toHaveLength(1)
    const response = await changeRule(node, all)
    await pass([node], 2 * MINUTE_MS)

    for (const { body } of [preview, response])
      expect(body).toMatchObject({ before: null, after: { overrides: ['audit.**'] } })
    expect(await idsIn(node)).toEqual(['click'])
    expect((await rulesOf(node))[1]).toMatchObject({
      overridden_by: ['*.logins'],
      kept_bytes: 0,
    })
  })

  test('an exception keeps the audit, also after the purge and a list from an old program', async () => {
    const { body } = await changeRule(node, {
      topic: '**',
      max_age_sec: 60,
      max_id_age_sec: 60,
      add_except: ['audit.**'],
    })
    await setRules(node, { topic: '**', max_age_sec: 61, max_id_age_sec: 61 })
    await pass([node], 2 * MINUTE_MS)
    await purge(node)

    expect(body.after.overrides).toBeUndefined()
    expect(await idsIn(node)).toEqual(['audit'])
    expect(await idsIn(node, '?topic=audit.logins')).toEqual(['audit'])
    expect((await publish(node, 'audit.logins', 'audit')).body.duplicates).toBe(1)
  })

  test('an exception brings nothing back, and its end deletes only by the limits of the rule', async () => {
    await changeRule(node, { topic: 'audit.**', remove: true })
    await changeRule(node, { topic: '**', max_age_sec: 60 })
    await pass([node], 2 * MINUTE_MS)
    await changeRule(node, { topic: '**', add_except: ['audit.**'] })
    await publish(node, 'audit.logins', 'second')
    await publish(node, 'clicks', 'later')
    await pass([node], 2 * MINUTE_MS)
    await changeRule(node, { topic: '**', max_age_sec: TEN_YEARS_SEC, remove_except: ['audit.**'] })
    await pass([node], MINUTE_MS)

    expect(await idsIn(node)).toEqual(['second'])
  })
})

test.each([
  [{ topic: 'logs.**', max_age_sec: 60, add_except: ['audit.**'] }, 'matches no topic of logs.**'],
  [{ topic: 'logs.**', max_age_sec: 60, add_except: ['**'] }, 'matches every topic of logs.**'],
  [{ topic: 'logs.**' }, 'needs max_age_sec or max_bytes'],
  [{ topic: 'people', max_age_sec: null }, 'needs max_age_sec or max_bytes'],
  [{ topic: 'people', max_age_sec: 9_000 }, 'must not be less than max_age_sec'],
  [{ topic: 'people', remove: true, max_age_sec: 60 }, 'cannot stand beside limits'],
])('%j is refused, and changes nothing', async (change, detail) => {
  await changeRule(node, { topic: 'people', max_age_sec: 600, max_id_age_sec: 900 })
  const before = await rulesOf(node)

  for (const query of ['?dry_run=1', '']) {
    const { body } = await changeRule(node, change, query)
    expect(body).toMatchObject({ status: 422, detail: expect.stringContaining(detail) })
  }
  expect(await rulesOf(node)).toEqual(before)
})

test('changes at the same time, at three nodes, all stay', async () => {
  const nodes = await startNodes(3)
  await changeRule(nodes[0]!, { topic: 'a', max_age_sec: 600 })
  const changes = [
    ...['b', 'c', 'd'].map((topic) => ({ topic, max_age_sec: 60 })),
    { topic: 'a', max_bytes: MIB },
    { topic: 'a', max_id_age_sec: 900 },
  ]

  await Promise.all(changes.map((change, place) => changeRule(nodes[place % 3]!, change)))

  expect(await rulesOf(nodes[0]!)).toMatchObject([
    { topic: 'a', max_age_sec: 600, max_bytes: MIB, max_id_age_sec: 900 },
    ...changes.slice(0, 3),
  ])
})

describe('a size limit counts only what is kept', () => {
  const logs = Array.from({ length: 30 }, (_, place) => ({
    topic: 'logs.app',
    event_id: `${place}`,
  }))
  const FORGETS = {
    'a rule that is set with it': () => changeRule(node, { topic: 'logs.**', max_bytes: MIB }),
    'a rule by age': async () => {
      await pass([node], 2 * MINUTE_MS)
      await changeRule(node, { topic: 'logs.*', max_age_sec: 60 })
    },
    'an erased topic': () => forget(node, { topic: 'logs.app' }),
    'an erased pattern, purged': () => forget(node, { topic: '*.app' }).then(() => purge(node)),
    'single events': () => forget(node, { ids: logs.slice(5) }),
    'single events, purged': () => forget(node, { ids: logs.slice(5) }).then(() => purge(node)),
  }

  test.each(Object.entries(FORGETS))('beside %s', async (_, act) => {
    await publish(node, 'orders', 'order')
    for (const id of logs) await node.publish({ ...id, payload: { text: 'x'.repeat(100_000) } })
    await act()
    await changeRule(node, { topic: '**', max_bytes: 2 * MIB })
    await pass([node], MINUTE_MS)

    const kept = await idsIn(node)
    const [{ kept_bytes }] = await rulesOf(node)
    expect(kept[0]).toBe('order')
    expect(Math.round(kept_bytes / 100_000)).toBe(kept.length - 1)
  })

  test('and takes as many kept bytes as it must, although forgotten ones lie before them', async () => {
    for (const id of logs) await node.publish({ ...id, payload: { text: 'x'.repeat(100_000) } })
    await forget(node, { ids: logs.slice(0, 15) })

    const { body } = await changeRule(node, { topic: '**', max_bytes: MIB }, '?dry_run=1')

    expect(body.after.would_forget).toMatchObject({ to: 20, events: 5 })
  })
})

test('of two sizes that only overlap, the smaller comes first', async () => {
  await publish(node, 'shop.eu.orders', 'order')
  for (let id = 0; id < 30; id += 1)
    await node.publish({
      topic: 'shop.eu.debug',
      event_id: `${id}`,
      payload: { text: 'x'.repeat(100_000) },
    })

  await setRules(
    node,
    { topic: 'shop.eu.**', max_bytes: 2 * MIB },
    { topic: '*.*.debug', max_bytes: MIB },
  )
  await pass([node], MINUTE_MS)

  expect(await idsIn(node, '?limit=2')).toEqual(['order', '20'])
})
