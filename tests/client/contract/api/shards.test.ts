// Which shard a name belongs to: the same in every language, whatever the nodes and clients are.

import { expect, test } from 'vitest'
import { Shards } from '../../../../client/contract/api/shards.ts'

const shardsOf = (of: number, places = {}) => new Shards({ of, places })

test('the hash is the one that other languages compute (these values come from Python)', () => {
  const three = shardsOf(3)
  const expected = { orders: 2, invoices: 2, logs: 2, payments: 1, users: 0, audit: 1, größe: 0 }

  const found = Object.keys(expected).map((name) => [name, three.of(name)])

  expect(Object.fromEntries(found)).toEqual(expected)
})

test('the first level decides: a topic, a pattern and a lock with the same one are together', () => {
  const shards = shardsOf(64)
  const names = ['orders', 'orders.eu.17', '/orders/eu', 'orders.*', 'orders.**', 'orders/17']

  expect(new Set(names.map((name) => shards.of(name)))).toEqual(new Set([shards.of('orders')]))
  for (const pattern of ['**', '>', '*', '*.eu']) expect(shards.of(pattern)).toBeNull()
})

test('a place is stronger than the hash, also for names that every object has', () => {
  const places = { orders: 2, toString: 1 }

  expect([0, 1, 2].map((shard) => shardsOf(3, { orders: shard }).of('orders.eu'))).toEqual([
    0, 1, 2,
  ])
  expect(shardsOf(3, places).of('toString')).toBe(1)
  expect(shardsOf(1).of('constructor')).toBe(0)
})

test('10,000 names spread evenly, and with one shard more only a quarter moves, all to the new one', () => {
  const names = realLookingNames(10_000)
  const [three, four] = [shardsOf(3), shardsOf(4)]
  const counts = [0, 0, 0]
  let moved = 0

  for (const name of names) {
    const [before, after] = [three.of(name)!, four.of(name)!]
    counts[before]! += 1
    if (after === before) continue
    moved += 1
    expect(after).toBe(3)
  }

  expect(Math.max(...counts) / names.length).toBeLessThanOrEqual(0.35)
  expect(Math.abs(moved / names.length - 1 / 4)).toBeLessThan(0.02)
})

/** As services name their topics: what, of whom, and perhaps a tenant or a version. */
function realLookingNames(count: number): string[] {
  const subjects = ['orders', 'payments', 'users', 'emails', 'clicks', 'stock', 'invoices', 'logs']
  const teams = ['', 'shop-', 'billing_', 'crm-', 'eu-', 'us-', 'Legacy']
  const names = new Set<string>()
  for (let number = 0; names.size < count; number += 1) {
    const subject = subjects[number % subjects.length]!
    const team = teams[Math.floor(number / subjects.length) % teams.length]!
    const round = Math.floor(number / subjects.length / teams.length)
    names.add(`${team}${subject}${round === 0 ? '' : `-${round}`}`)
  }
  return [...names]
}
