// Requests of ops through a whole node: decided in the log, answered from this node's own apply,
// all or nothing together with events, and woken by what a later entry brings.

import { expect, test } from 'vitest'
import { readPublish } from '../../../node/front/ingest/read-publish.ts'
import type { AddressedOp } from '../../../node/machine/records/contract.ts'
import { PUBLISH_DEADLINE_MS, startNode, startNodes, type TestNode } from '../harness.ts'
import { SEATS, type SeatOp, Seats } from '../machine/records/seats.ts'

const LIMITS = { batchEventsMax: 10, bodyBytesMax: 10_000, eventBytesMax: 10_000 }
const op = (seat: SeatOp): AddressedOp => ['seats', seat]
const take = (client: string, ttlMs = 5_000) => op({ type: 'take', seat: 'a', client, ttlMs })
const batchOf = (event_id: string) =>
  readPublish(Buffer.from(JSON.stringify({ topic: 't', event_id })), {
    format: 'json',
    limits: LIMITS,
    receivedAtMs: 0,
  })
const untilMs = (node: TestNode) => node.clock.monotonicMs() + PUBLISH_DEADLINE_MS

/** In steps, so that the leader can write clock entries. */
async function pass(node: TestNode, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 10) {
    node.clock.advance(10)
    await node.replica.settle()
  }
}

test('what arrives together becomes one entry, and each request gets its own answers', async () => {
  const node = await startNode({ tenants: SEATS })

  const [x, published, y] = await Promise.all([
    node.backend.request([take('x')], untilMs(node)),
    node.publish({ topic: 't', event_id: '1' }),
    node.backend.request([take('y'), take('x')], untilMs(node)),
  ])

  expect(x).toEqual([{ token: 1, sits: true }])
  expect(published.body).toMatchObject({ accepted: 1 })
  expect(y).toEqual([
    { token: 2, sits: false },
    { token: 1, sits: true },
  ])
})

test('events are stored only if no op refuses, and a refusal touches no other request', async () => {
  const node = await startNode({ tenants: SEATS })
  await node.backend.request([take('x')], untilMs(node))
  const publishIf = (token: number, id: string) =>
    node.backend.publish(batchOf(id), untilMs(node), [op({ type: 'sits', token })])

  const [refused, stored] = await Promise.allSettled([publishIf(9, '1'), publishIf(1, '2')])

  expect(refused).toMatchObject({ status: 'rejected', reason: { code: 'overloaded' } })
  expect(stored).toMatchObject({ value: { outcome: { accepted: 1 } } })
  expect((await node.request('/events')).body.events).toMatchObject([
    { event_id: '2', position: 1 },
  ])
})

test('every node that asks gets its answer, and all nodes hold the same', async () => {
  const [n1, n2] = (await startNodes(2, { tenants: SEATS })) as [TestNode, TestNode]

  await n1.backend.request([take('x')], untilMs(n1))
  expect(await n2.backend.request([take('y')], untilMs(n2))).toEqual([{ token: 2, sits: false }])

  for (const { backend } of [n1, n2]) {
    const clients = backend
      .machine(Seats)
      .line('a')
      .map(({ place }) => place.client)
    expect(clients).toEqual(['x', 'y'])
  }
  expect(n1.machine.records.store.digest).toEqual(n2.machine.records.store.digest)
})

test('a call waits for what a later entry brings: somebody leaves, or time ends what he has', async () => {
  const node = await startNode({ tenants: SEATS })
  const { backend } = node
  await backend.request([take('x'), take('y'), take('z')], untilMs(node))
  const seated = (token: number) => () => {
    const first = backend.machine(Seats).line('a')[0]
    return first?.token === token ? first.place.client : null
  }

  const y = backend.waitFor('seats', '2', untilMs(node), seated(2))
  await backend.request([op({ type: 'leave', token: 1 })], untilMs(node))
  expect(await y).toBe('y')

  const z = backend.waitFor('seats', '3', untilMs(node), seated(3))
  await pass(node, 5_000)
  expect(seated(2)()).toBe('y')
  await pass(node, 2_000)
  expect(await z).toBe('z')
})

test('a call that waits in vain is told so at its deadline', async () => {
  const node = await startNode({ tenants: SEATS })

  const waited = node.backend.waitFor('seats', '1', 100, () => null)
  node.clock.advance(100)

  expect(await waited).toBe(null)
})

test('time passes only while something is held: an idle cluster writes nothing', async () => {
  const node = await startNode({ tenants: SEATS })
  const founding = node.sequencer.entries.length
  await pass(node, 1_000)
  expect(node.sequencer.entries).toHaveLength(founding)

  await node.backend.request([take('x', 500)], untilMs(node))
  await pass(node, 2_000)
  const { length } = node.sequencer.entries
  await pass(node, 2_000)

  expect(length).toBeGreaterThan(5)
  expect(node.sequencer.entries).toHaveLength(length)
  expect(node.machine.records.store.of('locks').count).toBe(0)
})

test('no entry exceeds a frame: one request that would is refused, and many are spread', async () => {
  const frameBytesMax = 8_192
  const node = await startNode({ tenants: SEATS, frameBytesMax })
  const ask = (client: string) => node.backend.request([take(client)], untilMs(node))

  const [large, ...small] = await Promise.allSettled([
    ask('€'.repeat(3_000)),
    ...Array.from({ length: 5 }, () => ask('€'.repeat(1_000))),
  ])

  expect(large).toMatchObject({
    reason: { code: 'body_too_large', facts: { limit: { name: 'frameBytesMax' } } },
  })
  expect(small.map(({ status }) => status)).toEqual(Array(5).fill('fulfilled'))
  expect(Math.max(...node.sequencer.entries.map(({ data }) => data.length))).toBeLessThan(
    frameBytesMax,
  )
})
