// Chooses how much the store gathers in memory before it writes a table. Larger tables make an id cheaper, but
// a compaction of level 0 must fit into the disk's reserve. It usually rewrites four of them at once, and up to
// twelve if it has fallen behind: only then does LevelDB stop writes.

import { LIMITS } from '../config/limits.ts'

const MIB = 1024 * 1024
/** Below this reserve, the sizes are those whose compactions usually need at most 64 MiB. */
const LARGE_RESERVE_BYTES = 256 * MIB
const SMALL_FLUSH_BYTES = 8 * MIB
/** Holds the packed events between two checkpoints. A second, tiny table would count as much as a full one. */
const LARGE_FLUSH_BYTES = 20 * MIB

export interface FlushSizes {
  readonly writeBufferBytes: number
  readonly checkpointBytes: number
}

/** `reserveBytes`: 0 if the node keeps no reserve. */
export function flushSizes(reserveBytes: number, checkpointBytes: number): FlushSizes {
  if (reserveBytes === 0 || reserveBytes >= LARGE_RESERVE_BYTES)
    return { writeBufferBytes: LARGE_FLUSH_BYTES, checkpointBytes }
  const [byDefault] = LIMITS.checkpointBytes
  return {
    writeBufferBytes: SMALL_FLUSH_BYTES,
    checkpointBytes: checkpointBytes === byDefault ? SMALL_FLUSH_BYTES : checkpointBytes,
  }
}
