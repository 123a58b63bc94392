// Runs (runs.ts) for the ids STEM-NUMBER-CHECK of `sekali ship`. Such a run holds the checks, so it is exact
// without a read. A followed file rewrites it for each line, so it has only 64 numbers:
//
//   d · 2 · topic · STEM- · 128 + NUMBER / 64  →  extents: first NUMBER % 64 u8 · count u8 · distance · checks u32
//
// The distance is the zigzag varint of its position, less that of the extent before. A member is
// NUMBER % 64 × 2^32 + CHECK, so the same number with another check is simply another member.

import { readUint32 } from '../../util/numbers.ts'

const NUMBERS = 64
/** Further ids get keys of their own, so that many checks for one number cannot make a run long. */
export const CHECKED_MEMBERS_MAX = 2 * NUMBERS
const MARK = 0x80
const CHECKS = 2 ** 32
const CHECK_DIGITS = 8
const CHECK_BYTES = 4
const NUMBER_DIGITS_MAX = 3
const DASH = 0x2d
const DIGITS = Int8Array.from({ length: 256 }, (_, byte) =>
  '0123456789abcdef'.indexOf(String.fromCharCode(byte)),
)

export const isCheckedRun = (key: Uint8Array): boolean => key.at(-1)! >= MARK

export const endsInCheck = (bytes: Uint8Array, end: number): boolean =>
  bytes[end - CHECK_DIGITS - 1] === DASH

/** NUMBER × 2^32 + CHECK of a key whose number begins at `from`. NaN for any other spelling. */
export function suffixOf(key: Uint8Array, from: number): number {
  const dashAt = key.length - CHECK_DIGITS - 1
  const digits = dashAt - from
  if (digits < 1 || digits > NUMBER_DIGITS_MAX || key[dashAt] !== DASH) return Number.NaN
  if (digits > 1 && DIGITS[key[from]!] === 0) return Number.NaN
  return numberIn(key, from, dashAt, 10) * CHECKS + numberIn(key, dashAt + 1, key.length, 16)
}

/** The last byte of the run's key. */
export const markOf = (suffix: number): number => MARK + Math.floor(suffix / CHECKS / NUMBERS)

export const memberOf = (suffix: number): number => suffix % (NUMBERS * CHECKS)

function numberIn(key: Uint8Array, from: number, to: number, base: number): number {
  let number = 0
  for (let at = from; at < to; at++) {
    const digit = DIGITS[key[at]!]!
    if (digit < 0 || digit >= base) return Number.NaN
    number = base * number + digit
  }
  return number
}

export function checkedMembersIn(extents: Uint8Array): Map<number, number> {
  const members = new Map<number, number>()
  for (let at = 0, position = 0; at < extents.length;) {
    const first = extents[at++]!
    const count = extents[at++]!
    let zigzag = extents[at]! & 0x7f
    for (let factor = 0x80; extents[at++]! >= 0x80; factor *= 0x80)
      zigzag += (extents[at]! & 0x7f) * factor
    position += zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2
    for (let offset = 0; offset < count; offset++, at += CHECK_BYTES)
      members.set((first + offset) * CHECKS + readUint32(extents, at), position + offset)
  }
  return members
}

export function checkedExtentsOf(members: ReadonlyMap<number, number>): Uint8Array {
  const bytes: number[] = []
  let extent = { first: -1, position: 0, countAt: 0 }
  members.forEach((position, member) => {
    const number = Math.floor(member / CHECKS)
    const count = bytes[extent.countAt] ?? 0
    if (number !== extent.first + count || position !== extent.position + count) {
      const distance = position - extent.position
      extent = { first: number, position, countAt: bytes.push(number, 0) - 1 }
      let zigzag = distance < 0 ? -2 * distance - 1 : 2 * distance
      for (; zigzag >= 0x80; zigzag = Math.floor(zigzag / 0x80)) bytes.push(0x80 + (zigzag % 0x80))
      bytes.push(zigzag)
    }
    bytes[extent.countAt]! += 1
    bytes.push(member >>> 24, (member >>> 16) & 0xff, (member >>> 8) & 0xff, member & 0xff)
  })
  return Uint8Array.from(bytes)
}
