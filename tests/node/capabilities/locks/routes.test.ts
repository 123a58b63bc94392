// Locks over HTTP, through several nodes: waiting, clients that go away, publishes that depend on a
// lock.

import { describe, expect, test } from 'vitest'
import { LockMachine } from '../../../../node/capabilities/locks/lock-machine.ts'
import { type Reply, startNode, startNodes, type TestNode, turnsUntil } from '../../harness.ts'

function post(node: TestNode, path: string, body: object, gone?: AbortSignal): Promise<Reply> {
  const headers = { 'content-type': 'application/json' }
  const init = { method: 'POST', headers, body: JSON.stringify(body) }
  return node.request(path, gone === undefined ? init : { ...init, signal: gone })
}

const acquire = (node: TestNode, client_id: string, more: object = {}, gone?: AbortSignal) =>
  post(node, '/locks/acquire', { resource: 'res-A', client_id, ...more }, gone)
const release = (node: TestNode, client_id: string, more: object = {}) =>
  post(node, '/locks/release', { resource: 'res-A', client_id, ...more })

async function state(node: TestNode): Promise<Reply['body']> {
  return (await node.request('/locks/state')).body
}

function waitingAt(node: TestNode, count: number): Promise<void> {
  const { lines } = node.backend.machine(LockMachine)
  return turnsUntil(() => lines.waiting === count)
}

/** In steps, so that the leader can write clock entries. */
async function pass(nodes: readonly TestNode[], ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 50) {
    nodes[0]!.clock.advance(50)
    for (const node of nodes) await node.replica.settle()
  }
}

describe('through any node', () => {
  test('the calls of the earlier system answer as they did, and all nodes show the same', async () => {
    const nodes = await startNodes(3)
    const [n1, n2] = nodes as [TestNode, TestNode]
    const lock = { 'res-A': { mode: 'exclusive', holders: ['cli-1'] } }

    const taken = await acquire(n2, 'cli-1', { mode: 'exclusive' })
    expect(taken.body).toMatchObject({ status: 'ok', deadlocks: [], lock_table: lock })
    for (const node of nodes) expect(await state(node)).toMatchObject({ locks: lock, wait_for: {} })

    expect((await release(n1, 'cli-1')).body).toMatchObject({
      status: 'ok',
      lock_table: { 'res-A': { mode: 'shared', holders: [] } },
    })
    for (const node of nodes) expect(await state(node)).toMatchObject({ locks: {} })
  })

  test('a client that waits at one node gets the lock that is released at another', async () => {
    const [n1, n2] = (await startNodes(2)) as [TestNode, TestNode]
    await acquire(n1, 'a')
    const waiting = acquire(n2, 'b', { wait_ms: 5_000 })
    await waitingAt(n1, 1)
    expect((await state(n2)).wait_for).toEqual({ b: ['a'] })

    await release(n1, 'a')

    expect((await waiting).body).toMatchObject({
      token: 3,
      lock_table: { 'res-A': { holders: ['b'] } },
    })
  })
})

describe('a wait', () => {
  test('ends with the holders, and leaves no place in the line', async () => {
    const node = await startNode()
    await acquire(node, 'a')
    const waiting = acquire(node, 'b', { wait_ms: 1_000 })
    await waitingAt(node, 1)

    await pass([node], 1_000)

    const { status, body } = await waiting
    expect([status, body.code, body.holders]).toEqual([409, 'locked', ['a']])
    expect((await state(node)).wait_for).toEqual({})
  })

  test('ends when the client goes away, and a lock that it was not told of is released', async () => {
    const node = await startNode()
    await acquire(node, 'a')
    const gone = new AbortController()
    const waiting = acquire(node, 'b', { wait_ms: 5_000 }, gone.signal)
    await waitingAt(node, 1)

    gone.abort()

    expect((await waiting).status).toBe(409)
    await waitingAt(node, 0)
  })

  test('goes on for a client that has asked again through another node', async () => {
    const [n1, n2] = (await startNodes(2)) as [TestNode, TestNode]
    await acquire(n1, 'a')
    const gone = new AbortController()
    void acquire(n1, 'b', { wait_ms: 5_000 }, gone.signal)
    await waitingAt(n1, 1)
    const again = acquire(n2, 'b', { wait_ms: 5_000 })
    await turnsUntil(() => n2.sequencer.pending === 0)

    gone.abort()
    await turnsUntil(() => n1.sequencer.pending === 0)
    await release(n1, 'a')

    expect((await again).body).toMatchObject({ status: 'ok', client_id: 'b' })
  })

  test('ends by itself when the lease of the holder runs out', async () => {
    const node = await startNode()
    await acquire(node, 'a', { ttl_ms: 1_000 })
    const waiting = acquire(node, 'b', { wait_ms: 10_000 })
    await waitingAt(node, 1)

    await pass([node], 2_500)

    expect((await waiting).body).toMatchObject({ status: 'ok', client_id: 'b' })
  })

  test('that would never end is refused with the ring', async () => {
    const node = await startNode()
    await acquire(node, 'a')
    await acquire(node, 'b', { resource: 'res-B' })
    void acquire(node, 'a', { resource: 'res-B', wait_ms: 5_000 })
    await waitingAt(node, 1)

    const { status, body } = await acquire(node, 'b', { wait_ms: 5_000 })

    expect([status, body.code, body.deadlocks]).toEqual([409, 'deadlock', [['b', 'a']]])
  })
})

describe('a publish with if_held', () => {
  const event = { topic: 'invoices.closed', event_id: '2026-12' }

  test('is stored while the lock is held, and may be repeated after that', async () => {
    const node = await startNode()
    const { token } = (await acquire(node, 'a')).body
    const path = `/publish?if_held=${token}`

    expect((await post(node, path, event)).body).toMatchObject({ accepted: 1 })
    await release(node, 'a')
    expect((await post(node, path, event)).body).toMatchObject({ duplicates: 1 })

    const late = await post(node, path, { ...event, event_id: '2027-01' })
    expect([late.status, late.body.code]).toEqual([409, 'not_held'])
    expect((await node.request('/events')).body.events).toHaveLength(1)
  })
})

test.each([
  ['/locks/acquire', { client_id: 'a' }, 'resource'],
  ['/locks/acquire', { resource: '', client_id: 'a' }, 'resource'],
  ['/locks/acquire', { resource: 'r', client_id: 'x'.repeat(256) }, 'client_id'],
  ['/locks/acquire', { resource: 'r', client_id: 7 }, 'client_id'],
  ['/locks/acquire', { resource: 'r', client_id: 'a', mode: 'both' }, 'mode'],
  ['/locks/acquire', { resource: 'r', client_id: 'a', ttl_ms: 999 }, 'ttl_ms'],
  ['/locks/acquire', { resource: 'r', client_id: 'a', ttl_ms: 3_600_001 }, 'ttl_ms'],
  ['/locks/acquire', { resource: 'r', client_id: 'a', wait_ms: 30_001 }, 'wait_ms'],
  ['/locks/acquire', { resource: 'r', client_id: 'a', ttl: 1 }, 'ttl'],
  ['/locks/release', { resource: 'r', client_id: 'a', token: '1' }, 'token'],
  ['/locks/renew', { tokens: [] }, 'tokens'],
])('%s refuses %j and names %s', async (path, body, field) => {
  const reply = await post(await startNode(), path, body)

  expect([reply.status, reply.body.code, reply.body.field]).toEqual([422, 'invalid_request', field])
})

test('the locks are shown by name, page by page', async () => {
  const node = await startNode()
  for (const resource of ['c', 'a', 'e', 'b', 'd']) await acquire(node, 'x', { resource })

  const first = (await node.request('/locks/state?limit=2')).body
  const rest = (await node.request(`/locks/state?after=${first.next}&consistency=local`)).body

  expect([Object.keys(first.locks), first.next]).toEqual([['a', 'b'], 'b'])
  expect([Object.keys(rest.locks), rest.next]).toEqual([['c', 'd', 'e'], null])
})
