// A few fixed seeds with the faults that they draw. `npm run simulate` runs new ones.

import { expect, test } from 'vitest'
import { volume } from '../volume.ts'
import { runSeed } from './run/run-seed.ts'

const SEEDS = Array.from({ length: volume(2, 40) }, (_, place) => place + 1)

test.each(SEEDS)('npm run simulate -- --seed %i --seconds 30', async (seed) => {
  const { failure } = await runSeed({ seed, seconds: 30, overrides: {} })

  expect(failure?.message).toBeUndefined()
})
