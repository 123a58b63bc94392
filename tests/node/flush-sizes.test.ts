// The sizes of flushes, which a small reserve of disk space limits.

import { expect, test } from 'vitest'
import { flushSizes } from '../../node/assembly/flush-sizes.ts'

const MIB = 1024 * 1024

test.each([
  [1_024, 24, [20, 24]],
  [256, 24, [20, 24]],
  [0, 24, [20, 24]],
  [255, 24, [8, 8]],
  [64, 1, [8, 1]],
  [64, 100, [8, 100]],
])('a reserve of %i MiB and checkpoints of %i MiB give %j', (reserve, checkpoint, due) => {
  const { writeBufferBytes, checkpointBytes } = flushSizes(reserve * MIB, checkpoint * MIB)

  expect([writeBufferBytes / MIB, checkpointBytes / MIB]).toEqual(due)
})
