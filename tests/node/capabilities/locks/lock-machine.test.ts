// What the replicated locks decide, case by case. The invariants over any order of requests stand in
// lock-properties.slow.test.ts.

import { describe, expect, test } from 'vitest'
import { LockMachine } from '../../../../node/capabilities/locks/lock-machine.ts'
import type { Acquire } from '../../../../node/capabilities/locks/ops.ts'
import { NO_EVENTS, Refusal } from '../../../../node/machine/records/contract.ts'
import { RecordStore } from '../../../../node/machine/records/record-store.ts'
import { LockTrial } from './lock-trial.ts'

const shared = { mode: 'shared' } as const

describe('exclusive and shared', () => {
  test('one client has an exclusive lock, and the next gets it with a higher token', () => {
    const locks = new LockTrial()

    expect(locks.acquire('a', 'invoices')).toBe(1)
    expect(locks.acquire('b', 'invoices')).toBe('waits')
    expect(locks.holders('invoices')).toEqual({ a: 1 })

    expect(locks.release('a', 'invoices', 1)).toBe(true)
    expect(locks.holders('invoices')).toEqual({ b: 3 })
  })

  test('without waiting, the answer names the holders and nothing changes', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices')

    const answer = locks.ask(locks.opOf('b', 'invoices', { waitMs: 0 }))

    expect(answer).toMatchObject({ code: 'locked', facts: { holders: ['a'] } })
    expect(locks.waiting('invoices')).toEqual([])
  })

  test('readers share a lock, and a reader does not pass a writer that waits', () => {
    const locks = new LockTrial()
    locks.acquire('r1', 'report', shared)
    locks.acquire('r2', 'report', shared)

    expect(locks.acquire('writer', 'report')).toBe('waits')
    expect(locks.acquire('r3', 'report', shared)).toBe('waits')
    expect(locks.acquire('r4', 'report', { ...shared, waitMs: 0 })).toBe('locked')

    locks.release('r1', 'report')
    locks.release('r2', 'report')
    expect(Object.keys(locks.holders('report'))).toEqual(['writer'])
    locks.release('writer', 'report')
    expect(Object.keys(locks.holders('report'))).toEqual(['r3'])
  })

  test('a writer that leaves the line lets the readers after it through', () => {
    const locks = new LockTrial()
    locks.acquire('r1', 'report', shared)
    locks.acquire('writer', 'report', { request: '7' })
    locks.acquire('r2', 'report', shared)
    locks.acquire('r3', 'report', shared)

    locks.withdraw('writer', 'report', '7')

    expect(Object.keys(locks.holders('report'))).toEqual(['r1', 'r2', 'r3'])
  })
})

describe('asking again', () => {
  test('gives the same token, and never an earlier end', () => {
    const locks = new LockTrial()
    expect(locks.acquire('a', 'invoices', { ttlMs: 20_000 })).toBe(1)
    expect(locks.acquire('a', 'invoices', { ttlMs: 1_000 })).toBe(1)
    expect(locks.acquire('a', 'invoices', { ttlMs: 1_000, mode: 'shared' })).toBe(1)

    locks.pass(20_000)
    expect(locks.renew(1)).toEqual([])
    locks.pass(20_000)
    expect(locks.holders('invoices')).toEqual({ a: 1 })
  })

  test('keeps the place in the line, also for a stronger lock', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices')
    locks.acquire('b', 'invoices', shared)
    locks.acquire('c', 'invoices', shared)

    locks.acquire('b', 'invoices')
    expect(locks.waiting('invoices')).toEqual(['b', 'c'])

    locks.release('a', 'invoices')
    expect(Object.keys(locks.holders('invoices'))).toEqual(['b'])
  })

  test('a shorter wait does not end a longer one', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices')
    locks.acquire('b', 'invoices', { waitMs: 20_000 })
    locks.acquire('b', 'invoices', { waitMs: 1_000 })

    locks.pass(20_000)
    expect(locks.waiting('invoices')).toEqual(['b'])
    locks.pass(1_250)
    expect(locks.waiting('invoices')).toEqual([])
  })
})

describe('time', () => {
  test('a lock that nobody renews ends after its time, and the next client gets it at once', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices', { ttlMs: 5_000 })
    locks.acquire('b', 'invoices')

    locks.pass(5_000)
    expect(locks.holders('invoices')).toEqual({ a: 1 })
    locks.pass(1_250)
    expect(locks.holders('invoices')).toEqual({ b: 3 })
    expect(locks.machine.leasesEnded).toBe(1)
  })

  test('a renewal does not bring back a lock that has ended', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices', { ttlMs: 5_000 })
    locks.acquire('a', 'report', { ttlMs: 60_000 })
    locks.pass(6_250)

    expect(locks.renew(1, 2, 99)).toEqual([1, 99])
    expect(locks.holders('invoices')).toEqual({})
  })

  test('the lease of a client that waited begins when it gets the lock', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices', { ttlMs: 10_000 })
    locks.acquire('b', 'invoices', { ttlMs: 5_000 })
    locks.pass(9_000)
    locks.release('a', 'invoices')

    locks.pass(5_000)
    expect(Object.keys(locks.holders('invoices'))).toEqual(['b'])
  })
})

describe('release', () => {
  test('a repeated release finds nothing, and leaves the next holder alone', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices')
    locks.acquire('b', 'invoices')

    expect(locks.release('a', 'invoices', 1)).toBe(true)
    expect(locks.release('a', 'invoices', 1)).toBe(false)
    expect(Object.keys(locks.holders('invoices'))).toEqual(['b'])
  })

  test('a token that has been replaced releases nothing, not even a new wait', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices')
    locks.release('a', 'invoices')
    locks.acquire('a', 'invoices')
    expect(locks.release('a', 'invoices', 1)).toBe('not_held')
    expect(locks.holders('invoices')).toEqual({ a: 2 })

    locks.acquire('b', 'invoices')
    expect(locks.release('b', 'invoices', 1)).toBe(false)
    expect(locks.waiting('invoices')).toEqual(['b'])
  })

  test('without a token, a client that waits leaves the line', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices')
    locks.acquire('b', 'invoices')

    expect(locks.release('b', 'invoices')).toBe(false)
    expect(locks.waiting('invoices')).toEqual([])
  })
})

describe('upgrade', () => {
  test('the only reader gets the lock alone at once, with a new token', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'report', shared)

    expect(locks.acquire('a', 'report')).toBe(2)
    expect(locks.renew(1)).toEqual([1])
    expect(locks.release('a', 'report', 1)).toBe('not_held')
  })

  test('it goes before all that wait, and the client stays a reader until then', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'report', shared)
    locks.acquire('b', 'report', shared)
    locks.acquire('writer', 'report')

    expect(locks.acquire('b', 'report')).toBe('waits')
    expect(locks.waiting('report')).toEqual(['b', 'writer'])
    expect(locks.acquire('b', 'report', shared)).toBe(2)

    locks.release('a', 'report')
    expect(Object.keys(locks.holders('report'))).toEqual(['b'])
  })

  test('of two readers that both want it alone, the second is told of the deadlock', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'report', shared)
    locks.acquire('b', 'report', shared)
    locks.acquire('a', 'report')

    expect(locks.acquire('b', 'report')).toBe('deadlock')
    expect(Object.keys(locks.holders('report'))).toEqual(['a', 'b'])
  })

  test('it ends with the shared lock that it builds on', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'report', shared)
    locks.acquire('b', 'report', shared)
    locks.acquire('b', 'report')

    locks.release('b', 'report')

    expect(locks.waiting('report')).toEqual([])
    expect(Object.keys(locks.holders('report'))).toEqual(['a'])
  })
})

describe('a request that is withdrawn', () => {
  test('gives back the lock that nobody was told of', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices', { request: '1' })
    locks.acquire('b', 'invoices')

    locks.withdraw('a', 'invoices', '1')

    expect(Object.keys(locks.holders('invoices'))).toEqual(['b'])
  })

  test('takes nothing if the client has asked again, and the last of them takes all', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices', { request: '1' })
    locks.acquire('a', 'invoices', { request: '2' })

    locks.withdraw('a', 'invoices', '1')
    expect(locks.holders('invoices')).toEqual({ a: 1 })
    locks.withdraw('a', 'invoices', '1')
    expect(locks.holders('invoices')).toEqual({ a: 1 })
    locks.withdraw('a', 'invoices', '2')
    expect(locks.holders('invoices')).toEqual({})
  })

  test('takes nothing that a later request got', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices', { request: '1' })
    locks.release('a', 'invoices')
    locks.acquire('a', 'invoices', { request: '2' })

    locks.withdraw('a', 'invoices', '1')

    expect(locks.holders('invoices')).toEqual({ a: 2 })
  })

  test('an upgrade that is withdrawn leaves the client what it was told before', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'report', { ...shared, request: '1' })
    locks.acquire('b', 'report', shared)
    locks.acquire('a', 'report', { request: '2' })
    locks.withdraw('a', 'report', '2')
    expect(locks.holders('report')).toEqual({ a: 1, b: 2 })

    locks.release('b', 'report')
    locks.acquire('a', 'report', { request: '3' })
    locks.withdraw('a', 'report', '3')
    expect(Object.keys(locks.holders('report'))).toEqual(['a'])
  })

  test('after many requests none can take the lock away', () => {
    const locks = new LockTrial()
    for (let request = 1; request <= 20; request += 1)
      locks.acquire('a', 'invoices', { request: `${request}` })
    for (let request = 1; request <= 20; request += 1) locks.withdraw('a', 'invoices', `${request}`)

    expect(locks.holders('invoices')).toEqual({ a: 1 })
  })
})

describe('a deadlock', () => {
  test('is refused with the ring, and nobody else is disturbed', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'one')
    locks.acquire('b', 'two')
    locks.acquire('c', 'three')
    locks.acquire('a', 'two')
    locks.acquire('b', 'three')

    expect(locks.ring('c', 'one')).toEqual(['c', 'a', 'b'])
    locks.release('c', 'three')
    expect(Object.keys(locks.holders('three'))).toEqual(['b'])
  })

  test('is also found through the line: a reader waits for the writer before it', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'report', shared)
    locks.acquire('b', 'keys')
    locks.acquire('writer', 'report')
    locks.acquire('b', 'report', shared)

    expect(locks.acquire('writer', 'keys')).toBe('deadlock')
    expect(locks.ring('a', 'keys')).toEqual(['a', 'b', 'writer'])
  })

  test('is found when a client that waits asks for a stronger lock', () => {
    const locks = new LockTrial()
    locks.acquire('x', 'report')
    locks.acquire('a', 'report', shared)
    locks.acquire('b', 'keys')
    locks.acquire('b', 'report', shared)
    expect(locks.acquire('a', 'keys')).toBe('waits')

    expect(locks.acquire('a', 'report')).toBe('deadlock')
    expect(locks.acquire('a', 'report', shared)).toBe('waits')
  })

  test('a long line for one lock is no deadlock', () => {
    const locks = new LockTrial()
    locks.acquire('holder', 'hot')
    for (let client = 0; client < 50; client += 1) locks.acquire(`c${client}`, 'hot')

    expect(locks.acquire('holder', 'other')).toBeTypeOf('number')
    expect(locks.acquire('c49', 'other')).toBe('waits')
    expect(locks.acquire('holder', 'hot')).toBe(1)
  })
})

describe('a guard', () => {
  const guard = (token: number) => ({ type: 'mustHold', token }) as const

  test('lets a request through while the lock is held', () => {
    const locks = new LockTrial()
    locks.acquire('a', 'invoices')
    locks.acquire('b', 'invoices')

    expect(locks.ask(guard(1))).toBeNull()
    expect(locks.ask(guard(2))).toMatchObject({ code: 'not_held' }) // b waits
    locks.release('a', 'invoices')
    expect(locks.ask(guard(1), { count: 2, known: 1 })).toMatchObject({ code: 'not_held' })
    expect(locks.ask(guard(3))).toBeNull()
  })

  test('lets a repetition through, whose events are all stored', () => {
    const locks = new LockTrial()

    expect(locks.ask(guard(1), { count: 2, known: 2 })).toBeNull()
    expect(locks.ask(guard(1))).toBeInstanceOf(Refusal)
  })
})

describe('limits', () => {
  /** Each client takes locks until it is refused. */
  function fill(ops: Iterable<Acquire>): { count: number; refusal?: Refusal } {
    const store = new RecordStore({ it: { bytesMax: Number.POSITIVE_INFINITY } })
    const locks = new LockMachine(store.of('it') as never)
    let count = 0
    for (const op of ops) {
      const answer = locks.decide(op, NO_EVENTS)
      if (answer instanceof Refusal) return { count, refusal: answer }
      count += 1
    }
    return { count }
  }

  function* asks(name: (number: number) => Partial<Acquire>): Generator<Acquire> {
    const usual = { type: 'acquire', mode: 'exclusive', ttlMs: 60_000, waitMs: 30_000 } as const
    for (let request = 0; ; request += 1) {
      yield { ...usual, resource: 'r', client: 'c', request: '', ...name(request) }
    }
  }

  test.each([
    ['locksOfClientMax', 1_000, (n: number) => ({ resource: `r${n}` })],
    ['clientsOfLockMax', 1_000, (n: number) => ({ client: `c${n}` })],
    [
      'waitingForLocksMax',
      10_020, // 20 of them hold a lock
      (n: number) => ({ client: `c${n}`, resource: `r${n % 20}` }),
    ],
  ])('%s', (name, max, ask) => {
    const { count, refusal } = fill(asks(ask))

    expect(count).toBe(max)
    expect(refusal).toMatchObject({ code: 'limit_reached', facts: { limit: { name } } })
  })
})

test('the records may not outgrow their room', () => {
  const locks = new LockTrial(2_000)

  const answers = Array.from({ length: 20 }, (_, number) => locks.acquire('a', `r${number}`))

  expect(answers.at(-1)).toBe('limit_reached')
  expect(locks.store.bytes).toBeLessThan(2_000)
  expect(locks.release('a', 'r0')).toBe(true)
})
