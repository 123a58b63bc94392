// The cache as a program uses it, over real nodes: reads without a call, and writes that wait for
// them.

import { describe, expect, test } from 'vitest'
import { CACHE_WATCH_MS } from '../../../../client/contract/api/cache.ts'
import { CacheMachine } from '../../../../node/capabilities/cache/cache-machine.ts'
import type { TestNode } from '../../../node/harness.ts'
import { start } from '../cluster.ts'
import type { World } from '../world.ts'

/** Calls back for each request to the cache from now on, but for those that only watch. */
function onRequest(nodes: readonly TestNode[], seen: () => void): void {
  for (const node of nodes) {
    const { request } = node
    const watched = (path: string, init?: RequestInit) => {
      if (path.startsWith('/cache/') && !path.startsWith('/cache/watch')) seen()
      return request(path, init)
    }
    Object.assign(node, { request: watched })
  }
}

function requestsTo(nodes: readonly TestNode[]): { count: number } {
  const requests = { count: 0 }
  onRequest(nodes, () => {
    requests.count += 1
  })
  return requests
}

const isConfirmation = (init?: RequestInit) => String(init?.body).includes('"dropped":[{')

/** In steps, so that the leader can write clock entries. */
async function pass(world: World, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 50) {
    world.clock.advance(50)
    await world.turns()
  }
}

describe('a near cache', () => {
  test('reads without a call, until somebody writes', async () => {
    const { client, world, nodes } = await start()
    const [writer, reader] = [client().cache(), client().cache({ near: true })]
    await world.drive(writer.set('flags', { dark: false }))
    expect(await world.drive(reader.get('flags'))).toMatchObject({ value: { dark: false } })

    const requests = requestsTo(nodes)
    for (let reads = 0; reads < 100; reads += 1) await reader.get('flags')
    expect(requests.count).toBe(0)
    const written = await world.drive(writer.set('flags', { dark: true }))

    expect(world.nowMs).toBeLessThan(100) // nobody waited for the end of a lease
    expect(await world.drive(reader.get('flags'))).toEqual(written)
  })

  test('holds up a writer only briefly if its confirmation meets a silent node', async () => {
    const { client, world, nodes } = await start()
    const [writer, reader] = [client().cache(), client().cache({ near: true })]
    await world.drive(writer.set('flags', { dark: false }))
    await world.drive(reader.get('flags'))
    let silent = 0
    for (const node of nodes) {
      const { request } = node
      const swallowing = (path: string, init?: RequestInit) => {
        if (silent > 0 || !isConfirmation(init)) return request(path, init)
        silent += 1
        return new Promise(() => {})
      }
      Object.assign(node, { request: swallowing })
    }

    const written = await world.drive(writer.set('flags', { dark: true }))

    expect(silent).toBe(1)
    expect(world.nowMs).toBeLessThan(CACHE_WATCH_MS + 1_000)
    expect(await world.drive(reader.get('flags'))).toEqual(written)
  })

  test.each([
    ['confirms with one long poll', 0, [CACHE_WATCH_MS]],
    ['repeats a lost confirmation without a wait', 1, [CACHE_WATCH_MS, 0]],
  ])('%s', async (_, lost, expected) => {
    const { client, world, nodes } = await start()
    const [writer, reader] = [client().cache(), client().cache({ near: true })]
    await world.drive(writer.set('flags', { dark: false }))
    await world.drive(reader.get('flags'))
    const waits: number[] = []
    for (const node of nodes) {
      const { request } = node
      const noting = (path: string, init?: RequestInit) => {
        if (!isConfirmation(init)) return request(path, init)
        waits.push(JSON.parse(String(init!.body)).wait_ms)
        return waits.length > lost ? request(path, init) : Promise.reject(new Error('reset'))
      }
      Object.assign(node, { request: noting })
    }

    await world.drive(writer.set('flags', { dark: true }))
    await pass(world, 2 * CACHE_WATCH_MS)

    expect(waits).toEqual(expected)
  })

  test('shows what it has written itself, and writes on without waiting for anybody', async () => {
    const { client, world, nodes } = await start()
    const cache = client().cache({ near: true })
    const first = await world.drive(cache.set('flags', { dark: false }))
    const requests = requestsTo(nodes)

    expect(await cache.get('flags')).toEqual(first)
    const next = { ...first.value, dark: true }
    await world.drive(cache.set('flags', next, { ifVersion: first.version }))

    expect(await cache.get('flags')).toMatchObject({ value: { dark: true } })
    expect(requests.count).toBe(1)
  })

  test('forgets all when no node can be reached, before the cluster does', async () => {
    const { client, world, nodes, down } = await start()
    const reader = client().cache({ near: true })
    await world.drive(client().cache().set('flags', 'old'))
    await world.drive(reader.get('flags'))
    for (const node of nodes) down.add(node.replica.id)

    for (let passed = 0; passed < 4_400; passed += 100) {
      world.clock.advance(100)
      await world.turns()
      expect(await reader.get('flags')).toMatchObject({ value: 'old' })
    }
    world.clock.advance(200)

    const failure = world.failure(reader.get('flags', { deadlineMs: 100 }))
    expect(await failure).toMatchObject({ code: 'unreachable' })
    expect(nodes[0]!.backend.machine(CacheMachine).copies.count).toBe(1)
  })

  test('lets writers go on when its program is closed', async () => {
    const { client, world } = await start()
    const sekali = client()
    await world.drive(client().cache().set('flags', 'old'))
    await world.drive(sekali.cache({ near: true }).get('flags'))
    await world.drive(sekali.close())

    const writing = client().cache().set('flags', 'new')
    await pass(world, 100)

    expect(await writing).toMatchObject({ value: 'new' })
  })

  test('begins again under a new name when the answer to a write was lost', async () => {
    const { client, world, nodes, down } = await start()
    const cache = client().cache({ near: true })
    await world.drive(cache.set('flags', 'old'))
    await world.drive(cache.set('prices', 'old'))
    const { copies } = nodes[0]!.backend.machine(CacheMachine)
    const [before] = copies.of('prices').keys()

    onRequest(nodes, () => down.add('n1')) // it carries the write out, and its answer does not arrive
    expect(await world.drive(cache.set('flags', 'new'))).toMatchObject({ value: 'new' })
    await world.drive(cache.get('prices'))
    await pass(world, 100)

    expect(copies.of('prices').has(before!)).toBe(false)
    expect(copies.of('prices').size).toBe(1)
  })
})

describe('load', () => {
  test.each([
    ['one program', 1],
    ['many programs', 20],
  ])('runs once for a thousand calls of %s', async (_, programs) => {
    const { client, world } = await start()
    const caches = Array.from({ length: programs }, () => client().cache({ near: true }))
    let loads = 0
    const load = async () => {
      loads += 1
      await world.turns()
      return { dark: true }
    }

    const calls = Array.from({ length: 1_000 }, (_, call) =>
      caches[call % programs]!.get('flags', { load, ttlMs: 60_000 }),
    )

    for (const found of await world.drive(Promise.all(calls))) {
      expect(found.value).toEqual({ dark: true })
    }
    expect(loads).toBe(1)
  })

  test('that fails lets the next one try at once', async () => {
    const { client, world } = await start()
    const [one, other] = [client().cache(), client().cache()]
    const load = () => Promise.reject(new Error('no database'))
    const failing = world.failure(one.get('flags', { load }))
    expect(await failing).toMatchObject({ message: 'no database' })

    expect(await world.drive(other.get('flags', { load: () => 1 }))).toMatchObject({ value: 1 })

    expect(world.nowMs).toBeLessThan(1_000)
  })

  test('whose result comes too late gives what somebody else has written', async () => {
    const { client, world } = await start()
    const [slow, fast] = [client().cache(), client().cache()]
    const load = async () => {
      await fast.set('flags', 'new')
      return 'old'
    }

    expect(await world.drive(slow.get('flags', { load }))).toMatchObject({ value: 'new' })
  })
})

test('a conflict tells the present version, and a value cannot be changed in place', async () => {
  const { client, world } = await start()
  const cache = client().cache()
  const { value, version } = await world.drive(cache.set('flags', { dark: { mode: 1 } }))

  const conflict = world.failure(cache.set('flags', {}, { ifVersion: 0 }))
  expect(await conflict).toMatchObject({ code: 'version_conflict', facts: { version } })
  expect(() => {
    value.dark.mode = 2
  }).toThrow(TypeError)

  await world.drive(cache.delete('flags'))
  expect(await world.drive(cache.get('flags'))).toBeNull()
})
