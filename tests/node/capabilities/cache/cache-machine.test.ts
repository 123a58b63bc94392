// What the replicated cache decides, case by case.

import { describe, expect, test } from 'vitest'
import { REPLACED_WRITES_MAX } from '../../../../node/capabilities/cache/limits.ts'
import { CacheTrial } from './cache-trial.ts'

const n1 = 'node n1'
const n2 = 'node n2'
const a = 'client a'
const b = 'client b'

describe('versions', () => {
  test('rise over all keys, and never come again', () => {
    const cache = new CacheTrial()

    expect(cache.set(n1, 'flags', 1)).toBe('M:1')
    expect(cache.set(n1, 'prices', 1)).toBe('M:2')
    cache.set(n1, 'flags', undefined)
    expect(cache.set(n1, 'flags', 1)).toBe('M:4') // the deletion had one, too
  })

  test('a write that names an older version is refused, and changes nothing', () => {
    const cache = new CacheTrial()
    cache.set(n1, 'flags', 'old')
    cache.set(n1, 'flags', 'new')

    expect(cache.set(n1, 'flags', 'late', { ifVersion: 1 })).toBe('version_conflict')
    expect(cache.set(n1, 'flags', 'late', { ifVersion: 0 })).toBe('version_conflict')
    expect(cache.get(n1, 'flags')).toBe('M:2 "new"')
    expect(cache.set(n1, 'flags', 'next', { ifVersion: 2 })).toBe('M:3')
    expect(cache.set(n1, 'prices', 'first', { ifVersion: 0 })).toBe('M:4')
  })

  test('a write that is repeated gets the same answer, though its version is gone', () => {
    const cache = new CacheTrial()
    const how = { ifVersion: 0, attempt: 'x' }

    expect(cache.set(n1, 'flags', 1, how)).toBe('M:1')
    expect(cache.set(n1, 'flags', 1, how)).toBe('M:1')
    expect(cache.set(n1, 'flags', 1, { ...how, attempt: 'y' })).toBe('version_conflict')
  })
})

describe('a repeated write', () => {
  const x = { attempt: 'x' }

  test.each([
    ['replaced', 'new', 'S:2 "new"'],
    ['deleted', undefined, 'I:0'],
  ])('does not bring back a value that was %s', (_, next, expected) => {
    const cache = new CacheTrial()
    cache.set(n1, 'flags', 'old', x)
    cache.set(n2, 'flags', next)

    expect(cache.set(n1, 'flags', 'old', x)).toBe('I:1')
    expect(cache.get(n1, 'flags')).toBe(expected)
    expect(cache.set(n1, 'prices', 'old', x)).toBe('M:3')
  })

  test('does not bring back a value that has expired', () => {
    const cache = new CacheTrial()
    const nowMs = cache.now.wall + 20
    cache.set(n1, 'flags', 'old', { ...x, expiresAt: cache.now.wall + 10 })

    expect(cache.set(n1, 'flags', 'old', { ...x, nowMs })).toBe('I:1')
    cache.pass(20)
    expect(cache.set(n1, 'flags', 'old', x)).toBe('I:1')
  })

  test('is recognized among the last REPLACED_WRITES_MAX, which take bounded room', () => {
    const cache = new CacheTrial()
    cache.hasTwin = false
    for (let write = 0; write <= REPLACED_WRITES_MAX + 1; write++)
      cache.set(n1, 'flags', write, { attempt: `a${write}` })
    cache.hasTwin = true

    expect(cache.store.count).toBe(REPLACED_WRITES_MAX + 1)
    expect(cache.set(n1, 'flags', 1, { attempt: 'a1' })).toBe('I:2')
    expect(cache.set(n1, 'flags', 0, { attempt: 'a0' })).toMatch(/^M/)
  })
})

describe('states of nodes', () => {
  test('M where a value was set, S at all nodes that have read it', () => {
    const cache = new CacheTrial()
    cache.set(n2, 'k1', 'v1')
    expect(cache.stateAt(n1, 'k1')).toBe('I')

    expect(cache.get(n1, 'k1')).toBe('S:1 "v1"')
    expect(cache.stateAt(n2, 'k1')).toBe('S')

    cache.drop(n1, 'k1')
    expect(cache.stateAt(n1, 'k1')).toBe('I')
    expect(cache.stateAt(n2, 'k1')).toBe('M')
  })

  test('E for the only reader of what it has not written', () => {
    const cache = new CacheTrial()
    cache.set(n2, 'k1', 'v1')
    cache.drop(n2, 'k1')

    expect(cache.get(n1, 'k1')).toBe('E:1 "v1"')
    expect(cache.get(n2, 'k1')).toBe('S:1 "v1"')
  })

  test('a write ends the copies of all other nodes', () => {
    const cache = new CacheTrial()
    cache.set(n2, 'k1', 'v1')
    cache.get(n1, 'k1')

    cache.set(n1, 'k1', 'v2')

    expect([cache.stateAt(n1, 'k1'), cache.stateAt(n2, 'k1')]).toEqual(['M', 'I'])
  })
})

describe('copies of clients', () => {
  /** The clients have a lease and a copy of k1. */
  function withCopies(...clients: readonly (typeof a | typeof b)[]): CacheTrial {
    const cache = new CacheTrial()
    cache.set(n1, 'k1', 'old')
    cache.drop(n1, 'k1')
    for (const client of clients) {
      cache.watch(client)
      cache.get(client, 'k1')
    }
    return cache
  }

  test('need a lease', () => {
    const cache = new CacheTrial()
    cache.set(n1, 'k1', 'v1')
    cache.drop(n1, 'k1')

    expect(cache.get(a, 'k1')).toBe('I:1 "v1"')
    expect(cache.watch(a)).toBe(5_000)
    expect(cache.get(a, 'k1')).toBe('E:1 "v1"')
    expect(cache.get(n2, 'k1')).toBe('S:1 "v1"')
  })

  test('delay a write until the last one is dropped; meanwhile everybody reads the old value', () => {
    const cache = withCopies(a, b)

    expect(cache.set(n1, 'k1', 'new')).toBe('waits4')
    expect(cache.machine.writesWaitingFor(a)).toEqual([{ key: 'k1', version: 4 }])
    expect(cache.get(n2, 'k1')).toBe('I:1 "old"')
    expect(cache.set(n2, 'k1', 'newer')).toBe('waits')

    cache.watch(a, { k1: 4 })
    expect(cache.machine.writesWaitingFor(a)).toEqual([])
    expect(cache.get(a, 'k1')).toBe('I:1 "old"')
    cache.watch(b, { k1: 4 })

    expect(cache.get(n1, 'k1')).toBe('M:4 "new"')
    expect(cache.set(n2, 'k1', 'newer')).toBe('M:6')
  })

  // Found by the simulator: a client that had dropped its copy asked again, and kept the old value.
  test('are not kept from a read before the drop is known', () => {
    const cache = withCopies(a)
    cache.set(n1, 'k1', 'new')

    expect(cache.machine.givesCopy('k1', a, cache.now.wall)).toBe(false)
    expect(cache.machine.find('k1', a, cache.now.wall)).toMatchObject({ text: '"old"', state: 'I' })
  })

  test('do not delay a write of the client that has the only one', () => {
    const cache = withCopies(a)

    expect(cache.set(a, 'k1', 'new')).toBe('M:3')
    expect(cache.set(a, 'k1', 'newer')).toBe('M:5')
    expect(cache.set(b, 'k1', 'newest')).toBe('waits7')
  })

  test('of a silent client end with its lease, and so does the delay', () => {
    const cache = withCopies(a, b)
    cache.set(n1, 'k1', 'new')
    cache.watch(b, { k1: 4 })

    cache.pass(4_500)
    expect(cache.get(n1, 'k1')).toBe('I:1 "old"')
    cache.pass(1_750)

    expect(cache.get(n1, 'k1')).toBe('M:4 "new"')
  })

  test('of a client that renews but does not drop delay a write no longer', () => {
    const cache = withCopies(a)
    cache.pass(1_000)
    cache.set(n1, 'k1', 'new')

    expect(cache.watch(a)).toBe(5_000)
    cache.pass(2_000)
    expect(cache.watch(a)).toBe(3_000)
    cache.pass(3_500)
    expect(cache.watch(a)).toBe(0)
    expect(cache.get(n1, 'k1')).toBe('I:1 "old"')
    cache.pass(500)

    expect(cache.get(n1, 'k1')).toBe('M:3 "new"')
  })

  test('are not ended by a confirmation that comes late again', () => {
    const cache = withCopies(a)
    cache.set(n1, 'k1', 'new')
    cache.watch(a, { k1: 3 })
    expect(cache.get(a, 'k1')).toBe('S:3 "new"')

    cache.watch(a, { k1: 3 })

    expect(cache.set(n1, 'k1', 'newer')).toMatch('waits')
  })

  test('of a value that has vanished still delay the next write', () => {
    const cache = withCopies(a)
    cache.set(a, 'k1', 'short', { expiresAt: cache.now.wall + 100 })
    cache.pass(1_000)
    expect(cache.get(n1, 'k1')).toBe('I:0')

    expect(cache.fill(b, 'k1')).toBe('E:5')
    expect(cache.set(b, 'k1', 'new', { ifVersion: 5 })).toBe('waits6')
    expect(cache.fill(b, 'k1')).toBe('waits')
    cache.watch(a, { k1: 6 })

    expect(cache.get(b, 'k1')).toBe('I:6 "new"')
  })

  test('delay a deletion as any write', () => {
    const cache = withCopies(a)
    expect(cache.set(n1, 'k1', undefined)).toBe('waits3')
    expect(cache.get(n1, 'k1')).toBe('I:1 "old"')

    cache.watch(a, { k1: 3 })

    expect(cache.get(n1, 'k1')).toBe('I:0')
  })

  test('a delayed write that is repeated waits for itself, and then has its answer', () => {
    const cache = withCopies(a)
    const how = { ifVersion: 1, attempt: 'x' }
    expect(cache.set(n1, 'k1', 'new', how)).toBe('waits3')
    expect(cache.set(n1, 'k1', 'new', how)).toBe('waits3')

    cache.drop(a, 'k1')

    expect(cache.set(n1, 'k1', 'new', how)).toBe('M:3')
  })

  test('of a client that leaves end with the next clock entry', () => {
    const cache = withCopies(a)
    for (let key = 0; key < 20; key += 1) cache.set(a, `many.${key}`, key)

    cache.watch(a, {}, true)
    cache.pass(250)

    expect([cache.machine.copies.count, cache.machine.copies.clients]).toEqual([0, 0])
  })
})

describe('the right to fill', () => {
  test('goes to one client, and the others wait for its value', () => {
    const cache = new CacheTrial()

    expect(cache.fill(a, 'prices')).toBe('E:1')
    expect(cache.fill(b, 'prices')).toBe('waits')
    expect(cache.set(a, 'prices', 7, { ifVersion: 1 })).toBe('I:2')
    expect(cache.fill(b, 'prices')).toBe('I:2 7')
  })

  test('ends with its time: a slow loader does not put old data over new', () => {
    const cache = new CacheTrial()
    cache.fill(a, 'prices', 2_000)

    cache.pass(2_000)
    expect(cache.fill(b, 'prices')).toBe('waits')
    cache.pass(1_250)
    expect(cache.fill(b, 'prices')).toBe('E:2')

    expect(cache.set(a, 'prices', 'old', { ifVersion: 1 })).toBe('version_conflict')
    expect(cache.set(b, 'prices', 'new', { ifVersion: 2 })).toBe('I:3')
  })

  test.each([
    ['writes', 'value'],
    ['deletes', undefined],
  ])('ends when somebody else %s the key', (_, value) => {
    const cache = new CacheTrial()
    cache.fill(a, 'prices')

    cache.set(n1, 'prices', value)

    expect(cache.set(a, 'prices', 'old', { ifVersion: 1 })).toBe('version_conflict')
  })

  test('is the same for a client that asks again, and is not taken back then', () => {
    const cache = new CacheTrial()
    cache.fill(a, 'prices', 9_000, 'first')
    expect(cache.fill(a, 'prices', 1_000, 'second')).toBe('E:1')

    cache.ask({ type: 'withdraw', key: 'prices', request: 'first' })
    cache.ask({ type: 'withdraw', key: 'prices', request: 'second' })
    cache.pass(9_000)

    expect(cache.fill(b, 'prices')).toBe('waits')
  })

  test('is given on when its client gives it up, or was never told of it', () => {
    const cache = new CacheTrial()
    cache.fill(a, 'prices')
    cache.drop(a, 'prices')
    expect(cache.fill(b, 'prices', 5_000, 'lost')).toBe('E:2')

    cache.ask({ type: 'withdraw', key: 'prices', request: 'lost' })

    expect(cache.fill(a, 'prices')).toBe('E:3')
  })
})

describe('a value vanishes', () => {
  test('when its date has come, by a clock entry or by the clock of the node that asks', () => {
    const cache = new CacheTrial()
    const expiresAt = cache.now.wall + 1_000
    cache.set(n1, 'k1', 1, { expiresAt })
    cache.set(n1, 'k2', 1, { expiresAt })

    const early = { type: 'read', key: 'k1', holder: a, nowMs: expiresAt } as const
    expect(cache.ask({ ...early, fill: null })).toMatchObject({ text: null })
    expect(cache.ask({ ...early, fill: { ms: 1_000, request: 'r' } })).toMatchObject({ state: 'E' })
    expect(cache.machine.count).toBe(1)

    cache.pass(1_000)
    expect(cache.machine.count).toBe(0)
  })

  test('when there is no room: the longest unwritten first', () => {
    const cache = new CacheTrial(16_000)
    const value = 'x'.repeat(4_000)
    for (const key of ['k1', 'k2', 'k3']) cache.set(n1, key, value)
    cache.set(n1, 'k1', value)

    expect(cache.set(n1, 'k4', value)).toBe('M:5')

    const kept = ['k1', 'k2', 'k3', 'k4'].filter((key) => cache.stateAt(n1, key) !== 'I')
    expect(kept).toEqual(['k1', 'k3', 'k4'])
    expect(cache.machine.evicted).toBe(1)
  })

  test('but not for a value that has no room at all', () => {
    const cache = new CacheTrial(5_000)
    cache.set(n1, 'k1', 1)

    expect(cache.set(n1, 'k2', 'x'.repeat(4_900))).toBe('limit_reached')
    expect(cache.get(n1, 'k1')).toBe('M:1 1')
  })
})
