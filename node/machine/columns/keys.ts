// The keys of segments. Heads lie together, so that a start and a query read them from few tables.
//
//   s or w · first block of the span u48 · first row in the span u16 · last row u16 · part u16
//
// A key that ends after the block is a summary or a text index of an older release. It counts as a segment of
// that block, so the purge deletes it, and a new segment replaces it.

import type { KeySpan } from '../../leveldb/sorted-store.ts'
import { readUint16, readUint48, writeUint16, writeUint48 } from '../../util/numbers.ts'
import type { Blocks, Extent } from './blocks.ts'
import { HEAD_PART } from './head.ts'

const [HEADS, PARTS] = [0x73, 0x77]
const [FROM_AT, TO_AT, PART_AT, KEY_BYTES] = [7, 9, 11, 13]
const BLOCK_MAX = 2 ** 48 - 1

export function partKey(blocks: Blocks, { from, to }: Extent, part: number): Uint8Array {
  const start = blocks.spanOf(from).from
  const key = blockKey(part === HEAD_PART ? HEADS : PARTS, blocks.of(start))
  writeUint16(key, FROM_AT, from - start)
  writeUint16(key, TO_AT, to - start)
  writeUint16(key, PART_AT, part)
  return key
}

export function extentIn(blocks: Blocks, key: Uint8Array): Extent {
  const start = blocks.firstIn(readUint48(key, 1))
  if (key.length !== KEY_BYTES) return { from: start, to: start + blocks.size - 1 }
  return { from: start + readUint16(key, FROM_AT), to: start + readUint16(key, TO_AT) }
}

/** Of the spans with these positions. Without `to`, up to the end. */
export function keyRanges(
  blocks: Blocks,
  from: number,
  to?: number,
): [heads: KeySpan, parts: KeySpan] {
  const first = blocks.of(blocks.spanOf(from).from)
  const last = to === undefined ? BLOCK_MAX : blocks.of(blocks.spanOf(to).to)
  const rangeOf = (letter: number): KeySpan => ({
    gte: blockKey(letter, first).subarray(0, FROM_AT),
    lte: blockKey(letter, last).fill(0xff, FROM_AT),
  })
  return [rangeOf(HEADS), rangeOf(PARTS)]
}

function blockKey(letter: number, block: number): Buffer {
  const key = Buffer.allocUnsafe(KEY_BYTES)
  key[0] = letter
  writeUint48(key, 1, block)
  return key
}
