// The store of records: time, requests, digest, room and watchers.

import { describe, expect, test } from 'vitest'
import { digestText } from '../../../../node/machine/digest-sum.ts'
import {
  type Machine,
  NO_EVENTS,
  type Records,
  Refusal,
} from '../../../../node/machine/records/contract.ts'
import { RecordStore } from '../../../../node/machine/records/record-store.ts'
import { ReplicatedRecords } from '../../../../node/machine/records/replicated-records.ts'
import fc from '../../../properties.ts'
import { Trial } from './trial.ts'

type Op = { take: string; ttlMs: number } | { drop: string }

/** Takes a name for some time: the smallest thing that holds. */
function holds(records: Records<{ token: number }>): Machine<Op, number | null> {
  return {
    decide(op) {
      if ('drop' in op) {
        records.delete(op.drop)
        return null
      }
      if (records.get(op.take) !== undefined) return new Refusal('overloaded', 'it is taken')
      const token = records.nextNumber()
      records.put(op.take, { token }, records.heldFor(op.ttlMs))
      return token
    },
    expire: (key) => records.delete(key),
    load() {},
  }
}

/** The records of one capability, in which every fault is thrown. */
function recordsOf(create: (records: Records<never>) => Machine<never, unknown>) {
  return new ReplicatedRecords({ it: { create, bytesMax: 100_000 } }, (error) => {
    throw error
  })
}

describe('time', () => {
  test('what is held ends after its time, and never before', () => {
    const trial = new Trial(holds)
    expect(trial.ask({ take: 'a', ttlMs: 2_000 })).toBe(1)

    trial.pass(2_999)
    expect(trial.ask({ take: 'a', ttlMs: 2_000 })).toBeInstanceOf(Refusal)

    trial.pass(1)
    expect(trial.ask({ take: 'a', ttlMs: 2_000 })).toBe(2)
  })

  const ending = (expire: (key: string) => void) => {
    const all = recordsOf((records) => ({
      decide: () => new Refusal('internal', 'it takes no op'),
      expire(key) {
        expire(key)
        records.delete(key)
      },
      load() {},
    }))
    return { all, records: all.store.of('it') }
  }

  test('records that are due end in the order of their times, then of their names', () => {
    const ended: string[] = []
    const { all, records } = ending((key) => ended.push(key))
    for (const [key, at] of [
      ['late', 109],
      ['b', 5],
      ['a', 5],
      ['first', 1],
    ] as const) {
      records.put(key, 0, { clock: 'run', at })
    }
    records.put('first', 0, { clock: 'run', at: 7 }) // its first time no longer counts

    all.passTime({ term: 1, elapsedMs: 8, wallMs: 0 })

    expect(ended).toEqual(['a', 'b', 'first'])
    expect(all.store.firstDue('run')?.at).toBe(109)
  })

  test('a clock entry ends a bounded number of records', () => {
    const { all, records } = ending(() => {})
    for (let key = 0; key < 1_500; key += 1) records.put(`${key}`, 0, { clock: 'wall', at: 1 })

    all.passTime({ term: 1, elapsedMs: 0, wallMs: 1 })
    expect(records.count).toBe(500)
    expect(all.isDue(1)).toBe(true)

    all.passTime({ term: 1, elapsedMs: 0, wallMs: 1 })
    expect(records.count).toBe(0)
  })

  test('a record that is still due after its end is a fault', () => {
    const all = recordsOf(() => ({ decide: () => null, expire() {}, load() {} }))
    all.store.of('it').put('a', 0, { clock: 'wall', at: 1 })

    expect(() => all.passTime({ term: 1, elapsedMs: 0, wallMs: 1 })).toThrow('still due')
  })
})

describe('a request', () => {
  const take = (name: string) => ['it', { take: name, ttlMs: 1 }] as const

  test('is refused as a whole', () => {
    const records = recordsOf(holds)
    records.carryOut([take('a')], NO_EVENTS)
    const before = records.store.digest

    expect(records.carryOut([take('a')], NO_EVENTS)).toBeInstanceOf(Refusal)
    expect(records.store.digest).toBe(before)
  })

  test('whose later op refuses when an earlier one has changed something is a fault', () => {
    const twice = [take('a'), take('a')]

    expect(() => recordsOf(holds).carryOut(twice, NO_EVENTS)).toThrow(
      'refused after something had changed',
    )
  })
})

test('digest, bytes and count depend on the records alone, not on how they came about', async () => {
  // A record is stored by JSON.stringify, which writes -0 as 0.
  const json = fc.jsonValue().map((value) => JSON.parse(JSON.stringify(value)))
  const change = fc.record({
    key: fc.constantFrom('a', 'b', 'c', 'ä"\n', ''),
    value: fc.option(json, { nil: undefined }),
    due: fc.option(fc.record({ clock: fc.constantFrom('run', 'wall'), at: fc.nat() }), {
      nil: undefined,
    }),
  })
  await fc.assert(
    fc.property(fc.array(change), (changes) => {
      const store = new RecordStore({ it: { bytesMax: 1_000_000 }, other: { bytesMax: 10 } })
      for (const { key, value, due } of changes) {
        if (value === undefined) store.of('it').delete(key)
        else store.of('it').put(key, value, due as never)
      }
      const loaded = new RecordStore({ it: { bytesMax: 1_000_000 }, other: { bytesMax: 10 } })
      loaded.of('it').put('gone', 1)
      loaded.load(store.lines().map(String).reverse(), 5)

      expect(digestText(loaded.digest)).toBe(digestText(store.digest))
      expect([loaded.bytes, loaded.count]).toEqual([store.bytes, store.count])
      expect(loaded.of('it').entries()).toEqual(store.of('it').entries())
      expect(loaded.firstDue('run')).toEqual(store.firstDue('run'))
    }),
  )
})

test('whoever watches a record hears of its changes once, after the group of entries', () => {
  const records = new RecordStore({ it: { bytesMax: 1_000 } }).of('it')
  let heard = 0
  const end = records.watch('a', () => heard++)

  records.put('a', 1)
  records.put('a', 2)
  records.put('b', 1)
  expect(heard).toBe(0)
  records.tellWatchers()
  records.tellWatchers()
  expect(heard).toBe(1)

  end()
  records.delete('a')
  records.tellWatchers()
  expect(heard).toBe(1)
})

test('a capability knows when its room is used up', () => {
  const records = new RecordStore({ it: { bytesMax: 30 }, other: { bytesMax: 1_000 } }).of('it')

  expect(records.hasRoom(30)).toBe(true)
  records.put('a', 1)
  expect(records.hasRoom(20)).toBe(false)
  records.delete('a')
  expect(records.hasRoom(30)).toBe(true)
})
