// A page in the order of positions, which grows step by step.

import { PAGE_BYTES_MAX } from '../../../machine/queries/queries.ts'
import type { Page, PageQuery } from '../../../machine/queries/types.ts'
import { type Search, type SearchReader, STEP_EVENTS } from './search.ts'

export class PositionPage implements Search<Page> {
  bytes = 0
  readonly #reader: SearchReader
  readonly #query: PageQuery
  readonly #events: Uint8Array[] = []
  #last: Page | null = null

  constructor(reader: SearchReader, query: PageQuery) {
    this.#reader = reader
    this.#query = query
  }

  get isDone(): boolean {
    const isFull = this.#events.length === this.#query.limit || this.bytes >= PAGE_BYTES_MAX
    return isFull || this.#last?.next === null
  }

  result(): Page {
    return { ...this.#last!, events: this.#events }
  }

  async step(): Promise<void> {
    this.#last = await this.#reader.page({
      ...this.#query,
      upTo: this.#query.upTo ?? this.#reader.lastPosition,
      after: this.#last?.next ?? this.#query.after,
      limit: this.#query.limit - this.#events.length,
      scanMax: STEP_EVENTS,
      bytesMax: PAGE_BYTES_MAX - this.bytes,
    })
    this.#events.push(...this.#last.events)
    for (const event of this.#last.events) this.bytes += event.length
  }
}
