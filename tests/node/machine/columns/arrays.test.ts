// `of` takes each number of an array, and gives it to the group of its own element.

import { expect, test } from 'vitest'
import { InMemory } from './in-memory.ts'

const ALL_TIME = { sinceMs: 0, stepMs: 1e15, intervals: 1 }
const items = [
  { sku: 'laptop', price: 1_000, taxes: [100, 20] },
  { price: 5, sku: 'cable', tags: ['usb', 'black'] },
  { sku: 'cable', price: 5 },
]

test.each([
  [undefined, 'items.price', { items }, { null: 1_010 }],
  ['items.sku', 'items.price', { items }, { laptop: 1_000, cable: 10 }],
  ['data.items.sku', 'items.price', { data: { items } }, { laptop: 1_000, cable: 10 }],
  ['items.sku', 'items.taxes', { items }, { laptop: 120, cable: 0 }],
  ['items.tags', 'items.price', { items }, { usb: 5, black: 5, null: 1_005 }],
  ['user', 'items.price', { items, user: 'ana' }, { ana: 1_010 }],
  ['items.sku', 'total', { items, total: 7 }, { laptop: 7, cable: 7 }],
  ['items.sku', 'items.price', { items: [{ sku: 'gift' }, { price: 3 }] }, { gift: 0, null: 3 }],
  [undefined, 'ms', { ms: [4, 4] }, { null: 8 }],
  [undefined, 'ms', { attributes: { ms: 4 }, fields: { ms: 4 } }, { null: 4 }],
])('by %s of %s: %#', (by, of, payload, sums) => {
  for (const way of ['events', 'columns'] as const) {
    const { groups } = new InMemory([{ payload }]).count({}, { ...ALL_TIME, by, of }, way)

    expect(Object.fromEntries(groups.map(({ value, sum }) => [value, sum]))).toEqual(sums)
    for (const group of groups)
      expect(group).toMatchObject({ count: 1, without_number: Number(group.sum === 0) })
  }
})

test('two long arrays are refused, with the id of their event', () => {
  const long = [...Array(400).keys()]
  const stored = new InMemory([{ event_id: 'e-1', payload: { a: long, b: long } }])

  expect(() => stored.count({}, { ...ALL_TIME, by: 'a', of: 'b' }, 'columns')).toThrow('"e-1"')
})
