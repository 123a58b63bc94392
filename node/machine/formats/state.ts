// From time to time, the node writes a summary of its data into the log. After a restart, it
// compares its database with the summary, to see if data are missing.
//
//   bytes  content
//   1      version of this format
//   2      version of the format of the log
//   6      the clock for locks, in ms; it stops while the cluster has no leader
//   6      time of day, in ms since 1970
//   6      a counter that gives locks and other records their numbers
//   6      number of records (locks, queue and cache)
//   16     checksum of the records
//   rest   summary of the events

import { StoreFormatError } from '../../leveldb/store-errors.ts'
import {
  readUint16,
  readUint32,
  readUint48,
  writeUint16,
  writeUint32,
  writeUint48,
} from '../../util/numbers.ts'
import type { DigestSum } from '../digest-sum.ts'
import type { LogTime } from '../records/contract.ts'

export interface RecordTotals {
  readonly format: number
  readonly now: LogTime
  readonly lastNumber: number
  readonly count: number
  readonly digest: DigestSum
}

export interface State {
  readonly records: RecordTotals
  readonly events: Uint8Array
}

const VERSION = 1
const DIGEST_AT = 27
const HEAD_BYTES = 43

export function encodeState({ records, events }: State): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES + events.length)
  bytes[0] = VERSION
  writeUint16(bytes, 1, records.format)
  writeUint48(bytes, 3, records.now.run)
  writeUint48(bytes, 9, records.now.wall)
  writeUint48(bytes, 15, records.lastNumber)
  writeUint48(bytes, 21, records.count)
  for (const [i, part] of records.digest.entries()) writeUint32(bytes, DIGEST_AT + 4 * i, part)
  bytes.set(events, HEAD_BYTES)
  return bytes
}

export function decodeState(bytes: Uint8Array): State {
  if (bytes[0] !== VERSION || bytes.length < HEAD_BYTES) {
    throw new StoreFormatError(`state of version ${bytes[0]}; this release knows ${VERSION}`)
  }
  const part = (i: number) => readUint32(bytes, DIGEST_AT + 4 * i)
  return {
    records: {
      format: readUint16(bytes, 1),
      now: { run: readUint48(bytes, 3), wall: readUint48(bytes, 9) },
      lastNumber: readUint48(bytes, 15),
      count: readUint48(bytes, 21),
      digest: [part(0), part(1), part(2), part(3)],
    },
    events: bytes.subarray(HEAD_BYTES),
  }
}
