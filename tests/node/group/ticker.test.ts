// How often a node is woken to count time: rarely while it is calm, at once when it no longer is.

import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { afterRealTime, Ticker } from '../../../node/group/ticker.ts'

const TICK_MS = 10
const CALM_TICKS = 5

const IDLE_TICKS = 15

let isCalm = false
let isIdle = false
let ticks = 0
let wakes: (number | null)[] = []
let ticker: Ticker

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  isCalm = false
  isIdle = false
  ticks = 0
  wakes = []
  ticker = new Ticker({
    ...{ tickMs: TICK_MS, calmTicks: CALM_TICKS },
    sleepTicks: () => (isIdle ? IDLE_TICKS : isCalm ? CALM_TICKS : 1),
    monotonicMs: () => performance.now(),
    after: afterRealTime,
    tick: (count) => {
      ticks += count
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

test('messages end the long sleeps of an idle node, so its timer never fires', () => {
  isIdle = true
  vi.advanceTimersByTime(TICK_MS)
  wakes = []

  for (let message = 0; message < 10; message++) {
    vi.advanceTimersByTime(10 * TICK_MS)
    ticker.catchUp()
    ticker.catchUp()
  }

  expect([ticks, wakes]).toEqual([101, Array(10).fill(null)])
})

test('a long sleep that is cut short loses no time, and one that stood still gains none', () => {
  isIdle = true
  vi.advanceTimersByTime(13 * TICK_MS)
  isIdle = false
  ticker.look()
  vi.advanceTimersByTime(TICK_MS)
  expect(ticks).toBe(14)

  isIdle = true
  vi.advanceTimersByTime(TICK_MS)
  const now = vi.spyOn(performance, 'now').mockReturnValue(10_000)
  ticker.catchUp()
  expect(ticks).toBe(15 + IDLE_TICKS)
  now.mockRestore()
})

test('a stall is reported if a message is handled before the overdue timer', () => {
  isIdle = true
  vi.advanceTimersByTime(TICK_MS)
  wakes = []

  const now = vi.spyOn(performance, 'now').mockReturnValue(TICK_MS + 600)
  ticker.catchUp()
  now.mockRestore()

  expect(wakes).toEqual([600 - IDLE_TICKS * TICK_MS])
})

test('a stall is reported once if new work replaces the overdue timer', () => {
  isCalm = true
  vi.advanceTimersByTime(TICK_MS)
  wakes = []
  const realNow = performance.now.bind(performance)
  const now = vi.spyOn(performance, 'now').mockImplementation(() => realNow() + 600)

  isCalm = false
  ticker.look()
  vi.advanceTimersByTime(2 * TICK_MS)
  now.mockRestore()

  expect(wakes).toEqual([600 - CALM_TICKS * TICK_MS, 0])
})

test('the ticks of a long sleep come before a write, and the timer keeps its time', () => {
  isIdle = true
  vi.advanceTimersByTime(13 * TICK_MS)

  ticker.settle()
  expect([ticks, wakes.length]).toEqual([13, 1])
  vi.advanceTimersByTime(3 * TICK_MS)

  expect([ticks, wakes.length]).toEqual([16, 2])
})

test('a stopped one is silent, also if it is stopped by a tick', () => {
  vi.advanceTimersByTime(TICK_MS)
  ticker.stop()
  vi.advanceTimersByTime(1_000)
  ticker.look()
  ticker.catchUp()

  expect(ticks).toBe(1)
})
