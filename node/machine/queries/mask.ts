// What columns say about each row of a segment, in three-valued logic. Only the event can decide a row that is UNSURE.

export const [NO, UNSURE, YES] = [0, 1, 3]

/** One byte for each row. Its buffer has whole words, so that four rows take one operation. */
export type Mask = Uint8Array

const LOW_BITS = 0x01010101

export const newMask = (rows: number): Mask =>
  new Uint8Array(new ArrayBuffer(4 * Math.ceil(rows / 4)), 0, rows)

export const isEmpty = (mask: Mask): boolean =>
  firstRow(mask, YES) === -1 && firstRow(mask, UNSURE) === -1

/** Buffer has the faster search. */
export const firstRow = (mask: Mask, verdict: number): number =>
  Buffer.prototype.indexOf.call(mask, verdict)

/** These three change their first argument. */
export function and(mask: Mask, other: Mask): Mask {
  const [words, others] = [new Int32Array(mask.buffer), new Int32Array(other.buffer)]
  for (let at = 0; at < words.length; at++) words[at]! &= others[at]!
  return mask
}

export function or(mask: Mask, other: Mask): Mask {
  const [words, others] = [new Int32Array(mask.buffer), new Int32Array(other.buffer)]
  for (let at = 0; at < words.length; at++) words[at]! |= others[at]!
  return mask
}

export function not(mask: Mask): Mask {
  const words = new Int32Array(mask.buffer)
  for (let at = 0; at < words.length; at++)
    words[at] = ((~words[at]! & LOW_BITS) << 1) | ((~words[at]! >> 1) & LOW_BITS)
  return mask
}
