// The aggregation behind GET /histogram, as a search from the newest position down.

import type { Groups } from '../../../../client/contract/query/groups.mjs'
import { Aggregation, type AggregationQuery } from '../../../machine/queries/aggregation.ts'
import { BUCKETS_MAX } from '../../../machine/queries/select.ts'
import type { Visitor } from '../../../machine/queries/types.ts'
import type { Filters } from '../../../machine/search/filters.ts'
import { SEARCH_HOLDS_BYTES_MAX, type Search, type SearchReader, STEP_EVENTS } from './search.ts'

/** An event takes so many times as long if it is masked. */
const MASK_COST = 8

export interface Counts {
  readonly groups: Groups
  readonly next: number | null
}

export class Counting implements Search<Counts> {
  readonly #reader: SearchReader
  readonly #filters: Filters
  readonly #query: AggregationQuery
  readonly #aggregation: Aggregation
  #after: number | null

  /** It counts the matches before the position `after`. */
  constructor(reader: SearchReader, filters: Filters, query: AggregationQuery, after: number) {
    this.#reader = reader
    this.#filters = filters
    this.#query = query
    this.#aggregation = new Aggregation(query)
    this.#after = after
  }

  get isDone(): boolean {
    return this.#after === null
  }

  get bytes(): number {
    return (this.#aggregation.groups.buckets / BUCKETS_MAX) * SEARCH_HOLDS_BYTES_MAX
  }

  async step(): Promise<void> {
    const query = {
      ...this.#filters,
      after: this.#after!,
      order: 'desc',
      scanMax: this.#query.mask ? Math.ceil(STEP_EVENTS / MASK_COST) : STEP_EVENTS,
    } as const
    this.#after = await this.#reader.scan(query, this.#visitor)
  }

  result(): Counts {
    return { groups: this.#aggregation.groups, next: this.#after }
  }

  readonly #visitor: Visitor = {
    event: (event) => {
      this.#aggregation.add(event)
      return 'go on'
    },
    fold: {
      query: () => this.#query,
      add: ({ counted }) => {
        this.#aggregation.groups.merge(counted!)
        return this.bytes >= SEARCH_HOLDS_BYTES_MAX ? 'stop' : 'go on'
      },
    },
  }
}
