// The timestamps of a segment, rounded down to milliseconds. Each row has one varint: 0 if it has no time,
// else one more than the zigzag code of its distance from the last time.

import { borrow } from './arena.ts'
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
export function decodeTimes(reader: Reader, rows: number): Float64Array {
  const [times, { bytes }] = [borrow(Float64Array, rows), reader]
  for (let row = 0, ms = 0, at = 0; row < rows; row++) {
    const byte = bytes[at]!
    if (byte < 0x80) {
      ms += byte & 1 ? byte >> 1 : 0 - (byte >> 1)
      at += 1
    } else {
      reader.at = at
      ms += Math.floor(reader.varint() / 2) * (byte & 1 ? 1 : -1)
      at = reader.at
    }
    times[row] = byte === 0 ? Number.NaN : ms
  }
  return times
}
