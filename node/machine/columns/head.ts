// A segment has the events of consecutive positions in columns. It is stored in numbered parts, so that a query
// reads only what it names: the head, the times (times.ts), pages (page.ts) and filters (token-filter.ts).
//
//   head: version u8 · major version of Unicode u8 · a line of JSON · the directory (directory.ts)

import type { ByKind } from '../search/tokens.ts'
import { Directory } from './directory.ts'

/** A segment of another version is built again. */
const VERSION = 6
/** A newer Node.js may give a letter a lower case, and so other tokens. */
const UNICODE = Number.parseInt(process.versions.unicode ?? '0', 10)

export const HEAD_PART = 0
export const TIMES_PART = 1
export const FIRST_PAGE_PART = 2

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
  /** Of its pages and filters. */
  readonly storedBytes: number
  /** It is small, and is built again with its neighbours once their span is whole. */
  readonly isProvisional: boolean
}

export interface Head extends Summary {
  /** Each position has an event with its content and a valid timestamp. */
  readonly isDense: boolean
  readonly directory: Directory
  readonly filters: ByKind<readonly [firstPart: number, partitions: number]>
}

export const encodeHead = (head: Omit<Head, 'directory'>, directory: Uint8Array): Uint8Array =>
  Buffer.concat([
    Uint8Array.of(VERSION, UNICODE),
    Buffer.from(`${JSON.stringify(head)}\n`),
    directory,
  ])

export function decodeHead(stored: Uint8Array): Head | null {
  if (stored[0] !== VERSION || stored[1] !== UNICODE) return null
  const bytes = Buffer.from(stored.buffer, stored.byteOffset, stored.length)
  const end = bytes.indexOf('\n', 2)
  const head = JSON.parse(bytes.toString('utf8', 2, end))
  head.directory = new Directory(bytes.subarray(end + 1))
  return head
}
