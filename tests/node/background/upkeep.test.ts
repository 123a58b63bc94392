// How fast the scrubber works, with a clock of the test.

import { expect, test } from 'vitest'
import { openScrubMark } from '../../../node/background/scrub-mark.ts'
import { Upkeep } from '../../../node/background/upkeep.ts'
import { newDirectory } from '../data-dir/restore/tools.ts'
import { Clock } from './clock.ts'

const DAY_MS = 86_400_000

/** Ten parts make a round. Each takes 10 ms. */
async function partsWithin(
  ms: number,
  {
    days = 7,
    busyUntilMs = 0,
    partMs = 10,
    waitMs = 0,
    startMs = 0,
    folder = '',
    hurryMs = 0,
    damagedPart = -1,
  } = {},
) {
  const clock = Object.assign(new Clock(), { nowMs: startMs })
  const load = { isBusy: busyUntilMs > 0 }
  const mark = folder ? await openScrubMark(folder, startMs) : undefined
  const ends: number[] = []
  let part = 0
  const startedMs: number[] = []
  let wasOverdue = false
  const upkeep: Upkeep = new Upkeep({
    store: { convert: async () => {} } as never,
    machine: {
      async scrub(onTurn) {
        await clock.sleep(waitMs)
        onTurn()
        startedMs.push(clock.nowMs)
        await clock.sleep(partMs)
        if (part === damagedPart) throw new Error('damage')
        part = (part + 1) % 10
        return part === 0
      },
      get scrubbed() {
        return part / 10
      },
    },
    days,
    mark: mark && { ...mark, write: async (endMs) => void ends.push(endMs) },
    onDamage: () => {},
    log: { error() {} },
    load,
    wallMs: clock.monotonicMs,
    monotonicMs: clock.monotonicMs,
    sleep: clock.sleep,
  })
  await upkeep.convert()
  if (hurryMs > 0) clock.after(hurryMs, () => upkeep.hurry())
  await clock.run([upkeep], load, ms, () => {
    wasOverdue ||= upkeep.health.isOverdue
  })
  for (const endMs of ends) await mark.write(endMs)
  return { started: startedMs, wasOverdue }
}

test('the first round is quick, but takes few per cent of the time', async () => {
  const { started } = await partsWithin(60_000)

  expect(started).toHaveLength(10)
  expect(started[9]).toBeGreaterThan(9 * 490)
  expect(started[9]).toBeLessThan(20_000)
})

test.each([0, Number.POSITIVE_INFINITY])(
  'each later round ends within its days, with clients waiting for %d ms',
  async (busyUntilMs) => {
    const { started, wasOverdue } = await partsWithin(0.15 * DAY_MS, { days: 0.05, busyUntilMs })

    const parts = started.filter((ms) => ms > 60_000).length
    expect(parts).toBeGreaterThan(30)
    expect(parts).toBeLessThan(45)
    expect(wasOverdue).toBe(false)
  },
)

test.each([
  { days: 7, busyUntilMs: 0 },
  { days: 7, busyUntilMs: Number.POSITIVE_INFINITY },
  { days: 0, busyUntilMs: Number.POSITIVE_INFINITY },
])('a refused snapshot starts one quick round: %o', async (options) => {
  const { started } = await partsWithin(120_000, { ...options, hurryMs: 60_000 })

  const round = started.filter((ms) => ms >= 60_000)
  expect(round).toHaveLength(10)
  expect(round[9] - round[0]).toBeLessThan(500)
})

test('the quick round ends at damage, which a leader may have to keep', async () => {
  const { started } = await partsWithin(120_000, { days: 0, hurryMs: 1_000, damagedPart: 3 })

  expect(started).toHaveLength(4)
})

test('a round that cannot end in time is overdue', async () => {
  expect((await partsWithin(600_000, { days: 0.001, partMs: 9_000 })).wasOverdue).toBe(true)
})

test('the wait for the lock of another job does not lengthen the pause', async () => {
  const { started } = await partsWithin(60_000, { waitMs: 7_000 })

  expect(started[2]! - started[1]!).toBe(500 + 7_000)
})

test('restarts that cut each round short do not hide that it is overdue', async () => {
  const folder = newDirectory()
  const life = async (day: number, ms: number) =>
    (await partsWithin(day * DAY_MS + ms, { startMs: day * DAY_MS, folder })).wasOverdue

  expect([await life(1, 1_000), await life(5, 1_000), await life(9, 1_000)]).toEqual([
    false,
    false,
    true,
  ])
  await life(10, 60_000)
  expect(await life(11, 1_000)).toBe(false)
})

test('after a restart under load, the round still ends by its old deadline', async () => {
  const busy = { days: 0.001, folder: newDirectory(), busyUntilMs: Number.POSITIVE_INFINITY }
  await openScrubMark(busy.folder, 1)

  // 6.4 s are left, and a round that yields to clients would take 14.
  const { started, wasOverdue } = await partsWithin(90_000, { ...busy, startMs: 80_000 })

  expect(started[9]).toBeLessThan(86_400)
  expect(wasOverdue).toBe(false)
})

test('0 days turn it off', async () => {
  expect(await partsWithin(60_000, { days: 0 })).toEqual({ started: [], wasOverdue: false })
})
