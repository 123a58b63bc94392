// The cells of a segment that is being built: each is a row and a value. A value is kept once for its column.

import { crc32 } from 'node:zlib'
import type { Column } from '../search/column.ts'
import { mix } from '../search/tokens.ts'
import { Writer } from './frames.ts'
import type { Dictionary } from './page.ts'

const FIRST_SIZE = 256
/** From this length on, native calls are faster than loops. */
const LONG_BYTES = 128
/** Values whose hashes collide beyond this are kept again, so that no input makes the work quadratic. */
const PROBES_MAX = 32

/** It is reused for the next segment. */
export class Cells implements Dictionary {
  columns: Column[] = []
  count = 0
  /** By cell. */
  rowAt = new Uint16Array(FIRST_SIZE)
  valueAt = new Int32Array(FIRST_SIZE)
  values = 0
  /** By value. */
  starts = new Int32Array(FIRST_SIZE)
  columnOf = new Uint16Array(FIRST_SIZE)
  #hashOf = new Int32Array(FIRST_SIZE)
  /** Open addressing. A slot has one more than its value. */
  #slots = new Int32Array(2 * FIRST_SIZE)
  /** By column. */
  #lastValues: number[] = []
  readonly #json = new Writer()

  get bytes(): Buffer {
    return this.#json.bytes
  }

  get valueBytes(): number {
    return this.#json.length
  }

  clear(): void {
    this.columns = []
    this.#lastValues = []
    this.count = 0
    this.values = 0
    this.#json.length = 0
    this.#slots.fill(0)
  }

  addColumn(column: Column): number {
    this.#lastValues.push(-1)
    return this.columns.push(column) - 1
  }

  add(row: number, value: number): void {
    if (this.count === this.rowAt.length) {
      this.rowAt = doubled(this.rowAt)
      this.valueAt = doubled(this.valueAt)
    }
    this.rowAt[this.count] = row
    this.valueAt[this.count++] = value
  }

  /** Returns the number of this value. */
  intern(column: number, json: Uint8Array, from = 0, to = json.length): number {
    const last = this.#lastValues[column]!
    if (last !== -1 && this.#equals(last, json, from, to)) return last
    let hash = Math.imul(column + 1, 0x9e3779b1)
    if (to - from >= LONG_BYTES) hash ^= crc32(json.subarray(from, to))
    else for (let at = from; at < to; at++) hash = mix(hash, json[at]!)
    hash ^= hash >>> 15
    const value = this.#find(column, hash, json, from, to)
    this.#lastValues[column] = value
    return value
  }

  #find(column: number, hash: number, json: Uint8Array, from: number, to: number): number {
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const known = this.#slots[(hash + probe) & (this.#slots.length - 1)]! - 1
      if (known === -1) break
      const isAlike = this.#hashOf[known] === hash && this.columnOf[known] === column
      if (isAlike && this.#equals(known, json, from, to)) return known
    }
    if (this.values + 1 === this.starts.length) this.#grow()
    const value = this.values++
    this.#json.copy(json, from, to)
    this.starts[value + 1] = this.#json.length
    this.columnOf[value] = column
    this.#hashOf[value] = hash
    this.#place(value)
    return value
  }

  #equals(value: number, json: Uint8Array, from: number, to: number): boolean {
    const [start, end, { bytes }] = [this.starts[value]!, this.starts[value + 1]!, this.#json]
    if (end - start !== to - from) return false
    if (to - from >= LONG_BYTES) return bytes.compare(json, from, to, start, end) === 0
    // Times and counters differ at their ends.
    for (let at = to - from - 1; at >= 0; at--)
      if (bytes[start + at] !== json[from + at]) return false
    return true
  }

  #place(value: number): void {
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const slot = (this.#hashOf[value]! + probe) & (this.#slots.length - 1)
      if (this.#slots[slot] !== 0) continue
      this.#slots[slot] = value + 1
      return
    }
  }

  #grow(): void {
    this.starts = doubled(this.starts)
    this.columnOf = doubled(this.columnOf)
    this.#hashOf = doubled(this.#hashOf)
    this.#slots = new Int32Array(2 * this.starts.length)
    for (let value = 0; value < this.values; value++) this.#place(value)
  }
}

function doubled<Numbers extends Uint16Array | Int32Array>(numbers: Numbers): Numbers {
  const larger = new (numbers.constructor as new (length: number) => Numbers)(2 * numbers.length)
  larger.set(numbers)
  return larger
}
