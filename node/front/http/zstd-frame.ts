// What we must know of a zstd frame before the decoder gets it. The layout: RFC 8878, section 3.1.1.
// zlib tells neither the window that a frame asks for, nor where the first frame ends.

const MAGIC = Buffer.from([0x28, 0xb5, 0x2f, 0xfd])
const WINDOW_AT = 5
const WINDOW_LOG_MIN = 10
const RLE_BLOCK = 1
/** The decoder works a block of 128 KiB and a few chunks ahead of what it has returned. */
const AHEAD_BYTES = 512 * 1024

interface Head {
  /** Then it has no window, and the decoder allocates the whole size. */
  readonly isSingleSegment: boolean
  readonly hasChecksum: boolean
  readonly sizeAt: number
  readonly blocksAt: number
}

function headOf(bytes: Uint8Array): Head | null {
  if (!MAGIC.equals(bytes.subarray(0, MAGIC.length))) return null
  const descriptor = bytes[MAGIC.length] ?? 0
  const isSingleSegment = (descriptor & 0x20) !== 0
  const sizeAt = WINDOW_AT + (isSingleSegment ? 0 : 1) + [0, 1, 2, 4][descriptor & 3]!
  const blocksAt = sizeAt + [isSingleSegment ? 1 : 0, 2, 4, 8][descriptor >> 6]!
  return { isSingleSegment, hasChecksum: (descriptor & 0x04) !== 0, sizeAt, blocksAt }
}

/**
 * The same frame with a window that is just enough for `bytesMax`, or null if it states a larger size.
 * Ten bytes can ask for 128 MiB, and V8 answers such an allocation with a full collection.
 */
export function withWindowFor(bytes: Uint8Array, bytesMax: number): Uint8Array | null {
  const head = headOf(bytes)
  if (head === null) return bytes
  const size = bytes.subarray(head.sizeAt, head.blocksAt)
  if (size.reduceRight((sum, byte) => 256 * sum + byte, 0) > bytesMax) return null
  const window = (Math.ceil(Math.log2(bytesMax + AHEAD_BYTES)) - WINDOW_LOG_MIN) << 3
  if (head.isSingleSegment || (bytes[WINDOW_AT] ?? 0) <= window) return bytes
  const copy = Buffer.from(bytes)
  copy[WINDOW_AT] = window
  return copy
}

/**
 * As much of the first frame as there is, and nothing if the bytes do not begin with one. The decoder
 * would go on to further frames, whose windows nobody has checked, and ignore a stub at the end.
 */
export function firstFrameOf(bytes: Uint8Array): Uint8Array {
  const head = headOf(bytes)
  if (head === null) return bytes.subarray(0, 0)
  for (let at = head.blocksAt; at + 3 <= bytes.length;) {
    const header = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16)
    at += 3 + (((header >> 1) & 3) === RLE_BLOCK ? 1 : header >> 3)
    if (header & 1) return bytes.subarray(0, at + (head.hasChecksum ? 4 : 0))
  }
  return bytes
}
