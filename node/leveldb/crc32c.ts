// CRC-32C, the checksum of LevelDB's files. Node.js has only zlib's CRC-32, with another polynomial.
// It takes 16 bytes at a time (slicing-by-16): for blocks of 4 KiB, a native addon is hardly faster.

/** LevelDB stores a checksum rotated and offset, since a block may itself contain checksums. */
const CRC_MASK = 0xa282ead8
const SLICES = 16
const TABLE = new Int32Array(256 * SLICES)
for (let byte = 0; byte < 256; byte++) {
  let crc = byte
  for (let slice = 0; slice < SLICES; slice++) {
    for (let bit = 0; bit < 8; bit++) crc = shifted(crc)
    TABLE[256 * slice + byte] = crc
  }
}

export function maskedCrc32c(bytes: Uint8Array, from: number, to: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let crc = -1
  let at = from
  for (; at + SLICES <= to; at += SLICES) {
    crc =
      shareOf(view.getInt32(at, true) ^ crc, 3072) ^
      shareOf(view.getInt32(at + 4, true), 2048) ^
      shareOf(view.getInt32(at + 8, true), 1024) ^
      shareOf(view.getInt32(at + 12, true), 0)
  }
  for (; at < to; at++) crc = TABLE[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8)
  return masked(crc)
}

/** The shortest beginning that ends with its own checksum. Null if there is none. */
export function checkedPrefixOf(bytes: Buffer): Buffer | null {
  for (let at = 0, crc = -1; at + 5 <= bytes.length; at++) {
    crc = TABLE[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8)
    if (bytes.readUInt32LE(at + 1) === masked(crc)) return bytes.subarray(0, at + 5)
  }
  return null
}

const masked = (crc: number): number => (((~crc >>> 15) | (~crc << 17)) + CRC_MASK) >>> 0

/**
 * The number of the one bit that would explain a wrong checksum, or null. A CRC is linear, so what a
 * flip changes in it depends only on the distance from the end.
 */
export function flippedBitIn(bytes: Uint8Array, stored: number): number | null {
  const rotated = (maskedCrc32c(bytes, 0, bytes.length) - CRC_MASK) ^ (stored - CRC_MASK)
  const syndrome = (rotated >>> 17) | (rotated << 15)
  for (
    let bit = 8 * bytes.length - 1, change = shifted(1);
    bit >= 0;
    bit--, change = shifted(change)
  )
    if (change === syndrome) return bit
  return null
}

function shifted(crc: number): number {
  return crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
}

const shareOf = (word: number, slices: number): number =>
  TABLE[slices + 768 + (word & 0xff)]! ^
  TABLE[slices + 512 + ((word >>> 8) & 0xff)]! ^
  TABLE[slices + 256 + ((word >>> 16) & 0xff)]! ^
  TABLE[slices + (word >>> 24)]!
