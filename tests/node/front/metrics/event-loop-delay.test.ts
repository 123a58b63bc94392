// How late the event loop was, as it is shown: never older than a minute, and never about nothing.

import { expect, test } from 'vitest'
import { DELAY_PERIOD_MS, EventLoopDelay } from '../../../../node/front/metrics/event-loop-delay.ts'

test('the median, the worst of a hundred, and the worst', () => {
  const delay = new EventLoopDelay(0)
  for (let count = 0; count < 98; count += 1) delay.record(0.25, 0)
  delay.record(3, 0)
  delay.record(200, 0)

  const { p50, p99, max } = delay.read()

  expect(p50).toBeCloseTo(0.25)
  expect([p99, max].map(Math.round)).toEqual([3, 200])
})

test('a stall is shown for half a period at least, and a whole one at most', () => {
  const delay = new EventLoopDelay(0)
  let nowMs = 0
  const until = (ms: number) => {
    for (; nowMs <= ms; nowMs += 1_000) delay.record(1, nowMs)
  }
  until(40_000)
  delay.record(500, nowMs)

  until(40_000 + DELAY_PERIOD_MS / 2)
  expect(Math.round(delay.read().max)).toBe(500)
  until(40_000 + DELAY_PERIOD_MS)
  expect(Math.round(delay.read().max)).toBe(1)
})

test('before anything is measured it is 0', () => {
  expect(new EventLoopDelay(0).read()).toEqual({ p50: 0, p99: 0, max: 0 })
})

test('a timer that was early is not late', () => {
  const delay = new EventLoopDelay(0)
  delay.record(-1, 0)

  expect(delay.read().max).toBeLessThan(0.01)
})

test('a delay expires, too, while only messages wake the node', () => {
  const delay = new EventLoopDelay(0)
  delay.record(400, 1)

  for (let nowMs = 100; nowMs <= DELAY_PERIOD_MS; nowMs += 100) delay.record(null, nowMs)

  expect(delay.read().max).toBe(0)
})
