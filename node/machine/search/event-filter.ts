// The filters of one query, for single events. Cheap tests come first.

import { instantOf } from '../../../client/contract/instant.ts'
import { parseTopicPattern, type TopicPattern } from '../../util/topic-pattern.ts'
import { EventCursor } from '../formats/command.ts'
import { type Condition, conditionOf, evaluate, leavesOf, mayHold } from './conditions.ts'
import type { Filters } from './filters.ts'
import type { Leaf } from './leaves.ts'
import { Needle } from './needle.ts'

const NO_BYTES = Buffer.alloc(0)

export class EventFilter {
  /** False if it asks at most for one topic. */
  readonly isSelective: boolean
  /** Set if the topic is no pattern. The store has an index for that. */
  readonly topic: Buffer | null
  readonly #pattern: TopicPattern | null
  /** The last named level of the pattern. Most topics lack it, and need no closer look. */
  readonly #level: Needle | null
  /** By topic, with one character for each byte. */
  readonly #verdicts = new Map<string, boolean>()
  readonly #source: Buffer | null
  readonly #time: { readonly sinceMs: number; readonly untilMs: number } | null
  readonly #condition: Condition
  readonly #leaves: readonly Leaf[]
  readonly #needles: readonly Needle[]
  /** What the two callbacks below look at. A scan cannot afford a closure for each event. */
  readonly #current = { event: undefined as unknown as EventCursor, position: 0, from: 0, to: 0 }

  constructor(filters: Filters) {
    const { topic = '**', source } = filters
    const { sinceMs = Number.NEGATIVE_INFINITY, untilMs = Number.POSITIVE_INFINITY } = filters
    const pattern = parseTopicPattern(topic)
    this.topic = pattern.exact ? Buffer.from(topic) : null
    this.#pattern = pattern.exact || pattern.matchesAll ? null : pattern
    const level = this.#pattern?.fixed.findLast((name) => name !== '*')
    this.#level = level === undefined ? null : new Needle(level)
    this.#source = source === undefined ? null : Buffer.from(source)
    const isTimed = filters.sinceMs !== undefined || filters.untilMs !== undefined
    this.#time = isTimed ? { sinceMs, untilMs } : null
    this.#condition = conditionOf(filters)
    this.#leaves = leavesOf(this.#condition)
    this.#needles = [this.#level, ...this.#leaves.map(({ needle }) => needle)].filter(
      (one) => one !== null,
    )
    this.isSelective = isTimed || this.passes > 0 || this.#pattern !== null || this.#source !== null
  }

  /** How many times a payload may be walked. */
  get passes(): number {
    return this.#leaves.length
  }

  /** For the events from there to the end of these bytes, which must then be tested in ascending order. */
  begin(bytes: Uint8Array, from: number): void {
    if (this.#needles.length === 0) return
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    for (const needle of this.#needles) needle.begin(text)
    this.#current.from = from
    this.#current.to = bytes.length
  }

  /** Right after begin(). False if none of these events can match. */
  anyMayMatch(): boolean {
    if (this.#needles.length === 0) return true
    if (this.#level?.mayBeIn(this.#current.from, this.#current.to) === false) return false
    return mayHold(this.#condition, this.#hasNeedle)
  }

  matches(event: EventCursor, position: number): boolean {
    if (this.passes === 0) return this.#hasHead(event) && evaluate(this.#condition, this.#holds)
    this.#moveTo(event, position)
    if (!mayHold(this.#condition, this.#hasNeedle) || !this.#hasHead(event)) return false
    return !event.isStripped && evaluate(this.#condition, this.#holds)
  }

  /** For a filter that outlives the event, and so must not keep its bytes. It needs no begin(). */
  matchesAlone(event: EventCursor, position: number): boolean {
    this.begin(event.bytes.subarray(0, event.end), event.start)
    const matches = this.matches(event, position)
    for (const needle of this.#needles) needle.begin(NO_BYTES)
    this.#current.event = EventCursor.keptAlive
    return matches
  }

  /** Like matches(), for a large event. It yields before each walk of the payload. */
  *matchesInSteps(event: EventCursor, position: number): Generator<void, boolean> {
    if (!this.#hasHead(event)) return false
    if (event.isStripped && this.passes > 0) return false
    this.#moveTo(event, position)
    const holding = new Set<Leaf>()
    for (const leaf of this.#leaves) {
      yield
      if (this.#holds(leaf)) holding.add(leaf)
    }
    return evaluate(this.#condition, (leaf) => holding.has(leaf))
  }

  #moveTo(event: EventCursor, position: number): void {
    const current = this.#current
    current.event = event
    current.position = position
    current.from = event.topicAt
    current.to = event.end
  }

  readonly #hasNeedle = ({ needle }: Leaf): boolean =>
    needle === null || needle.mayBeIn(this.#current.from, this.#current.to)

  readonly #holds = (leaf: Leaf): boolean =>
    this.#hasNeedle(leaf) && leaf.holds(this.#current.event, this.#current.position)

  /** The topic, the source and the time. */
  #hasHead(event: EventCursor): boolean {
    const { bytes, topicAt, eventIdAt, sourceAt, timestampAt, payloadAt } = event
    if (this.#level?.mayBeIn(topicAt, eventIdAt) === false) return false
    if (this.topic !== null && !isAt(bytes, topicAt, eventIdAt, this.topic)) return false
    if (this.#source !== null && !isAt(bytes, sourceAt, timestampAt, this.#source)) return false
    if (this.#pattern !== null && !this.#matchesPattern(event, this.#pattern)) return false
    if (this.#time === null) return true
    const instantMs = instantOf(bytes, timestampAt, payloadAt)
    return this.#time.sinceMs <= instantMs && instantMs < this.#time.untilMs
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

function isAt(bytes: Uint8Array, from: number, to: number, wanted: Uint8Array): boolean {
  if (to - from !== wanted.length) return false
  for (let i = 0; i < wanted.length; i++) if (bytes[from + i] !== wanted[i]) return false
  return true
}
