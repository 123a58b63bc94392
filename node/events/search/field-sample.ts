// GET /fields: takes a sample of the matches, and counts its fields.
//
// Positions are in windows, and a hash gives each window a rank: half of them have rank 1 or more, a quarter
// rank 2, and so on. The sample is the matches in the windows of #rank or more. When it grows too large, #rank
// rises. So it is spread over all matches, the scan can jump between windows, and it depends on nothing but
// the matches and their positions. If the sample has only a few windows, as it does with large events, chance
// could take them all. Then #thinning rises instead, which picks single positions by their ranks.

import type { Fields } from '../../../client/contract/search.ts'
import type { EventCursor } from '../../machine/formats/command.ts'
import { FieldCounts } from '../../machine/queries/field-counts.ts'
import type { Filters } from '../../machine/search/filters.ts'
import { SEARCH_HOLDS_BYTES_MAX, type Search, type SearchReader, STEP_EVENTS } from './search.ts'

const SAMPLE_EVENTS_MAX = 4_096
/** Of a longer event, the fields in so many bytes count. */
const SAMPLE_EVENT_BYTES_MAX = 16 * 1024
const WINDOW_POSITIONS = 64
/** Fewer windows than this are not halved. */
const WINDOWS_LEAST = 32
/** For a shorter distance, a new read costs more than to go on. */
const JUMP_POSITIONS = 1_024
/** What is counted without a pause. Each two bytes can be a value. */
const COUNT_BYTES = 16 * 1024
const STOP = new Uint8Array(0)

export interface FieldsQuery extends Filters {
  readonly after: number | undefined
  /** The most values of one field. */
  readonly limit: number
}

interface Sampled {
  readonly position: number
  readonly event: EventCursor
}

export class FieldSample implements Search<Fields> {
  bytes = 0
  isDone = false
  readonly #reader: SearchReader
  readonly #query: FieldsQuery
  #sample: Sampled[] = []
  #rank = 0
  #thinning = 0
  #isCut = false
  #hasJumped = false
  /** All positions from this one on are done. */
  #after: number
  /** The next window in the sample, once the scan has left one. */
  #wanted = Number.POSITIVE_INFINITY

  constructor(reader: SearchReader, query: FieldsQuery) {
    this.#reader = reader
    this.#query = query
    this.#after = query.after ?? reader.lastPosition + 1
  }

  async step(): Promise<void> {
    const { events, next } = await this.#reader.page({
      ...this.#query,
      ...{ after: this.#after, order: 'desc', limit: 1, endsWhenFull: true },
      // After a jump, matches are dense, and the next jump is near. A short step reads little ahead.
      scanMax: this.#hasJumped ? JUMP_POSITIONS : STEP_EVENTS,
      render: this.#offer,
    })
    this.#hasJumped = events.length > 0
    this.#after = this.#hasJumped ? (this.#wanted + 1) * WINDOW_POSITIONS : (next ?? 0)
    this.isDone = this.#after <= 1
  }

  async result(): Promise<Fields> {
    const counts = new FieldCounts()
    for (let counted = 0; counted < this.#sample.length; ) {
      await this.#reader.turns.run(() => {
        for (let bytes = 0; bytes < COUNT_BYTES && counted < this.#sample.length; ) {
          const { event } = this.#sample[counted++]!
          counts.add(event)
          bytes += event.bytes.length
        }
      })
    }
    const weight = 2 ** (this.#rank + this.#thinning)
    return {
      matches: this.#sample.length * weight,
      sampled: weight > 1 || this.#isCut || counts.isCut,
      fields: await this.#reader.turns.run(() => counts.commonest(this.#query.limit, weight)),
      next: this.isDone ? null : String(this.#after),
    }
  }

  readonly #offer = (event: EventCursor, position: number): Uint8Array | null => {
    const window = windowOf(position)
    if (rankOf(window) >= this.#rank) return this.#take(event, position)
    if (this.#wanted > window) this.#wanted = window
    while (this.#wanted >= 0 && rankOf(this.#wanted) < this.#rank) this.#wanted -= 1
    return (window - this.#wanted) * WINDOW_POSITIONS > JUMP_POSITIONS ? STOP : null
  }

  #take(event: EventCursor, position: number): null {
    if (!this.#isPicked(position)) return null
    this.#isCut ||= event.end - event.start > SAMPLE_EVENT_BYTES_MAX
    const copy = event.copy(SAMPLE_EVENT_BYTES_MAX)
    this.#sample.push({ position, event: copy })
    this.bytes += copy.bytes.length
    while (this.#sample.length > SAMPLE_EVENTS_MAX || this.bytes >= SEARCH_HOLDS_BYTES_MAX) {
      const windows = new Set(this.#sample.map((one) => windowOf(one.position)))
      if (windows.size < WINDOWS_LEAST) this.#thinning += 1
      else this.#rank += 1
      this.#sample = this.#sample.filter((one) => this.#isPicked(one.position))
      this.bytes = this.#sample.reduce((sum, one) => sum + one.event.bytes.length, 0)
    }
    return null
  }

  /** The minus keeps the ranks of positions apart from those of windows. */
  #isPicked(position: number): boolean {
    return rankOf(windowOf(position)) >= this.#rank && rankOf(-1 - position) >= this.#thinning
  }
}

const windowOf = (position: number): number => Math.floor(position / WINDOW_POSITIONS)

/** The leading zeros of a hash. Periodic matches would defeat a plain stride. */
function rankOf(number: number): number {
  let hash = Math.imul(number + 1, 0x9e3779b1)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return Math.clz32(hash ^ (hash >>> 16))
}
