// Orders numbers in their JSON spelling. An array can have half a million, so they must not each become a string.
//
// The rank of a number is a safe integer of its sign, its exponent and its first DIGITS digits. It never
// falls as the number grows. An even rank is one exact number, and an odd one all between its neighbours.

import { DOT } from './json-bytes.ts'

const PLUS = 0x2b
const MINUS = 0x2d
const ZERO = 0x30
const LOWER_E = 0x65

const DIGITS = 12
const POWERS = Array.from({ length: DIGITS + 1 }, (_, power) => Number(`1e${power}`))
const HEAD_LEAST = POWERS[DIGITS - 1]!
const HEADS = 9 * HEAD_LEAST
/** Beyond it, either way, a double is 0 or infinite. */
const EXPONENT_MAX = 400
const RANK_MAX = 4 * EXPONENT_MAX * HEADS + 1
const RANKS_OF_BYTES = Float64Array.from({ length: 256 }, (_, byte) =>
  readRank(Uint8Array.of(byte), 0, 1),
)

/** NaN if JSON does not spell a number so. */
export function rankOf(bytes: Uint8Array, from: number, to: number): number {
  // Single digits are the most values that fit into a payload.
  return to - from === 1 ? RANKS_OF_BYTES[bytes[from]!]! : readRank(bytes, from, to)
}

function readRank(bytes: Uint8Array, from: number, to: number): number {
  const sign = bytes[from] === MINUS ? -1 : 1
  const first = sign < 0 ? from + 1 : from
  const point = endOfDigits(bytes, first, to)
  if (point === first || (bytes[first] === ZERO && point > first + 1)) return Number.NaN
  const end = point < to && bytes[point] === DOT ? endOfDigits(bytes, point + 1, to) : point
  let exponent = point - first + (end === to ? 0 : exponentIn(bytes, end, to))
  if (end === point + 1 || Number.isNaN(exponent)) return Number.NaN
  let head = 0
  let digits = 0
  let rest = 0
  for (let at = first; at < end && rest === 0; at++) {
    if (at === point) continue
    const digit = bytes[at]! - ZERO
    if (digits === DIGITS) rest = digit === 0 ? 0 : 1
    else if (digits === 0 && digit === 0) exponent--
    else {
      head = 10 * head + digit
      digits++
    }
  }
  if (digits === 0) return 0
  if (exponent < -EXPONENT_MAX) return sign
  if (exponent >= EXPONENT_MAX) return sign * RANK_MAX
  const place = (exponent + EXPONENT_MAX) * HEADS + head * POWERS[DIGITS - digits]! - HEAD_LEAST
  return sign * (2 * place + 2 + rest)
}

/**
 * For a test that changes at most once as numbers grow: the odd rank within which it does.
 * All lower ranks have the result of -Infinity, and all higher ones that of Infinity.
 */
export function turningRank(test: (number: number) => boolean): number {
  const atStart = test(Number.NEGATIVE_INFINITY)
  let [low, high] = [-RANK_MAX - 1, RANK_MAX + 1]
  if (test(Number.POSITIVE_INFINITY) === atStart) return high + 1
  while (high - low > 2) {
    const middle = 2 * Math.floor((low + high) / 4)
    if (test(numberAt(middle)) === atStart) low = middle
    else high = middle
  }
  return low + 1
}

/** Of a valid number: what follows its `e`, or 0. */
export function writtenExponentOf(bytes: Uint8Array, from: number, to: number): number {
  for (let at = from; at < to; at++)
    if ((bytes[at]! | 0x20) === LOWER_E) return exponentIn(bytes, at, to)
  return 0
}

function numberAt(evenRank: number): number {
  if (evenRank === 0) return 0
  const place = Math.abs(evenRank) / 2 - 1
  const head = place % HEADS
  return (
    Math.sign(evenRank) * Number(`0.${HEAD_LEAST + head}e${(place - head) / HEADS - EXPONENT_MAX}`)
  )
}

function endOfDigits(bytes: Uint8Array, from: number, to: number): number {
  let at = from
  while (at < to && bytes[at]! >= ZERO && bytes[at]! <= ZERO + 9) at++
  return at
}

/** `from` is at the letter. */
function exponentIn(bytes: Uint8Array, from: number, to: number): number {
  const sign = bytes[from + 1]
  const first = sign === MINUS || sign === PLUS ? from + 2 : from + 1
  if ((bytes[from]! | 0x20) !== LOWER_E || first >= to || endOfDigits(bytes, first, to) < to)
    return Number.NaN
  let exponent = 0
  for (let at = first; at < to; at++) exponent = 10 * exponent + bytes[at]! - ZERO
  return (sign === MINUS ? -1 : 1) * Math.min(exponent, Number.MAX_VALUE)
}
