// Judges a data block of a LevelDB table by what a read of keys needs from it.
//
//   block:  entries · offsets of the restart points, u32 each · their number u32 · trailer
//   entry:  bytes shared with the previous key · bytes of the rest · bytes of the value · the rest · the value

import { flippedBitIn } from './crc32c.ts'
import { isDerived, isOfFilter } from './key-kinds.ts'
import { type Extent, isIntact, TRAILER_BYTES } from './table-index.ts'
import { Varints } from './varints.ts'

/** A block ends with the entry that takes it past 4 KiB. So all its keys are near its start. */
const EDGE_BYTES = { start: 12 * 1024, end: 512 }
const LARGE_BYTES = 16 * 1024

/** All of a large block but the inside of its last value, which has its own checksum. Null for a small one. */
export function edgesOf({ offset, bytes }: Extent): Extent[] | null {
  if (bytes <= LARGE_BYTES) return null
  return [
    { offset, bytes: EDGE_BYTES.start },
    { offset: offset + bytes - EDGE_BYTES.end, bytes: EDGE_BYTES.end },
  ]
}

/** Also true if one bit has flipped in a column or the saved filter: that is built again, and costs no store. */
export function hasIntactKeys(block: Buffer): boolean {
  if (isIntact(block)) return true
  const bit = flippedBitIn(block.subarray(0, -4), block.readUInt32LE(block.length - 4))
  if (bit === null) return false
  const repaired = Buffer.from(block)
  repaired[bit >>> 3]! ^= 1 << (bit & 7)
  return isInDerivedValue(repaired, bit >>> 3)
}

function isInDerivedValue(block: Buffer, at: number): boolean {
  const countAt = block.length - TRAILER_BYTES - 4
  if (at >= countAt - 4 * block.readUInt32LE(countAt)) return false
  let kind = block.subarray(0, 0)
  for (const reader = new Varints(block, 0); ; ) {
    const [shared, rest, valueBytes] = [reader.next(), reader.next(), reader.next()]
    if (shared === 0) kind = block.subarray(reader.at, reader.at + 1)
    const valueAt = reader.at + rest
    reader.at = valueAt + valueBytes
    if (at < reader.at)
      return at >= valueAt && (isOfFilter(kind) || isDerived({ gte: kind, lte: kind }))
  }
}
