// Positions in blocks of a fixed size, and the keys of what is derived from a block: a letter · its number, u48.

import { readUint48, writeUint48 } from '../../util/numbers.ts'

/** Part of the stored format: another size needs a new VERSION in summary.ts and text-index.ts. */
const BLOCK_POSITIONS = 1_024

export class Blocks {
  readonly size: number

  constructor(size: number = BLOCK_POSITIONS) {
    this.size = size
  }

  of(position: number): number {
    return Math.floor((position - 1) / this.size)
  }

  firstIn(block: number): number {
    return block * this.size + 1
  }

  lastIn(block: number): number {
    return (block + 1) * this.size
  }
}

export interface BlockKeys {
  of(block: number): Uint8Array
  /** Without `last`, up to the end. */
  range(first: number, last?: number): { gte: Uint8Array; lte: Uint8Array }
}

export const SUMMARY_KEYS = blockKeys('s')
export const TEXT_INDEX_KEYS = blockKeys('w')

export const blockIn = (key: Uint8Array): number => readUint48(key, 1)

function blockKeys(letter: string): BlockKeys {
  const prefix = letter.charCodeAt(0)
  const of = (block: number): Uint8Array => {
    const key = Buffer.allocUnsafe(7)
    key[0] = prefix
    writeUint48(key, 1, block)
    return key
  }
  const end = Buffer.of(prefix + 1)
  return {
    of,
    range: (first, last) => ({ gte: of(first), lte: last === undefined ? end : of(last) }),
  }
}
