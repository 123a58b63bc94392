// How long copies are believed, and which answers come too late to make one.

import { describe, expect, test } from 'vitest'
import { Copies, type Entry } from '../../../../client/sdk/cache/copies.ts'
import { stopwatch } from '../../../../client/sdk/locks/leases.ts'

const told = (version: number, more: Partial<Entry> = {}): Entry => {
  return { value: `v${version}`, version, state: 'S', expiresInMs: null, ...more }
}

class Trial extends Copies {
  readonly clock: { monotonic: number; wall: number }
  /** What a program does before it asks for a lease. */
  readonly now: () => () => number

  constructor() {
    const clock = { monotonic: 0, wall: 1_000_000 }
    const both = { monotonicMs: () => clock.monotonic, wallMs: () => clock.wall }
    super(both)
    this.clock = clock
    this.now = () => stopwatch(both)
    this.renew(this.now(), 5_000)
  }

  pass(ms: number): void {
    this.clock.monotonic += ms
    this.clock.wall += ms
  }

  /** A read that is answered at once. */
  read(key: string, version = 1, more: Partial<Entry> = {}): void {
    this.end(this.ask(key), told(version, more))
  }
}

describe('a copy is believed', () => {
  test('until 90 % of the lease are over, from when it was asked for', () => {
    const copies = new Trial()
    copies.read('k')
    const since = copies.now()
    copies.pass(1_000)
    copies.renew(since, 5_000)

    copies.pass(3_499)
    expect(copies.get('k')).toEqual({ value: 'v1', version: 1 })
    copies.pass(1)
    expect(copies.get('k')).toBeUndefined()

    copies.renew(copies.now(), 5_000)
    expect(copies.get('k')).toBeUndefined()
  })

  test('by the clock that shows more time', () => {
    const copies = new Trial()
    copies.read('k')

    copies.clock.wall += 4_500 // the machine slept

    expect(copies.get('k')).toBeUndefined()
  })

  test('on after a renewal that is late or short', () => {
    const copies = new Trial()
    copies.read('k')
    const early = copies.now()
    copies.pass(2_000)
    copies.renew(copies.now(), 5_000)
    copies.renew(early, 1_000)

    copies.pass(4_000)

    expect(copies.get('k')).toBeDefined()
  })

  test('until its value ends, from when it was asked for', () => {
    const copies = new Trial()
    const asked = copies.ask('k')
    copies.pass(500)
    copies.end(asked, told(1, { expiresInMs: 1_000 }))

    copies.pass(499)
    expect(copies.get('k')).toBeDefined()
    copies.pass(1)
    expect(copies.get('k')).toBeUndefined()
  })
})

describe('no copy comes from an answer', () => {
  test('that was asked for before the key was dropped', () => {
    const copies = new Trial()
    const asked = copies.ask('k')
    copies.drop('k')
    copies.end(asked, told(1))
    expect(copies.get('k')).toBeUndefined()

    copies.read('k', 2)
    expect(copies.get('k')).toMatchObject({ version: 2 })
  })

  test('that was asked for under an earlier lease', () => {
    const copies = new Trial()
    const asked = copies.ask('k')
    copies.pass(4_500)
    copies.renew(copies.now(), 5_000)

    copies.end(asked, told(1))

    expect(copies.get('k')).toBeUndefined()
  })

  test('that came while this program writes the key', () => {
    const copies = new Trial()
    copies.read('k')
    const before = copies.ask('k')
    const write = copies.ask('k', true)
    const during = copies.ask('k')
    expect(copies.get('k')).toBeUndefined()

    copies.end(before, told(1))
    copies.end(write, told(2, { state: 'M' }))
    copies.end(during, told(1))

    expect(copies.get('k')).toMatchObject({ version: 2 })
  })

  test('to two writes at the same time: nobody knows which was the last', () => {
    const copies = new Trial()
    const [one, other] = [copies.ask('k', true), copies.ask('k', true)]

    copies.end(other, told(3))
    copies.end(one, told(2))

    expect(copies.get('k')).toBeUndefined()
  })

  test('without a copy', () => {
    const copies = new Trial()
    copies.read('k', 1, { state: 'I' })
    copies.end(copies.ask('k'), null)

    expect(copies.get('k')).toBeUndefined()
  })
})
