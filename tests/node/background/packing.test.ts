// How much time packing takes from clients.

import { expect, test } from 'vitest'
import { Packing } from '../../../node/background/packing.ts'

const STEP_MS = 20
const RUN_MS = 100_000

/** The share of the time that the job works. */
async function dutyOf({
  isBusy = true,
  isDiskLow = false,
  pendingAt = (_ms) => 1_000_000,
  runMs = RUN_MS,
}) {
  let [nowMs, workMs] = [0, 0]
  const job = new Packing({
    machine: {
      async pack({ isIdle }) {
        if (pendingAt(nowMs) === 0 && !isIdle) return false
        nowMs += STEP_MS
        workMs += STEP_MS
        return true
      },
      packing: () => ({ pendingBlocks: pendingAt(nowMs) }),
    },
    load: { isBusy },
    isDiskLow: () => isDiskLow,
    monotonicMs: () => nowMs,
    log: { error: expect.fail },
    async sleep(ms) {
      nowMs += ms
      if (nowMs >= runMs) job.stop()
    },
  })
  await job.run()
  return workMs / nowMs
}

test('an idle node packs without a pause', async () => {
  expect(await dutyOf({ isBusy: false })).toBe(1)
})

test('beside clients, old data get a small share, however much there is', async () => {
  expect(await dutyOf({})).toBeLessThan(0.03)
})

test('a backlog that keeps growing gets most of the time', async () => {
  expect(await dutyOf({ pendingAt: (ms) => ms })).toBeGreaterThan(0.7)
})

test('a backlog from before the start must shrink, or each restart would add to it', async () => {
  expect(await dutyOf({ pendingAt: () => 4_000, runMs: 3_000_000 })).toBeGreaterThan(0.2)
})

test('a quiet node does not compact after each block', async () => {
  expect((await dutyOf({ isBusy: false, pendingAt: () => 0 })) * RUN_MS).toBeCloseTo(STEP_MS, 0)
})

test('a node with a low disk does not pack', async () => {
  expect(await dutyOf({ isBusy: false, isDiskLow: true })).toBe(0)
})
