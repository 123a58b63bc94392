// Of too many values, the commonest keep their groups, and each count lies within the bounds that it states.

import { expect, test } from 'vitest'
import { Groups } from '../../../../client/contract/query/groups.mjs'
import fc from '../../../properties.ts'

function pageOf(values, groupsMax?) {
  const page = new Groups(3, true, groupsMax)
  for (const [place, value] of values.entries()) {
    const group = page.of(value)
    group.add(place % 3, 1)
    group.sketchAt(place % 3).add(2)
  }
  return page.toJSON()
}

function sumOf(pages, groupsMax?) {
  const sum = new Groups(3, true, groupsMax)
  for (const page of pages) sum.merge(page)
  return sum.toJSON()
}

test('a flood between 12,000 visitors is the first group', () => {
  const visitors = Array.from({ length: 6_000 }, (_, number) => `10.0.0.${number}`)
  const { groups, unlisted_max } = pageOf([
    ...visitors,
    ...Array(12_000).fill('flood'),
    ...visitors,
  ])

  expect(groups[0]).toMatchObject({ value: 'flood', count: 12_000 })
  expect(unlisted_max).toBeLessThanOrEqual(12)
})

test('a rare value with high numbers keeps its group among 9,000 commoner ones, over pages', () => {
  const pages = [0, 1].map(() => {
    const page = new Groups(1, true)
    const add = (value, events, ms) => {
      const group = page.of(value)
      group.add(0, events)
      for (let left = events; left > 0; left--) group.sketchAt(0).add(ms)
    }
    add('slow', 1, 5_000)
    for (let number = 0; number < 9_000; number++) add(`fast ${number}`, 2, 30)
    return page.toJSON()
  })
  const sum = new Groups(1, true)
  for (const page of pages) sum.merge(page)

  const { groups, other } = sum.toJSON()

  expect(groups.at(-1)).toMatchObject({ value: 'slow', count: 2, p95: 5_000 })
  expect([groups.length, other.max]).toEqual([2_001, 30])
})

test('the bounds hold over any pages and shards, and no event is lost', async () => {
  const value = fc.oneof(fc.constantFrom('a', 'b', null), fc.nat(40).map(String))
  const shard = fc.array(fc.array(value, { maxLength: 60, size: 'max' }), { maxLength: 4 })
  const room = 6
  const property = fc.property(fc.array(shard, { maxLength: 3 }), (shards) => {
    const sums = shards.map((pages) =>
      sumOf(
        pages.map((page) => pageOf(page, room)),
        room,
      ),
    )
    const { groups, other, cut, unlisted_max = 0 } = sumOf(sums, room)
    const all = shards.flat(2)

    expect(cut).toBe(new Set(all.filter(Boolean)).size > room)
    expect([...groups, other].reduce((sum, one) => sum + (one?.sum ?? 0), 0)).toBe(2 * all.length)
    expect(unlisted_max).toBeLessThanOrEqual(all.length / room)
    for (const [value, { length }] of Map.groupBy(all, (one) => one)) {
      const group = groups.find((one) => one.value === value)
      const count = group?.count ?? 0
      expect(length).toBeGreaterThanOrEqual(count)
      expect(length).toBeLessThanOrEqual(group ? (group.count_max ?? count) : unlisted_max)
      expect(length - count).toBeLessThanOrEqual(unlisted_max)
    }
  })
  await fc.assert(property)
})
