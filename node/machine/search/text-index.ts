// Which texts the payloads of a block may contain, as two Bloom filters over their keys and values,
// without escapes and in lower case, both with and without their colour codes:
//
//   version u8 · major version of Unicode u8 · end of trigrams u32 · end of minimizers u32 · bitmap · trigrams · minimizers · quarters
//
// Trigrams serve words, but a block of hexadecimal ids has all of theirs. So each window of 12 bytes
// within an id adds its minimizer: the least hash of its five 8-grams. Neighbours mostly share one.
//
// The trigrams of numbers are the commonest, and have one bit each in the bitmap instead of a byte in the filter.
// The quarters (text-quarters.ts) tell where in the block the tokens of both filters are.
//
// Invariant: a token depends only on the bytes of its window, so a text has all tokens of its substrings.

import { readUint32, writeUint32 } from '../../util/numbers.ts'
import type { EventCursor } from '../formats/command.ts'
import { BloomBuilder, bloomOf, mayHave } from './bloom.ts'
import { BACKSLASH, QUOTE } from './json-bytes.ts'
import { type Places, placesIn, QuartersBuilder } from './text-quarters.ts'
import { Texts } from './texts.ts'
import type { TokenSink } from './tokens.ts'

const VERSION = 3
/** A newer Node.js may give a letter a lower case, and then builds the index again. */
const UNICODE = Number.parseInt(process.versions.unicode ?? '0', 10)
const TRIGRAMS_END_AT = 2
const MINIMIZERS_END_AT = 6
const BITMAP_AT = 10
const NUMERALS = Buffer.from('0123456789abcdef.:- ')
const TRIGRAMS_AT = BITMAP_AT + NUMERALS.length ** 3 / 8

/** One byte a token lets 1 in 40 pass. A filter above this share of its block is left out, as with random bytes. */
const FILTER = { tokensMax: 131_072, share: 0.06, bytesMin: 512 }
/** Of each kind, for one text. Each is tested in every block that has all before it. */
const PROBED_MAX = 32

const GRAM = 8
const WINDOW = 12

const [OTHER, OF_ID, BORDER, UNFOLDED] = [0, 1, 2, 3]
/** For the output of Texts, which has 0xff between two values. */
const IN_TEXT = Uint8Array.from({ length: 256 }, (_, byte) => {
  if (byte === QUOTE || byte === 0xff) return BORDER
  return /[\w-]/.test(String.fromCharCode(byte)) ? OF_ID : OTHER
})
const IN_JSON = IN_TEXT.map((kind, byte) => (byte === BACKSLASH || byte > 0x7f ? UNFOLDED : kind))
const LOWER = IN_TEXT.map((_, byte) => (byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte))
const NUMERAL = Int8Array.from(IN_TEXT, (_, byte) => NUMERALS.indexOf(byte))

interface Kinds<T> {
  readonly trigrams: T
  readonly minimizers: T
}

export type TextTokens = Kinds<readonly number[]>

const FOLDED = { withKeys: true, fold: 'all' } as const
const COLOURED = { ...FOLDED, withColours: true }
const ESCAPE = 0x1b
const queries = new Texts(FOLDED)

export class TextIndexBuilder {
  readonly #filters = {
    trigrams: new BloomBuilder(FILTER.tokensMax),
    minimizers: new BloomBuilder(FILTER.tokensMax),
  }
  readonly #quarters: QuartersBuilder
  #texts = new Texts(COLOURED)
  #uncoloured = new Texts(FOLDED)
  #bytes = 0

  constructor(blockPositions: number) {
    this.#quarters = new QuartersBuilder(blockPositions, Object.values(this.#filters))
  }

  begin(): void {
    for (const filter of Object.values(this.#filters)) filter.clear()
    this.#quarters.begin()
    // Their buffers have grown to the largest payload.
    this.#texts = new Texts(COLOURED)
    this.#uncoloured = new Texts(FOLDED)
    this.#bytes = 0
  }

  add(event: EventCursor, place: number): void {
    const { isStripped, bytes, start, payloadAt, end } = event
    if (isStripped) return
    this.#quarters.add(event, place)
    this.#bytes += end - start
    // Most payloads are ASCII without escapes, and are read as they are stored.
    if (addTokens(bytes, payloadAt, end, IN_JSON, this.#filters)) return
    this.#texts.read(bytes, payloadAt, end)
    const { folded } = this.#texts
    addTokens(folded, 0, folded.length, IN_TEXT, this.#filters)
    if (!folded.includes(ESCAPE) && !folded.includes('\\u001b')) return
    this.#uncoloured.read(bytes, payloadAt, end)
    const plain = this.#uncoloured.folded
    addTokens(plain, 0, plain.length, IN_TEXT, this.#filters)
  }

  finish(): Uint8Array {
    const bytesMax = Math.max(FILTER.bytesMin, this.#bytes * FILTER.share)
    const filterOf = ({ isOverfull }: BloomBuilder, tokens: Int32Array): Uint8Array =>
      isOverfull || tokens.length > bytesMax
        ? new Uint8Array(0)
        : bloomOf(tokens, tokens.length + 1)
    const { trigrams, minimizers } = this.#filters
    const head = new Uint8Array(TRIGRAMS_AT)
    const words = trigrams.distinct().filter((trigram) => {
      const bit = bitOf(trigram)
      if (bit !== null) head[bit >>> 3]! |= 1 << (bit & 7)
      return bit === null
    })
    const ofWords = filterOf(trigrams, words)
    const ofIds = filterOf(minimizers, minimizers.distinct())
    head.set([VERSION, UNICODE])
    writeUint32(head, TRIGRAMS_END_AT, TRIGRAMS_AT + ofWords.length)
    writeUint32(head, MINIMIZERS_END_AT, TRIGRAMS_AT + ofWords.length + ofIds.length)
    const quarters = this.#quarters.finish(ofWords.length + ofIds.length, ([ofTrigrams, ids]) => [
      ...(ofWords.length > 0 ? [ofTrigrams!.filter(isOfWord)] : []),
      ...(ofIds.length > 0 ? [ids!] : []),
    ])
    return Buffer.concat([head, ofWords, ofIds, quarters])
  }
}

/** Null for an index of another version. */
export const textIndexBytesOf = (index: Uint8Array): number | null =>
  index[0] === VERSION && index[1] === UNICODE ? index.length : null

/** A payload that contains this text, in any case, has them all. Null if the text is too short. */
export function textTokensOf(text: string): TextTokens | null {
  const found = { trigrams: new Set<number>(), minimizers: new Set<number>() }
  const folded = queries.wanted(text)
  addTokens(folded, 0, folded.length, IN_TEXT, found)
  if (found.trigrams.size === 0) return null
  const spread = (tokens: ReadonlySet<number>): number[] =>
    [...tokens].filter((_, place) => place % Math.ceil(tokens.size / PROBED_MAX) === 0)
  return { trigrams: spread(found.trigrams), minimizers: spread(found.minimizers) }
}

export function mayContain(index: Uint8Array, { trigrams, minimizers }: TextTokens): boolean {
  const border = readUint32(index, TRIGRAMS_END_AT)
  const end = readUint32(index, MINIMIZERS_END_AT)
  for (const token of minimizers) if (!mayHave(index, token, border, end)) return false
  if (border === TRIGRAMS_AT) return true
  return trigrams.every((trigram) => {
    const bit = bitOf(trigram)
    if (bit === null) return mayHave(index, trigram, TRIGRAMS_AT, border)
    return (index[bit >>> 3]! & (1 << (bit & 7))) !== 0
  })
}

/** Where in its block a text may be. */
export function placesOfText(index: Uint8Array, { trigrams, minimizers }: TextTokens): Places {
  const border = readUint32(index, TRIGRAMS_END_AT)
  const end = readUint32(index, MINIMIZERS_END_AT)
  return placesIn(index.subarray(end), [
    ...(border > TRIGRAMS_AT ? trigrams.filter(isOfWord) : []),
    ...(end > border ? minimizers : []),
  ])
}

const isOfWord = (trigram: number): boolean => bitOf(trigram) === null

/** Its bit in the index. Null if it belongs in the filter. */
function bitOf(trigram: number): number | null {
  const first = NUMERAL[trigram >>> 16]!
  const second = NUMERAL[(trigram >>> 8) & 0xff]!
  const third = NUMERAL[trigram & 0xff]!
  if ((first | second | third) < 0) return null
  return 8 * BITMAP_AT + (first * NUMERALS.length + second) * NUMERALS.length + third
}

const hashes = new Int32Array(WINDOW - GRAM + 1)

/** Returns false at the first byte that must be unescaped or folded. */
function addTokens(
  bytes: Uint8Array,
  from: number,
  to: number,
  kinds: Uint8Array,
  { trigrams, minimizers }: Kinds<TokenSink>,
): boolean {
  // The last eight bytes.
  let older = 0
  let newer = 0
  let textLength = 0
  let idLength = 0
  for (let at = from; at < to; at++) {
    const byte = bytes[at]!
    const kind = kinds[byte]!
    if (kind === UNFOLDED) return false
    older = (older << 8) | (newer >>> 24)
    newer = (newer << 8) | LOWER[byte]!
    textLength = kind === BORDER ? 0 : textLength + 1
    idLength = kind === OF_ID ? idLength + 1 : 0
    if (textLength >= 3) trigrams.add(newer & 0xffffff)
    if (idLength < GRAM) continue
    const mixed = Math.imul(older, 0x9e3779b1)
    hashes[idLength % hashes.length] = Math.imul(mixed ^ (mixed >>> 15) ^ newer, 0x85ebca6b)
    if (idLength >= WINDOW)
      minimizers.add(Math.min(hashes[0]!, hashes[1]!, hashes[2]!, hashes[3]!, hashes[4]!))
  }
  return true
}
