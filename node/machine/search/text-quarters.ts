// Where in its block a text may be, so that a match unpacks one pack instead of all that the block touches:
//
//   for each quarter: first place u16 · place behind the last u16 · a Bloom filter
//
// A group of events belongs to the quarter that has its middle, because it is unpacked as a whole.
// The filters are crude: they are asked only in blocks that have all tokens of a text.

import { readUint16, writeUint16 } from '../../util/numbers.ts'
import type { EventCursor } from '../formats/command.ts'
import { addTo, type BloomBuilder, mayHave } from './bloom.ts'

const QUARTERS = 4
const FILTER_AT = 4
/** All four filters take a quarter of a byte for each token of the block. About half of the other tokens pass one. */
const TOKENS_PER_BYTE = 16
const HASHES = 1

/** Of events in a block, from 0. Empty unless `from` is less than `end`. */
export interface Places {
  readonly from: number
  readonly end: number
}

interface Quarter {
  readonly number: number
  readonly from: number
  end: number
  /** Where its tokens begin in each source. */
  readonly marks: readonly number[]
}

export class QuartersBuilder {
  readonly #blockPositions: number
  readonly #sources: readonly BloomBuilder[]
  #quarters: Quarter[] = []

  constructor(blockPositions: number, sources: readonly BloomBuilder[]) {
    this.#blockPositions = blockPositions
    this.#sources = sources
  }

  begin(): void {
    this.#quarters = []
  }

  /** Call this before the sources get the tokens of the event. */
  add({ seen, count }: EventCursor, place: number): void {
    const first = place - (seen - 1)
    const middle = (Math.max(first, 0) + Math.min(first + count, this.#blockPositions)) / 2
    const number = Math.floor((middle * QUARTERS) / this.#blockPositions)
    const last = this.#quarters.at(-1)
    if (last?.number === number) last.end = place + 1
    else {
      const marks = this.#sources.map((source) => source.mark())
      this.#quarters.push({ number, from: place, end: place + 1, marks })
    }
  }

  /** `choose` gets a quarter's tokens from each source, and returns those for its filter. */
  finish(tokens: number, choose: (tokens: Int32Array[]) => Int32Array[]): Uint8Array {
    const size = FILTER_AT + Math.ceil(tokens / TOKENS_PER_BYTE)
    const bytes = new Uint8Array(QUARTERS * size)
    for (const [order, { number, from, end, marks }] of this.#quarters.entries()) {
      const own = bytes.subarray(number * size, (number + 1) * size)
      const next = this.#quarters[order + 1]?.marks
      writeUint16(own, 0, from)
      writeUint16(own, 2, end)
      const found = this.#sources.map((source, i) => source.between(marks[i]!, next?.[i]))
      for (const chosen of choose(found)) addTo(own.subarray(FILTER_AT), chosen, HASHES)
    }
    return bytes
  }
}

/** From the first quarter that may have all these tokens to the last one. */
export function placesIn(quarters: Uint8Array, tokens: readonly number[]): Places {
  const size = quarters.length / QUARTERS
  let [from, end] = [Number.POSITIVE_INFINITY, 0]
  for (let at = 0; at < quarters.length; at += size) {
    const has = (token: number) => mayHave(quarters, token, at + FILTER_AT, at + size, HASHES)
    if (readUint16(quarters, at + 2) === 0 || !tokens.every(has)) continue
    from = Math.min(from, readUint16(quarters, at))
    end = readUint16(quarters, at + 2)
  }
  return { from, end }
}
