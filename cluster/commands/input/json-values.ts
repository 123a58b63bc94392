// Cuts JSON text into its values, wherever the lines end: the items of an array, or objects one after
// another, as `jq .` prints them. It only counts brackets; JSON.parse checks the values later.
// It keeps its state between chunks, because a file can be longer than any string.

import type { RawLine } from './lines.ts'

const NEWLINE = 0x0a
const QUOTE = 0x22
const BACKSLASH = 0x5c
const OPENING = new Set(Buffer.from('{['))
const CLOSING = new Set(Buffer.from('}]'))
/** What stands between the values of an array, and around it. */
const BETWEEN = new Set(Buffer.from(' \t\r\n,[]'))

export class JsonValues {
  readonly #bytesMax: number
  #number: number
  #offset = 0
  /** How many brackets are open. */
  #depth = 0
  #isInString = false
  #isEscaped = false
  /** Where the present value begins. Null between two values. */
  #start: { readonly number: number; readonly offset: number } | null = null
  #parts: Buffer[] = []
  #kept = 0

  /** Of a long value, only the first `bytesMax` bytes are kept. */
  constructor(bytesMax: number, firstLine = 1) {
    this.#bytesMax = bytesMax
    this.#number = firstLine
  }

  /** Returns the values that end in this chunk. `number` is the line in which a value begins. */
  push(chunk: Buffer): RawLine[] {
    const values: RawLine[] = []
    let from = 0
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at]!
      if (byte === NEWLINE) this.#number += 1
      if (this.#start === null) {
        if (BETWEEN.has(byte)) continue
        this.#start = { number: this.#number, offset: this.#offset + at }
        from = at
      }
      const ends = this.#endsWith(byte)
      if (ends === null) continue
      const end = ends ? at + 1 : at
      this.#keep(chunk.subarray(from, end))
      values.push(this.#finish(this.#offset + end))
    }
    if (this.#start !== null) this.#keep(chunk.subarray(from))
    this.#offset += chunk.length
    return values
  }

  /** A value whose end is missing. */
  end(): RawLine | null {
    return this.#start === null ? null : this.#finish(this.#offset)
  }

  /** True if this byte is the last one of the value, false if it stands after it, else null. */
  #endsWith(byte: number): boolean | null {
    if (this.#isInString) {
      if (this.#isEscaped) this.#isEscaped = false
      else if (byte === BACKSLASH) this.#isEscaped = true
      else if (byte === QUOTE) this.#isInString = false
    } else if (byte === QUOTE) this.#isInString = true
    else if (OPENING.has(byte)) this.#depth += 1
    else if (this.#depth === 0) return BETWEEN.has(byte) ? false : null
    else if (CLOSING.has(byte)) {
      this.#depth -= 1
      if (this.#depth === 0) return true
    }
    return null
  }

  #keep(part: Buffer): void {
    const wanted = part.subarray(0, this.#bytesMax - this.#kept)
    if (wanted.length === 0) return
    this.#parts.push(Buffer.from(wanted))
    this.#kept += wanted.length
  }

  #finish(end: number): RawLine {
    const { number, offset } = this.#start!
    const bytes = Buffer.concat(this.#parts)
    this.#start = null
    this.#parts = []
    this.#kept = 0
    this.#depth = 0
    this.#isInString = false
    return { number, offset, bytes, length: end - offset }
  }
}
