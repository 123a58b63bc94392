// The checksum that stands behind each value in the database: the CRC-32 of its key and the value.
// With the key in it, a value that comes back under another key is noticed, too.

import { crc32 } from 'node:zlib'
import { readUint32, writeUint32 } from '../util/numbers.ts'
import { DamagedValueError } from './store-errors.ts'

const CHECKSUM_BYTES = 4

/** Up to this size, a loop is faster than the call of the native function. */
const SMALL_BYTES_MAX = 64

const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let rest = byte
  for (let bit = 0; bit < 8; bit++) rest = rest & 1 ? (rest >>> 1) ^ 0xedb88320 : rest >>> 1
  return rest
})

/** Most values are small. So there is one array for each small size, which is used again and again. */
const SMALL_ARRAYS = Array.from(
  { length: SMALL_BYTES_MAX + CHECKSUM_BYTES + 1 },
  (_, bytes) => new Uint8Array(bytes),
)

/** The next call may change the result. The batches of a store copy what they get. */
export function withChecksum(key: Uint8Array, value: Uint8Array): Uint8Array {
  const bytes = value.length + CHECKSUM_BYTES
  const stored = SMALL_ARRAYS[bytes] ?? Buffer.allocUnsafe(bytes)
  stored.set(value)
  writeUint32(stored, value.length, checksumOf(key, value))
  return stored
}

/** Returns the value without its checksum. Throws a DamagedValueError if the checksum is wrong. */
export function checked(key: Uint8Array, stored: Uint8Array): Uint8Array {
  const end = stored.length - CHECKSUM_BYTES
  if (end < 0) throw new DamagedValueError(key, 'has no checksum')
  const value = stored.subarray(0, end)
  const found = readUint32(stored, end)
  const expected = checksumOf(key, value)
  if (found === expected) return value
  throw new DamagedValueError(
    key,
    `has the checksum ${hex(found)}, but its content needs ${hex(expected)}`,
  )
}

export const withoutChecksum = (stored: Uint8Array): Uint8Array =>
  stored.subarray(0, -CHECKSUM_BYTES)

export function isChecked(key: Uint8Array, stored: Uint8Array): boolean {
  const end = stored.length - CHECKSUM_BYTES
  return end >= 0 && readUint32(stored, end) === checksumOf(key, withoutChecksum(stored))
}

function checksumOf(key: Uint8Array, value: Uint8Array): number {
  return continued(continued(0, key), value)
}

function continued(checksum: number, bytes: Uint8Array): number {
  if (bytes.length > SMALL_BYTES_MAX) return crc32(bytes, checksum)
  let rest = ~checksum
  for (let i = 0; i < bytes.length; i++) rest = TABLE[(rest ^ bytes[i]!) & 0xff]! ^ (rest >>> 8)
  return ~rest >>> 0
}

const hex = (checksum: number): string => checksum.toString(16).padStart(8, '0')
