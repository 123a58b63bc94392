// What a block of events may contain, so that a search can skip it:
//
//   version u8 · least timestamp f64 · greatest f64 (ms) · size of names u16 · levels · names · fields
//
// `levels` has, for each level, the place of its first event in the block and the place behind its last, each u16.
// `names` is a Bloom filter of topics, sources and hosts, `fields` one of the payloads' scalar fields.
// Tombstones add nothing.

import { LEVELS } from '../../../client/contract/log-record.mjs'
import { readUint16, writeUint16 } from '../../util/numbers.ts'
import { instantOf } from '../../util/timestamp.ts'
import type { EventCursor } from '../formats/command.ts'
import { BloomBuilder, mayHave } from './bloom.ts'
import { levelAndHostAt } from './record-bytes.ts'
import { mayContain, placesOfText, type TextTokens } from './text-index.ts'
import type { Places } from './text-quarters.ts'
import { addFieldTokens, addTopicTokens, hostToken, sourceToken } from './tokens.ts'

const VERSION = 4
const LEVELS_AT = 19
const LEVEL_BYTES = 4
const NAMES_AT = LEVELS_AT + LEVELS.length * LEVEL_BYTES

/** Names stay in memory: at most 1.5 MB for a million events. False positives: 1 in 100,000. */
const NAMES = { tokensMax: 8_192, bytesPerToken: 4, bytesMax: 1_024 }
/** Fields stay on the disk, as at most this share of the block. False positives: 1 in 1,700. */
const FIELDS = { tokensMax: 131_072, bytesPerToken: 2, share: 0.04 }

/** The part of a summary that stays in memory. */
export interface SummaryHead {
  readonly leastMs: number
  readonly greatestMs: number
  /** The summary without its fields. */
  readonly bytes: Uint8Array
  readonly fieldsBytes: number
}

/** The tokens that a block must have, or the rank of a level. Null if any block will do. */
export type Need =
  | null
  | { readonly name: number }
  | { readonly rank: number }
  | { readonly field: number }
  | { readonly text: TextTokens }
  | { readonly all: readonly Need[] }
  | { readonly any: readonly Need[] }

/** What a block must have for a query to match in it. */
export interface Probe {
  readonly sinceMs: number
  readonly untilMs: number
  readonly need: Need
  readonly needsFields: boolean
  readonly needsText: boolean
}

export const probeOf = (sinceMs: number, untilMs: number, need: Need): Probe => ({
  ...{ sinceMs, untilMs, need },
  needsFields: has(need, 'field'),
  needsText: has(need, 'text'),
})

function has(need: Need, kind: 'field' | 'text'): boolean {
  if (need === null) return false
  if ('all' in need) return need.all.some((inner) => has(inner, kind))
  return 'any' in need ? need.any.some((inner) => has(inner, kind)) : kind in need
}

export class SummaryBuilder {
  readonly #names = new BloomBuilder(NAMES.tokensMax)
  readonly #fields = new BloomBuilder(FIELDS.tokensMax)
  readonly #levels = new Uint8Array(LEVELS.length * LEVEL_BYTES)
  #leastMs = 0
  #greatestMs = 0
  #bytes = 0
  #lastHost: string | undefined

  begin(): void {
    this.#lastHost = undefined
    this.#levels.fill(0)
    this.#names.clear()
    this.#fields.clear()
    this.#leastMs = Number.POSITIVE_INFINITY
    this.#greatestMs = Number.NEGATIVE_INFINITY
    this.#bytes = 0
  }

  add(cursor: EventCursor, place: number): void {
    if (cursor.isStripped) return
    const { bytes, start, topicAt, eventIdAt, sourceAt, timestampAt, payloadAt, end } = cursor
    const instantMs = instantOf(bytes, timestampAt, payloadAt)
    // An unreadable timestamp is NaN, and passes no filter by time.
    if (instantMs < this.#leastMs) this.#leastMs = instantMs
    if (instantMs > this.#greatestMs) this.#greatestMs = instantMs
    addTopicTokens(bytes, topicAt, eventIdAt, this.#names)
    this.#names.add(sourceToken(bytes, sourceAt, timestampAt))
    const { level, host } = levelAndHostAt(cursor)
    if (level !== undefined) {
      const at = LEVELS.indexOf(level) * LEVEL_BYTES
      if (readUint16(this.#levels, at + 2) === 0) writeUint16(this.#levels, at, place)
      writeUint16(this.#levels, at + 2, place + 1)
    }
    if (host !== undefined && host !== this.#lastHost) this.#names.add(hostToken(Buffer.from(host)))
    this.#lastHost = host
    if (!this.#fields.isOverfull) addFieldTokens(bytes, payloadAt, end, this.#fields)
    this.#bytes += end - start
  }

  finish(): Uint8Array {
    const names = this.#names.build(NAMES.bytesPerToken, NAMES.bytesMax)
    const fields = this.#fields.build(FIELDS.bytesPerToken, 1 + this.#bytes * FIELDS.share)
    const head = Buffer.alloc(LEVELS_AT, VERSION)
    head.writeDoubleBE(this.#leastMs, 1)
    head.writeDoubleBE(this.#greatestMs, 9)
    head.writeUint16BE(names.length, 17)
    return Buffer.concat([head, this.#levels, names, fields])
  }
}

/** Null for a summary of another version. */
export function headOf(summary: Uint8Array): SummaryHead | null {
  if (summary[0] !== VERSION) return null
  const view = new DataView(summary.buffer, summary.byteOffset, summary.length)
  const fieldsAt = fieldsAtIn(summary)
  return {
    leastMs: view.getFloat64(1),
    greatestMs: view.getFloat64(9),
    bytes: new Uint8Array(summary.subarray(0, fieldsAt)),
    fieldsBytes: summary.length - fieldsAt,
  }
}

/** Without the whole summary or the text index, any field or any text may be in the block. */
export function mayMatch(
  probe: Probe,
  head: SummaryHead,
  summary?: Uint8Array,
  textIndex?: Uint8Array,
): boolean {
  if (head.greatestMs < probe.sinceMs || head.leastMs >= probe.untilMs) return false
  return mayMeet(probe.need, head.bytes, summary, textIndex)
}

function mayMeet(need: Need, head: Uint8Array, summary?: Uint8Array, texts?: Uint8Array): boolean {
  if (need === null) return true
  if ('name' in need) return mayHave(head, need.name, NAMES_AT)
  if ('rank' in need) return readUint16(head, LEVELS_AT + need.rank * LEVEL_BYTES + 2) > 0
  if ('field' in need) return !summary || mayHave(summary, need.field, fieldsAtIn(summary))
  if ('text' in need) return !texts || mayContain(texts, need.text)
  const decisive = 'any' in need
  for (const inner of decisive ? need.any : need.all)
    if (mayMeet(inner, head, summary, texts) === decisive) return decisive
  return !decisive
}

/** The places in a block between which its matches are. */
export function placesOf(need: Need, head: SummaryHead, textIndex?: Uint8Array): Places {
  if (need !== null && 'text' in need && textIndex) return placesOfText(textIndex, need.text)
  if (need !== null && 'rank' in need) {
    const at = LEVELS_AT + need.rank * LEVEL_BYTES
    const end = readUint16(head.bytes, at + 2)
    return { from: end === 0 ? Infinity : readUint16(head.bytes, at), end }
  }
  if (need === null || !('all' in need || 'any' in need)) return { from: 0, end: Infinity }
  const inner = ('all' in need ? need.all : need.any).map((one) => placesOf(one, head, textIndex))
  const [froms, ends] = [inner.map(({ from }) => from), inner.map(({ end }) => end)]
  return 'all' in need
    ? { from: Math.max(...froms), end: Math.min(...ends) }
    : { from: Math.min(...froms), end: Math.max(...ends) }
}

const fieldsAtIn = (summary: Uint8Array): number => NAMES_AT + (summary[17]! << 8) + summary[18]!
