// A set of ranges and single positions, against the list of its members.

import { expect, test } from 'vitest'
import {
  PositionSet,
  type Range,
} from '../../../../../node/capabilities/queue/local/position-set.ts'

test.each<[string, Range[], number[][], number[]]>([
  ['nothing', [], [[]], []],
  [
    'ranges in any order',
    [
      [6, 8],
      [0, 2],
    ],
    [],
    [1, 2, 7, 8],
  ],
  [
    'ranges that touch, overlap or contain',
    [
      [1, 3],
      [3, 7],
      [4, 5],
      [6, 8],
    ],
    [],
    [2, 3, 4, 5, 6, 7, 8],
  ],
  [
    'single positions in and beside a range',
    [[3, 5]],
    [
      [1, 4, 9],
      [2, 9],
    ],
    [1, 2, 4, 5, 9],
  ],
])('has %s', (_, ranges, singles, members) => {
  const set = new PositionSet(ranges, singles)

  for (let position = 0; position <= 10; position += 1) {
    expect(set.has(position)).toBe(members.includes(position))
    expect(set.firstAfter(position)).toBe(members.find((one) => one > position) ?? Infinity)
  }
})

test('a range may have no end', () => {
  const set = new PositionSet(
    [
      [5, Infinity],
      [7, 9],
    ],
    [],
  )

  expect([0, 5, 9, 1e12].map((position) => set.firstAfter(position))).toEqual([6, 6, 10, 1e12 + 1])
})
