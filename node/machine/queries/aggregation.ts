// Counts matches by interval and group: one event at a time, or all sure rows of a segment.

import { instantOf } from '../../../client/contract/instant.ts'
import type { Group } from '../../../client/contract/query/group.mjs'
import { Groups } from '../../../client/contract/query/groups.mjs'
import { bucketOf } from '../../../client/contract/query/sketch.mjs'
import type { RowTimes } from '../columns/times.ts'
import type { EventCursor } from '../formats/command.ts'
import { type Field, Grouping, type Key, numberField } from '../search/grouping.ts'
import type { ColumnReader } from './column-tests.ts'
import { type ByRow, keysByRow, NONE, noValues, textsByRow } from './column-values.ts'
import { EventNumbers } from './event-numbers.ts'
import { type Mask, nextYes, UNSURE, wordsOf, YES } from './mask.ts'
import type { SegmentView } from './segment-view.ts'
import { workOfKeys } from './work.ts'

export interface AggregationQuery {
  readonly sinceMs: number
  readonly stepMs: number
  readonly intervals: number
  /** Fields, as a query names them. */
  readonly by?: string | undefined
  readonly of?: string | undefined
  readonly mask?: boolean | undefined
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
  readonly #of: (Pick<Field, 'sourceOf'> & ColumnReader) | null
  readonly #numbers: EventNumbers | null

  constructor({ sinceMs, stepMs, intervals, by, of, mask = false }: AggregationQuery) {
    const numbers = of === undefined ? null : numberField(of)
    this.#query = { sinceMs, stepMs, intervals, by, of, mask }
    this.#by = by === undefined ? null : new Grouping(by, mask)
    this.#of = numbers && { ...numbers, testOf: numbers.sourceOf }
    this.groups = new Groups(intervals, numbers !== null)
    this.#numbers = of === undefined ? null : new EventNumbers(of, this.#by)
  }

  get readers(): ColumnReader[] {
    return [this.#by, this.#of].filter((reader) => reader !== null)
  }

  /** An event with several values counts in the group of each. */
  add(event: EventCursor): void {
    const interval = this.#intervalOf(instantOf(event.bytes, event.timestampAt, event.payloadAt))
    this.groups.counts[interval]! += 1
    if (this.#numbers === null) {
      const keys = this.#by?.keysOf(event) ?? []
      const distinct =
        keys.length > 1 ? new Map(keys.map((key) => [key.value, key])).values() : [keys[0]]
      for (const key of distinct) this.#groupOf(key).add(interval, 1)
      return
    }
    for (const { key, numbers } of this.#numbers.sharesOf(event)) {
      const group = this.#groupOf(key)
      group.add(interval, 1)
      if (numbers.length > 0) group.sketchAt(interval).addOfOneEvent(numbers)
    }
  }

  workOf(view: SegmentView): number {
    return this.#by === null ? 0 : workOfKeys(view.candidatesOf(this.#by))
  }

  needsTimes({ head }: SegmentView): boolean {
    return this.#intervalOf(head.leastMs) !== this.#intervalOf(head.greatestMs)
  }

  /** Marks the rows that it cannot count as UNSURE. Returns what counts those that are YES by then. */
  prepare(view: SegmentView, mask: Mask): () => void {
    const [by, of, { sinceMs }] = [this.#by, this.#of, this.#query]
    const times = this.needsTimes(view) ? view.times() : null
    if (times !== null && !Number.isInteger(sinceMs)) this.#doubtDivided(times, mask)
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

  /** Each time stands for a whole millisecond, which the start of an interval may divide. */
  #doubtDivided(rowTimes: RowTimes, mask: Mask): void {
    for (const stretch of rowTimes.stretches) {
      if (this.#shareInterval(stretch.leastMs, stretch.greatestMs + 1)) continue
      const times = rowTimes.of(stretch)
      for (let row = stretch.from; row < stretch.to; row++)
        if (this.#intervalOf(times[row]!) !== this.#intervalOf(times[row]! + 1))
          mask[row]! &= UNSURE
    }
  }

  #countByTime(rows: Rows, rowTimes: RowTimes): void {
    const { sinceMs, stepMs } = this.#query
    let row = nextYes(rows.mask, rows.words, 0)
    for (const stretch of rowTimes.stretches) {
      const { leastMs, greatestMs, to } = stretch
      if (row < to && this.#shareInterval(leastMs, greatestMs))
        row = this.#count(rows, row, to, this.#intervalOf(leastMs))
      while (row < to) {
        const times = rowTimes.of(stretch)
        const interval = this.#intervalOf(times[row]!)
        const startMs = Math.ceil(sinceMs) + interval * stepMs
        const end = endOfInterval(times, row, to, startMs, startMs + stepMs)
        row = this.#count(rows, row, end, interval)
      }
    }
  }

  /** False for NaN. */
  #shareInterval(leastMs: number, greatestMs: number): boolean {
    return leastMs <= greatestMs && this.#intervalOf(leastMs) === this.#intervalOf(greatestMs)
  }

  /** Neighbours mostly share their group, and are counted together. Returns the next row that is YES. */
  #count(rows: Rows, from: number, to: number, interval: number): number {
    const { mask, words, keys, groups } = rows
    const { places } = keys
    const { counts } = this.groups
    let row = nextYes(mask, words, from)
    while (row < to) {
      const place = places[row]!
      let end = row + 1
      while (end < to && mask[end] === YES && places[end] === place) end++
      if (groups[place + 1]?.isEvicted !== false)
        groups[place + 1] = this.#groupOf(place === NONE ? undefined : keys.values[place])
      const group = groups[place + 1]!
      counts[interval]! += end - row
      group.add(interval, end - row)
      if (rows.numberPlaces !== null) addNumbers(rows, row, end, group, interval)
      row = nextYes(mask, words, end)
    }
    return row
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
    group.example ??= key?.example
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
  to: number,
  sinceMs: number,
  untilMs: number,
): number {
  let end = first + 1
  while (end < to && times[end]! >= sinceMs && times[end]! < untilMs) end++
  return end
}
