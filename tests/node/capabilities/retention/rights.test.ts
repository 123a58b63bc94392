// The right `forget` with patterns: a client deletes within them, and neither changes nor learns
// anything outside.

import { describe, expect, test } from 'vitest'
import { RETENTION_RULES_MAX } from '../../../../client/contract/api/retention.ts'
import { admit } from '../../front/access/clients.ts'
import { type NodeOptions, startNode, turnsUntil } from '../../harness.ts'
import { purge, useNewestFormat } from './tools.ts'

const RIGHTS = {
  admin: { publish: ['**'], read: ['**'], sources: ['**'], may: ['observe', 'forget'] },
  accounts: { forget: ['customers.**', 'leads.*'] },
  both: { forget: ['customers.**'], may: ['forget'] },
}

async function start(options?: NodeOptions) {
  const node = await startNode(options)
  await useNewestFormat([node])
  const clients = admit(node, RIGHTS)
  const { admin } = clients
  for (const type of ['customers.1', 'payments']) {
    await admin('POST /publish', { topic: type, event_id: 'plain' })
    const event = { specversion: '1.0', source: '/shop', id: type, type }
    await admin('POST /publish', event, 'application/cloudevents+json')
  }
  const kept = async () => (await admin('GET /events')).body.events.map(({ position }) => position)
  const rules = async () =>
    (await admin('GET /retention')).body.rules.map((one) => `${one.topic} ${one.max_age_sec}`)
  expect(await kept()).toEqual([1, 2, 3, 4])
  return { node, ...clients, kept, rules }
}

const rule = (topic: string, max_age_sec = 3_600) => ({ topic, max_age_sec })
const cloudEvents = (...ids: string[]) => ({ ids: ids.map((id) => ({ source: '/shop', id })) })
const positionsIn = ({ body }) => body.results.map(({ position }) => position)

describe('an erasure', () => {
  test('has a preview, which names no topic below that the client may neither forget nor read', async () => {
    const { admin, accounts } = await start()
    for (const topic of ['leads.1', 'leads.1.notes', 'customers.1.orders'])
      await admin('POST /publish', { topic, event_id: 'a' })
    const preview = async (topic: string) =>
      (await accounts(`GET /forget/preview?topic=${topic}`)).body

    expect(await preview('payments')).toMatchObject({ code: 'forbidden' })
    expect(await preview('leads.1')).toEqual({
      topics: [{ topic: 'leads.1', events: 1 }],
      below: [],
      next: null,
    })
    expect((await preview('customers.1')).below).toEqual([
      { topic: 'customers.1.orders', events: 1 },
    ])
  })

  test('by position neither erases nor shows an event of another topic', async () => {
    const { admin, accounts, kept } = await start()
    const ids = [1, 3].map((position) => ({ topic: 'customers.1', event_id: 'plain', position }))

    expect(positionsIn(await accounts('POST /forget', { ids }))).toEqual([1, null])
    expect(await kept()).toEqual([2, 3, 4])
    await admin('POST /forget', { topic: 'payments' })
    expect(positionsIn(await accounts('POST /forget', { ids }))).toEqual([1, null])
  })

  test('of a topic or pattern must lie within one pattern of the right', async () => {
    const { accounts, kept } = await start()

    for (const topic of ['**', 'payments', '*.1', 'leads.**', 'customersX']) {
      const { body } = await accounts('POST /forget', { topic })
      expect(body).toMatchObject({ code: 'forbidden', field: 'topic' })
    }
    expect(await kept()).toEqual([1, 2, 3, 4])

    expect((await accounts('POST /forget', { topic: 'customers.*' })).status).toBe(200)
    expect(await kept()).toEqual([3, 4])
  })

  test('of ids fails whole for one foreign topic, whether or not that has the event', async () => {
    const { accounts, kept } = await start()
    const own = { topic: 'customers.1', event_id: 'plain' }
    const withForeign = (event_id: string) =>
      accounts('POST /forget', { ids: [own, { topic: 'payments', event_id }] })

    const { body } = await withForeign('plain')
    expect(body).toMatchObject({ code: 'forbidden', index: 1 })
    expect((await withForeign('none')).body).toEqual(body)
    expect(await kept()).toEqual([1, 2, 3, 4])

    expect(positionsIn(await accounts('POST /forget', { ids: [own] }))).toEqual([1])
    expect(await kept()).toEqual([2, 3, 4])
  })

  test('takes a foreign CloudEvent for one that never came, also when it is erased', async () => {
    const { node, admin, accounts, kept } = await start()
    const erase = async () =>
      positionsIn(await accounts('POST /forget', cloudEvents('payments', 'customers.1', 'none')))

    expect(await erase()).toEqual([null, 2, null])
    expect(await kept()).toEqual([1, 3, 4])

    await admin('POST /forget', cloudEvents('payments'))
    expect(await erase()).toEqual([null, 2, null])
    await purge(node)
    expect(await erase()).toEqual([null, 2, null])
  })

  test('that shares an entry with those of others keeps its own right', async () => {
    const { node, admin, accounts, kept } = await start()
    node.sequencer.stall()
    const first = admin('POST /forget', { ids: [{ topic: 'payments', event_id: 'plain' }] })
    await turnsUntil(() => node.sequencer.pending > 0)

    const wide = admin('POST /forget', cloudEvents('customers.1'))
    const narrow = accounts('POST /forget', cloudEvents('payments', 'customers.1'))
    let turns = 0
    await turnsUntil(() => ++turns > 50)
    node.sequencer.heal()

    expect((await Promise.all([first, wide, narrow])).map(positionsIn)).toEqual([
      [3],
      [2],
      [null, 2],
    ])
    expect(await kept()).toEqual([1, 4])
  })

  test('with the role covers all topics, whatever patterns stand beside it', async () => {
    const { both, kept } = await start()

    expect(positionsIn(await both('POST /forget', cloudEvents('payments')))).toEqual([4])
    await both('POST /forget', { topic: '**' })

    expect(await kept()).toEqual([])
  })
})

describe.each(['', '?dry_run=1'])('a rule outside the right is refused%s', (query) => {
  test.each([
    rule('payments', 60),
    { ...rule('**'), add_except: ['payments'] },
    { topic: 'payments', remove: true },
    { topic: 'unruled', remove: true },
  ])('as the change %j', async (change) => {
    const { admin, accounts, rules } = await start()
    await admin('POST /retention/change', rule('payments'))

    expect((await accounts(`POST /retention/change${query}`, change)).status).toBe(403)

    expect(await rules()).toEqual(['payments 3600'])
  })

  test('in a list', async () => {
    const { accounts, rules } = await start()

    const list = { rules: [rule('customers.**'), rule('payments')] }
    const { body } = await accounts(`PUT /retention${query}`, list)

    expect(body).toMatchObject({ code: 'forbidden', index: 1 })
    expect(await rules()).toEqual([])
  })
})

describe('rules within the right', () => {
  test('can be set and removed one by one', async () => {
    const { accounts, rules } = await start()

    await accounts('POST /retention/change', rule('customers.*'))
    expect(await rules()).toEqual(['customers.* 3600'])
    await accounts('POST /retention/change', { topic: 'customers.*', remove: true })
    expect(await rules()).toEqual([])
  })

  test('are all that a list replaces and shows', async () => {
    const { admin, accounts, rules } = await start()
    const wide = { ...rule('*.old', 7_200), except: ['leads.old'] }
    await admin('PUT /retention', { rules: [wide, rule('payments'), rule('leads.1')] })
    const [wideBefore] = (await admin('GET /retention')).body.rules
    const list = { rules: [rule('customers.**', 600)] }
    const shown = [{ topic: 'customers.**', overrides: ['*.old'] }]

    expect((await accounts('PUT /retention?dry_run=1', list)).body.rules).toMatchObject(shown)
    expect((await accounts('PUT /retention', list)).body.rules).toMatchObject(shown)
    expect(await rules()).toEqual(['*.old 7200', 'customers.** 600', 'payments 3600'])

    expect((await accounts('PUT /retention', { rules: [] })).body).toEqual({ rules: [] })
    expect(await rules()).toEqual(['*.old 7200', 'payments 3600'])
    expect((await admin('GET /retention')).body.rules[0]).toEqual(wideBefore)
  })

  test('a list undoes no change that its node has yet to apply', async () => {
    const { node, admin, accounts, rules } = await start()
    await admin('PUT /retention', { rules: [rule('audit'), rule('logs')] })
    node.sequencer.stall()

    const wide = admin('PUT /retention', { rules: [rule('audit', 7_200), rule('payments')] })
    await turnsUntil(() => node.sequencer.pending === 1)
    const narrow = accounts('PUT /retention', { rules: [rule('customers.**')] })
    await turnsUntil(() => node.sequencer.pending === 2)
    node.sequencer.heal()
    await Promise.all([wide, narrow])

    expect(await rules()).toEqual(['audit 7200', 'customers.** 3600', 'payments 3600'])
  })

  test('a list counts the rules of others towards the limit', async () => {
    const { node, accounts } = await start()
    const others = Array.from({ length: RETENTION_RULES_MAX - 1 }, (_, number) => ({
      topic: `other.${number}`,
      maxAgeSec: 3_600,
    }))
    await node.backend.request([['retention', { type: 'set', rules: others }]], 1e12)
    const put = (...topics: string[]) =>
      accounts('PUT /retention', { rules: topics.map((topic) => rule(topic)) })

    expect((await put('leads.1', 'leads.2')).body).toMatchObject({ status: 422, field: 'rules' })
    expect((await put('leads.1')).status).toBe(200)
    expect((await put('leads.2')).status).toBe(200)
  })

  test('under log format 10, a list of rules waits for the upgrade', async () => {
    const { admin, accounts, rules } = await start({ logFormatMax: 10 })
    await admin('PUT /retention', { rules: [rule('payments')] })

    expect((await accounts('PUT /retention', { rules: [] })).body).toMatchObject({
      code: 'upgrading',
    })

    expect(await rules()).toEqual(['payments 3600'])
  })
})
