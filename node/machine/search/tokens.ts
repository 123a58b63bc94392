// The 32-bit tokens by which a search skips pages. Texts count without escapes and in lower case, both with and
// without their colour codes.
//
// - Words are trigrams. Those of numerals alone are in nearly every page, and are left out.
// - Ids are all that is rare: any five digits in a row; the middle of an IPv4 address, from the digit before its
//   first dot to the one behind its third; of any 12 bytes within an id their minimizer, the least hash of the
//   five 8-grams, which neighbours mostly share; and each number or short value as a whole.
//
// Invariant: a token of a text depends only on the bytes of its window, so a text has all tokens of its
// substrings. They are stored, so a change needs a new VERSION in columns/head.ts.

import { isNumber } from '../../../client/contract/query/query.mjs'
import {
  BACKSLASH,
  COLON,
  copyUnescaped,
  DOT,
  endOfValue,
  isPunctuation,
  QUOTE,
} from './json-bytes.ts'
import { Texts } from './texts.ts'

const ESCAPE = 0x1b
const SPACE = 0x20
const MINUS = 0x2d
const ZERO = 0x30
const NINE = 0x39
const LOWER_E = 0x65

const [DIGITS, GRAM, WINDOW] = [5, 8, 12]
const WHOLE_BYTES_MAX = 64
/** A word that no trigram equals. An address has one token, which some of a thousand pages would pass by chance. */
const ANY_ADDRESS = 1 << 24
/** Each may cost a read in every segment. */
const PROBED_MAX = { words: 16, ids: 3 }

/** path-tokens.ts makes the first kind. */
export const TOKEN_KINDS = ['paths', 'words', 'ids'] as const
export type TokenKind = (typeof TOKEN_KINDS)[number]
export type ByKind<T> = Readonly<Record<TokenKind, T>>
export type Tokens = Partial<ByKind<readonly number[]>>
type TextTokens = Omit<Required<Tokens>, 'paths'>
type TextSinks = Omit<ByKind<TokenSink>, 'paths'>

export interface TokenSink {
  add(token: number): void
}

const [IS_TEXT, IS_OF_ID, IS_DIGIT, IS_NUMERAL, IS_UNFOLDED] = [1, 2, 4, 8, 16]
/** For the output of Texts, which has 0xff between two values. */
const IN_TEXT = Uint8Array.from({ length: 256 }, (_, byte) =>
  [/[^"\xff]/, /[\w-]/, /\d/, /[\da-f.: -]/i].reduce(
    (flags, kind, bit) => flags | (Number(kind.test(String.fromCharCode(byte))) << bit),
    0,
  ),
)
const IN_JSON = IN_TEXT.map((flags, byte) =>
  byte === BACKSLASH || byte > 0x7f ? IS_UNFOLDED : flags,
)
const LOWER = IN_TEXT.map((_, byte) => (byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte))

export const isNumeral = (byte: number): boolean => (IN_TEXT[byte]! & IS_NUMERAL) !== 0

/** By which of its flags a trigram is a word. Stored tokens are without numerals. */
const WORD_FLAGS = { stored: IS_TEXT | IS_NUMERAL, 'with numerals': IS_TEXT }
type Words = keyof typeof WORD_FLAGS

const FOLDED = { withKeys: true, fold: 'all' } as const
const queries = new Texts(FOLDED)

export class Tokenizer {
  readonly #sinks: TextSinks
  readonly #wordFlags: number
  readonly #coloured = new Texts({ ...FOLDED, withColours: true })
  readonly #uncoloured = new Texts(FOLDED)
  /** `\u0041` is the longest spelling of a byte. */
  readonly #unescaped = Buffer.allocUnsafe(6 * WHOLE_BYTES_MAX + 2)

  constructor(sinks: TextSinks, words: Words = 'stored') {
    this.#wordFlags = WORD_FLAGS[words]
    this.#sinks = sinks
  }

  /** Of any JSON value. */
  add(json: Uint8Array, from: number, to: number): void {
    this.#addTexts(json, from, to)
    if (beginsScalar(json[from]!)) return void this.#addScalar(json, from, to)
    for (let at = from; at < to; at++) {
      if (!beginsScalar(json[at]!)) continue
      const end = endOfValue(json, at, to)
      if (json[end] !== COLON) this.#addScalar(json, at, end)
      at = end
    }
  }

  #addTexts(json: Uint8Array, from: number, to: number): void {
    // Most values are ASCII without escapes, and are read as they are stored.
    if (addTextTokens(json, from, to, IN_JSON, this.#sinks, this.#wordFlags)) return
    for (const texts of [this.#coloured, this.#uncoloured]) {
      texts.read(json, from, to)
      const { folded } = texts
      addTextTokens(folded, 0, folded.length, IN_TEXT, this.#sinks, this.#wordFlags)
      if (!folded.includes(ESCAPE) && !folded.includes('\\u001b')) return
    }
  }

  #addScalar(json: Uint8Array, from: number, to: number): void {
    const [{ ids }, text] = [this.#sinks, this.#unescaped]
    if (isNumberStart(json[from]!)) ids.add(numberToken(json, from, to))
    else if (to - from <= text.length) {
      const quotes = json[from] === QUOTE ? 1 : 0
      addWholeToken(text, copyUnescaped(json, from + quotes, to - quotes, text, 0), ids)
    }
  }
}

const beginsScalar = (byte: number): boolean => byte === QUOTE || !isPunctuation(byte)

/** A key or value that contains this text, in any case, has them all. */
export function textTokensOf(text: string, words: Words = 'stored'): TextTokens {
  const found = { words: new Set<number>(), ids: new Set<number>() }
  const folded = queries.wanted(text)
  addTextTokens(folded, 0, folded.length, IN_TEXT, found, WORD_FLAGS[words])
  // From the end, because ids often share their beginnings.
  const spread = (tokens: ReadonlySet<number>, most: number): number[] =>
    [...tokens].reverse().filter((_, place) => place % Math.ceil(tokens.size / most) === 0)
  return { words: spread(found.words, PROBED_MAX.words), ids: spread(found.ids, PROBED_MAX.ids) }
}

/** A scalar that equals this value has all tokens of one of these. */
export function valueTokensOf(value: string): TextTokens[] {
  const [bytes, { words, ids }, whole] = [
    Buffer.from(value),
    textTokensOf(value),
    new Set<number>(),
  ]
  addWholeToken(bytes, bytes.length, whole)
  const asText = { words, ids: whole.size > 0 ? [...whole] : ids }
  return isNumber(value)
    ? [asText, { words: [], ids: [numberToken(bytes, 0, bytes.length)] }]
    : [asText]
}

/** Messages and long ids have enough other tokens. */
function addWholeToken(text: Uint8Array, length: number, ids: TokenSink): void {
  if (length > WHOLE_BYTES_MAX) return
  let hash = start(0)
  for (let at = 0, idLength = 0; at < length; at++) {
    idLength = IN_TEXT[text[at]!]! & IS_OF_ID ? idLength + 1 : 0
    if (idLength === WINDOW || text[at] === SPACE) return
    hash = mix(hash, text[at]!)
  }
  ids.add(hash)
}

const hashes = new Int32Array(WINDOW - GRAM + 1)

/** Returns false at the first byte that must be unescaped or folded. */
function addTextTokens(
  bytes: Uint8Array,
  from: number,
  to: number,
  kinds: Uint8Array,
  { words, ids }: TextSinks,
  wordFlags: number,
): boolean {
  // The last eight bytes.
  let older = 0
  let newer = 0
  // The flags of the last two.
  let second = 0
  let third = 0
  let digits = 0
  let idLength = 0
  for (let at = from; at < to; at++) {
    const flags = kinds[bytes[at]!]!
    if (flags === IS_UNFOLDED) return false
    older = (older << 8) | (newer >>> 24)
    newer = (newer << 8) | LOWER[bytes[at]!]!
    if ((flags & second & third & wordFlags) === IS_TEXT) words.add(newer & 0xffffff)
    third = second
    second = flags
    if (bytes[at] === DOT && digits > 0 && addAddressToken(bytes, at - 1, to, ids))
      words.add(ANY_ADDRESS)
    digits = flags & IS_DIGIT ? digits + 1 : 0
    idLength = flags & IS_OF_ID ? idLength + 1 : 0
    if (digits >= DIGITS) ids.add(newer ^ ((older & 0xf) << 4))
    if (idLength < GRAM) continue
    const mixed = Math.imul(older, 0x9e3779b1)
    hashes[idLength % (WINDOW - GRAM + 1)] = Math.imul(mixed ^ (mixed >>> 15) ^ newer, 0x85ebca6b)
    if (idLength >= WINDOW)
      ids.add(Math.min(hashes[0]!, hashes[1]!, hashes[2]!, hashes[3]!, hashes[4]!))
  }
  return true
}

/** Returns false if no address is there. */
function addAddressToken(bytes: Uint8Array, from: number, to: number, ids: TokenSink): boolean {
  for (let at = from, dots = 0, hash = start(1); at < to; at++) {
    hash = mix(hash, bytes[at]!)
    if (bytes[at] === DOT) dots++
    else if (bytes[at]! < ZERO || bytes[at]! > NINE) return false
    else if (dots >= 3) {
      ids.add(hash)
      return true
    }
  }
  return false
}

/** One step of FNV-1a. The Bloom filter mixes the result. */
export const mix = (hash: number, byte: number): number => Math.imul(hash ^ byte, 0x01000193)

const start = (seed: number): number => Math.imul(seed + 1, 0x9e3779b1)

/** The same for equal numbers, such as 120.50 and 1.205e2: sign, significant digits, exponent. */
export function numberToken(bytes: Uint8Array, from: number, to: number): number {
  let hash = mix(start(2), bytes[from] === MINUS ? MINUS : 0)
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
  if (isZero) return start(2)
  const sign = bytes[at + 1] === MINUS ? -1 : 1
  let written = 0 // modulo 2^32, like the sum below
  for (at++; at < to; at++) if (bytes[at]! >= ZERO) written = (written * 10 + bytes[at]! - ZERO) | 0
  return mix(start(hash), (exponent + zeros + sign * written) | 0)
}

export const isNumberStart = (byte: number): boolean =>
  byte === MINUS || (byte >= ZERO && byte <= NINE)
