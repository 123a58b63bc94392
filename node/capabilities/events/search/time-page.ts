// A page of `sort=time`. It scans by position and keeps the best matches. Once it has a page of them, only a
// better timestamp can matter, and the scan skips all segments that have none. In logs that arrive roughly
// in order, that is nearly all.
//
// Invariant: #found has every match at the scanned positions that lies behind #after, up to #upTo.
// A cursor carries just this state, so a scan that takes too long goes on in the next request, at any node.

import { instantOf, instantOfText } from '../../../../client/contract/instant.ts'
import {
  cursorText,
  type Key,
  type TimeCursor,
} from '../../../../client/contract/query/time-cursor.mjs'
import type { EventCursor } from '../../../machine/formats/command.ts'
import type { PageQuery, RenderEvent } from '../../../machine/queries/types.ts'
import type { Filters } from '../../../machine/search/filters.ts'
import { SEARCH_HOLDS_BYTES_MAX, type Search, type SearchReader, STEP_EVENTS } from './search.ts'

/** Each takes about ten characters of a URL. */
export const CURSOR_POSITIONS_MAX = 200
/** A page has at most this much, or one event. It is less than a search may hold, so that the scan goes on. */
const TIME_PAGE_BYTES_MAX = 1024 * 1024
const STEP_GROWTH = 4

export interface TimeQuery extends Filters, Pick<PageQuery, 'eventId' | 'limit' | 'order'> {
  readonly cursor: TimeCursor
  readonly render: RenderEvent
}

interface Ranked extends Key {
  readonly ms: number
}

interface Found extends Ranked {
  readonly event: Uint8Array
}

export interface TimePageResult {
  readonly events: readonly Uint8Array[]
  readonly next: string | null
}

export class TimePage implements Search<TimePageResult> {
  bytes = 0
  isDone = false
  readonly #reader: SearchReader
  readonly #query: TimeQuery
  /** Multiplies a comparison in ascending order. */
  readonly #sign: number
  readonly #after: Ranked | null
  #upTo: Ranked | null
  #found: Found[] = []
  #reached: number | undefined
  #unread: readonly number[]
  #stepEvents: number

  constructor(reader: SearchReader, query: TimeQuery) {
    const { after, scan } = query.cursor
    this.#reader = reader
    this.#query = query
    this.#sign = query.order === 'asc' ? 1 : -1
    this.#after = ranked(after)
    this.#upTo = ranked(scan?.upTo ?? null)
    this.#reached = scan?.reached
    this.#unread = [...new Set(scan?.found)].sort((one, other) => one - other)
    this.#stepEvents = 2 * query.limit
  }

  async step(): Promise<void> {
    await this.#readFoundAgain()
    const query = {
      ...this.#query,
      ...this.#times(),
      after: this.#reached,
      upTo: this.#reader.lastPosition,
      scanMax: this.#stepEvents,
    }
    const next = await this.#reader.scan(query, { event: this.#offer })
    this.#keepBest(this.#query.limit)
    this.#stepEvents = Math.min(STEP_EVENTS, STEP_GROWTH * this.#stepEvents)
    if (next === null) this.isDone = true
    else this.#reached = next
  }

  async result(): Promise<TimePageResult> {
    if (this.isDone) {
      const next = this.#upTo && cursorText({ after: this.#upTo })
      return { events: this.#found.map(({ event }) => event), next }
    }
    const sure = this.#found.splice(0, await this.#countSure())
    this.#keepBest(CURSOR_POSITIONS_MAX)
    const found = this.#found.map(({ position }) => position)
    const scan = { reached: this.#reached!, upTo: this.#upTo, found }
    const next = cursorText({ after: sure.at(-1) ?? this.#after, scan })
    return { events: sure.map(({ event }) => event), next }
  }

  /** How many of the best matches no event at the unscanned positions can come before. */
  async #countSure(): Promise<number> {
    // Ascending, the rest includes events that are still to come.
    if (this.#query.order === 'asc') return 0
    const { greatestMs } = await this.#reader.timesIn(1, this.#reached! - 1)
    return this.#found.findLastIndex(({ ms }) => ms >= greatestMs) + 1
  }

  /** A cursor comes from outside, so its positions must pass the filters, which include the caller's right. */
  async #readFoundAgain(): Promise<void> {
    if (this.#unread.length === 0) return
    const { topic, within } = this.#query
    const query = { topic, within, positions: this.#unread, order: 'asc' } as const
    await this.#reader.scan(query, { event: this.#offer })
    this.#unread = []
  }

  /** An unscanned event with the very time of #upTo has a worse position. */
  #times(): Pick<Filters, 'sinceMs' | 'untilMs'> {
    const { sinceMs = -Infinity, untilMs = Infinity, order } = this.#query
    const [after, upTo] = [this.#after?.ms, this.#upTo?.ms]
    const [low, high] = order === 'asc' ? [after, upTo] : [justAbove(upTo), justAbove(after)]
    return {
      sinceMs: Math.max(sinceMs, low ?? sinceMs),
      untilMs: Math.min(untilMs, high ?? untilMs),
    }
  }

  readonly #offer = (event: EventCursor, position: number): 'go on' => {
    const { bytes, timestampAt, payloadAt } = event
    const key = { ms: instantOf(bytes, timestampAt, payloadAt), position }
    if (this.#after !== null && this.#compare(key, this.#after) <= 0) return 'go on'
    if (this.#upTo !== null && this.#compare(key, this.#upTo) > 0) return 'go on'
    const timestamp = event.text(timestampAt, payloadAt)
    const found = { ...key, timestamp, event: this.#query.render(event, position) }
    this.#found.push(found)
    this.bytes += found.event.length
    const { limit } = this.#query
    if (this.#found.length >= 2 * limit || this.bytes >= SEARCH_HOLDS_BYTES_MAX)
      this.#keepBest(limit)
    return 'go on'
  }

  /** Sorts them, too. */
  #keepBest(most: number): void {
    const found = this.#found.sort((one, other) => this.#compare(one, other))
    let count = 0
    for (this.bytes = 0; count < Math.min(most, found.length); count++) {
      const { length } = found[count]!.event
      if (count > 0 && this.bytes + length > TIME_PAGE_BYTES_MAX) break
      this.bytes += length
    }
    if (count === most || count < found.length) this.#upTo = found[count - 1]!
    found.length = count
  }

  #compare(one: Omit<Ranked, 'timestamp'>, other: Omit<Ranked, 'timestamp'>): number {
    return this.#sign * (one.ms - other.ms || one.position - other.position)
  }
}

const ranked = (key: Key | null): Ranked | null =>
  key && { ...key, ms: instantOfText(key.timestamp) }

/** The next double. The addend is between a half and a whole unit in the last place. */
function justAbove(ms: number | undefined): number | undefined {
  return ms === undefined
    ? ms
    : ms + (Math.abs(ms) * 0.500_001 * Number.EPSILON || Number.MIN_VALUE)
}
