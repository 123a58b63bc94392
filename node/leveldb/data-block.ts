// Judges a data block of a LevelDB table by what a read of keys needs from it.
//
//   block:  entries · offsets of the restart points, u32 each · their number u32 · trailer
//   entry:  bytes shared with the previous key · bytes of the rest · bytes of the value · the rest · the value

import { checked } from './checksums.ts'
import { isDerived } from './key-kinds.ts'
import { KEY_SUFFIX_BYTES } from './manifest.ts'
import { type Extent, isIntact, TRAILER_BYTES } from './table-index.ts'
import { Varints } from './varints.ts'

/** A block ends with the entry that takes it past 4 KiB. So all its keys are near its start. */
const EDGE_BYTES = { start: 12 * 1024, end: 512 }
const LARGE_BYTES = 16 * 1024
/** Some keys are one bit away from those of summaries, but their value is only a checksum. */
const SUMMARY_BYTES_MIN = 5

/** All of a large block but the inside of its last value, which has its own checksum. Null for a small one. */
export function edgesOf({ offset, bytes }: Extent): Extent[] | null {
  if (bytes <= LARGE_BYTES) return null
  return [
    { offset, bytes: EDGE_BYTES.start },
    { offset: offset + bytes - EDGE_BYTES.end, bytes: EDGE_BYTES.end },
  ]
}

/** Also true if a damaged summary explains the block's checksum: that is built again, and costs no store. */
export function hasIntactKeys(block: Buffer): boolean {
  if (isIntact(block)) return true
  try {
    const damaged = [...valuesIn(block)].filter(([key, value]) => !hasChecksum(key, value))
    const isSummary = ([key, value]: [Buffer, Buffer]): boolean =>
      isDerived({ gte: key, lte: key }) && value.length >= SUMMARY_BYTES_MIN
    return damaged.length > 0 && damaged.every(isSummary)
  } catch (error) {
    if (error instanceof RangeError) return false
    throw error
  }
}

/** Throws a RangeError unless the entries fill the block exactly. */
function* valuesIn(block: Buffer): Generator<[key: Buffer, value: Buffer]> {
  const countAt = block.length - TRAILER_BYTES - 4
  const end = countAt - 4 * block.readUInt32LE(countAt)
  let key: Buffer = Buffer.alloc(0)
  for (const reader = new Varints(block, 0); reader.at !== end; ) {
    const [shared, rest, valueBytes] = [reader.next(), reader.next(), reader.next()]
    const valueAt = reader.at + rest
    key = Buffer.concat([key.subarray(0, shared), block.subarray(reader.at, valueAt)])
    reader.at = valueAt + valueBytes
    const isTombstone = key.readUInt8(key.length - KEY_SUFFIX_BYTES) === 0 && valueBytes === 0
    if (!isTombstone) yield [key.subarray(0, -KEY_SUFFIX_BYTES), block.subarray(valueAt, reader.at)]
  }
}

function hasChecksum(key: Uint8Array, stored: Uint8Array): boolean {
  try {
    checked(key, stored)
    return true
  } catch {
    return false
  }
}
