// The counters and the digest of the stored events. If two nodes have the same digest, they store
// the same events.

import { StoreFormatError } from '../../leveldb/store-errors.ts'
import { readUint32, readUint48, writeUint32, writeUint48 } from '../../util/numbers.ts'
import { added, type DigestSum, EMPTY_SUM, hashOfBoth, sumOf } from '../digest-sum.ts'
import { SALT_AT } from './command.ts'
import { FORM_OF_STRIPPED } from './entry.ts'
import { entryKey } from './keys.ts'

export interface Totals {
  readonly position: number
  readonly duplicates: number
  readonly conflicts: number
  readonly topics: number
  readonly digest: DigestSum
}

export const EMPTY_TOTALS: Totals = {
  position: 0,
  duplicates: 0,
  conflicts: 0,
  topics: 0,
  digest: EMPTY_SUM,
}

const TOTALS_VERSION = 1
const TOTALS_BYTES = 41
const DIGEST_AT = 25

export function encodeTotals(totals: Totals): Uint8Array {
  const bytes = new Uint8Array(TOTALS_BYTES)
  bytes[0] = TOTALS_VERSION
  writeUint48(bytes, 1, totals.position)
  writeUint48(bytes, 7, totals.duplicates)
  writeUint48(bytes, 13, totals.conflicts)
  writeUint48(bytes, 19, totals.topics)
  writeDigest(bytes, DIGEST_AT, totals.digest)
  return bytes
}

export function decodeTotals(bytes: Uint8Array): Totals {
  if (bytes[0] !== TOTALS_VERSION || bytes.length !== TOTALS_BYTES) {
    throw new StoreFormatError(
      `state of version ${bytes[0]}, ${bytes.length} bytes; this release knows ${TOTALS_VERSION}`,
    )
  }
  return {
    position: readUint48(bytes, 1),
    duplicates: readUint48(bytes, 7),
    conflicts: readUint48(bytes, 13),
    topics: readUint48(bytes, 19),
    digest: readDigest(bytes, DIGEST_AT),
  }
}

export function writeDigest(bytes: Uint8Array, at: number, sum: DigestSum): void {
  for (const [i, part] of sum.entries()) writeUint32(bytes, at + 4 * i, part)
}

function readDigest(bytes: Uint8Array, at: number): DigestSum {
  const part = (i: number) => readUint32(bytes, at + 4 * i)
  return [part(0), part(1), part(2), part(3)]
}

const COPIED_BYTES_MAX = 16 * 1024

export function addToDigest(sum: DigestSum, position: number, value: Uint8Array): DigestSum {
  if (value[0] === FORM_OF_STRIPPED) return sumOf(sum, readDigest(value, SALT_AT))
  if (value.length > COPIED_BYTES_MAX) return sumOf(sum, hashOfBoth(entryKey(position), value))
  return added(sum, keyAndValue(position, value))
}

const scratch = Buffer.allocUnsafeSlow(2 * COPIED_BYTES_MAX)

function keyAndValue(position: number, value: Uint8Array): Uint8Array {
  const key = entryKey(position)
  scratch.set(key)
  scratch.set(value, key.length)
  return scratch.subarray(0, key.length + value.length)
}
