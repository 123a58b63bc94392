// The times of a segment, and the bounds by which queries skip them.

import { expect, test } from 'vitest'
import { Frames } from '../../../../node/machine/columns/frames.ts'
import { RowTimes, TimesBuilder } from '../../../../node/machine/columns/times.ts'
import fc from '../../../properties.ts'

const step = fc.oneof(
  { weight: 300, arbitrary: fc.integer({ min: -64, max: 64 }) },
  { weight: 3, arbitrary: fc.integer({ min: -1e12, max: 1e12 }) },
  { weight: 1, arbitrary: fc.constant(Number.NaN) },
)

test('each stretch has its times and their exact bounds, in whichever order they are read', async () => {
  const holds = (steps) => {
    let ms = Date.UTC(2026, 0, 1)
    const given = steps.map((one) => {
      if (Number.isNaN(one)) return one
      ms += one
      return ms
    })
    const builder = new TimesBuilder()
    for (const [row, one] of given.entries()) builder.add(row, one)

    const times = new RowTimes(new Frames().open(builder.finish(given.length)), given.length)

    expect(times.stretches.at(-1).to).toBe(given.length)
    for (const stretch of times.stretches.toReversed()) {
      const own = given.slice(stretch.from, stretch.to)
      expect([...times.of(stretch).subarray(stretch.from, stretch.to)]).toEqual(own)
      expect(stretch).toMatchObject({ leastMs: Math.min(...own), greatestMs: Math.max(...own) })
    }
  }

  const steps = fc.array(step, { minLength: 1, maxLength: 900, size: 'max' })
  await fc.assert(fc.property(steps, holds), { numRuns: 60 })
})
