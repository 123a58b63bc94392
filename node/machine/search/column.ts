// How a query sees the columns of a segment (columns/head.ts).

import type { Needle } from './needle.ts'
import type { Tokens } from './tokens.ts'

/**
 * - topic, source, level, host: of the event, as JSON strings.
 * - field: the scalars at one path of the payload.
 * - copy: a field that may be the copy of a line (line-copy.ts).
 * - echo: a copy that only repeats the fields (echo.ts). Its pages are blind, and have no tokens.
 * - echoed-message: the same, of an event whose message it may be.
 * - id: the ids that have words. Its pages are blind.
 * - opaque: the payloads, and the parts of payloads, that have no other columns. Its pages are blind, too.
 */
export type ColumnKind =
  | 'topic'
  | 'source'
  | 'level'
  | 'host'
  | 'field'
  | 'copy'
  | 'echo'
  | 'echoed-message'
  | 'id'
  | 'opaque'

export interface Column {
  readonly kind: ColumnKind
  /**
   * Of a field or a copy: the payload that has only this path, such as `{"items":[{"sku":""}]}`, or `{"tags":[]}`
   * for an empty array. So the code that reads events also says what a column means. Otherwise empty.
   */
  readonly shape: string
}

/** Gets the place of one JSON value. */
export type ValueTest = (bytes: Uint8Array, from: number, to: number) => boolean

/** A page matters only if it has all tokens of one of these. */
export type Need = readonly Tokens[]

/** A leaf of a query holds for an event only if one of its values passes the test of its column. */
export interface ColumnTest {
  /** By default, all values pass. */
  readonly passes?: ValueTest
  readonly need?: Need
  /** Is in each value that passes. */
  readonly needle?: Needle | null
  /** A value without `\u`, and so without colour codes, passes if it has the needle. */
  readonly isNeedleEnough?: boolean
  /** Even if a value passes, only the event can tell. */
  readonly isUnsure?: boolean
}
