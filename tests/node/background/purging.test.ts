// The purge leaves most of the time to clients, unless it is behind.

import { expect, test, vi } from 'vitest'
import { Purging } from '../../../node/background/purging.ts'
import type { PurgeStep } from '../../../node/machine/purge/purge.ts'
import { Clock } from './clock.ts'

const STEP_MS = 100

const MB = 1_000_000
const ROOMY = { bytes: 1_000 * MB, freeBytes: 9_000 * MB, isLow: false }

const purgingOf = ({ monotonicMs }: Clock, machine, logged = [], disk = ROOMY) =>
  new Purging({
    machine: Object.setPrototypeOf(machine, {
      ...{ expungeImages: () => true, purgeBacklog: () => 0, packing: () => ({ storedBytes: 0 }) },
      ...{ purgeNeed: () => 'little', purgedBytes: 0, hasNewCuts: false },
    }),
    disk,
    checkpoint: async () => {},
    log: { error: (_, facts) => void logged.push(facts.job) },
    monotonicMs,
  })

async function pausesAfter(steps: PurgeStep[], isBusy: boolean): Promise<number[]> {
  const clock = new Clock()
  const starts: number[] = []
  const purge = async () => {
    const step = steps[starts.push(clock.nowMs) - 1] ?? 'done'
    await clock.sleep(STEP_MS)
    return step
  }
  await clock.run([purgingOf(clock, { purge })], { isBusy }, 30_000)
  return steps.map((_, place) => starts[place + 1] - starts[place] - STEP_MS)
}

test('while entries arrive, the purge takes a quarter of the time', async () => {
  expect(await pausesAfter(['more', 'more'], true)).toEqual([3 * STEP_MS, 3 * STEP_MS])
})

test('it does not pause on an idle node, or when it is behind', async () => {
  expect(await pausesAfter(['more', 'more'], false)).toEqual([0, 0])
  expect(await pausesAfter(['behind', 'behind'], true)).toEqual([0, 0])
})

test('on a busy node, each round hurries after a minute, so that erasures do not wait ever longer', async () => {
  const [clock, endSeconds] = [new Clock(), []]
  let steps = 0
  const purge = async () => {
    await clock.sleep(STEP_MS)
    if (++steps % 600 > 0) return 'more'
    endSeconds.push(Math.round(clock.nowMs / 1_000))
    return 'rest'
  }

  await clock.run([purgingOf(clock, { purge })], { isBusy: true }, 240_000)

  // Of 600 steps, 150 fill the first minute, and the others take 45 seconds. Ten lie between two rounds.
  expect(endSeconds).toEqual([105, 220])
})

test('it lets new erasures gather after a round, unless it was behind in that round', async () => {
  const pauses = await pausesAfter(
    ['more', 'rest', 'behind', 'more', 'rest', 'more', 'rest'],
    false,
  )

  expect(pauses).toEqual([0, 10_000, 0, 0, 0, 0, 10_000])
})

test.each([
  ['fails', () => Promise.reject(new Error('no further')), ['purge']],
  ['waits for a checkpoint that never comes', async () => 'checkpoint' as const, []],
])('a purge that %s is overdue after ten minutes', async (_, purge, expected) => {
  const [clock, logged] = [new Clock(), []]
  const purging = purgingOf(clock, { purge }, logged)
  let overdueMs: number | undefined

  await clock.run([purging], { isBusy: false }, 660_000, () => {
    if (purging.health.isOverdue) overdueMs ??= clock.nowMs
  })

  expect(Math.floor(overdueMs / 60_000)).toBe(10)
  expect([...new Set(logged)]).toEqual(expected)
  expect(purging.health.errors > 0).toBe(expected.length > 0)
})

test('the images are replaced every half hour, or as soon after that as it is possible', async () => {
  const [clock, minutes] = [new Clock(), []]
  const purging = purgingOf(clock, {
    purge: async () => 'done',
    expungeImages: () => clock.nowMs >= 35 * 60_000 && minutes.push(clock.nowMs / 60_000) > 0,
  })

  await clock.run([purging], { isBusy: false }, 100 * 60_000)

  expect(minutes).toEqual([35, 65, 95])
})

test.each([
  ['little', 1, ROOMY, 10],
  ['little', 12, ROOMY, 600],
  ['little', 500, ROOMY, 1_800],
  ['erased', 1, ROOMY, 10],
  ['erased', 18, ROOMY, 120],
  ['erased', 500, ROOMY, 150],
  ['much', 500, ROOMY, 10],
  ['little', 500, { ...ROOMY, freeBytes: 1_200 * MB }, 10],
])(
  'with the need %s, a round of %i MB on the disk %j has the next one after %i seconds',
  async (need, megabytes, disk, seconds) => {
    const [clock, starts] = [new Clock(), []]
    const machine = {
      purgedBytes: 0,
      purgeNeed: () => need,
      async purge() {
        starts.push(clock.nowMs / 1_000)
        machine.purgedBytes += megabytes * MB
        return 'done'
      },
    }

    await clock.run([purgingOf(clock, machine, [], disk)], { isBusy: false }, 2_000 * seconds + 1)

    expect(starts).toEqual([0, seconds, 2 * seconds])
  },
)

test('in a large store, a rule that has forgotten little waits, but not after a start', async () => {
  const [clock, minutes] = [new Clock(), []]
  const purge = async () => minutes.push(clock.nowMs / 60_000) && 'done'
  const machine = { purge, packing: () => ({ storedBytes: 500 * MB }) }

  await clock.run([purgingOf(clock, machine)], { isBusy: false }, 31 * 60_000)

  expect(minutes).toEqual([0, 30])
})

test.each([
  ['little', 3],
  ['much', 0],
])(
  'a round for a rule with the need %s replaces the images %i times in three',
  async (need, times) => {
    const [clock, expungeImages] = [new Clock(), vi.fn(() => true)]
    const machine = {
      purge: async () => 'done',
      purgeNeed: () => need,
      hasNewCuts: true,
      expungeImages,
    }

    await clock.run([purgingOf(clock, machine)], { isBusy: false }, 25_000)

    expect(expungeImages).toHaveBeenCalledTimes(times)
  },
)
