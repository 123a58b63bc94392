// A sparse index of an outbox: where in the file the events with some numbers stand.

import type { DiskFile } from './disk.ts'
import { type Entry, entriesOf, type Numbered } from './lines.ts'

/** The events from `number` up to that of the next block. Offsets are in bytes. */
interface Block {
  readonly number: number
  readonly start: number
  end: number
}

export interface Part {
  readonly events: readonly Numbered[]
  /** The number at which the next part begins. Infinity at the end of the file. */
  readonly next: number
}

const READ_BYTES_MAX = 1024 * 1024

export class Blocks {
  /** The highest number in the file. */
  last = 0
  readonly #blocks: Block[] = []
  readonly #blockBytes: number

  constructor(blockBytes: number) {
    this.#blockBytes = blockBytes
  }

  /** `bytes` are the next lines of the file, and stand at `offset`. */
  note(bytes: Buffer, offset: number, visit?: (entry: Entry) => void): void {
    for (const entry of entriesOf(bytes, this.last)) {
      const block = this.#blocks.at(-1)
      const end = offset + entry.end
      if (block !== undefined && end - block.start <= this.#blockBytes) block.end = end
      else this.#blocks.push({ number: entry.number, start: offset + entry.at, end })
      this.last = entry.number
      visit?.(entry)
    }
  }

  /** Reads the blocks with about `count` numbers from `from` on. The text of an unwanted event is not made. */
  async read(
    file: DiskFile,
    from: number,
    count: number,
    isWanted: (number: number) => boolean,
  ): Promise<Part> {
    const blocks = this.#blocks
    let place = Math.max(
      0,
      blocks.findLastIndex(({ number }) => number <= from),
    )
    const first = blocks[place]
    if (first === undefined) return { events: [], next: Number.POSITIVE_INFINITY }
    const fits = (block: Block | undefined): boolean =>
      block !== undefined &&
      block.number < from + count &&
      block.end - first.start <= READ_BYTES_MAX
    while (fits(blocks[place + 1])) place += 1

    const bytes = await file.read(first.start, blocks[place]!.end - first.start)
    const events: Numbered[] = []
    for (const { number, start, end } of entriesOf(bytes, Math.max(from, first.number) - 1)) {
      if (isWanted(number)) events.push({ number, json: bytes.toString('utf8', start, end) })
    }
    return { events, next: blocks[place + 1]?.number ?? Number.POSITIVE_INFINITY }
  }
}
