// GET /fields: counts the matches, and the fields in a sample of them. Exact counts of all fields would have to
// unpack every column, where GET /histogram unpacks one.

import type { Fields } from '../../../../client/contract/api/search.ts'
import type { EventCursor } from '../../../machine/formats/command.ts'
import { FieldCounts } from '../../../machine/queries/field-counts.ts'
import type { Visitor } from '../../../machine/queries/types.ts'
import type { Filters } from '../../../machine/search/filters.ts'
import { PositionSample } from './position-sample.ts'
import { type Search, type SearchReader, STEP_EVENTS } from './search.ts'

/** Of a longer event, the fields in so many bytes count. */
const SAMPLE_EVENT_BYTES_MAX = 16 * 1024
/** The sample ends early when it has counted so much, or read so much of longer events. */
const SAMPLE_MAX = { countedBytes: 4 * 1024 * 1024, readBytes: 64 * 1024 * 1024 }
const WINDOWS_PER_STEP = 32

export interface FieldsQuery extends Filters {
  readonly after: number | undefined
  /** The most values of one field. */
  readonly limit: number
}

export class FieldSample implements Search<Fields> {
  readonly bytes = 0
  readonly #reader: SearchReader
  readonly #query: FieldsQuery
  readonly #sample = new PositionSample()
  readonly #counts = new FieldCounts()
  readonly #done = { events: 0, countedBytes: 0, readBytes: 0 }
  /** All positions from this one on are scanned. Null at the end. */
  #after: number | null
  #unread: number[][] | undefined

  constructor(reader: SearchReader, query: FieldsQuery) {
    this.#reader = reader
    this.#query = query
    this.#after = query.after ?? reader.lastPosition + 1
  }

  get isDone(): boolean {
    return this.#unread?.length === 0 || this.#isFull
  }

  async step(): Promise<void> {
    if (this.#after === null) return this.#countSome()
    const { limit: _, ...filters } = this.#query
    const query = { ...filters, after: this.#after, order: 'desc', scanMax: STEP_EVENTS } as const
    this.#after = await this.#reader.scan(query, this.#sampling)
  }

  async result(): Promise<Fields> {
    while (!this.isDone) await this.#countSome()
    const [{ matches }, { events, countedBytes, readBytes }, counts] = [
      this.#sample,
      this.#done,
      this.#counts,
    ]
    return {
      matches,
      sampled: events < matches || countedBytes < readBytes || counts.isCut,
      fields: await this.#reader.turns.run(() =>
        counts.commonest(this.#query.limit, matches / events),
      ),
      next: this.#after === null ? null : String(this.#after),
    }
  }

  get #isFull(): boolean {
    const { countedBytes, readBytes } = this.#done
    return countedBytes >= SAMPLE_MAX.countedBytes || readBytes >= SAMPLE_MAX.readBytes
  }

  readonly #sampling: Visitor = {
    event: (_, position) => {
      this.#sample.add(position)
      return 'go on'
    },
    fold: {
      query: () => 'masks',
      add: ({ masks }) => {
        for (const matches of masks) this.#sample.addAll(matches)
        return 'go on'
      },
    },
  }

  async #countSome(): Promise<void> {
    this.#unread ??= this.#sample.windows()
    for (const positions of this.#unread.splice(0, WINDOWS_PER_STEP)) {
      if (this.#isFull) return
      // Each two bytes can be a value, so each event is counted in a turn of its own.
      for (const copy of await this.#copiesAt(positions))
        await this.#reader.turns.run(() => this.#counts.add(copy))
    }
  }

  async #copiesAt(positions: readonly number[]): Promise<EventCursor[]> {
    const copies: EventCursor[] = []
    const event: Visitor['event'] = (cursor) => {
      const copy = cursor.copy(SAMPLE_EVENT_BYTES_MAX)
      copies.push(copy)
      this.#done.events += 1
      this.#done.countedBytes += copy.size
      this.#done.readBytes += cursor.size
      return this.#isFull ? 'stop' : 'go on'
    }
    await this.#reader.scan({ positions, after: positions[0]! - 1, order: 'asc' }, { event })
    return copies
  }
}
