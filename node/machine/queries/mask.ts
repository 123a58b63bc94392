// What columns say about each row of a segment, in three-valued logic. Only the event can decide a row that is UNSURE.

import { borrow } from '../columns/arena.ts'

export const [NO, UNSURE, YES] = [0, 1, 3]

/** One byte for each row. Its buffer has whole words, so that four rows take one operation. */
export type Mask = Uint8Array

const LOW_BITS = 0x01010101

/** In the arena. */
export const newMask = (rows: number): Mask =>
  borrow(Uint8Array, 4 * Math.ceil(rows / 4))
    .fill(NO)
    .subarray(0, rows)

export const wordsOf = ({ buffer, byteOffset, length }: Mask): Int32Array =>
  new Int32Array(buffer, byteOffset, Math.ceil(length / 4))

export const isEmpty = (mask: Mask): boolean => !has(mask, YES) && !has(mask, UNSURE)

/** The length of the mask if there is none. Rows that are NO are passed four at a time. */
export function nextYes(mask: Mask, words: Int32Array, from: number): number {
  const { length } = mask
  let row = from
  while (row < length && mask[row] !== YES) row = words[row >> 2] === 0 ? (row | 3) + 1 : row + 1
  return Math.min(row, length)
}

/** Buffer has the faster search. */
export const has = (mask: Mask, verdict: number): boolean =>
  Buffer.prototype.indexOf.call(mask, verdict) !== -1

export function countYes(mask: Mask): number {
  const words = wordsOf(mask)
  let count = 0
  for (let at = 0, { length } = words; at < length; at++)
    count += Math.imul((words[at]! >> 1) & LOW_BITS, LOW_BITS) >> 24
  return count
}

/** These three change their first argument. After not(), only and() clears the bytes behind the last row. */
export function and(mask: Mask, other: Mask): Mask {
  const [words, others] = [wordsOf(mask), wordsOf(other)]
  for (let at = 0; at < words.length; at++) words[at]! &= others[at]!
  return mask
}

export function or(mask: Mask, other: Mask): Mask {
  const [words, others] = [wordsOf(mask), wordsOf(other)]
  for (let at = 0; at < words.length; at++) words[at]! |= others[at]!
  return mask
}

export function not(mask: Mask): Mask {
  const words = wordsOf(mask)
  for (let at = 0; at < words.length; at++)
    words[at] = ((~words[at]! & LOW_BITS) << 1) | ((~words[at]! >> 1) & LOW_BITS)
  return mask
}
