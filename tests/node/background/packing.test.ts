// How much time packing takes from clients.

import { expect, test } from 'vitest'
import { Packing } from '../../../node/background/packing.ts'
import { Clock } from './clock.ts'

const STEP_MS = 20
const RESERVE = 2 ** 30
const RUN_MS = 100_000

/** The share of the time that the job works. */
async function dutyOf({
  isBusy = true,
  freeBytes = 100 * RESERVE,
  heldAt = (_ms) => 0,
  calls = [],
  pendingAt = (_ms) => 100,
  eventsPerMs = 0,
  runMs = RUN_MS,
}) {
  const clock = new Clock()
  let workMs = 0
  const job = new Packing({
    machine: {
      async pack({ compactsNow, mayGrow }) {
        calls.push({ compactsNow, mayGrow })
        if (pendingAt(clock.nowMs) === 0 && !compactsNow) return false
        await clock.sleep(STEP_MS)
        workMs += STEP_MS
        return true
      },
      packing: () => ({ pendingBlocks: pendingAt(clock.nowMs) }),
      packBacklog: () => 1_024 * pendingAt(clock.nowMs),
    },
    pendingBytes: () => heldAt(clock.nowMs),
    load: { isBusy },
    lastPosition: () => eventsPerMs * clock.nowMs,
    disk: { bytes: RESERVE, freeBytes, isLow: freeBytes < RESERVE },
    monotonicMs: clock.monotonicMs,
    log: { error: expect.fail },
  })
  await clock.run([job], { isBusy }, runMs)
  return workMs / clock.nowMs
}

test('an idle node packs without a pause', async () => {
  expect(await dutyOf({ isBusy: false })).toBe(1)
})

test('beside clients, it takes no time from a burst, but some from lasting load', async () => {
  const burst = { eventsPerMs: 1.1, pendingAt: (ms) => Math.floor((1.1 * ms) / 1_024) }

  expect(await dutyOf({ ...burst, runMs: 14_000 })).toBe(0)
  expect(await dutyOf(burst)).toBeGreaterThan(0.2)
})

test.each([
  ['slow publishes', { eventsPerMs: 0.9 }],
  ['a burst on a tight disk', { freeBytes: RESERVE }],
  ['more than a million events', { pendingAt: () => 1_000 }],
])('it does not wait for the end of %s', async (_, given) => {
  expect(await dutyOf({ eventsPerMs: 5, ...given, runMs: 14_000 })).toBeGreaterThan(0.04)
})

test('a backlog that keeps growing gets most of the time', async () => {
  expect(await dutyOf({ pendingAt: (ms) => 1 + ms })).toBeGreaterThan(0.7)
})

test('a quiet node does not compact after each block', async () => {
  expect((await dutyOf({ isBusy: false, pendingAt: () => 0 })) * RUN_MS).toBeCloseTo(STEP_MS, 0)
})

test.each([
  [2, { compactsNow: false, mayGrow: true }],
  [1.1, { compactsNow: true, mayGrow: true }],
  [0.9, { compactsNow: true, mayGrow: true }],
  [0.4, { compactsNow: true, mayGrow: false }],
])('with %d times its reserve free, a node packs with %j', async (times, expected) => {
  const calls = []

  await dutyOf({ freeBytes: times * RESERVE, calls, runMs: 1, isBusy: false })

  expect(calls).toEqual([expected])
})

test('it leaves the memory to large requests', async () => {
  expect(await dutyOf({ isBusy: false, heldAt: () => 20_000_000, runMs: 14_000 })).toBe(0)
})

test.each([
  ['all the time', () => 20_000_000],
  ['with short dips', (ms) => (ms % 50_000 < 2_000 ? 0 : 20_000_000)],
])('clients that hold the memory %s do not stop a job that is behind', async (_, heldAt) => {
  expect(await dutyOf({ heldAt, pendingAt: (ms) => 1 + ms })).toBeGreaterThan(0.7)
})

test('nor do they stop it on a tight disk', async () => {
  expect(await dutyOf({ isBusy: false, heldAt: () => 20_000_000, freeBytes: RESERVE })).toBe(1)
})

test('with hardly any room, it does not even compact', async () => {
  expect(await dutyOf({ freeBytes: 1_000_000 })).toBe(0)
})
