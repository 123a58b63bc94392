// One segment as a query reads it: which of its parts the query needs, and those parts once they have arrived.

import { returnAll } from '../columns/arena.ts'
import { type Extent, sizeOf } from '../columns/blocks.ts'
import { IS_BLIND, IS_UNINDEXED, type PageSizes } from '../columns/directory.ts'
import type { Frames } from '../columns/frames.ts'
import { FIRST_PAGE_PART, type Head, TIMES_PART } from '../columns/head.ts'
import { Page } from '../columns/page.ts'
import { RowTimes } from '../columns/times.ts'
import { mayHave, partitionOf } from '../columns/token-filter.ts'
import type { Column, ColumnTest, Need } from '../search/column.ts'
import { TOKEN_KINDS, type TokenKind } from '../search/tokens.ts'
import type { ColumnReader, ColumnTests, Plan } from './column-tests.ts'

export interface Candidate {
  readonly column: Column
  readonly test: ColumnTest
  readonly part: number
  readonly sizes: PageSizes
  readonly isBlind: boolean
}

interface Probe {
  readonly token: number
  readonly partition: Uint8Array
  readonly unindexedFlag: number
}

export class SegmentView implements Extent {
  readonly from: number
  readonly to: number
  readonly rows: number
  readonly head: Head
  readonly parts = new Map<number, Uint8Array>()
  /** What its values have cost beyond unpacking them (work.ts). */
  work = 0
  /** It is evaluated in several slices of rows, so each must leave the values of the others alone. */
  isSliced = false
  readonly #frames: Frames
  readonly #tests: ColumnTests
  #knownPlan: Plan | undefined
  readonly #candidates = new Map<ColumnReader, Candidate[]>()
  readonly #pages = new Map<number, Page>()
  #times: RowTimes | undefined

  constructor(extent: Extent, head: Head, tests: ColumnTests, frames: Frames) {
    this.from = extent.from
    this.to = extent.to
    this.rows = sizeOf(extent)
    this.head = head
    this.#frames = frames
    this.#tests = tests
  }

  get #plan(): Plan {
    this.#knownPlan ??= this.#tests.planFor(this.head.directory)
    return this.#knownPlan
  }

  /** In any page. It needs only partitions([need]), and not the names of the columns. */
  mayMeet(need: Need): boolean {
    const { directory } = this.head
    const probes = this.#probesOf(need)
    for (let page = 0, { pages } = directory; page < pages; page++)
      if (passesAny(probes, FIRST_PAGE_PART + page, directory.flagsOf(page))) return true
    return false
  }

  /** By default, the parts that candidatesOf() needs. */
  partitions(needs: Iterable<Need> = this.#plan.needs): Set<number> {
    const parts = new Set<number>()
    for (const need of needs)
      for (const tokens of need)
        for (const kind of TOKEN_KINDS)
          for (const token of tokens[kind] ?? []) parts.add(this.#partOf(kind, token))
    return parts
  }

  /** Those whose test is unsure come last. A page is left out if none of its rows has the level of a match. */
  candidatesOf(reader: ColumnReader): readonly Candidate[] {
    const known = this.#candidates.get(reader)
    if (known !== undefined) return known
    const { directory } = this.head
    const { tested, places } = this.#plan.byReader.get(reader)!
    const candidates: Candidate[] = []
    let probes: Probe[][] | undefined
    for (let order = 0; order < tested.length; order++) {
      const { column, test } = tested[order]!
      if (order === 0 || test.need !== tested[order - 1]!.test.need)
        probes = test.need && this.#probesOf(test.need)
      const first = directory.firstPageOf(places[order]!)
      const end = first + directory.pagesOf(places[order]!)
      for (let page = first; page < end; page++) {
        const part = FIRST_PAGE_PART + page
        const flags = directory.flagsOf(page)
        if ((directory.levelsOf(page) & this.#tests.levels) === 0) continue
        if (probes !== undefined && !passesAny(probes, part, flags)) continue
        const isBlind = (flags & IS_BLIND) !== 0
        candidates.push({ column, test, part, sizes: directory.sizesOf(page), isBlind })
      }
    }
    this.#candidates.set(reader, candidates)
    return candidates.sort((a, b) => Number(a.test.isUnsure ?? 0) - Number(b.test.isUnsure ?? 0))
  }

  page(part: number): Page {
    const page = this.#pages.get(part) ?? new Page(this.parts.get(part)!, this.#frames)
    this.#pages.set(part, page)
    return page
  }

  times(): RowTimes {
    this.#times ??= new RowTimes(this.#frames.open(this.parts.get(TIMES_PART)!), this.rows)
    return this.#times
  }

  release(): void {
    this.parts.clear()
    this.#pages.clear()
    this.#times = undefined
    this.#frames.release()
    returnAll()
  }

  #probesOf(need: Need): Probe[][] {
    return need.map((tokens) => {
      const probes: Probe[] = []
      for (const kind of TOKEN_KINDS) {
        for (const token of tokens[kind] ?? []) {
          const partition = this.parts.get(this.#partOf(kind, token))!
          probes.push({ token, partition, unindexedFlag: IS_UNINDEXED[kind] })
        }
      }
      return probes
    })
  }

  #partOf(kind: TokenKind, token: number): number {
    const [first, partitions] = this.head.filters[kind]
    return first + partitionOf(token, partitions)
  }
}

function passesAny(alternatives: readonly Probe[][], part: number, flags: number): boolean {
  for (const probes of alternatives) if (passesAll(probes, part, flags)) return true
  return false
}

function passesAll(probes: readonly Probe[], part: number, flags: number): boolean {
  for (const { token, partition, unindexedFlag } of probes)
    if ((flags & unindexedFlag) === 0 && !mayHave(partition, token, part)) return false
  return true
}
