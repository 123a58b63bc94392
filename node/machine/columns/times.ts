// The timestamps of a segment, rounded down to milliseconds. Each row has one varint: 0 if it has no time,
// else one more than the zigzag code of its distance from the last time.

import { borrow } from './arena.ts'
import { type Reader, Writer } from './frames.ts'
import { NO_TIMES, type TimeRange } from './head.ts'

export class TimesBuilder {
  /** These two are not rounded. */
  leastMs = NO_TIMES.leastMs
  greatestMs = NO_TIMES.greatestMs
  count = 0
  readonly #writer = new Writer()
  #rows = 0
  #lastMs = 0

  add(row: number, instantMs: number): void {
    if (Number.isNaN(instantMs)) return
    this.#skipTo(row)
    const distance = Math.floor(instantMs) - this.#lastMs
    this.#writer.varint(distance < 0 ? -2 * distance : 2 * distance + 1)
    this.#lastMs += distance
    this.#rows += 1
    this.count += 1
    this.leastMs = Math.min(this.leastMs, instantMs)
    this.greatestMs = Math.max(this.greatestMs, instantMs)
  }

  finish(rows: number): Uint8Array {
    this.#skipTo(rows)
    return this.#writer.takeFrame()
  }

  #skipTo(row: number): void {
    for (; this.#rows < row; this.#rows++) this.#writer.varint(0)
  }
}

/** Neighbouring rows. `leastMs` and `greatestMs` are NaN if one of them has no time. */
export interface Stretch extends TimeRange {
  readonly from: number
  /** Exclusive. */
  readonly to: number
  /** Where its varints begin, and the last time before them. */
  readonly at: number
  readonly beforeMs: number
}

const STRETCH_ROWS = 256

/** Most stretches lie within one interval of a query, and then nobody needs the times of their rows. */
export class RowTimes {
  readonly stretches: Stretch[] = []
  readonly #reader: Reader
  readonly #times: Float64Array
  readonly #decoded = new Set<Stretch>()
  #lastMs = 0

  constructor(reader: Reader, rows: number) {
    this.#reader = reader
    this.#times = borrow(Float64Array, rows)
    for (let from = 0; from < rows; from += STRETCH_ROWS)
      this.stretches.push(this.#survey(from, Math.min(rows, from + STRETCH_ROWS)))
  }

  /** By row of the segment, but valid only within this stretch. A row without a time gets NaN. */
  of(stretch: Stretch): Float64Array {
    const times = this.#times
    if (this.#decoded.has(stretch)) return times
    this.#decoded.add(stretch)
    const reader = this.#reader
    reader.at = stretch.at
    for (let row = stretch.from, distance = 0; row < stretch.to; row++) {
      const code = reader.varint()
      distance += distanceOf(code)
      times[row] = code === 0 ? Number.NaN : stretch.beforeMs + distance
    }
    return times
  }

  #survey(from: number, to: number): Stretch {
    const reader = this.#reader
    const { at, bytes } = reader
    const beforeMs = this.#lastMs
    let ms = beforeMs
    let leastMs = Number.POSITIVE_INFINITY
    let greatestMs = Number.NEGATIVE_INFINITY
    for (let row = from; row < to;) {
      const code = reader.varint()
      ms += distanceOf(code)
      // The varints of one byte behind it are summed as small integers, which is several times as fast.
      let sum = 0
      let least = 0
      let greatest = 0
      let next = reader.at
      for (row++; row < to; row++, next++) {
        const byte = bytes[next]!
        if (!(byte > 0 && byte < 0x80)) break
        sum = (sum + (byte & 1 ? byte >> 1 : 0 - (byte >> 1))) | 0
        if (sum > greatest) greatest = sum
        else if (sum < least) least = sum
      }
      reader.at = next
      leastMs = Math.min(leastMs, code === 0 ? Number.NaN : ms + least)
      greatestMs = Math.max(greatestMs, code === 0 ? Number.NaN : ms + greatest)
      ms += sum
    }
    this.#lastMs = ms
    return { from, to, at, beforeMs, leastMs, greatestMs }
  }
}

function distanceOf(code: number): number {
  if (code < 0x80) return code & 1 ? code >> 1 : 0 - (code >> 1)
  return Math.floor(code / 2) * (code % 2 === 1 ? 1 : -1)
}
