// A page has some of the distinct values of a column, and an entry for each time that a row has one of them.
// Its two frames are unpacked separately, and a blind page has only the first:
//
//   entries:     count · values · runs of rows (distance from the last row · length) · codes
//   dictionary:  values · their lengths · their JSON, as the events spell it
//
// Codes count in the order in which the values first occur. A code is a byte, or with more than 256 values a
// varint: its distance from the next unused code, so that new values cost nothing.

import { borrow } from './arena.ts'
import type { Frames, Reader, Writer } from './frames.ts'

export const PAGE_VALUES_MAX = 65_536
const BYTE_CODES = 256
const ALL_ROWS = new Uint16Array(65_536).map((_, row) => row)
/** Below it, a loop is faster than a native copy. */
const COPIED_ROWS_MIN = 64

export interface Entries {
  /** Ascending. A row repeats if its event has an array. */
  readonly rows: Uint16Array
  readonly codes: Uint16Array
  /** The number of distinct codes. */
  readonly values: number
}

export interface Dictionary {
  readonly bytes: Buffer
  /** By code, with the end of the last value behind them. */
  readonly starts: Int32Array
}

export function entriesFrame(writer: Writer, { rows, codes, values }: Entries): Uint8Array {
  writer.varint(rows.length)
  writer.varint(values)
  for (let first = 0, end = 0, last = 0; first < rows.length; first = end) {
    end = endOfRun(rows, first)
    writer.varint(rows[first]! - last)
    writer.varint(end - first)
    last = rows[end - 1]!
  }
  if (values > 1 && values <= BYTE_CODES) writer.copy(new Uint8Array(codes))
  for (let entry = 0, unused = 0; values > BYTE_CODES && entry < codes.length; entry++) {
    writer.varint(unused - codes[entry]!)
    if (codes[entry] === unused) unused++
  }
  return writer.takeFrame()
}

function endOfRun(rows: Uint16Array, first: number): number {
  let end = first + 1
  while (end < rows.length && rows[end] === rows[end - 1]! + 1) end++
  return end
}

/** `values`: places in `all`. */
export function dictionaryFrame(writer: Writer, all: Dictionary, values: Int32Array): Uint8Array {
  const { bytes, starts } = all
  writer.varint(values.length)
  for (const value of values) writer.varint(starts[value + 1]! - starts[value]!)
  for (const value of values) writer.copy(bytes, starts[value], starts[value + 1])
  return writer.takeFrame()
}

export class Page {
  readonly #stored: Uint8Array
  readonly #frames: Frames
  #entries: Entries | undefined
  #dictionary: Dictionary | undefined

  constructor(stored: Uint8Array, frames: Frames) {
    this.#stored = stored
    this.#frames = frames
  }

  entries(): Entries {
    if (this.#entries !== undefined) return this.#entries
    const reader = this.#frames.open(this.#stored)
    const [count, values] = [reader.varint(), reader.varint()]
    this.#entries = { rows: rowsIn(reader, count), codes: codesIn(reader, count, values), values }
    return this.#entries
  }

  dictionary(): Dictionary {
    if (this.#dictionary !== undefined) return this.#dictionary
    const reader = this.#frames.open(this.#stored, 1)
    const starts = new Int32Array(reader.varint() + 1)
    for (let code = 1; code < starts.length; code++)
      starts[code] = starts[code - 1]! + reader.varint()
    this.#dictionary = { bytes: reader.take(starts.at(-1)!), starts }
    return this.#dictionary
  }
}

function rowsIn(reader: Reader, count: number): Uint16Array {
  const rows = borrow(Uint16Array, count)
  for (let entry = 0, last = 0; entry < count;) {
    const first = last + reader.varint()
    const length = reader.varint()
    if (length >= COPIED_ROWS_MIN) rows.set(ALL_ROWS.subarray(first, first + length), entry)
    else for (let step = 0; step < length; step++) rows[entry + step] = first + step
    entry += length
    last = first + length - 1
  }
  return rows
}

function codesIn(reader: Reader, count: number, values: number): Uint16Array {
  const codes = borrow(Uint16Array, count)
  if (values === 1) codes.fill(0)
  else if (values <= BYTE_CODES) codes.set(reader.take(count))
  else {
    for (let entry = 0, unused = 0; entry < count; entry++) {
      const distance = reader.varint()
      codes[entry] = distance === 0 ? unused++ : unused - distance
    }
  }
  return codes
}
