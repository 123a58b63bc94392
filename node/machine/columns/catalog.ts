// Which positions have a segment, and which wait for one. It takes about 100 bytes for a segment.

import { type Blocks, type Extent, sizeOf } from './blocks.ts'
import { type Head, NO_TIMES, type Summary, type TimeRange } from './head.ts'

export interface Segment extends Extent, Summary {
  /** Its parts are gone. Its times still bound its events, so a search of another time need not scan them. */
  isStale: boolean
  /** Of the names of its columns. */
  readonly nameBytes: number
}

export class Catalog {
  readonly #blocks: Blocks
  /** Ascending, and without overlaps. */
  readonly #segments: Segment[] = []

  constructor(blocks: Blocks) {
    this.#blocks = blocks
  }

  /** How many positions have a segment. */
  get size(): number {
    return this.#segments.reduce((sum, segment) => sum + (segment.isStale ? 0 : sizeOf(segment)), 0)
  }

  /** False once it is stale or removed, even if another one has its positions. */
  has(segment: Segment): boolean {
    return this.#segments[this.#placeOf(segment.from)] === segment && !segment.isStale
  }

  add({ from, to }: Extent, head: Summary & Partial<Head>): void {
    const { leastMs, greatestMs, bytes, storedBytes, isProvisional, directory } = head
    this.remove({ from, to })
    this.#segments.splice(this.#placeOf(from), 0, {
      from,
      to,
      leastMs,
      greatestMs,
      bytes,
      storedBytes,
      isProvisional,
      isStale: false,
      nameBytes: directory?.nameBytes ?? 0,
    })
  }

  /** Each segment that has one of these positions. */
  remove(extent: Extent): void {
    this.#segments.splice(this.#placeOf(extent.from), [...this.within(extent)].length)
  }

  markStale(extent: Extent): void {
    for (const segment of this.within(extent)) segment.isStale = true
  }

  *within({ from, to }: Extent, descending = false): Generator<Segment> {
    const segments = this.#segments
    let place = this.#placeOf(descending ? to : from)
    if (descending && (segments[place]?.from ?? Infinity) > to) place -= 1
    for (; from <= to; place += descending ? -1 : 1) {
      const segment = segments[place]
      if (segment === undefined || segment.from > to || segment.to < from) return
      yield segment
    }
  }

  /** Ascending. Stale segments, and provisional ones of settled spans, count as missing. */
  holesIn({ from, to }: Extent, isSettled?: (span: Extent) => boolean): Extent[] {
    const holes: Extent[] = []
    let due = from
    for (const segment of this.within({ from, to })) {
      if (segment.isStale) continue
      if (segment.isProvisional && isSettled?.(this.#blocks.spanOf(segment.from))) continue
      if (due < segment.from) holes.push({ from: due, to: segment.from - 1 })
      due = segment.to + 1
    }
    return due <= to ? [...holes, { from: due, to }] : holes
  }

  /** The size of these segments, as a share of that of their events. */
  shareIn(extent: Extent): number {
    const sumOf = (size: 'bytes' | 'storedBytes'): number =>
      this.within(extent).reduce((sum, segment) => sum + segment[size], 0)
    return sumOf('storedBytes') / Math.max(1, sumOf('bytes'))
  }

  /** Infinite if a position has no segment. */
  timesIn(extent: Extent): TimeRange {
    let [{ leastMs, greatestMs }, due] = [NO_TIMES, extent.from]
    for (const segment of this.within(extent)) {
      if (segment.from > due) break
      leastMs = Math.min(leastMs, segment.leastMs)
      greatestMs = Math.max(greatestMs, segment.greatestMs)
      due = segment.to + 1
    }
    return due > extent.to ? { leastMs, greatestMs } : { leastMs: -Infinity, greatestMs: Infinity }
  }

  /** Of the first segment that ends at this position or later. */
  #placeOf(position: number): number {
    let [low, high] = [0, this.#segments.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.#segments[middle]!.to < position) low = middle + 1
      else high = middle
    }
    return low
  }
}
