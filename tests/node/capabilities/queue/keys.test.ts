// The key of a message names one event for ever, and an ack never ends another event by mistake.

import { expect, test } from 'vitest'
import { startNode, type TestNode } from '../../harness.ts'
import { setRules, untilIdsExpired, useNewestFormat } from '../retention/tools.ts'

function post(node: TestNode, path: string, body: object) {
  const headers = { 'content-type': 'application/json' }
  return node.request(`/queue/${path}`, {
    method: 'POST',
    headers,
    body: JSON.stringify({ topic: 'orders', ...body }),
  })
}

const order = {
  topic: 'orders',
  event_id: 'o-1',
  timestamp: '2026-01-01T00:00:00Z',
  payload: { n: 1 },
}
const cloudEvent = {
  specversion: '1.0',
  type: 'orders',
  source: '/shop',
  id: 'o-1',
  time: order.timestamp,
}
const CLOUD_EVENT = 'application/cloudevents+json'

/** At position 1 of a cluster of its own. */
async function keyOf(event: object, type?: string): Promise<string> {
  const node = await startNode()
  await node.publish(event, type)
  return (await post(node, 'consume', { topic: '**' })).body.key
}

test('the key never changes: not with the delivery, the position or the release', async () => {
  const node = await startNode()
  await node.publish([{ topic: 'logs', event_id: '1' }, order])
  const first = (await post(node, 'consume', {})).body
  await post(node, 'nack', { token: first.token, mode: 'release' })

  const keys = [first.key, (await post(node, 'consume', {})).body.key, await keyOf(order)]

  expect(keys).toEqual(keys.map(() => 'fa660e17340f75c2c5bdf25599a84658'))
})

test('events at the same position have different keys if they differ in anything', async () => {
  const changes = [
    {},
    { topic: 'order', event_id: 'so-1' },
    { event_id: 'o-2' },
    { source: 'a' },
    { payload: { n: 2 } },
    { timestamp: '2026-01-01T00:00:00.001Z' },
    { source: '/shop', payload: cloudEvent },
  ]

  const keys = await Promise.all([
    ...changes.map((change) => keyOf({ ...order, ...change })),
    ...['/shop', '/other'].map((source) => keyOf({ ...cloudEvent, source }, CLOUD_EVENT)),
  ])

  expect(new Set(keys).size).toBe(keys.length)
})

test('an ack by id ends the message of its token or its key, if two events have that id', async () => {
  const node = await startNode()
  await node.publish(cloudEvent, CLOUD_EVENT)
  await node.publish(order)
  const [cloud, plain] = [
    (await post(node, 'consume', {})).body,
    (await post(node, 'consume', {})).body,
  ]

  expect((await post(node, 'ack', { id: 'o-1', key: cloud.key })).body.code).toBe('not_held')
  expect((await post(node, 'ack', { id: 'o-1', token: cloud.token })).body.acked).toEqual([1])
  expect((await post(node, 'ack', { id: 'o-1', key: plain.key })).body.acked).toEqual([2])
  expect((await post(node, 'ack', { key: plain.key })).body.code).toBe('invalid_request')
})

test.each([
  ['ack', { acked: [1] }],
  ['nack', { returned: [1] }],
])(
  'an %s by id and token means its own message after the id has come again',
  async (verb, done) => {
    const node = await startNode()
    const take = async () => (await post(node, 'consume', { visibility_timeout_sec: 3_600 })).body
    await useNewestFormat([node])
    await node.publish(order)
    const first = await take()
    await setRules(node, {
      topic: 'orders',
      max_age_sec: 60,
      max_id_age_sec: 60,
      also_unfinished: true,
    })
    await untilIdsExpired(node, 1)
    await node.publish(order)
    const second = await take()
    expect(second.position).toBe(2)
    const report = () => post(node, verb, { id: 'o-1', token: first.token })

    expect((await report()).body).toMatchObject(done)

    // The report is repeated while the new message waits for another try.
    await post(node, 'nack', { token: second.token, mode: 'release' })
    expect((await report()).body.code).toBe('not_held')
    expect((await take()).position).toBe(2)
  },
)

test('a repeated ack by id and token keeps the dead letter that has the id now', async () => {
  const node = await startNode()
  const take = async () => (await post(node, 'consume', { visibility_timeout_sec: 3_600 })).body
  await useNewestFormat([node])
  await node.publish(order)
  const first = await take()
  await setRules(node, {
    topic: 'orders',
    max_age_sec: 60,
    max_id_age_sec: 60,
    also_unfinished: true,
  })
  await untilIdsExpired(node, 1)
  await node.publish(order)
  await post(node, 'nack', { token: (await take()).token, mode: 'dead' })
  const ack = async () => (await post(node, 'ack', { id: 'o-1', token: first.token })).body

  expect((await ack()).acked).toEqual([1])
  expect((await ack()).code).toBe('not_held')
  expect((await post(node, 'redrive', {})).body.redriven).toBe(1)
})
