import { expect, test } from 'vitest'
import { Packing } from '../../../node/background/packing.ts'

const STEP_MS = 20
const RUN_MS = 100_000

/** The share of the time that the job works. */
async function dutyOf({ isBusy = true, isDiskLow = false, pendingAt = (_ms) => 1_000_000 }) {
  let [nowMs, workMs] = [0, 0]
  const job = new Packing({
    machine: {
      async pack() {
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
      if (nowMs >= RUN_MS) job.stop()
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

test('a node with a low disk does not pack', async () => {
  expect(await dutyOf({ isBusy: false, isDiskLow: true })).toBe(0)
})
