// A node of one shard: it takes its own names, and refuses those of the others before anything is
// stored. Of three shards, `payments` and `audit` are at home in shard 1, `orders` in 2, `users` in 0.

import { expect, test } from 'vitest'
import { z } from 'zod'
import type { Shard } from '../../../../client/contract/api/shards.ts'
import { refuseMovedTopics } from '../../../../node/config/stored-places.ts'
import { startNode, type TestNode } from '../../harness.ts'
import { CASES, send } from '../http/openapi/world.ts'

const shard: Shard = { number: 1, of: 3, places: {} }

const post = (node: TestNode, path: string, body: object) =>
  node.request(path, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })

test('of a batch with an event of another shard, nothing is stored', async () => {
  const node = await startNode({ shard })
  const mine = { topic: 'payments.eu', event_id: '1' }

  const refused = await node.publish([mine, mine, { topic: 'orders.eu', event_id: '1' }])

  expect(refused).toMatchObject({
    status: 421,
    body: { code: 'other_shard', shard: 2, index: 2, field: 'topic', retryable: false },
  })
  expect(refused.body.detail).toBe('orders.eu belongs to shard 2, and this is shard 1')
  expect(node.machine.stats().unique).toBe(0)
  expect((await node.publish([mine])).status).toBe(200)
})

const NAME_FIELDS = /"(topic|resource|key)":/

/** The routes whose request can have a topic, a lock or a cache key, by their own description. */
const WITH_NAMES = CASES.filter(({ route, operation: { path, query, body = {} } }) => {
  const parts = [path, query, ...Object.values(body)].filter((part) => part !== undefined)
  const shapes = parts.map(({ schema }) =>
    z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }),
  )
  // A static page shows the refusal that its own requests get.
  const readsNothing = /^(OPTIONS|GET \/(explore|jobs)$|POST \/queue\/legacy_results$)/.test(route)
  return NAME_FIELDS.test(JSON.stringify(shapes)) && !readsNothing
})

/** Sends the example of the route. If that names nothing, the query gets a name. */
test.each(WITH_NAMES)('$route $type refuses a name of another shard', async (example) => {
  // No example has a name that belongs to shard 63 by its hash.
  const node = await startNode({ shard: { number: 63, of: 64, places: {} } })
  const { query } = example.operation
  const field = ['topic', 'resource', 'key'].find((name) => query?.schema.shape[name])
  const named = field && {
    query: { ...query!, example: { [field]: 'orders', ...query!.example! } },
  }
  const operation = example.operation.body ? example.operation : { ...example.operation, ...named }

  const reply = await send(node, { ...example, operation })

  expect(reply.status).toBe(421)
  expect(reply.headers.get('sekali-shard')).toBe('63/64')
})

test('the walk over all routes includes those whose right is a role', () => {
  const routes = WITH_NAMES.map(({ route }) => route)

  expect(routes).toEqual(expect.arrayContaining(['POST /forget', 'PUT /retention', 'GET /events']))
})

test('of ids or rules with one of another shard, none takes effect', async () => {
  const node = await startNode({ shard })
  const ids = ['payments', 'orders'].map((topic) => ({ topic, event_id: '1' }))
  await node.publish(ids[0])
  const rules = ids.map(({ topic }) => ({ topic, max_age_sec: 60 }))
  const headers = { 'content-type': 'application/json' }

  const forgot = await post(node, '/forget', { ids })
  const set = await node.request('/retention', {
    method: 'PUT',
    headers,
    body: JSON.stringify({ rules }),
  })

  for (const { body } of [forgot, set])
    expect(body).toMatchObject({ code: 'other_shard', shard: 2, index: 1 })
  expect((await node.request('/events/payments/1')).status).toBe(200)
  expect((await node.request('/retention')).body.rules).toEqual([])
})

test('a pattern over all topics stands for those of this shard', async () => {
  const node = await startNode({ shard })
  await node.publish([{ topic: 'payments.eu', event_id: '1' }])

  for (const topic of ['**', '*.eu', 'payments.**']) {
    expect((await node.request(`/events?topic=${topic}`)).body.events).toHaveLength(1)
  }
  const { body } = await post(node, '/queue/consume', { topic: '*.eu', max: 1 })
  expect(body.messages).toHaveLength(1)
})

test('a worker cannot store a result of another shard with its ack', async () => {
  const node = await startNode({ shard })
  await node.publish([{ topic: 'payments', event_id: '1' }])
  const { body } = await post(node, '/queue/consume', { topic: 'payments' })
  const { token } = body

  const publish = [{ topic: 'orders', event_id: 'r' }]
  const refused = await post(node, '/queue/ack', { topic: 'payments', token, publish })

  expect(refused.body).toMatchObject({ code: 'other_shard', index: 0 })
  expect((await post(node, '/queue/ack', { topic: 'payments', token })).status).toBe(200)
})

test('/cluster, /stats and /queue/publish name the shard; without one, all is as before', async () => {
  const places = { orders: 1 }
  const node = await startNode({ shard: { ...shard, places } })
  const alone = await startNode()

  expect((await node.request('/cluster')).body.shard).toEqual({ number: 1, of: 3, places })
  expect((await node.request('/stats')).body.shard).toMatchObject({ number: 1, of: 3 })
  expect((await post(node, '/queue/publish', { topic: 'orders', payload: {} })).body.shard).toBe(
    'shard:1',
  )
  expect((await alone.request('/cluster')).body).not.toHaveProperty('shard')
})

test('a node does not start if a stored topic would move, and says what keeps it here', async () => {
  const { machine, publish } = await startNode()
  const topics = ['orders', 'orders.eu', '/orders/us', 'payments', 'users.a', 'users/b', '50%,x']
  await publish(topics.map((topic) => ({ topic, event_id: '1' })))

  const check = (places: Shard['places']) => refuseMovedTopics(machine, { ...shard, places })

  await expect(check({})).rejects.toThrow(
    /SHARD_PLACES of all nodes .*: 50%25%2Cx:1,orders:1,users:1$/,
  )
  await expect(check({ orders: 1, users: 1, '50%,x': 1 })).resolves.toBeUndefined()
})
