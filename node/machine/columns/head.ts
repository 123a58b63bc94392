// A segment has the events of consecutive positions in columns. It is stored in numbered parts, so that a query
// reads only what it names: the head, the times (times.ts), pages (page.ts) and filters (token-filter.ts).
//
//   head: version u8 · major version of Unicode u8 · JSON

import type { Column } from '../search/column.ts'
import type { ByKind } from '../search/tokens.ts'

/** A segment of another version is built again. */
const VERSION = 5
/** A newer Node.js may give a letter a lower case, and so other tokens. */
const UNICODE = Number.parseInt(process.versions.unicode ?? '0', 10)

export const HEAD_PART = 0
export const TIMES_PART = 1

/** The page has its rows, but not their values. */
export const IS_BLIND = 1
/** The filter of that kind lacks the tokens of the page. */
export const IS_UNINDEXED: ByKind<number> = { words: 2, ids: 4 }

export type PageHead = readonly [part: number, storedBytes: number, flags: number]

export interface ColumnHead extends Column {
  readonly pages: readonly PageHead[]
}

/** Inclusive. Without any time, `leastMs` is the greater one. */
export interface TimeRange {
  readonly leastMs: number
  readonly greatestMs: number
}

export const NO_TIMES: TimeRange = { leastMs: Number.MAX_VALUE, greatestMs: -Number.MAX_VALUE }

/** What a node keeps in memory. */
export interface Summary extends TimeRange {
  /** Of its events as they were published. Tombstones do not count. */
  readonly bytes: number
  /** It is small, and is built again with its neighbours once their span is whole. */
  readonly isProvisional: boolean
}

export interface Head extends Summary {
  /** Each position has an event with its content and a valid timestamp. */
  readonly isDense: boolean
  readonly columns: readonly ColumnHead[]
  readonly filters: ByKind<readonly [firstPart: number, partitions: number]>
}

export const encodeHead = (head: Head): Uint8Array =>
  Buffer.concat([Uint8Array.of(VERSION, UNICODE), Buffer.from(JSON.stringify(head))])

export function decodeHead(stored: Uint8Array): Head | null {
  if (stored[0] !== VERSION || stored[1] !== UNICODE) return null
  return JSON.parse(
    Buffer.from(stored.buffer, stored.byteOffset, stored.length).toString('utf8', 2),
  )
}
