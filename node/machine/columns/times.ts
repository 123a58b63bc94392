// The timestamps of a segment, rounded down to milliseconds. Each row has one varint: 0 if it has no time,
// else one more than the zigzag code of its distance from the last time.

import { type Reader, Writer } from './frames.ts'
import { NO_TIMES } from './head.ts'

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

/** A row without a time gets NaN. */
export function decodeTimes(reader: Reader, times: Float64Array): Float64Array {
  for (let row = 0, ms = 0; row < times.length; row++) {
    const code = reader.varint()
    ms += code & 1 ? (code - 1) / 2 : -code / 2
    times[row] = code === 0 ? Number.NaN : ms
  }
  return times
}
