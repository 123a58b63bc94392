// Storms with all faults on: seeds that once found something. They run in this very thread, so that
// coverage sees what they reach.

import { expect, test } from 'vitest'
import { addMarks, MARKS, type Mark } from './checks/marks.ts'
import { KEPT_SEEDS, runKept } from './kept-seeds.ts'

const marks = new Map<Mark, number>()

test.each(KEPT_SEEDS)('seed $seed: $story', async (kept) => {
  const result = await runKept(kept)
  addMarks(marks, result.marks)

  expect(result.failure?.message).toBeUndefined()
})

test('together they reach every state that a long run must have been in', () => {
  expect(MARKS.filter((mark) => !marks.has(mark))).toEqual([])
})
