// A few fixed seeds with the faults that they draw. `npm run simulate` runs new ones.

import { expect, test } from 'vitest'
import { volume } from '../volume.ts'
import { runSeed } from './run/run-seed.ts'

const FIRST = Array.from({ length: volume(1, 40) }, (_, place) => [place + 1, 30])
/** These have found bugs. They repeat that run only until the simulator draws other plans. */
const FINDERS = [152_788_130, 198_375_799, 198_377_223, 98_549_442].map((seed) => [seed, 60])

test.each([...FIRST, ...volume([], FINDERS)])(
  'npm run simulate -- --seed %i --seconds %i',
  async (seed, seconds) => {
    const { failure } = await runSeed({ seed, seconds, overrides: {} })

    expect(failure?.message).toBeUndefined()
  },
)
