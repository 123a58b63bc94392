// The purge and the sweep leave most of the time to clients, also on a follower, unless they are behind.

import { expect, test } from 'vitest'
import { Load } from '../../../node/background/pace.ts'
import { Purging } from '../../../node/background/purging.ts'
import type { PurgeStep } from '../../../node/machine/purge/purge.ts'

const STEP_MS = 100

/** The pause after each step. The sweep hangs meanwhile, as in a long compaction. */
async function pausesAfter(steps: PurgeStep[], entriesPerStep: number): Promise<number[]> {
  const pauses: number[] = []
  let nowMs = 0
  const swept = Promise.withResolvers<boolean>()
  const machine = {
    appliedIndex: 0,
    sweep: () => swept.promise,
    expungeImages: () => true,
    async purge() {
      nowMs += STEP_MS
      machine.appliedIndex += entriesPerStep
      return steps[pauses.length]!
    },
  }
  const purging = new Purging({
    machine,
    load: new Load(machine, () => nowMs),
    checkpoint: async () => {},
    log: { error() {} },
    monotonicMs: () => nowMs,
    async sleep(ms) {
      nowMs += ms
      if (pauses.push(ms) < steps.length) return
      purging.stop()
      swept.resolve(false)
    },
  })
  await purging.run()
  return pauses.slice(0, steps.length)
}

test('while entries arrive, the purge takes a fifth of the time', async () => {
  expect(await pausesAfter(['more', 'more'], 1)).toEqual([4 * STEP_MS, 4 * STEP_MS])
})

test('it does not pause on an idle node, or when it is behind', async () => {
  expect(await pausesAfter(['more', 'more'], 0)).toEqual([0, 0])
  expect(await pausesAfter(['behind', 'behind', 'more'], 1)).toEqual([0, 0, 4 * STEP_MS])
})

test('it lets new erasures gather after a round, unless it was behind in that round', async () => {
  const pauses = await pausesAfter(['more', 'rest', 'behind', 'more', 'rest', 'more', 'rest'], 0)

  expect(pauses).toEqual([0, 10_000, 0, 0, 0, 0, 10_000])
})

test.each([
  ['fails', () => Promise.reject(new Error('no further')), ['purge']],
  ['waits for a checkpoint that never comes', async () => 'checkpoint' as const, []],
])('a purge that %s is overdue after ten minutes', async (_, purge, expected) => {
  let nowMs = 0
  const logged: string[] = []
  const swept = Promise.withResolvers<boolean>()
  const purging: Purging = new Purging({
    load: { isBusy: false },
    machine: { expungeImages: () => true, sweep: () => swept.promise, purge },
    checkpoint: async () => {},
    log: { error: (_, facts) => void logged.push(String(facts!.job)) },
    monotonicMs: () => nowMs,
    async sleep(ms) {
      nowMs += ms
      if (!purging.purge.isOverdue) return
      purging.stop()
      swept.resolve(false)
    },
  })

  await purging.run()

  expect(Math.floor(nowMs / 60_000)).toBe(10)
  expect([...new Set(logged)]).toEqual(expected)
  expect(purging.purge.errors > 0).toBe(expected.length > 0)
})

test('the images are replaced every ten minutes, or as soon after that as it is possible', async () => {
  let nowMs = 0
  const minutes: number[] = []
  const swept = Promise.withResolvers<boolean>()
  const purging: Purging = new Purging({
    load: { isBusy: false },
    machine: {
      sweep: () => swept.promise,
      purge: async () => 'done',
      expungeImages: () => nowMs >= 15 * 60_000 && minutes.push(nowMs / 60_000) > 0,
    },
    checkpoint: async () => {},
    log: { error() {} },
    monotonicMs: () => nowMs,
    async sleep(ms) {
      nowMs += ms
      if (nowMs < 40 * 60_000) return
      purging.stop()
      swept.resolve(false)
    },
  })

  await purging.run()

  expect(minutes).toEqual([15, 25, 35])
})
