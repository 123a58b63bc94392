// The purge leaves most of the time to clients, unless it is behind.

import { expect, test } from 'vitest'
import { Purging } from '../../../node/background/purging.ts'
import type { PurgeStep } from '../../../node/machine/purge/purge.ts'
import { Clock } from './clock.ts'

const STEP_MS = 100

const purgingOf = ({ monotonicMs }: Clock, machine, logged = []) =>
  new Purging({
    machine: { expungeImages: () => true, purgeBacklog: () => 0, ...machine },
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

test('the images are replaced every ten minutes, or as soon after that as it is possible', async () => {
  const [clock, minutes] = [new Clock(), []]
  const purging = purgingOf(clock, {
    purge: async () => 'done',
    expungeImages: () => clock.nowMs >= 15 * 60_000 && minutes.push(clock.nowMs / 60_000) > 0,
  })

  await clock.run([purging], { isBusy: false }, 40 * 60_000)

  expect(minutes).toEqual([15, 25, 35])
})
