// Retry policy, without a clock.

import { describe, expect, test } from 'vitest'
import { parseRetryAfter, pauseBeforeTry } from '../../../../client/sdk/call/retry.ts'

describe('the pause before the next try', () => {
  test('lies anywhere below a bound that doubles up to its cap', () => {
    const longest = () => 1

    const bounds = [0, 1, 2, 3, 4, 5, 6, 7, 5_000].map((failures) =>
      pauseBeforeTry(failures, 0, longest),
    )

    expect(bounds).toEqual([0, 50, 100, 200, 400, 800, 1_600, 2_000, 2_000])
    expect(pauseBeforeTry(4, 0, () => 0)).toBe(0)
    expect(pauseBeforeTry(4, 0, () => 0.25)).toBe(100)
  })

  test('is never shorter than the server asked for, and differs between clients even then', () => {
    expect(pauseBeforeTry(1, 1_500, () => 0)).toBe(1_500)
    expect(pauseBeforeTry(1, 1_500, () => 0.5)).toBe(1_525)
  })
})

describe('Retry-After', () => {
  const nowMs = Date.UTC(2026, 0, 1, 12, 0, 0)

  test.each([
    ['2', 2_000],
    ['0', 0],
    ['Thu, 01 Jan 2026 12:00:05 GMT', 5_000],
    ['Thu, 01 Jan 2026 11:59:00 GMT', 0],
    ['soon', 0],
    ['-1', 0],
    ['', 0],
    [null, 0],
  ])('%j means %j ms', (header, expected) => {
    expect(parseRetryAfter(header, nowMs)).toBe(expected)
  })
})
