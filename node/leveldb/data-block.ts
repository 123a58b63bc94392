// Reads a block of a LevelDB table, and judges it by what a read of keys needs from it.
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
  const restored = withBitRestored(block)
  return restored !== null && isInDerivedValue(restored.block, restored.at)
}

/** A copy of a damaged block in which one bit, in the byte `at`, is corrected. Null if that is not enough. */
export function withBitRestored(damaged: Buffer): { block: Buffer; at: number } | null {
  const bit = flippedBitIn(damaged.subarray(0, -4), damaged.readUInt32LE(damaged.length - 4))
  if (bit === null) return null
  const block = Buffer.from(damaged)
  block[bit >>> 3]! ^= 1 << (bit & 7)
  return { block, at: bit >>> 3 }
}

/** In a damaged block, some of them are nonsense. Reading goes on at the next restart point. */
export function* entriesIn(block: Buffer): Generator<[key: Buffer, value: Buffer]> {
  const bounds = restartsOf(block)
  for (let place = 0; place + 1 < bounds.length; place++) {
    const entries = block.subarray(bounds[place], bounds[place + 1])
    let key = Buffer.alloc(0)
    try {
      for (const reader = new Varints(entries, 0); reader.at < entries.length;) {
        const shared = key.subarray(0, reader.next())
        const restBytes = reader.next()
        const valueBytes = reader.next()
        const valueAt = reader.at + restBytes
        key = Buffer.concat([shared, entries.subarray(reader.at, valueAt)])
        reader.at = valueAt + valueBytes
        yield [key, entries.subarray(valueAt, reader.at)]
      }
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
    }
  }
}

/** The restart points, and the end of the entries. The whole block if that list is damaged. */
function restartsOf(block: Buffer): number[] {
  const countAt = block.length - TRAILER_BYTES - 4
  const length = countAt < 0 ? 0 : block.readUInt32LE(countAt)
  const end = countAt - 4 * length
  if (length === 0 || end < 0) return [0, block.length]
  const bounds = [...Array.from({ length }, (_, place) => block.readUInt32LE(end + 4 * place)), end]
  const isSound = bounds.every((at, place) => (place === 0 ? at === 0 : at > bounds[place - 1]!))
  return isSound ? bounds : [0, block.length]
}

function isInDerivedValue(block: Buffer, at: number): boolean {
  const countAt = block.length - TRAILER_BYTES - 4
  if (at >= countAt - 4 * block.readUInt32LE(countAt)) return false
  let kind = block.subarray(0, 0)
  for (const reader = new Varints(block, 0); ;) {
    const [shared, rest, valueBytes] = [reader.next(), reader.next(), reader.next()]
    if (shared === 0) kind = block.subarray(reader.at, reader.at + 1)
    const valueAt = reader.at + rest
    reader.at = valueAt + valueBytes
    if (at < reader.at)
      return at >= valueAt && (isOfFilter(kind) || isDerived({ gte: kind, lte: kind }))
  }
}
