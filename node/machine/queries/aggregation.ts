// Counts matches by interval and group: one event at a time, or all sure rows of a segment.

import { type Group, Groups } from '../../../client/contract/query/groups.mjs'
import { bucketOf } from '../../../client/contract/query/sketch.mjs'
import { instantOf } from '../../util/timestamp.ts'
import type { EventCursor } from '../formats/command.ts'
import { type Field, Grouping, type Key, numberField } from '../search/grouping.ts'
import { type ByRow, keysByRow, NONE, noValues, textsByRow } from './column-values.ts'
import { type Mask, nextYes, UNSURE, wordsOf, YES } from './mask.ts'
import type { ColumnReader, SegmentView } from './segment-view.ts'

export interface AggregationQuery {
  readonly sinceMs: number
  readonly stepMs: number
  readonly intervals: number
  /** Fields, as a query names them. */
  readonly by?: string | undefined
  readonly of?: string | undefined
  readonly mask?: boolean | undefined
  /** The values that have a group already. They must not land in `other`, or their counts would be too low. */
  readonly known?: readonly (string | null)[]
}

/** Of one segment. */
interface Rows {
  readonly mask: Mask
  readonly words: Int32Array
  readonly keys: ByRow<Key>
  /** By one more than the place of a key. A value gets its group only when a match has it. */
  readonly groups: (Group | null)[]
  readonly numberPlaces: Int32Array | null
  /** These two are by the place of a number. */
  readonly numbers: Float64Array
  readonly buckets: Int32Array
}

export class Aggregation {
  readonly groups: Groups
  readonly #query: AggregationQuery
  readonly #by: Grouping | null
  readonly #of: (Field & ColumnReader) | null

  constructor({ sinceMs, stepMs, intervals, by, of, mask = false, known = [] }: AggregationQuery) {
    const numbers = of === undefined ? null : numberField(of)
    this.#query = { sinceMs, stepMs, intervals, by, of, mask }
    this.#by = by === undefined ? null : new Grouping(by, mask)
    this.#of = numbers && { ...numbers, testOf: numbers.sourceOf }
    this.groups = new Groups(intervals, numbers !== null)
    for (const value of known) this.groups.of(value)
  }

  /** For an aggregation whose groups will be merged into these. */
  get rest(): AggregationQuery {
    return { ...this.#query, known: [...this.groups.byValue.keys()] }
  }

  get readers(): ColumnReader[] {
    return [this.#by, this.#of].filter((reader) => reader !== null)
  }

  /** An event with several values counts in the group of each. Of several numbers, the first one counts. */
  add(event: EventCursor): void {
    const interval = this.#intervalOf(instantOf(event.bytes, event.timestampAt, event.payloadAt))
    const keys = this.#by?.keysOf(event) ?? []
    const number = this.#of?.textsOf(event)[0]
    this.groups.counts[interval]! += 1
    for (const group of keys.length > 1
      ? new Set(keys.map(this.#groupOf))
      : [this.#groupOf(keys[0])]) {
      group.counts[interval]! += 1
      if (number !== undefined) group.sketchAt(interval).add(Number(number))
    }
  }

  needsTimes({ head }: SegmentView): boolean {
    return this.#intervalOf(head.leastMs) !== this.#intervalOf(head.greatestMs)
  }

  /** Marks the rows that it cannot count as UNSURE. Returns what counts those that are YES by then. */
  prepare(view: SegmentView, mask: Mask): () => void {
    const [by, of, { sinceMs }] = [this.#by, this.#of, this.#query]
    const times = this.needsTimes(view) ? view.times() : null
    for (let row = 0; times !== null && !Number.isInteger(sinceMs) && row < times.length; row++) {
      if (this.#intervalOf(times[row]!) !== this.#intervalOf(times[row]! + 1)) mask[row]! &= UNSURE
    }
    const keys = by ? keysByRow(view, view.candidatesOf(by), by, mask) : noValues(view)
    const texts = of && textsByRow(view, view.candidatesOf(of), of, mask)
    const numbers = new Float64Array(texts?.values.map(Number) ?? [])
    const rows: Rows = {
      mask,
      words: wordsOf(mask),
      keys,
      groups: new Array(keys.values.length + 1).fill(null),
      numberPlaces: texts?.places ?? null,
      numbers,
      buckets: new Int32Array(numbers.map(bucketOf)),
    }
    return () =>
      times === null
        ? this.#count(rows, 0, view.rows, this.#intervalOf(view.head.leastMs))
        : this.#countByTime(rows, times)
  }

  #countByTime(rows: Rows, times: Float64Array): void {
    const { sinceMs, stepMs } = this.#query
    for (let row = nextYes(rows.mask, rows.words, 0); row < times.length; ) {
      const interval = this.#intervalOf(times[row]!)
      const startMs = Math.ceil(sinceMs) + interval * stepMs
      const end = endOfInterval(times, row, startMs, startMs + stepMs)
      this.#count(rows, row, end, interval)
      row = nextYes(rows.mask, rows.words, end)
    }
  }

  /** Neighbours mostly share their group, and are counted together. */
  #count(rows: Rows, from: number, to: number, interval: number): void {
    const { mask, words, keys, groups } = rows
    const { places } = keys
    const { counts } = this.groups
    for (let row = nextYes(mask, words, from); row < to; ) {
      const place = places[row]!
      let end = row + 1
      while (end < to && mask[end] === YES && places[end] === place) end++
      groups[place + 1] ??= this.#groupOf(place === NONE ? undefined : keys.values[place])
      const group = groups[place + 1]!
      counts[interval]! += end - row
      group.counts[interval]! += end - row
      if (rows.numberPlaces !== null) addNumbers(rows, row, end, group, interval)
      row = nextYes(mask, words, end)
    }
  }

  /** Rounding first gives an event and its row the same interval, however far away `sinceMs` is. */
  #intervalOf(ms: number): number {
    const { sinceMs, stepMs, intervals } = this.#query
    const wholeMs = Math.floor(ms)
    const wholeSinceMs = Math.floor(sinceMs)
    const sinceStartMs = wholeMs - wholeSinceMs - (ms - wholeMs < sinceMs - wholeSinceMs ? 1 : 0)
    return Math.max(0, Math.min(Math.floor(sinceStartMs / stepMs), intervals - 1)) | 0
  }

  readonly #groupOf = (key: Key | undefined): Group => {
    const group = this.groups.of(key?.value ?? null)
    if (key?.example !== undefined) group.example ??= structuredClone(key.example)
    return group
  }
}

function addNumbers(
  { numberPlaces, numbers, buckets }: Rows,
  from: number,
  to: number,
  group: Group,
  interval: number,
): void {
  for (let row = from; row < to; row++) {
    const at = numberPlaces![row]!
    if (at !== NONE && !Number.isNaN(numbers[at]))
      group.sketchAt(interval).add(numbers[at]!, buckets[at])
  }
}

function endOfInterval(
  times: Float64Array,
  first: number,
  sinceMs: number,
  untilMs: number,
): number {
  let end = first + 1
  for (const { length } = times; end < length && times[end]! >= sinceMs && times[end]! < untilMs; )
    end++
  return end
}
