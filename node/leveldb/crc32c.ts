// CRC-32C, the checksum of LevelDB's files, and what it tells about damaged ones.

import { crc32c } from 'node:zlib'

// @types/node does not have this function yet.
declare module 'node:zlib' {
  function crc32c(bytes: Uint8Array): number
}

/** LevelDB stores a checksum rotated and offset, since a block may itself contain checksums. */
const CRC_MASK = 0xa282ead8

export function maskedCrc32c(bytes: Uint8Array, from: number, to: number): number {
  return masked(crc32c(bytes.subarray(from, to)))
}

/** For the checksum of every prefix. A call of zlib for each byte takes 28 times as long. */
const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = shifted(crc)
  return crc
})

/** The shortest beginning that ends with its own checksum. Null if there is none. */
export function checkedPrefixOf(bytes: Buffer): Buffer | null {
  for (let at = 0, crc = -1; at + 5 <= bytes.length; at++) {
    crc = TABLE[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8)
    if (bytes.readUInt32LE(at + 1) === masked(~crc)) return bytes.subarray(0, at + 5)
  }
  return null
}

const masked = (crc: number): number => (((crc >>> 15) | (crc << 17)) + CRC_MASK) >>> 0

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
