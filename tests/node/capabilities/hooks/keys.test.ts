// An event that is sent again has its old key. A new node stands for a restore that has lost the event.

import { createHmac } from 'node:crypto'
import { expect, test } from 'vitest'
import { KEYS_LOG_FORMAT } from '../../../../node/machine/formats/log-format.ts'
import { startNode, startNodes, type TestNode, turnsUntil } from '../../harness.ts'
import { send } from '../retention/tools.ts'
import { hooksOf, SECRET } from './inbox.ts'

/** `attempt` is 0 for the first delivery. */
type Sender = (node: TestNode, attempt: number) => Promise<unknown>

const BY_ID = { token_header: 'x-token', id_field: 'id' }
const BY_HEADER = { token_header: 'x-token', id_header: 'x-id' }
const ORDER = { topic: 'orders', event_id: 'o-1', source: 'shop', payload: { n: 1 } }

async function nodeAt(hour: number, hook: object = BY_ID): Promise<TestNode> {
  const node = await startNode({ hooks: hooksOf(hook) })
  node.clock.advance(hour * 3_600_000)
  node.replica.moved()
  return node
}

async function deliver(
  node: TestNode,
  body: object | string,
  headers = {},
  query = '',
): Promise<void> {
  const { status, text } = await node.request(`/hooks/a${query}`, {
    method: 'POST',
    headers: { 'x-token': SECRET, 'x-id': 'd-1', ...headers },
    body: typeof body === 'string' ? body : JSON.stringify(body),
  })
  expect(status, text).toBe(200)
}

async function keysIn(node: TestNode): Promise<string[]> {
  const { body } = await send(node, 'POST', '/queue/consume', { topic: '**', max: 100 })
  return body.messages.map(({ key }: { key: string }) => key)
}

async function copy(from: TestNode, to: TestNode): Promise<void> {
  const { events } = (await from.request('/events')).body
  for (const { position: _, received_at: __, cloudevent, ...event } of events) {
    const { status, text } = await (cloudevent
      ? to.publish(event.payload, 'application/cloudevents+json')
      : to.publish(event))
    expect(status, text).toBe(200)
  }
}

const stripe: Sender = (node, attempt) => {
  const body = JSON.stringify({ id: 'evt_1', type: 'invoice.paid', pending_webhooks: attempt })
  const time = Math.floor(node.clock.wallMs() / 1_000)
  const mac = createHmac('sha256', SECRET).update(`${time}.${body}`).digest('hex')
  return deliver(node, body, { 'stripe-signature': `t=${time},v1=${mac}` })
}

const SENDERS: [string, Sender, object?][] = [
  ['an event without a timestamp', (node) => node.publish(ORDER)],
  ['an event with one', (node) => node.publish({ ...ORDER, timestamp: '2020-01-01T00:00:00Z' })],
  ['a job with a delay', (node) => node.publish({ ...ORDER, delay_sec: 0 })],
  ['a job with a run_at', (node) => node.publish({ ...ORDER, run_at: '2020-01-01T00:00:00Z' })],
  [
    'a CloudEvent without a time',
    (node) =>
      node.publish(
        { specversion: '1.0', type: 'orders', source: '/shop', id: 'o-1' },
        'application/cloudevents+json',
      ),
  ],
  [
    'a log line',
    (node) =>
      node.request('/v1/lines?topic=app', {
        method: 'POST',
        headers: { 'content-type': 'text/plain' },
        body: 'time=2026-01-01T00:00:00Z level=error msg="no route" status=500\n',
      }),
  ],
  ['a webhook', (node) => deliver(node, { id: 1 })],
  ['a webhook of Stripe, whose retries differ', stripe, { kind: 'stripe' }],
  [
    'a webhook of GitLab, whose resend is redacted',
    (node, attempt) =>
      deliver(node, { attempt }, { 'x-gitlab-token': SECRET, 'idempotency-key': 'k' }),
    { kind: 'gitlab' },
  ],
  [
    'webhooks that differ in their query',
    async (node) => {
      for (const query of ['?a=1', '?a=2']) await deliver(node, {}, {}, query)
    },
  ],
  ['a form', (node) => deliver(node, 'a=1&b=2'), BY_HEADER],
  [
    'a webhook with a source_field',
    (node) => deliver(node, { id: 1, account: 'acme' }),
    { ...BY_ID, source_field: 'account' },
  ],
  [
    'webhooks that are grouped anew',
    (node, attempt) =>
      deliver(node, { events: [{ id: 1 }, { id: 2 }][attempt ? 'toReversed' : 'slice']() }),
    { ...BY_ID, split: 'events' },
  ],
  [
    'webhooks that share an id, and come in another order',
    async (node, attempt) => {
      for (const n of attempt ? [2, 1] : [1, 2]) await deliver(node, { id: 1, n })
    },
    { ...BY_ID, on_conflict: 'store' },
  ],
]

test.each(SENDERS)('the key survives a restore and an import: %s', async (_, sendTo, hook) => {
  const [first, restored, imported] = [
    await nodeAt(0, hook),
    await nodeAt(1, hook),
    await nodeAt(2, hook),
  ]

  await sendTo(first, 0)
  await sendTo(restored, 1)
  await copy(first, imported)

  const keys = await keysIn(first)
  expect(keys).not.toEqual([])
  expect(new Set(keys).size).toBe(keys.length)
  expect((await keysIn(restored)).sort()).toEqual(keys.toSorted())
  expect(await keysIn(imported)).toEqual(keys)
})

test('the keys without a timestamp never change with the release', async () => {
  const node = await nodeAt(0, { kind: 'stripe' })

  await node.publish(ORDER)
  await stripe(node, 0)
  await node.publish({ ...ORDER, event_id: 'o-2', run_at: '2020-01-01T00:00:00Z' })

  expect(await keysIn(node)).toEqual([
    '1c8a1b48ee617e1aea73154caf86b0b9',
    'cc2c9438dee2367e6cfa961e76574f33',
    '574421e3aba92eaf8b366cd1dfe32524',
  ])
})

test('an exported job without key_from keeps the key that omits its run_at', async () => {
  const [old, imported] = [await startNode({ logFormatMax: KEYS_LOG_FORMAT - 1 }), await nodeAt(1)]
  await old.publish({ ...ORDER, run_at: '2020-01-01T00:00:00Z' })

  await copy(old, imported)

  const keys = await keysIn(old)
  expect(keys).toHaveLength(1)
  expect(await keysIn(imported)).toEqual(keys)
})

test('events without a timestamp have different keys if they differ in anything', async () => {
  const changes = [
    {},
    { topic: 'order' },
    { event_id: 'o-2' },
    { source: 'a' },
    { payload: {} },
    { run_at: '2020-01-01T00:00:00Z' },
    { run_at: '2020-02-01T00:00:00Z' },
  ]
  const keys: string[] = []

  for (const change of changes) {
    const node = await nodeAt(0)
    await node.publish({ ...ORDER, ...change })
    keys.push(...(await keysIn(node)))
  }

  expect(new Set(keys).size).toBe(changes.length)
})

test('a redelivery of an imported webhook is a duplicate, whatever its source_field was', async () => {
  const first = await nodeAt(0, { ...BY_ID, source_field: 'account' })
  const imported = await nodeAt(1)
  await deliver(first, { id: 1, account: 'acme' })
  await copy(first, imported)

  await deliver(imported, { id: 1, account: 'acme' })

  expect((await imported.request('/stats')).body).toMatchObject({
    duplicate_dropped: 1,
    conflicts: 0,
  })
})

test('while the last release may return, keys are as it computes them, and an import waits', async () => {
  const node = await startNode({ logFormatMax: KEYS_LOG_FORMAT - 1 })

  await node.publish(ORDER)
  const imported = await node.publish({ ...ORDER, event_id: 'o-2', key_from: 'content' })

  expect(imported.body.code).toBe('upgrading')
  const { events } = (await node.request('/events')).body
  expect(events).toEqual([expect.not.objectContaining({ key_from: expect.anything() })])
})

test('a node with an empty disk learns the log format before it stores an event', async () => {
  const [first, node] = await startNodes(2, { onFirstCatchUp: () => {} })
  node.replica.pauseApply()
  // With an entry to apply, it cannot catch up.
  const op = { type: 'setUp', topic: 'a', group: 'g', after: 0, settings: {} }
  const written = first.backend.request([['queue', op]], Number.POSITIVE_INFINITY)
  await turnsUntil(() => first.backend.pending > 0)
  first.sequencer.heal()
  await written

  const published = node.publish(ORDER)
  await turnsUntil(() => node.backend.waiting > 0)
  node.replica.resumeApply()

  expect((await published).status).toBe(200)
  expect((await first.request('/events')).body.events).toMatchObject([{ key_from: 'content' }])
})

test.each([
  '"all"',
  '""',
  '7',
  `"${'A'.repeat(32)}"`,
  '"id","key_from":"id"',
  '"run_at"',
  '"run_at","delay_sec":0',
])('a key_from of %s is refused', async (json) => {
  const node = await nodeAt(0)

  const { body } = await node.publish(`{"topic":"a","event_id":"1","key_from":${json}}`)

  expect(body).toMatchObject({ code: 'invalid_event', field: 'key_from' })
})
