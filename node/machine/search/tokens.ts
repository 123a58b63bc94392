// The 32-bit tokens that the Bloom filters of a summary hold. Events and queries get theirs here.
// Invariant: an event that matches a query has one of the tokens that the query asks for.
// They are stored, so a change needs a new VERSION in summary.ts.

import type { TopicPattern } from '../../util/topic-pattern.ts'
import {
  BACKSLASH,
  CLOSE_BRACE,
  CLOSE_BRACKET,
  COLON,
  COMMA,
  copyUnescaped,
  DOT,
  endOfLiteral,
  endOfString,
  isPunctuation,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
  scratchOf,
} from './json-bytes.ts'

const SLASH = 0x2f
const MINUS = 0x2d
const ZERO = 0x30
const NINE = 0x39
const LOWER_E = 0x65

const SEED = { source: 1, topic: 2, level: 3, key: 1_000, host: 1_001 }

export interface TokenSink {
  add(token: number): void
}

/** One step of FNV-1a. The Bloom filter mixes the result. */
const mix = (hash: number, byte: number): number => Math.imul(hash ^ byte, 0x01000193)

const start = (seed: number): number => Math.imul(seed + 1, 0x9e3779b1)

function hashOf(seed: number, bytes: Uint8Array, from = 0, to = bytes.length): number {
  let hash = seed
  for (let at = from; at < to; at++) hash = mix(hash, bytes[at]!)
  return hash
}

export const sourceToken = (bytes: Uint8Array, from?: number, to?: number): number =>
  hashOf(start(SEED.source), bytes, from, to)

export const topicToken = (bytes: Uint8Array, from?: number, to?: number): number =>
  hashOf(start(SEED.topic), bytes, from, to)

export const hostToken = (host: Uint8Array): number => hashOf(start(SEED.host), host)

/** The whole topic, and each level with its number, for patterns. */
export function addTopicTokens(bytes: Uint8Array, from: number, to: number, sink: TokenSink): void {
  sink.add(topicToken(bytes, from, to))
  let level = 0
  let hash = start(SEED.level)
  for (let at = bytes[from] === SLASH ? from + 1 : from; at <= to; at++) {
    if (at < to && bytes[at] !== DOT && bytes[at] !== SLASH) hash = mix(hash, bytes[at]!)
    else {
      sink.add(hash)
      hash = start(SEED.level + ++level)
    }
  }
}

/** A matching topic has all of them. */
export function patternTokens({ exact, text, fixed }: TopicPattern): number[] {
  if (exact) return [topicToken(Buffer.from(text))]
  return fixed.flatMap((name, level) =>
    name === '*' ? [] : [hashOf(start(SEED.level + level), Buffer.from(name))],
  )
}

/** Only what follows the last dot: that is the same however keys split a path. */
function keyHash(bytes: Uint8Array, from: number, to: number): number {
  let last = to
  while (last > from && bytes[last - 1] !== DOT) last--
  return start(hashOf(start(SEED.key), bytes, last, to))
}

/** The same for equal numbers, such as 120.50 and 1.205e2: sign, significant digits, exponent. */
export function numberToken(seed: number, bytes: Uint8Array, from: number, to: number): number {
  let hash = mix(seed, bytes[from] === MINUS ? MINUS : 0)
  let [zeros, exponent, isFraction, isZero] = [0, 0, false, true]
  let at = bytes[from] === MINUS ? from + 1 : from
  for (; at < to && (bytes[at]! | 0x20) !== LOWER_E; at++) {
    const byte = bytes[at]!
    if (isFraction) exponent--
    if (byte === DOT) isFraction = true
    else if (byte === ZERO) zeros++
    else {
      if (!isZero) for (; zeros > 0; zeros--) hash = mix(hash, ZERO)
      hash = mix(hash, byte)
      zeros = 0
      isZero = false
    }
  }
  if (isZero) return seed
  const sign = bytes[at + 1] === MINUS ? -1 : 1
  let written = 0 // modulo 2^32, like the sum below
  for (at++; at < to; at++) if (bytes[at]! >= ZERO) written = (written * 10 + bytes[at]! - ZERO) | 0
  return mix(start(hash), (exponent + zeros + sign * written) | 0)
}

export const isNumberStart = (byte: number): boolean =>
  byte === MINUS || (byte >= ZERO && byte <= NINE)

/** A matching field has one of them. */
export function fieldTokens(path: Uint8Array, value: Uint8Array, isNumber: boolean): number[] {
  const key = keyHash(path, 0, path.length)
  return [hashOf(key, value), ...(isNumber ? [numberToken(key, value, 0, value.length)] : [])]
}

const scratch = scratchOf(16 * 1024)

/** One token for each scalar, with its key. The elements of an array have the key of the array. */
export function addFieldTokens(bytes: Uint8Array, from: number, to: number, sink: TokenSink): void {
  let key = 0
  let isValue = false
  /** For each open array its key, and null for each open object. */
  const open: (number | null)[] = []
  for (let at = from; at < to; ) {
    const byte = bytes[at]!
    if (byte === QUOTE) {
      // Each string is hashed in the pass that finds its end. A key's dot starts the hash again.
      const first = ++at
      let hash = isValue ? key : start(SEED.key)
      for (; at < to && bytes[at] !== QUOTE && bytes[at] !== BACKSLASH; at++) {
        hash = !isValue && bytes[at] === DOT ? start(SEED.key) : mix(hash, bytes[at]!)
      }
      if (!isValue) hash = start(hash)
      if (bytes[at] === BACKSLASH) {
        at = endOfString(bytes, at, to)
        const text = scratch(at - first)
        const length = copyUnescaped(bytes, first, at, text, 0)
        hash = isValue ? hashOf(key, text, 0, length) : keyHash(text, 0, length)
      }
      if (isValue) sink.add(hash)
      else key = hash
      isValue = false
      at++
    } else if (isPunctuation(byte)) {
      if (byte === COLON) isValue = true
      else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) open.pop()
      else if (byte === COMMA || byte === OPEN_BRACE || byte === OPEN_BRACKET) {
        if (byte !== COMMA) open.push(byte === OPEN_BRACKET ? key : null)
        const arrayKey = open[open.length - 1] ?? null
        isValue = arrayKey !== null
        key = arrayKey ?? key
      }
      at++
    } else {
      const end = endOfLiteral(bytes, at, to)
      if (isValue) sink.add((isNumberStart(byte) ? numberToken : hashOf)(key, bytes, at, end))
      at = end
    }
  }
}
