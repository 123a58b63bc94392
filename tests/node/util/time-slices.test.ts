// How long work runs before it lets requests pass.

import { expect, test } from 'vitest'
import { TimeSlices } from '../../../node/util/time-slices.ts'

const STEP_MS = 0.25

/** The lengths of the first whole slices, if other work takes these times between them. */
async function slicesBetween(othersMs) {
  const lengths = []
  let [nowMs, beganMs] = [0, null]
  const slices = new TimeSlices({
    monotonicMs: () => nowMs,
    async nextTurn() {
      if (beganMs !== null) lengths.push(nowMs - beganMs)
      nowMs += othersMs[lengths.length] ?? 0
      beganMs = nowMs
    },
  })
  while (lengths.length < othersMs.length) {
    nowMs += STEP_MS
    await slices.yieldIfOver()
  }
  return lengths
}

test('on a calm node, a slice lasts a millisecond', async () => {
  expect(await slicesBetween([0, 0.25, 0])).toEqual([1, 1, 1])
})

test('on a busy node, the work gets as much time as the requests before it', async () => {
  expect(await slicesBetween([10, 4, 0])).toEqual([10, 4, 1])
})

test('a stall of the process does not earn a long slice', async () => {
  expect(await slicesBetween([5_000, 0])).toEqual([20, 1])
})
