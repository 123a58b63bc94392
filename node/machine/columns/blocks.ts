// Positions in blocks, which are indexed and packed once they are whole, and blocks in spans.

/** Both are part of the stored format (keys.ts). A span has at most 65,536 positions, so a row is a u16. */
const BLOCK_POSITIONS = 1_024
const SPAN_BLOCKS = 64

/** Both ends are included. */
export interface Extent {
  readonly from: number
  readonly to: number
}

export const overlap = (one: Extent, other: Extent): boolean =>
  one.from <= other.to && other.from <= one.to

export const sizeOf = ({ from, to }: Extent): number => to - from + 1

export class Blocks {
  readonly size: number
  readonly spanSize: number

  constructor(size: number = BLOCK_POSITIONS, spanBlocks: number = SPAN_BLOCKS) {
    this.size = size
    this.spanSize = size * spanBlocks
  }

  of(position: number): number {
    return Math.floor((position - 1) / this.size)
  }

  firstIn(block: number): number {
    return block * this.size + 1
  }

  /** The end of the last whole block up to this position. */
  wholeTo(position: number): number {
    return position - (position % this.size)
  }

  spanOf(position: number): Extent {
    const from = position - ((position - 1) % this.spanSize)
    return { from, to: from + this.spanSize - 1 }
  }
}
