// One segment as a query reads it: which of its parts the query needs, and those parts once they have arrived.

import { returnAll } from '../columns/arena.ts'
import { type Extent, sizeOf } from '../columns/blocks.ts'
import type { Frames } from '../columns/frames.ts'
import {
  type ColumnHead,
  type Head,
  IS_BLIND,
  IS_UNINDEXED,
  type PageHead,
  TIMES_PART,
} from '../columns/head.ts'
import { Page } from '../columns/page.ts'
import { decodeTimes } from '../columns/times.ts'
import { mayHave, partitionOf } from '../columns/token-filter.ts'
import type { Column, ColumnTest, Need } from '../search/column.ts'
import { TOKEN_KINDS, type Tokens } from '../search/tokens.ts'

/** A leaf, a grouping or a field. */
export interface ColumnReader {
  testOf(column: Column): ColumnTest | null
}

export interface Candidate {
  readonly column: Column
  readonly test: ColumnTest
  readonly part: number
  readonly storedBytes: number
  readonly isBlind: boolean
}

/** Segments mostly have the same columns, so a query asks each of its readers once about each. */
export class ColumnTests {
  readonly #readers: readonly ColumnReader[]
  readonly #known = new Map<string, (readonly [ColumnReader, ColumnTest])[]>()

  constructor(readers: readonly ColumnReader[]) {
    this.#readers = readers
  }

  of(column: Column): readonly (readonly [ColumnReader, ColumnTest])[] {
    const key = column.kind === 'field' ? column.shape : column.kind + column.shape
    let tests = this.#known.get(key)
    if (tests === undefined) {
      tests = this.#readers.flatMap((reader) => {
        const test = reader.testOf(column)
        return test === null ? [] : [[reader, test] as const]
      })
      this.#known.set(key, tests)
    }
    return tests
  }
}

export class SegmentView implements Extent {
  readonly from: number
  readonly to: number
  readonly rows: number
  readonly head: Head
  readonly parts = new Map<number, Uint8Array>()
  /** How many values have become strings, which costs more than their bytes. */
  texts = 0
  readonly #frames: Frames
  readonly #tested = new Map<ColumnReader, (readonly [ColumnHead, ColumnTest])[]>()
  readonly #candidates = new Map<ColumnReader, Candidate[]>()
  readonly #pages = new Map<number, Page>()
  #times: Float64Array | undefined

  constructor(extent: Extent, head: Head, tests: ColumnTests, frames: Frames) {
    this.from = extent.from
    this.to = extent.to
    this.rows = sizeOf(extent)
    this.head = head
    this.#frames = frames
    for (const column of head.columns) {
      for (const [reader, test] of tests.of(column)) {
        if (!this.#tested.get(reader)?.push([column, test]))
          this.#tested.set(reader, [[column, test]])
      }
    }
  }

  /** The parts that candidatesOf() needs. */
  partitions(): Set<number> {
    const parts = new Set<number>()
    const needs = new Set([...this.#tested.values()].flat().map(([, { need }]) => need))
    for (const tokens of [...needs].flatMap((need) => need ?? []))
      for (const kind of TOKEN_KINDS)
        for (const token of tokens[kind]) parts.add(this.#partOf(kind, token))
    return parts
  }

  /** Those whose test is unsure come last. */
  candidatesOf(reader: ColumnReader): readonly Candidate[] {
    const known = this.#candidates.get(reader)
    if (known !== undefined) return known
    const candidates: Candidate[] = []
    this.#candidates.set(reader, candidates)
    for (const [column, test] of this.#tested.get(reader) ?? []) {
      for (const [part, storedBytes, flags] of this.#mayMeet(column.pages, test.need)) {
        candidates.push({ column, test, part, storedBytes, isBlind: (flags & IS_BLIND) !== 0 })
      }
    }
    return candidates.sort((a, b) => Number(a.test.isUnsure ?? 0) - Number(b.test.isUnsure ?? 0))
  }

  page(part: number): Page {
    const page = this.#pages.get(part) ?? new Page(this.parts.get(part)!, this.#frames)
    this.#pages.set(part, page)
    return page
  }

  times(): Float64Array {
    this.#times ??= decodeTimes(this.#frames.open(this.parts.get(TIMES_PART)!), this.rows)
    return this.#times
  }

  release(): void {
    this.parts.clear()
    this.#pages.clear()
    this.#frames.release()
    returnAll()
  }

  #mayMeet(pages: readonly PageHead[], need: Need | undefined): Iterable<PageHead> {
    if (need === undefined) return pages
    if (need.length === 1) return this.#mayHave(pages, need[0]!)
    return new Set(need.flatMap((tokens) => this.#mayHave(pages, tokens)))
  }

  #mayHave(pages: readonly PageHead[], tokens: Tokens): readonly PageHead[] {
    let left = pages
    for (const kind of TOKEN_KINDS) {
      const isUnindexed = IS_UNINDEXED[kind]
      for (const token of tokens[kind]) {
        if (left.length === 0) return left
        const partition = this.parts.get(this.#partOf(kind, token))!
        left = left.filter((page) => page[2] & isUnindexed || mayHave(partition, token, page[0]))
      }
    }
    return left
  }

  #partOf(kind: 'words' | 'ids', token: number): number {
    const [first, partitions] = this.head.filters[kind]
    return first + partitionOf(token, partitions)
  }
}
