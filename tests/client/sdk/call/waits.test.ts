// Every wait ends, and a client that cannot get on says so.

import { describe, expect, test } from 'vitest'
import type { CallOptions } from '../../../../client/sdk/call/connection.ts'
import type { Sekali } from '../../../../client/sekali.ts'
import { LockWorld } from '../locks/lock-world.ts'
import { A, B, eventNumber, hang, json, problem, World } from '../world.ts'

const never = () => new Promise<never>(() => {})
const CALLS: Record<string, (sekali: Sekali, options: CallOptions) => Promise<unknown>> = {
  publish: (sekali, options) => sekali.publish(eventNumber(1), options),
  get: (sekali, options) => sekali.get('orders', 'o-1', options),
  seen: (sekali, options) => sekali.seen([{ topic: 'orders', event_id: 'o-1' }], options),
  events: (sekali, options) => sekali.events(options).next(),
  count: (sekali, options) => sekali.count(options),
  lock: (sekali, options) => sekali.lock('invoices', options),
  'near get': (sekali, options) => sekali.cache({ near: true }).get('k', options),
  'near set': (sekali, options) => sekali.cache({ near: true }).set('k', 1, options),
  rules: (sekali, options) => sekali.retention.rules(options),
  groups: (sekali, options) => sekali.queue.groups(options),
}

describe.each([{ nodes: [A, B] }, { nodes: undefined, shards: [A, B] }])(
  'while %j are silent',
  (address) => {
    function silent() {
      const world = new World()
      world.intercept = (_, { signal }) => hang(signal)
      return { world, sekali: world.client({ ...address, onWarning: () => {} }, () => 0.5) }
    }

    test.each(Object.keys(CALLS))('%s ends at its deadline and at its signal', async (name) => {
      const { world, sekali } = silent()
      const controller = new AbortController()

      const late = await world.failure(CALLS[name]!(sekali, { deadlineMs: 5_000 }))
      expect([late, world.nowMs]).toMatchObject([{ retryable: true }, 5_000])
      const aborted = CALLS[name]!(sekali, { signal: controller.signal })
      await world.turns()
      controller.abort('enough')

      expect([await world.failure(aborted), world.nowMs]).toEqual(['enough', 5_000])
      await world.drive(sekali.close())
      expect(world.timers).toBe(0)
    })

    test.each(Object.keys(CALLS))('close() ends %s without a deadline', async (name) => {
      const { world, sekali } = silent()
      const call = CALLS[name]!(sekali, { deadlineMs: Number.POSITIVE_INFINITY }).catch(
        (error) => error,
      )
      await world.pass(1_000)

      await world.drive(sekali.close())

      expect((await call).message).toBe('this client is closed')
      expect(world.nowMs).toBeLessThanOrEqual(31_000)
      expect(world.timers).toBe(0)
    })
  },
)

describe('close()', () => {
  test('ends the wait for a lock, and gives up its place in the line', async () => {
    const world = new LockWorld()
    world.intercept = (_, { path, signal }) => (path === '/locks/acquire' ? hang(signal) : null)
    const sekali = world.client()
    const lock = sekali.lock('invoices', { waitMs: 3_600_000 }).catch((error) => error)
    await world.pass(1_000)

    await world.drive(sekali.close())

    expect([(await lock).message, world.nowMs]).toEqual(['this client is closed', 1_000])
    expect([world.countOf('/locks/release'), world.timers]).toEqual([1, 0])
  })

  test('releases a lock past a silent node', async () => {
    const world = new LockWorld()
    const sekali = world.client()
    await world.drive(sekali.lock('invoices'))
    world.script(A, 'hangs')

    await world.drive(sekali.close())

    expect(world.asked.at(-1)).toMatchObject({ url: B, path: '/locks/release', atMs: 1_000 })
  })
})

describe('a load() that hangs', () => {
  test.each([
    ['its deadline', 'load() has not ended before the deadline'],
    ['close()', 'this client is closed'],
  ])('is left at %s, and the right to load is given back', async (end, message) => {
    const world = new World()
    const miss = { status: 'miss', key: 'k', value: null, version: 1, expires_in_ms: null }
    world.script(A, ({ path }) => json(200, { ...miss, state: path.includes('fill') ? 'E' : 'I' }))
    const sekali = world.client()
    const got = sekali
      .cache()
      .get('k', { load: never, deadlineMs: 2_000 })
      .catch((error) => error)
    await world.turns()

    await world.drive(end === 'close()' ? sekali.close() : got)

    expect((await got).message).toBe(message)
    expect(world.asked.at(-1)!.path).toBe('/cache/invalidate')
  })
})

describe('a lock with a TTL of five seconds', () => {
  test.each([1, 3, 5])('survives %i renewals in a row that meet a silent node', async (count) => {
    const world = new LockWorld()
    const lock = await world.drive(world.client({ nodes: A }).lock('invoices', { ttlMs: 5_000 }))
    world.script(A, ...Array(count).fill('hangs'), (request) => world.answer(request))

    for (let step = 0; step < 1_000 && world.nowMs < 10_000; step++) {
      world.advanceToNext()
      await world.turns()
    }

    expect(lock.signal.aborted).toBe(false)
  })

  test('survives disks that need a second for each renewal', async () => {
    const world = new LockWorld()
    const { after } = world.ports()
    const lock = await world.drive(world.client().lock('invoices', { ttlMs: 5_000 }))
    world.intercept = (_, request) =>
      request.path === '/locks/renew'
        ? new Promise((resolve) => after(1_000, () => resolve(world.answer(request))))
        : null

    await world.pass(20_000)

    expect(lock.signal.aborted).toBe(false)
  })
})

describe('an outage', () => {
  function failing() {
    const world = new World()
    const said: [number, string][] = []
    const onWarning = (text: string) => said.push([Math.round(world.nowMs / 1_000), text])
    const page = json(200, { events: [], next: null })
    for (const url of [A, B])
      world.script(url, ({ method }) => (method === 'GET' ? page : problem({ code: 'no_leader' })))
    return { world, said, sekali: world.client({ onWarning }, () => 0.5) }
  }
  const CANNOT = expect.stringMatching(/^the client cannot work, and keeps trying: http.*no_leader/)

  test('is told within 15 seconds, then once a minute, and once when it is over', async () => {
    const { world, said, sekali } = failing()
    const published = sekali.publish(eventNumber(1), { deadlineMs: 600_000 })
    await world.pass(100_000)
    await world.drive(sekali.get('orders', 'o-1'))
    await world.pass(40_000)
    world.script(A, 'answers')

    await world.drive(published)
    await world.drive(sekali.publish(eventNumber(2)))

    expect(said.slice(0, 3)).toEqual([12, 72, 132].map((second) => [second, CANNOT]))
    expect(said.slice(3)).toEqual([[expect.any(Number), 'the client works again']])
    expect(world.timers).toBe(0)
  })

  test('is told although each call has a short deadline, and reads succeed', async () => {
    const { world, said, sekali } = failing()

    while (world.nowMs < 15_000) {
      await world.failure(sekali.publish(eventNumber(1), { deadlineMs: 1_000 }))
      await world.drive(sekali.get('orders', 'o-1'))
    }

    expect(said).toEqual([[12, CANNOT]])
  })

  test('that is short, or whose call has given up, is not told', async () => {
    const { world, said, sekali } = failing()

    await world.failure(sekali.publish(eventNumber(1), { deadlineMs: 10_000 }))
    await world.pass(120_000)
    await world.failure(sekali.publish(eventNumber(1), { deadlineMs: 10_000 }))

    expect(said).toEqual([])
  })
})
