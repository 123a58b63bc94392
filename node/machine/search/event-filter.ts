// The filters of one query, for single events and as a probe for summaries. Cheap tests come first.

import type { Term } from '../../../client/contract/query.ts'
import { instantOf } from '../../util/timestamp.ts'
import { parseTopicPattern, type TopicPattern } from '../../util/topic-pattern.ts'
import type { EventCursor } from '../events/command.ts'
import type { Filters } from '../events/types.ts'
import { FieldFilter } from './field-filter.ts'
import { hostAt, levelAt } from './record-bytes.ts'
import type { Probe } from './summary.ts'
import { containsAll, Needle } from './text-filter.ts'
import { patternTokens, sourceToken } from './tokens.ts'

export class EventFilter {
  /** Null if no summary could help. */
  readonly probe: Probe | null
  /** Set if the topic is no pattern. The store has an index for that. */
  readonly topic: Buffer | null
  /** How many times a payload may be walked. */
  readonly passes: number
  readonly #pattern: TopicPattern | null
  /** The last named level of the pattern. Most topics lack it, and need no closer look. */
  readonly #level: Needle | null
  /** By topic, with one character for each byte. */
  readonly #verdicts = new Map<string, boolean>()
  readonly #source: Buffer | null
  readonly #time: { readonly sinceMs: number; readonly untilMs: number } | null
  readonly #texts: readonly Needle[]
  readonly #fields: readonly FieldFilter[]
  readonly #terms: readonly Term[]
  readonly #needles: readonly Needle[]

  constructor({ topic = '**', source, contains = [], where = [], terms = [], ...times }: Filters) {
    const { sinceMs = Number.NEGATIVE_INFINITY, untilMs = Number.POSITIVE_INFINITY } = times
    const pattern = parseTopicPattern(topic)
    this.topic = pattern.exact ? Buffer.from(topic) : null
    this.#pattern = pattern.exact || pattern.matchesAll ? null : pattern
    const level = this.#pattern?.fixed.findLast((name) => name !== '*')
    this.#level = level === undefined ? null : new Needle(level)
    this.#source = source === undefined ? null : Buffer.from(source)
    const isTimed = times.sinceMs !== undefined || times.untilMs !== undefined
    this.#time = isTimed ? { sinceMs, untilMs } : null
    this.#texts = contains.map((text) => new Needle(text))
    this.#fields = where.map((filter) => new FieldFilter(filter))
    const ofFields = this.#fields.flatMap(({ needle }) => (needle ? [new Needle(needle)] : []))
    this.#needles = [...this.#texts, ...ofFields]
    this.#terms = terms
    this.passes = where.length + terms.length + Math.ceil(contains.length / 4)
    const names = [...patternTokens(pattern), ...(this.#source ? [sourceToken(this.#source)] : [])]
    const fields = this.#fields.map(({ tokens }) => tokens)
    const helps = isTimed || fields.length > 0 || names.length > (pattern.exact ? 1 : 0)
    this.probe = helps ? { sinceMs, untilMs, names, fields } : null
  }

  /** False if no event of this group can match. Otherwise, call matches() in ascending order. */
  begin(group: Uint8Array): boolean {
    if (this.#needles.length === 0 && this.#level === null) return true
    const text = Buffer.from(group.buffer, group.byteOffset, group.length)
    for (const needle of this.#level === null ? this.#needles : [this.#level, ...this.#needles]) {
      needle.begin(text)
      if (!needle.mayBeIn(0, group.length)) return false
    }
    return true
  }

  readonly matches = (cursor: EventCursor): boolean => {
    const { bytes, topicAt, eventIdAt, sourceAt, timestampAt, payloadAt, end } = cursor
    for (const needle of this.#needles) if (!needle.mayBeIn(payloadAt, end)) return false
    if (this.#level?.mayBeIn(topicAt, eventIdAt) === false) return false
    if (this.topic !== null && !isAt(bytes, topicAt, eventIdAt, this.topic)) return false
    if (this.#source !== null && !isAt(bytes, sourceAt, timestampAt, this.#source)) return false
    if (this.#pattern !== null && !this.#matchesPattern(cursor, this.#pattern)) return false
    if (this.#time !== null) {
      const instantMs = instantOf(bytes, timestampAt, payloadAt)
      if (!(this.#time.sinceMs <= instantMs && instantMs < this.#time.untilMs)) return false
    }
    if (this.passes === 0) return true
    if (cursor.isStripped) return false
    for (const field of this.#fields) if (!field.holds(bytes, payloadAt, end)) return false
    for (const term of this.#terms) if (!holds(term, cursor)) return false
    return this.#texts.length === 0 || containsAll(bytes, payloadAt, end, this.#texts)
  }

  #matchesPattern(cursor: EventCursor, pattern: TopicPattern): boolean {
    const key = cursor.text(cursor.topicAt, cursor.eventIdAt, 'latin1')
    let verdict = this.#verdicts.get(key)
    if (verdict === undefined) {
      verdict = pattern.matches(cursor.text(cursor.topicAt, cursor.eventIdAt))
      this.#verdicts.set(key, verdict)
    }
    return verdict
  }
}

function holds(term: Term, event: EventCursor): boolean {
  return term.type === 'host' ? hostAt(event) === term.host : term.levels.includes(levelAt(event)!)
}

function isAt(bytes: Uint8Array, from: number, to: number, wanted: Uint8Array): boolean {
  if (to - from !== wanted.length) return false
  for (let i = 0; i < wanted.length; i++) if (bytes[from + i] !== wanted[i]) return false
  return true
}
