// How often a node is woken to count time: rarely while it is calm, at once when it no longer is.

import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { Ticker } from '../../../node/group/ticker.ts'

const TICK_MS = 10
const CALM_TICKS = 5

let isCalm = false
let ticks = 0
let wakes: number[] = []
let ticker: Ticker

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  isCalm = false
  ticks = 0
  wakes = []
  ticker = new Ticker({
    ...{ tickMs: TICK_MS, calmTicks: CALM_TICKS, isCalm: () => isCalm },
    monotonicMs: () => performance.now(),
    tick: () => {
      ticks += 1
    },
    ticked: (lateMs) => wakes.push(lateMs),
  })
})

afterEach(() => {
  ticker.stop()
  vi.useRealTimers()
})

test('each tick has its own moment while the node is not calm', () => {
  vi.advanceTimersByTime(1_000)

  expect([ticks, wakes.length]).toEqual([100, 100])
})

test('a calm node gets as many ticks at fewer moments', () => {
  isCalm = true
  vi.advanceTimersByTime(TICK_MS)
  wakes = []
  vi.advanceTimersByTime(1_000)

  expect([ticks, wakes.length]).toEqual([101, 20])
})

test('when it is no longer calm, the next tick comes soon, and no time is lost', () => {
  isCalm = true
  vi.advanceTimersByTime(TICK_MS)
  vi.advanceTimersByTime(3 * TICK_MS)
  expect(ticks).toBe(1)
  isCalm = false

  ticker.look()
  vi.advanceTimersByTime(TICK_MS)

  expect(ticks).toBe(5)
})

test('a process that stood still does not make up for all of that time', () => {
  vi.setSystemTime(0)
  const stoodStillMs = 10_000
  const now = vi.spyOn(performance, 'now')
  now.mockReturnValue(stoodStillMs)
  vi.advanceTimersByTime(TICK_MS)

  expect(ticks).toBe(CALM_TICKS)
  expect(wakes[0]).toBe(stoodStillMs - TICK_MS)
  now.mockRestore()
})

test('a stopped one is silent, also if it is stopped by a tick', () => {
  vi.advanceTimersByTime(TICK_MS)
  ticker.stop()
  vi.advanceTimersByTime(1_000)

  expect(ticks).toBe(1)
})
