// The events that the benchmark sends, and the positions at which the nodes say that they store
// them. After the load, proof.ts compares this with what the nodes really store.
//
// 20,000 events are made before the measurement. They are sent in rounds, again and again. In each
// round, they get other ids: the last eight digits are the number of the round. So the events are
// new to the nodes, and the load generator has little to do.
//
// Each event that is sent has a number: 0, 1, 2 … 30 % of the events are copies of an earlier one.

import type { Event, StoredEvent } from '../../../client/contract/api/event.ts'
import { syntheticEvents } from '../../commands/publish/synthetic.ts'

const ROUND_EVENTS = 20_000
const COPIES = 0.3
export const TOPICS = [
  'orders',
  'payments',
  'audit',
  'metrics',
  'logins',
  'shipping',
  'alerts',
  'users',
]
const SOURCES = 50
const FIRST_TIMESTAMP_MS = Date.UTC(2026, 0, 1)
const TIMESTAMP_STEP_MS = 7
const ROUND_DIGITS = 8

/** An event of the first round, and its JSON text before and after the number of the round. */
interface Made {
  readonly event: Event
  readonly idStart: string
  readonly before: string
  readonly after: string
  /** Where in the round it is sent for the first time. */
  readonly place: number
}

/** Checks one node for events that a mode has sent in another way. */
export interface Audit {
  /** True if this event was sent, with this content. */
  owns(event: StoredEvent): boolean
  /** After all events of the node. */
  faults(): string[]
}

export class SentEvents {
  auditOfOthers: (() => Audit) | null = null
  /** How many different events were acknowledged. */
  distinct = 0
  lastPosition = 0
  /** Answers that contradict each other. */
  readonly faults: string[] = []
  readonly #round: readonly Made[]
  readonly #byIdStart = new Map<string, Made>()
  /** For each number: the position of the event, or 0 if it was not acknowledged or is a copy. */
  readonly #positions: number[] = []

  constructor(seed: number, copies = COPIES) {
    let nowMs = FIRST_TIMESTAMP_MS
    const made = syntheticEvents({
      ...{ seed, events: ROUND_EVENTS, duplicateShare: copies, topics: TOPICS, sources: SOURCES },
      wallClock: () => (nowMs += TIMESTAMP_STEP_MS),
    })
    this.#round = Array.from(made, ({ event }, place) => {
      const idStart = event.event_id.slice(0, -ROUND_DIGITS)
      const known = this.#byIdStart.get(idStart)
      if (known !== undefined) return known
      const [before, after] = JSON.stringify({ ...event, event_id: `${idStart}|` }).split('|')
      const one = { event, idStart, before: before!, after: after!, place }
      this.#byIdStart.set(idStart, one)
      return one
    })
  }

  /** The numbers of the next events, which are sent now. */
  take(count: number): number[] {
    return Array.from({ length: count }, () => this.#positions.push(0) - 1)
  }

  json(number: number): string {
    const { before, after } = this.#made(number)
    return before + roundOf(number) + after
  }

  event(number: number): Event {
    const { event, idStart } = this.#made(number)
    return { ...event, event_id: idStart + roundOf(number) }
  }

  /** Reads the positions of these events from an answer. Returns 0 if the answer does not fit. */
  answered(numbers: readonly number[], body: string): number {
    const texts = body.split('"position":').slice(1)
    const positions = texts.map((text) => Number.parseInt(text, 10))
    if (positions.length !== numbers.length || !positions.every((one) => one > 0)) return 0
    for (const [place, number] of numbers.entries()) this.acknowledge(number, positions[place]!)
    return numbers.length
  }

  /** Notes that a node has acknowledged the event. */
  acknowledge(number: number, position: number): void {
    const first = this.#firstNumber(number)
    const before = this.#positions[first]
    if (before === 0) {
      this.#positions[first] = position
      this.distinct += 1
      this.lastPosition = Math.max(this.lastPosition, position)
    } else if (before !== position && this.faults.length < 20) {
      this.faults.push(
        `${this.name(first)} was acknowledged at position ${position}, and before at ${before}`,
      )
    }
  }

  /** The number of an event that a node has shown. Null if it was never sent with this content. */
  numberOf({ topic, event_id, timestamp, source, payload }: StoredEvent): number | null {
    const made = this.#byIdStart.get(event_id.slice(0, -ROUND_DIGITS))
    if (made === undefined) return null
    const round = Number.parseInt(event_id.slice(-ROUND_DIGITS), 16)
    const number = ROUND_EVENTS * round + made.place
    const shown = JSON.stringify({ topic, event_id, timestamp, source, payload })
    return number < this.#positions.length && shown === this.json(number) ? number : null
  }

  /** The position, or 0 if the event was not acknowledged. */
  positionOf(number: number): number {
    return this.#positions[number]!
  }

  /** Each acknowledged event once, with its number and its position. */
  *positions(): Generator<readonly [number: number, position: number]> {
    for (const [number, position] of this.#positions.entries()) {
      if (position !== 0) yield [number, position]
    }
  }

  /** The topic and the id of an event, for messages. */
  name(number: number): string {
    const { topic, event_id } = this.event(number)
    return `${topic}/${event_id}`
  }

  #made(number: number): Made {
    return this.#round[number % ROUND_EVENTS]!
  }

  /** If the event is a copy: the number with which it was sent for the first time. */
  #firstNumber(number: number): number {
    return number - (number % ROUND_EVENTS) + this.#made(number).place
  }
}

function roundOf(number: number): string {
  return Math.floor(number / ROUND_EVENTS)
    .toString(16)
    .padStart(ROUND_DIGITS, '0')
}
