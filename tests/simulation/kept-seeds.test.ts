// The storms of `npm test`: every 24th of the seeds that once found something. all-kept-seeds.test.ts runs all.

import { expect, test } from 'vitest'
import { KEPT_SEEDS, runKept } from './kept-seeds.ts'

test.each(KEPT_SEEDS.filter((_, place) => place % 24 === 0))('seed $seed: $story', async (kept) => {
  expect((await runKept(kept)).failure?.message).toBeUndefined()
})
