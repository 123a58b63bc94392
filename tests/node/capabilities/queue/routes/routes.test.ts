// The queue over HTTP, through several nodes: taking, waiting, results, workers that go away.

import { describe, expect, test } from 'vitest'
import { QueueMachine } from '../../../../../node/capabilities/queue/replicated/queue-machine.ts'
import {
  PUBLISH_DEADLINE_MS,
  type Reply,
  startNode,
  startNodes,
  type TestNode,
  turnsUntil,
} from '../../../harness.ts'

function post(node: TestNode, path: string, body: unknown, gone?: AbortSignal): Promise<Reply> {
  const headers = { 'content-type': 'application/json' }
  const text = typeof body === 'string' ? body : JSON.stringify(body)
  const init = { method: 'POST', headers, body: text }
  return node.request(`/queue/${path}`, gone === undefined ? init : { ...init, signal: gone })
}

const consume = (node: TestNode, more: object = {}, gone?: AbortSignal) =>
  post(node, 'consume', { topic: 'orders', ...more }, gone)

async function publish(node: TestNode, count: number, topic = 'orders'): Promise<void> {
  const events = Array.from({ length: count }, (_, place) => {
    return { topic, event_id: `o${place + 1}`, payload: { number: place + 1 } }
  })
  expect((await node.publish(events)).status).toBe(200)
}

/** In steps, so that the leader can write clock entries. */
async function pass(nodes: readonly TestNode[], ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 50) {
    nodes[0]!.clock.advance(50)
    for (const node of nodes) await node.replica.settle()
  }
}

/** Until a worker has come so far that it waits. */
async function workerWaits(node: TestNode): Promise<void> {
  for (let turns = 0; turns < 1_000; turns += 1) {
    const { text } = await node.request('/metrics')
    if (text.includes('sekali_queue_waiting_workers 1')) return
    await new Promise((resolve) => setImmediate(resolve))
  }
  throw new Error('no worker waits')
}

const heldAt = (node: TestNode) =>
  [...node.backend.machine(QueueMachine).groups].reduce((sum, { counts }) => sum + counts.held, 0)

describe('through any node', () => {
  test('the calls of the earlier system answer as they should have', async () => {
    const nodes = await startNodes(3)
    const [n1, n2, n3] = nodes as [TestNode, TestNode, TestNode]

    const queued = await post(n2, 'publish', { topic: 'orders', payload: { i: 1 } })
    expect(queued.body).toMatchObject({ status: 'queued', topic: 'orders', shard: 'shard:0' })
    const { id } = queued.body
    const taken = await consume(n1, { visibility_timeout_sec: 10 })
    expect(taken.body).toMatchObject({ id, topic: 'orders', payload: { i: 1 }, deliveries: 1 })
    const acked = await post(n3, 'ack', { id, topic: 'orders' })
    expect(acked.body).toMatchObject({ status: 'acked', id })

    const stranger = await post(n3, 'ack', { id: '1761582345012-82711', topic: 'orders' })
    expect([stranger.status, stranger.body.code]).toEqual([409, 'not_held'])
    const requeued = await post(n2, 'requeue_expired', { topic: 'orders' })
    expect(requeued.body).toEqual({ status: 'ok', requeued: 0 })
  })

  test('workers at all nodes share the messages, and none is given out twice', async () => {
    const nodes = await startNodes(3)
    await publish(nodes[0]!, 30)

    const taken = await Promise.all(
      nodes.flatMap((node) => [1, 2].map(() => consume(node, { max: 5 }))),
    )

    const positions = taken.flatMap(({ body }) =>
      body.messages.map((one: { position: number }) => one.position),
    )
    expect(positions.sort((one, other) => one - other)).toEqual(
      Array.from({ length: 30 }, (_, at) => at + 1),
    )
  })

  test('a payload comes back as the very text that was sent, through results too', async () => {
    const node = await startNode()
    const payload = '{"n":12345678901234567890, "f":1.0}'
    await post(node, 'publish', `{"topic":"orders","id":"a","payload":${payload}}`)
    const taken = await consume(node)
    expect(taken.text).toContain(`"payload":${payload}`)

    const { token } = taken.body
    const results = `[{"topic":"done","event_id":"a","payload":${payload}}]`
    const acked = await post(
      node,
      'ack',
      `{"topic":"orders","token":${token},"publish":${results}}`,
    )
    expect(acked.body.results).toMatchObject([{ topic: 'done', outcome: 'accepted' }])
    expect((await node.request('/events?topic=done')).text).toContain(`"payload":${payload}`)
  })
})

describe('waiting', () => {
  test('an empty queue answers at once, after it has made sure', async () => {
    const node = await startNode()

    expect((await consume(node)).body).toEqual({ messages: [] })
  })

  test('a worker that waits gets the next event, whichever node takes it', async () => {
    const nodes = await startNodes(2)
    const waiting = consume(nodes[1]!, { wait_sec: 30 })
    await workerWaits(nodes[1]!)
    await pass(nodes, 1_000)

    await publish(nodes[0]!, 1)
    expect((await waiting).body).toMatchObject({ id: 'o1', deliveries: 1 })
  })

  test('a worker that waits gets what comes back from another one', async () => {
    const nodes = await startNodes(2)
    await publish(nodes[0]!, 1)
    await consume(nodes[0]!, { visibility_timeout_sec: 10 })

    const waiting = consume(nodes[1]!, { wait_sec: 30 })
    await workerWaits(nodes[1]!)
    await pass(nodes, 11_500)
    expect((await waiting).body).toMatchObject({ id: 'o1', deliveries: 2 })
    const requeued = await post(nodes[0]!, 'requeue_expired', { topic: 'orders' })
    expect(requeued.body.requeued).toBe(0) // somebody has it again
  })

  test('a worker that goes away leaves its message to the next one', async () => {
    const node = await startNode()
    const gone = new AbortController()
    const left = consume(node, { wait_sec: 30 }, gone.signal)
    await workerWaits(node)
    gone.abort()
    expect((await left).body).toEqual({ messages: [] })

    await publish(node, 1)
    expect((await consume(node)).body).toMatchObject({ id: 'o1', deliveries: 1 })
  })

  test('workers without messages write nothing into the log', async () => {
    const node = await startNode()
    await publish(node, 1, 'other')
    await pass([node], 50) // The leader raises the log format.
    await consume(node)
    const before = node.sequencer.entries.length
    const waiting = consume(node, { wait_sec: 30 })
    await workerWaits(node)
    await pass([node], 10_000)
    await publish(node, 1, 'other.again')
    await pass([node], 21_000)

    expect((await waiting).body).toEqual({ messages: [] })
    expect(node.sequencer.entries.length).toBe(before + 1)
  })
})

describe('ack', () => {
  test('done, stored and taken on in one entry', async () => {
    const node = await startNode()
    await publish(node, 3)
    const { token } = (await consume(node, { max: 1 })).body
    const before = node.sequencer.entries.length

    const done = await post(node, 'ack', {
      ...{ topic: 'orders', token, consume: { max: 2 } },
      publish: [{ topic: 'invoices', event_id: 'i1' }],
    })

    expect(done.body.acked).toEqual([1])
    expect(done.body.messages.map(({ id }: { id: string }) => id)).toEqual(['o2', 'o3'])
    expect(node.sequencer.entries.length).toBe(before + 1)
  })

  test('if another worker has taken over, nothing of it happens', async () => {
    const nodes = await startNodes(2)
    const [n1, n2] = nodes as [TestNode, TestNode]
    await publish(n1, 2)
    const { token } = (await consume(n1, { visibility_timeout_sec: 1 })).body
    await pass(nodes, 2_500)
    await consume(n2)

    const late = { topic: 'orders', token, positions: [1], consume: {} }
    const publishing = { ...late, publish: [{ topic: 'invoices', event_id: 'i1' }] }
    const refused = await post(n1, 'ack', publishing)

    expect(refused.body).toMatchObject({ code: 'not_held', positions: [1] })
    expect((await n1.request('/events?topic=invoices')).body.events).toEqual([])
    expect(heldAt(n1)).toBe(1)
  })

  test('results are refused at the limit of pending publishes, and a later try is accepted', async () => {
    const node = await startNode({ pendingRequestsMax: 1 })
    await publish(node, 1)
    const { token } = (await consume(node)).body
    const ack = { topic: 'orders', token, publish: [{ topic: 'done', event_id: 'r1' }] }
    node.sequencer.stall()
    const waiting = node.publish({ topic: 'orders', event_id: 'o2' })
    await turnsUntil(() => node.sequencer.pending === 1)

    const refused = await post(node, 'ack', ack)
    expect([refused.status, refused.body.code]).toEqual([429, 'overloaded'])
    node.sequencer.heal()
    await waiting
    expect((await post(node, 'ack', ack)).body).toMatchObject({ acked: [1] })
  })

  test('it is told, whatever becomes of the wait for the next messages', async () => {
    const node = await startNode()
    await publish(node, 1)
    const { token } = (await consume(node)).body
    const waiting = post(node, 'ack', { topic: 'orders', token, consume: { wait_sec: 30 } })
    await workerWaits(node)
    await node.request('/queue/groups?topic=orders', { method: 'DELETE' })
    await pass([node], 1_000)

    expect((await waiting).body).toMatchObject({ status: 'acked', acked: [1], messages: [] })
  })

  test('the same ack again gets the same answer, and stores nothing twice', async () => {
    const node = await startNode()
    await publish(node, 1)
    const { token } = (await consume(node)).body
    const body = {
      topic: 'orders',
      token,
      positions: [1],
      publish: [{ topic: 'done', event_id: 'a' }],
    }

    expect((await post(node, 'ack', body)).body.acked).toEqual([1])
    const again = (await post(node, 'ack', body)).body
    expect(again).toMatchObject({ acked: [], repeated: true, results: [{ outcome: 'duplicate' }] })
  })

  test('an event that is not stored yet was never given to anybody', async () => {
    const node = await startNode()
    const group = { topic: '**', group: 'default', after: 100, settings: {} }
    await node.backend.request([['queue', { type: 'setUp', ...group }]], PUBLISH_DEADLINE_MS)
    await publish(node, 1)

    const refused = await post(node, 'ack', { topic: '**', positions: [1, 50] })
    expect(refused.body).toMatchObject({ code: 'not_held', positions: [50] })
  })

  test('an event of another topic was never given to anybody', async () => {
    const node = await startNode()
    await publish(node, 1, 'other')
    await publish(node, 1)
    await consume(node)

    const refused = await post(node, 'ack', { topic: 'orders', positions: [1, 2] })
    expect(refused.body).toMatchObject({ code: 'not_held', positions: [1] })
    expect(heldAt(node)).toBe(1)
  })

  test.each([
    [{ topic: 'orders' }, 'the body'],
    [{ topic: 'orders', id: 'a', positions: [1] }, 'id'],
    [{ topic: 'orders.*', id: 'a' }, 'id'],
    [{ topic: 'orders', positions: [1], publish: [{ topic: 'a', event_id: 'b' }] }, 'token'],
    [{ topic: 'orders', token: 1, publish: { topic: 'a', event_id: 'b' } }, 'publish'],
    [{ topic: 'orders', token: 1, extra: 1 }, 'extra'],
  ])('%j is refused, and the answer names the field', async (body, field) => {
    const node = await startNode()
    await publish(node, 1)
    await consume(node)

    const refused = await post(node, 'ack', body)
    expect(refused.status).toBe(422)
    expect(refused.body.field ?? 'the body').toBe(field)
  })
})

describe('dead messages', () => {
  test('they are listed with their reasons, and can be sent again', async () => {
    const node = await startNode()
    await publish(node, 2)
    const { token } = (await consume(node, { max: 2 })).body
    await post(node, 'nack', {
      topic: 'orders',
      token,
      positions: [2],
      mode: 'dead',
      reason: 'no address',
    })

    const dead = (await node.request('/queue/dead?topic=orders')).body
    expect(dead).toMatchObject({
      messages: [{ id: 'o2', deliveries: 1, reason: 'no address' }],
      next: null,
    })
    const groups = (await node.request('/queue/groups?topic=orders')).body.groups
    expect(groups).toMatchObject([{ waiting: 0, held: 1, dead: 1 }])

    expect((await post(node, 'redrive', { topic: 'orders' })).body.redriven).toBe(1)
    expect((await consume(node)).body).toMatchObject({ id: 'o2', deliveries: 1 })
  })
})

describe('groups', () => {
  test('each group sees all events, and one may begin now', async () => {
    const node = await startNode()
    await publish(node, 2)
    const init = { method: 'PUT', headers: { 'content-type': 'application/json' } }
    const settings = JSON.stringify({ topic: '**', group: 'late', start: 'now' })
    expect((await node.request('/queue/groups', { ...init, body: settings })).body.waiting).toBe(0)
    await publish(node, 1, 'more')

    expect((await consume(node, { max: 9 })).body.messages).toHaveLength(2)
    expect((await consume(node, { max: 9, group: 'mails' })).body.messages).toHaveLength(2)
    const late = await post(node, 'consume', { topic: '**', group: 'late', max: 9 })
    expect(late.body.messages).toMatchObject([{ topic: 'more' }])
  })

  test('none begins behind a position that the cluster never gave out: it would skip events', async () => {
    const node = await startNode()
    await publish(node, 2)
    await consume(node)
    const init = { method: 'PUT', headers: { 'content-type': 'application/json' } }
    const body = JSON.stringify({ topic: 'orders', group: 'late', start: 3 })

    const refused = await node.request('/queue/groups', { ...init, body })
    const page = await node.request('/queue/dead?topic=orders&after=3')

    expect(refused.body).toMatchObject({ code: 'position_ahead', field: 'start', last_position: 2 })
    expect(page.body).toMatchObject({ code: 'position_ahead', field: 'after' })
  })

  test('the figures of a group count what its workers have not seen yet', async () => {
    const node = await startNode()
    await publish(node, 500)
    await consume(node, { max: 3 })
    node.clock.advance(5_000)

    const [group] = (await node.request('/queue/groups?topic=orders')).body.groups
    expect(group).toMatchObject({ waiting: 497, held: 3, oldest_seconds: 5 })
    const { text } = await node.request('/metrics')
    const labels = 'topic="orders",group="default"'
    expect(text).toContain(`sekali_queue_group_messages{${labels},state="waiting"} 497\n`)
    expect(text).toContain(`sekali_queue_group_messages{${labels},state="held"} 3\n`)
    expect(text).toContain(`sekali_queue_group_oldest_waiting_seconds{${labels}} 5\n`)
  })
})

test('/queue/publish reports another job under a used id, and counts as a publish', async () => {
  const node = await startNode()
  const send = async (payload) =>
    (await post(node, 'publish', { topic: 'orders', id: 'o1', payload })).body

  expect(await send({ total: 1 })).toMatchObject({ id: 'o1', outcome: 'accepted' })
  expect(await send({ total: 1 })).not.toHaveProperty('conflict')
  expect(await send({ total: 2 })).toMatchObject({ outcome: 'duplicate', conflict: true })
  const fenced = await post(node, 'publish', { topic: 'orders', id: 'o2', if_held: 7 })
  expect(fenced.body.code).toBe('not_held')

  const { text } = await node.request('/metrics')
  expect(text).toContain('sekali_publish_requests_total 4\n')
  expect(text).toContain('sekali_publish_rejected_total 1\n')
})
