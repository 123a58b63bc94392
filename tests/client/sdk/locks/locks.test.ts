// Locks as a program holds them: renewed in the background, lost in time, and never for longer than the cluster says.

import { describe, expect, test } from 'vitest'
import type { SekaliError } from '../../../../client/errors.ts'
import type { HttpAnswer } from '../../../../client/sdk/platform/transport.ts'
import { A, B, json, problem } from '../world.ts'
import { LockWorld } from './lock-world.ts'

describe('a lock', () => {
  test('is renewed in the background until it is released', async () => {
    const world = new LockWorld()
    const sekali = world.client()
    const lock = await world.drive(sekali.lock('invoices'))

    await world.pass(60_000)
    expect(lock.signal.aborted).toBe(false)
    expect(world.countOf('/locks/renew')).toBeGreaterThan(5)
    await lock.release()
    await lock.release()

    expect(lock.signal.aborted).toBe(true)
    expect(world.countOf('/locks/release')).toBe(1)
    expect(world.timers).toBe(0)
  })

  test('is given back at the end of its block', async () => {
    const world = new LockWorld()
    const sekali = world.client()
    const work = async () => {
      await using lock = await sekali.lock('invoices')
      expect(lock.token).toBe(1)
    }

    await world.drive(work())

    expect(world.countOf('/locks/release')).toBe(1)
  })

  test('is relied on for 90 % of its lease, counted from the last request that was answered', async () => {
    const world = new LockWorld()
    const sekali = world.client()
    const lock = await world.drive(sekali.lock('invoices'))
    world.script(A, 'hangs')
    world.script(B, 'hangs')

    await world.pass(13_250)
    expect(lock.signal.aborted).toBe(false)
    await world.pass(250)
    expect(lock.signal.reason).toMatchObject({ code: 'not_held' })
  })

  test('is lost at once when the cluster says that it has ended', async () => {
    const world = new LockWorld()
    const sekali = world.client()
    const lock = await world.drive(sekali.lock('invoices'))
    world.renews = (gone) => json(200, { renewed: [], gone })

    await world.pass(6_000)

    expect(lock.signal.aborted).toBe(true)
  })

  test('is lost after the machine has slept, though one of its clocks stood still', async () => {
    const world = new LockWorld()
    const ports = world.ports()
    let sleptMs = 0
    const sekali = world.client({}, undefined, { wallMs: () => ports.wallMs() + sleptMs })
    const lock = await world.drive(sekali.lock('invoices'))

    sleptMs = 3_600_000
    await world.pass(1_000)

    expect(lock.signal.aborted).toBe(true)
  })

  test('is known to be lost at once after the program stood still, before any timer fires', async () => {
    const world = new LockWorld()
    const ports = world.ports()
    let stillMs = 0
    const sekali = world.client({}, undefined, { monotonicMs: () => ports.monotonicMs() + stillMs })
    const locks = [await world.drive(sekali.lock('a')), await world.drive(sekali.lock('b'))]
    const told: string[] = []
    for (const { signal } of locks) signal.addEventListener('abort', ({ type }) => told.push(type))
    expect(locks.map(({ signal }) => signal.aborted)).toEqual([false, false])
    locks[0]!.signal.throwIfAborted()

    stillMs = 20_000

    expect(() => locks[0]!.signal.throwIfAborted()).toThrow('a: its lease was not renewed')
    expect(locks[1]!.signal.reason).toMatchObject({
      code: 'not_held',
      message: expect.stringMatching(/the program stood still for 19\.\d s/),
    })
    expect(told).toEqual(['abort', 'abort'])
  })
})

describe('waiting', () => {
  test('a refusal is told with the holders', async () => {
    const world = new LockWorld()
    world.acquires = () => problem({ code: 'locked', holders: ['cli-1'] })

    const error = await world.failure(world.client().lock('invoices'))

    expect(error).toMatchObject({ code: 'locked', facts: { holders: ['cli-1'] } })
    expect(world.countOf('/locks/release')).toBe(0)
  })

  test('a long wait is made of requests that overlap, all of the same client', async () => {
    const world = new LockWorld()
    const ends: ((answer: HttpAnswer) => void)[] = []
    for (const url of [A, B]) {
      world.script(url, (request) => {
        if (request.path !== '/locks/acquire') return world.answer(request)
        return new Promise((resolve) => ends.push(resolve))
      })
    }
    const lock = world.client().lock('invoices', { waitMs: 60_000 })
    await world.pass(4_000)
    expect(ends).toHaveLength(2)
    ends[0]!(problem({ code: 'locked' }))
    await world.pass(2_500)
    expect(ends).toHaveLength(3)

    const bodies = world.asked.map(({ body }) => JSON.parse(body!))
    ends[2]!(world.acquires(bodies[2]))

    expect((await world.drive(lock)).token).toBe(1)
    expect(new Set(bodies.map(({ client_id }) => client_id)).size).toBe(1)
    expect(world.countOf('/locks/renew')).toBe(1) // the lease may have begun long ago
  })

  test('a wait that is given up is taken back', async () => {
    const world = new LockWorld()
    const controller = new AbortController()
    world.script(A, 'hangs')
    world.script(B, 'hangs')
    const lock = world.client().lock('invoices', { waitMs: 5_000, signal: controller.signal })
    await world.pass(1_000)

    controller.abort(new Error('enough'))

    expect(((await world.failure(lock)) as Error).message).toBe('enough')
    expect(world.countOf('/locks/release')).toBe(1)
  })

  test('a further lock in the same line of work has the same client', async () => {
    const world = new LockWorld()
    const sekali = world.client()
    const first = await world.drive(sekali.lock('a'))
    const second = await world.drive(sekali.lock('b', { with: first }))
    const third = await world.drive(sekali.lock('c'))

    expect(second.clientId).toBe(first.clientId)
    expect(third.clientId).not.toBe(first.clientId)
  })
})

test('a publish can depend on a lock', async () => {
  const world = new LockWorld()
  const sekali = world.client()
  const lock = await world.drive(sekali.lock('invoices'))

  await world.drive(sekali.publish({ topic: 'invoices.closed' }, { ifHeld: lock }))
  expect(world.asked.at(-1)?.path).toBe('/publish?if_held=1')

  world.script(A, { code: 'not_held' })
  world.script(B, { code: 'not_held' })
  const error = await world.failure(sekali.publish({ topic: 'invoices.closed' }, { ifHeld: lock }))
  expect((error as SekaliError).code).toBe('not_held')
})
