// The storms of `npm test`, with all faults on: seeds that once found something. They run in this very thread, so that
// coverage sees what they reach.

import { expect, test } from 'vitest'
import { addMarks, MARKS, type Mark } from './checks/marks.ts'
import { overridesOf } from './faults/swarm.ts'
import { KEPT_SEEDS } from './kept-seeds.ts'
import { runSeed } from './run/run-seed.ts'

const SECONDS = 30

const marks = new Map<Mark, number>()

test.each(KEPT_SEEDS)('seed $seed: $story', async (kept) => {
  const { seed, seconds = SECONDS, scenario, changesMembers = false, sleeps = false } = kept
  const overrides = scenario ? overridesOf(scenario) : { changesMembers, sleeps }
  const result = await runSeed({ seed, seconds, overrides })
  addMarks(marks, result.marks)

  expect(result.failure?.message).toBeUndefined()
})

test('together they reach every state that a long run must have been in', () => {
  expect(MARKS.filter((mark) => !marks.has(mark))).toEqual([])
})
