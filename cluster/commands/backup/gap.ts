// Where a node has deleted many events whole, it sends one small value for all of them: a gap. If the
// folder has the first of these events already, it needs only the rest of the gap.
//
// A gap has 40 bytes: those of a stripped value (events-sum.ts), the number of events u32 at byte 23 and
// again at its end, and the CRC-32 of all this.

import { crc32 } from 'node:zlib'
import { type StoredValue, valuesIn } from '../../../client/contract/files/backup.ts'
import { FORM_OF_STRIPPED, shareOf, writeShare } from './events-sum.ts'

const POSITION_BYTES = 6
const SIZE_BYTES = 4
const COUNT_AT = 23
const LAST_COUNT_AT = 32
const CHECKSUM_AT = 36
const GAP_BYTES = 40
/** The items of a value: size u32 · kind u8 · the rest of this size. */
const ITEMS_AT = 27
const KIND_OF_DELETED = 4
const CHECKSUM_BYTES = 4

export function isGap(value: Uint8Array): boolean {
  return value.length === GAP_BYTES && value[ITEMS_AT + SIZE_BYTES] === KIND_OF_DELETED
}

/** `content`: of a frame with events. Returns where a gap begins that goes on after `position`. */
export function gapOver(content: Uint8Array, position: number): number | null {
  const [gap] = valuesIn(content)
  const isOver = gap !== undefined && gap.first <= position && gap.last > position
  return isOver && isGap(gap.value) ? gap.first : null
}

/** Also true for deleted events between others, in a value that is no gap. */
export function hasDeletedEvents(content: Uint8Array): boolean {
  for (const { value } of valuesIn(content)) {
    if (value[0] !== FORM_OF_STRIPPED) continue
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.length - CHECKSUM_BYTES)
    for (let at = ITEMS_AT; at < bytes.length; at += Math.max(1, bytes.readUInt32BE(at))) {
      if (bytes[at + SIZE_BYTES] === KIND_OF_DELETED) return true
    }
  }
  return false
}

/** `content` begins with a gap. `known`: what its events up to `position` add to the checksum. */
export function withoutKnown(content: Uint8Array, position: number, known: bigint): Uint8Array {
  const gap = valuesIn(content).next().value as StoredValue
  const rest = Buffer.from(content)
  const value = rest.subarray(POSITION_BYTES + SIZE_BYTES, POSITION_BYTES + SIZE_BYTES + GAP_BYTES)
  rest.writeUIntBE(position, 0, POSITION_BYTES)
  writeShare(value, shareOf(gap.first, gap.value) - known)
  for (const at of [COUNT_AT, LAST_COUNT_AT]) value.writeUInt32BE(gap.last - position, at)
  value.writeUInt32BE(crc32(value.subarray(0, CHECKSUM_AT)), CHECKSUM_AT)
  return rest
}
