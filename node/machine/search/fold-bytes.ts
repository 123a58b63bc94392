// foldCase() on UTF-8, by a table. A payload can have 200,000 values, so they must not each become a string.

import { foldCase } from '../../../client/contract/query/query.mjs'
import { writeCodePoint } from './json-bytes.ts'

/** Only the first two planes of Unicode have letters with a case. */
const CASED_END = 0x20000
const PAGE_BITS = 7
const PAGE_POINTS = 1 << PAGE_BITS
const CASELESS = new Int32Array(PAGE_POINTS)
/** What folding adds to each code point. A page is made when a text first needs it. */
const pages = new Array<Int32Array | null>(CASED_END / PAGE_POINTS).fill(null)

/**
 * Writes the folded text at the start of `bytes`, and returns its length. A letter of two bytes can get
 * three, so `from` must be at least half the length of the text. A byte that begins no character stays.
 */
export function foldToStart(bytes: Uint8Array, from: number, to: number): number {
  let written = 0
  for (let at = from; at < to;) {
    const byte = bytes[at++]!
    if (byte < 0xc2 || byte > 0xf4) {
      bytes[written++] = byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte
      continue
    }
    let more = byte < 0xe0 ? 1 : byte < 0xf0 ? 2 : 3
    let point = byte & (0x3f >> more)
    for (; more > 0; more--) point = (point << 6) | (bytes[at++]! & 0x3f)
    if (point < CASED_END) {
      const page = pages[point >> PAGE_BITS] ?? makePage(point >> PAGE_BITS)
      point += page[point & (PAGE_POINTS - 1)]!
    }
    written = writeCodePoint(point, bytes, written)
  }
  return written
}

function makePage(page: number): Int32Array {
  const points: number[] = []
  for (let place = 0; place < PAGE_POINTS; place++) points.push(page * PAGE_POINTS + place)
  const text = String.fromCodePoint(...points)
  const folded = foldCase(text)
  pages[page] =
    folded === text
      ? CASELESS
      : Int32Array.from([...folded], (letter, place) => letter.codePointAt(0)! - points[place]!)
  return pages[page]
}
