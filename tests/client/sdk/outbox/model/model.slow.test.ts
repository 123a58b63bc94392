// The real client in random histories (history.ts). new-seeds.slow.test.ts has more of them.

import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { runHistory } from './history.ts'
import { PLANTED_BUGS } from './planted-bugs.ts'

// The client prints the errors of onRefused.
beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => {}))
afterEach(() => void vi.restoreAllMocks())

test('each event is stored or reported, and inOrder holds', async () => {
  for (let seed = 1; seed <= 200; seed += 1) {
    expect(await runHistory(seed), `seed ${seed}`).toEqual([])
  }
})

test.each([
  [
    527_998_164_519,
    'a list with a forbidden topic may return if the disk fails before its removal',
  ],
  [435_003_868_402, 'a forbidden part of a list is handed over while another shard keeps its part'],
  [2_000_041_282, 'a call fails with the error of the disk if it cannot hand that part over'],
  [1_000_023_067, 'after close(), flush() does not blame another process for a full disk'],
])('seed %d: %s', async (seed) => {
  expect(await runHistory(seed)).toEqual([])
})

test('a seed decides the whole history', async () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const [first, second] = [[], []]

    await runHistory(seed, first)
    await runHistory(seed, second)

    expect(second).toEqual(first)
  }
})

test.each(PLANTED_BUGS)('the model finds that $name', async ({ plant, rule, seed = 1 }) => {
  plant()

  let isFound = false
  for (let next = seed; !isFound && next < seed + 5_000; next += 1) {
    isFound = (await runHistory(next)).some((violation) => violation.startsWith(rule))
  }

  expect(isFound).toBe(true)
})
