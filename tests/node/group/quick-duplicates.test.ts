// QUICK_DUPLICATES through whole nodes. The simulator has the races with a stale node.

import { expect, test } from 'vitest'
import { finish } from '../../../node/node.ts'
import {
  type NodeOptions,
  PUBLISH_DEADLINE_MS,
  type Reply,
  startNodes,
  type TestNode,
  turnsUntil,
} from '../harness.ts'

const order = (event_id: string, total = 1) => ({ topic: 'orders', event_id, payload: { total } })

async function withOrders(options: NodeOptions = {}): Promise<[TestNode, TestNode, TestNode]> {
  const nodes = await startNodes(3, { quickDuplicates: true, ...options })
  await nodes[0]!.publish([order('1'), order('2')])
  for (const { replica } of nodes) await replica.settle()
  return nodes as [TestNode, TestNode, TestNode]
}

/** Whether the events of the request went into the log. */
async function isLogged(node: TestNode, send: () => Promise<Reply>): Promise<boolean> {
  const before = node.sequencer.entries.length
  expect((await send()).status).toBe(200)
  const entries = node.sequencer.entries.slice(before)
  return entries.some(({ data }) => Buffer.from(data).includes('orders'))
}

const sendJson = (node: TestNode, method: string, path: string, body: unknown): Promise<Reply> =>
  node.request(path, {
    method,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })

test('a follower gives recent duplicates the usual response while the log commits nothing', async () => {
  const [, follower] = await withOrders()
  const [, usual] = await withOrders({ quickDuplicates: false })
  const again = [order('2'), order('1'), order('2')]
  await follower.publish(order('1'))
  follower.sequencer.stall()

  const [quick, logged] = [await follower.publish(again), await usual.publish(again)]

  expect(quick.body).toMatchObject({ accepted: 0, duplicates: 3 })
  expect(quick.text).toBe(logged.text)
  for (const name of ['sekali-outcome', 'sekali-position'])
    expect(quick.headers.get(name)).toBe(logged.headers.get(name))
})

test('the counts of many duplicates reach all nodes in one entry, within 100 ms', async () => {
  const nodes = await withOrders()
  const [, node] = nodes
  await node.publish(order('1'))
  await turnsUntil(() => node.backend.pending === 0)
  const before = node.sequencer.entries.length

  for (let i = 0; i < 20; i++) await node.publish(order('1'))
  node.clock.advance(100)
  node.replica.wake()
  await turnsUntil(() => nodes.every(({ machine }) => machine.stats().duplicates === 21))

  expect(node.sequencer.entries.length).toBe(before + 1)
})

test('a leader that stops logs its counts before the handover', async () => {
  const [{ backend, machine, publish }] = await withOrders()
  await publish(order('1'))
  await turnsUntil(() => backend.pending === 0)
  await publish(order('1'))
  const atHandover: number[] = []
  const replica = {
    status: () => ({ role: 'leader' }),
    transferLeadership: () => void atHandover.push(machine.stats().duplicates),
    checkpoint: async () => {},
    idle: true,
  }

  await finish({ replica, backend } as never, { close: async () => {} } as never, Date.now)

  expect(atHandover).toEqual([2])
})

test('/stats waits for the counts, and so shows replicated counters', async () => {
  const [leader, node] = await withOrders()
  for (let i = 0; i < 3; i++) await node.publish(order('1'))

  const [here, there] = [await node.request('/stats'), await leader.request('/stats')]

  const counters = { received: 5, duplicate_dropped: 3, node: { unlogged_duplicates: 0 } }
  expect(here.body).toMatchObject(counters)
  expect(there.body).toMatchObject({ ...counters, applied_index: here.body.applied_index })
})

test('/stats includes the counts that a stalled log lacks, and they count once when it goes on', async () => {
  const [, node] = await withOrders()
  await node.publish(order('1'))
  await node.request('/stats')
  node.sequencer.stall()
  for (let i = 0; i < 2; i++) await node.publish(order('1'))

  const asked = node.request('/stats')
  await turnsUntil(() => node.backend.waiting > 0)
  node.clock.advance(300)
  const stalled = await asked
  node.sequencer.heal()
  await node.replica.settle()
  const healed = await node.request('/stats')

  expect(stalled.body).toMatchObject({ received: 5, node: { unlogged_duplicates: 2 } })
  expect(healed.body).toMatchObject({ received: 5, node: { unlogged_duplicates: 0 } })
})

test('a new event, a conflict and a condition take the log', async () => {
  const [node] = await withOrders()
  const fenced = () => sendJson(node, 'POST', '/publish?session=a.0.0', order('1'))

  expect(await isLogged(node, () => node.publish(order('1')))).toBe(false)
  expect(await isLogged(node, () => node.publish([order('1'), order('3')]))).toBe(true)
  expect(await isLogged(node, () => node.publish(order('1', 2)))).toBe(true)
  expect(await isLogged(node, fenced)).toBe(true)
})

test('a rule for ids sends its topics and all CloudEvents through the log', async () => {
  const [node] = await withOrders()
  const cloudEvent = { specversion: '1.0', id: '1', source: '/orders', type: 'placed' }
  const publishCloudEvent = () => node.publish(cloudEvent, 'application/cloudevents+json')
  const setRule = async (topic: string): Promise<void> => {
    const rules = [{ topic, max_age_sec: 60, max_id_age_sec: 60 }]
    expect((await sendJson(node, 'PUT', '/retention', { rules })).status).toBe(200)
  }
  await publishCloudEvent()
  expect(await isLogged(node, publishCloudEvent)).toBe(false)

  await setRule('logs.**')
  expect(await isLogged(node, () => node.publish(order('1')))).toBe(false)
  expect(await isLogged(node, publishCloudEvent)).toBe(true)

  await setRule('**')
  expect(await isLogged(node, () => node.publish(order('1')))).toBe(true)
})

test('a node that drains takes the log, and one with a full disk refuses', async () => {
  const [, draining, full] = await withOrders()
  draining.backend.drain()
  full.replica.diskLow = true

  expect(await isLogged(draining, () => draining.publish(order('1')))).toBe(true)
  expect((await full.publish(order('1'))).body).toMatchObject({ code: 'disk_full' })
})

test('a node whose digest is in dispute takes the log', async () => {
  const dispute = {
    ...{ isInDoubt: true, isOutnumbered: false, divergedFrom: null },
    isContested: () => true,
  }
  const [node] = await withOrders({ dispute })

  expect(await isLogged(node, () => node.publish(order('1')))).toBe(true)
})

test('a second after its last contact with a leader, a node answers no duplicate', async () => {
  const [, node] = await withOrders()
  await node.publish(order('1'))
  await node.request('/stats')
  node.sequencer.loseLeader()
  node.clock.advance(1_000)

  const reply = node.publish(order('1'))
  await turnsUntil(() => node.backend.waiting > 0)
  node.clock.advance(1_000)
  await turnsUntil(() => node.backend.pending > 0)
  node.clock.advance(PUBLISH_DEADLINE_MS)

  expect((await reply).body).toMatchObject({ code: 'no_leader' })
})
