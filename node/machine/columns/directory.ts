// The columns of a segment and their pages. A query over a wide store passes a million columns, so the
// directory is read in place, and segments with the same columns have the same bytes for their names.
//
//   names:    a frame with one line for each column, sorted: kind · space · shape
//   columns:  first page u16 · pages u16, in the order of the names
//   pages:    flags u8 · levels u8 · stored size u16 · size of the values u16 · values u16

import { LEVELS, type Level } from '../../../client/contract/logs/log-record.mjs'
import type { Column, ColumnKind } from '../search/column.ts'
import type { ByKind } from '../search/tokens.ts'
import { type Frames, Reader, Writer } from './frames.ts'

/** The page has its rows, but not their values. */
export const IS_BLIND = 1
/** The filter of that kind lacks the tokens of the page. */
export const IS_UNINDEXED: ByKind<number> = { words: 2, ids: 4, paths: 8 }

const COLUMN_BYTES = 4
const PAGE_BYTES = 8
/** Sizes only plan work, so they may be coarse. */
const SIZE_UNIT = 64
const U16_MAX = 0xffff

export const levelBitOf = (level: Level | undefined): number =>
  level === undefined ? 1 : 2 << LEVELS.indexOf(level)

export interface PageSizes {
  readonly storedBytes: number
  /** Of its dictionary, unpacked. */
  readonly valueBytes: number
  readonly values: number
}

export interface PageEntry extends PageSizes {
  readonly column: Column
  readonly flags: number
  /** The bits of the levels of its rows. */
  readonly levels: number
}

export function columnNamed(name: string): Column {
  const space = name.indexOf(' ')
  return { kind: name.slice(0, space) as ColumnKind, shape: name.slice(space + 1) }
}

/** The pages of a column follow each other. */
export function encodeDirectory(pages: readonly PageEntry[]): Uint8Array {
  const byName = Map.groupBy(pages.keys(), (page) => {
    const { kind, shape } = pages[page]!.column
    return `${kind} ${shape}`
  })
  const names = [...byName.keys()].sort()
  const table = Buffer.alloc(names.length * COLUMN_BYTES + pages.length * PAGE_BYTES)
  let at = 0
  for (const name of names) {
    const own = byName.get(name)!
    at = table.writeUint16LE(own[0]!, at)
    at = table.writeUint16LE(own.length, at)
  }
  for (const { flags, levels, storedBytes, valueBytes, values } of pages) {
    at = table.writeUint8(flags, at)
    at = table.writeUint8(levels, at)
    for (const size of [storedBytes / SIZE_UNIT, valueBytes / SIZE_UNIT, values])
      at = table.writeUint16LE(Math.min(Math.ceil(size), U16_MAX), at)
  }
  const writer = new Writer()
  writer.copy(Buffer.from(names.join('\n')))
  const frame = writer.takeFrame()
  writer.varint(names.length)
  writer.varint(frame.length)
  return Buffer.concat([writer.written, frame, table])
}

export class Directory {
  readonly columns: number
  readonly #names: Buffer
  readonly #table: Buffer
  readonly #pagesAt: number

  constructor(stored: Uint8Array) {
    const reader = new Reader(stored)
    this.columns = reader.varint()
    this.#names = reader.take(reader.varint())
    this.#table = reader.bytes.subarray(reader.at)
    this.#pagesAt = this.columns * COLUMN_BYTES
  }

  get pages(): number {
    return (this.#table.length - this.#pagesAt) / PAGE_BYTES
  }

  /** Unpacked. */
  get nameBytes(): number {
    return new Reader(this.#names).varint()
  }

  names(frames: Frames): Buffer {
    return frames.open(this.#names).bytes
  }

  hasColumnsOf(other: Directory): boolean {
    return this.#names.equals(other.#names)
  }

  firstPageOf(column: number): number {
    return this.#numberAt(column * COLUMN_BYTES)
  }

  pagesOf(column: number): number {
    return this.#numberAt(column * COLUMN_BYTES + 2)
  }

  flagsOf(page: number): number {
    return this.#table[this.#pagesAt + page * PAGE_BYTES]!
  }

  levelsOf(page: number): number {
    return this.#table[this.#pagesAt + page * PAGE_BYTES + 1]!
  }

  sizesOf(page: number): PageSizes {
    const at = this.#pagesAt + page * PAGE_BYTES
    return {
      storedBytes: this.#numberAt(at + 2) * SIZE_UNIT,
      valueBytes: this.#numberAt(at + 4) * SIZE_UNIT,
      values: this.#numberAt(at + 6),
    }
  }

  #numberAt(at: number): number {
    return this.#table[at]! | (this.#table[at + 1]! << 8)
  }
}
