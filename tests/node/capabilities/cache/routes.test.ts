// The cache over HTTP, through several nodes.

import { describe, expect, test } from 'vitest'
import { type Reply, startNode, startNodes, type TestNode, turnsUntil } from '../../harness.ts'

function post(node: TestNode, path: string, body: object): Promise<Reply> {
  const headers = { 'content-type': 'application/json' }
  return node.request(path, { method: 'POST', headers, body: JSON.stringify(body) })
}

const set = (node: TestNode, key: string, value: unknown, more: object = {}) =>
  post(node, '/cache/set', { key, value, ...more })

async function get(node: TestNode, query: string, gone?: AbortSignal): Promise<Reply['body']> {
  const init = gone === undefined ? {} : { signal: gone }
  return (await node.request(`/cache/get?${query}`, init)).body
}

/** In steps, so that the leader can write clock entries. */
async function pass(nodes: readonly TestNode[], ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 50) {
    nodes[0]!.clock.advance(50)
    for (const node of nodes) await node.replica.settle()
  }
}

describe('the calls of the earlier system', () => {
  test('answer as they did, and a value is found at every node', async () => {
    const [n1, n2, n3] = (await startNodes(3)) as [TestNode, TestNode, TestNode]

    const written = await set(n2, 'k1', 'v1')
    expect(written.body).toMatchObject({ status: 'ok', key: 'k1', state: 'M' })
    expect(await get(n2, 'key=k1')).toMatchObject({ status: 'hit', value: 'v1', state: 'M' })

    const hit = { status: 'hit', key: 'k1', value: 'v1', state: 'S' }
    expect(await get(n1, 'key=k1')).toMatchObject(hit)
    expect(await get(n2, 'key=k1')).toMatchObject(hit)
    expect(await get(n3, 'key=k1&consistency=local')).toMatchObject({ ...hit, state: 'I' })

    const dropped = await post(n1, '/cache/invalidate', { key: 'k1' })
    expect(dropped.body).toEqual({ status: 'ok', key: 'k1', state: 'I' })
    expect(await get(n1, 'key=k1')).toMatchObject(hit)
  })
})

test('only the first read at a node writes an entry', async () => {
  const [n1, n2] = (await startNodes(2)) as [TestNode, TestNode]
  await set(n1, 'k1', { deep: [1, null] })
  const before = n1.sequencer.entries.length

  for (let reads = 0; reads < 3; reads += 1) {
    expect(await get(n2, 'key=k1')).toMatchObject({ value: { deep: [1, null] } })
    await get(n2, 'key=nothing')
    await get(n2, 'key=k1&client_id=no-lease')
  }

  expect(n1.sequencer.entries.length).toBe(before + 1)
})

test('large values that come together are spread over several entries', async () => {
  const node = await startNode()
  const value = 'x'.repeat(60_000)

  await Promise.all(Array.from({ length: 30 }, (_, key) => set(node, `k${key}`, value)))

  const sizes = node.sequencer.entries.map(({ data }) => data?.length ?? 0)
  expect(Math.max(...sizes)).toBeLessThan(1024 * 1024)
})

test('the longest list that fits into a value is stored', async () => {
  const node = await startNode()
  const value = Array(32_767).fill(1)

  expect((await set(node, 'k1', value)).status).toBe(200)
  expect(await get(node, 'key=k1')).toMatchObject({ value })
})

test('a value keeps all digits of its numbers, and all its keys', async () => {
  const node = await startNode()
  const value =
    '{"price":[1.10,1e2,-0.0],"id":9007199254740993,"big":1e400,"__proto__":{"a":0.12345678901234567891}}'

  await node.request('/cache/set', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: `{"key":"k1","ttl_ms":5000.0,"value":${value}}`,
  })

  expect((await node.request('/cache/get?key=k1')).text).toContain(`"value":${value}`)
})

test('a value ends with its ttl_ms, and says how long it has', async () => {
  const node = await startNode()
  await set(node, 'k1', 1, { ttl_ms: 1_000 })
  await pass([node], 400)
  expect(await get(node, 'key=k1')).toMatchObject({ status: 'hit', expires_in_ms: 600 })

  await pass([node], 600)
  expect(await get(node, 'key=k1&consistency=local')).toMatchObject({ status: 'miss', value: null })
})

test.each([3_600_000, -3_600_000])(
  'a value ends with its ttl_ms, also if the time of day jumps by %i ms',
  async (shiftMs) => {
    const node = await startNode()
    await set(node, 'k1', 1, { ttl_ms: 600_000 })
    node.clock.wallShiftMs = shiftMs

    await pass([node], 1_000)
    expect(await get(node, 'key=k1')).toMatchObject({ status: 'hit', expires_in_ms: 599_000 })

    node.clock.advance(599_000)
    expect(await get(node, 'key=k1')).toMatchObject({ status: 'miss' })
  },
)

test('a write with if_held happens only while the lock is held', async () => {
  const node = await startNode()
  const lock = { resource: 'r', client_id: 'a' }
  const { token } = (await post(node, '/locks/acquire', lock)).body
  const path = `/cache/set?if_held=${token}`

  expect((await post(node, path, { key: 'k1', value: 1 })).status).toBe(200)
  await post(node, '/locks/release', lock)

  const late = await post(node, path, { key: 'k1', value: 2 })
  expect([late.status, late.body.code]).toEqual([409, 'not_held'])
  expect(await get(node, 'key=k1')).toMatchObject({ value: 1 })
})

describe('a miss with fill_ms', () => {
  test('lets one of a thousand clients load the value, and gives it to all', async () => {
    const nodes = await startNodes(3)
    const asked = Array.from({ length: 1_000 }, async (_, client) => {
      const node = nodes[client % nodes.length]!
      const found = await get(node, `key=prices&client_id=c${client}&fill_ms=5000`)
      if (found.state !== 'E') return { found, loads: 0 }
      await set(node, 'prices', 'loaded', { if_version: found.version })
      return { found: await get(node, 'key=prices'), loads: 1 }
    })

    const answers = await Promise.all(asked)

    expect(answers.reduce((sum, { loads }) => sum + loads, 0)).toBe(1)
    expect(answers.filter(({ found }) => found.value !== 'loaded')).toEqual([])
  })

  test('gives the right on when the client goes away, or does not write in time', async () => {
    const node = await startNode()
    const gone = new AbortController()
    await get(node, 'key=k1&client_id=a&fill_ms=5000', gone.signal)
    const next = get(node, 'key=k1&client_id=b&fill_ms=1000')
    const last = get(node, 'key=k1&client_id=c&fill_ms=30000')
    await turnsUntil(() => node.sequencer.pending === 0)

    gone.abort()
    expect(await next).toMatchObject({ status: 'miss', state: 'E' })
    await pass([node], 2_500)
    expect(await last).toMatchObject({ status: 'miss', state: 'E' })
  })

  test('is a plain miss if neither comes in time', async () => {
    const node = await startNode()
    await get(node, 'key=k1&client_id=a&fill_ms=60000')
    const next = get(node, 'key=k1&client_id=b&fill_ms=1000')
    await turnsUntil(() => node.sequencer.pending === 0)

    await pass([node], 1_000)

    expect(await next).toMatchObject({ status: 'miss', state: 'I', version: 0 })
  })
})

test.each([
  [{ value: 1 }, 422, 'key'],
  [{ key: '', value: 1 }, 422, 'key'],
  [{ key: 'k' }, 422, 'value'],
  [{ key: 'k', value: 1, ttl_ms: 0 }, 422, 'ttl_ms'],
  [{ key: 'k', value: 1, ttl: 1 }, 422, 'ttl'],
  [{ key: 'k', value: 1, if_version: -1 }, 422, 'if_version'],
  [{ key: 'k', value: 'ä'.repeat(32 * 1024) }, 413, undefined],
])('a write refuses %.60j', async (body, status, field) => {
  const reply = await post(await startNode(), '/cache/set', body)

  expect([reply.status, reply.body.field]).toEqual([status, field])
})

test('a value that is nested too deeply is refused, and breaks nothing', async () => {
  const node = await startNode()
  const body = `{"key":"k","value":${'['.repeat(30_000)}${']'.repeat(30_000)}}`
  const headers = { 'content-type': 'application/json' }

  const reply = await node.request('/cache/set', { method: 'POST', headers, body })

  expect([reply.status, reply.body.field, node.faults]).toEqual([422, 'value', []])
})

test.each([
  ['', 'key'],
  ['key=', 'key'],
  ['key=k&fill_ms=1', 'fill_ms'],
  ['key=k&client_id=a&fill_ms=60001', 'fill_ms'],
  ['key=k&client_id=a&fill_ms=1&consistency=local', 'fill_ms'],
])('a read refuses %s', async (query, field) => {
  const reply = await (await startNode()).request(`/cache/get?${query}`)

  expect([reply.status, reply.body.field]).toEqual([400, field])
})

test('a body with more than 100,000 values is refused before it is parsed; commas in a text are none', async () => {
  const node = await startNode()
  const many = Array(100_000).fill(0)

  expect((await set(node, 'a', { many })).body.code).toBe('value_too_large')
  expect((await post(node, '/cache/invalidate', { many })).body.detail).toContain('100000 values')
  expect((await post(node, '/cache/invalidate', { key: `"${many}` })).body.field).toBe('key')
})
