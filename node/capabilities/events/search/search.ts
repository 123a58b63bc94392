// What pages.ts runs: a read of stored events in short steps, which has a result after any of them.

import type { EventReader, PageQuery } from '../../../machine/queries/types.ts'

/** The most stored events that one step looks at. */
export const STEP_EVENTS = 40_000

/** A search that holds more than this ends early, instead of waiting in the lane. */
export const SEARCH_HOLDS_BYTES_MAX = 2 * 1024 * 1024

export interface Search<Result> {
  step(): Promise<void>
  readonly isDone: boolean
  /** The memory that it holds. */
  readonly bytes: number
  result(): Result | Promise<Result>
}

export interface SearchReader extends Pick<EventReader, 'page' | 'scan' | 'timesIn'> {
  /** When the search began. */
  readonly lastPosition: number
  readonly turns: NonNullable<PageQuery['turns']>
}
