// The one scan behind all searches. It works on columns where positions have a segment (select.ts), and on
// events elsewhere and for the rows that columns cannot decide (row-scan.ts). A visitor gets each match once.

import { sizeOf } from '../columns/blocks.ts'
import type { Segment } from '../columns/catalog.ts'
import type { Segments } from '../columns/segments.ts'
import type { Cuts } from '../erasures/cuts.ts'
import type { EventGroups, Span } from '../formats/event-groups.ts'
import { RowScan } from './row-scan.ts'
import { endOf, type RunSelect, type SelectTask, selectInPlace } from './select.ts'
import type { ScanQuery, Visitor } from './types.ts'

/** Segments in one task. Common matches fill a page in the first one, so the look ahead begins narrow. */
const WIDTH = { first: 1, most: 64, growth: 8 }
/** Of the columns of one task, divided by its terms. It reads them all, even if it ends in the first segment. */
const NAME_BYTES_MAX = { inThread: 4 * 1024 * 1024, inPlace: 256 * 1024 }
/** Of one task, in unpacked bytes. On the main thread, it must be short. */
const WORK_MAX = { inThread: 16 * 1024 * 1024, inPlace: 2 * 1024 * 1024 }
/** A byte of a column costs so much of a byte of an event. */
const COLUMN_WEIGHT = 0.5
/** The columns of so few bytes of events are not worth a thread. */
const IN_PLACE_BYTES_MAX = 1024 * 1024
const READ_EVENTS_MAX = 65_536
/** So the pages of one search evaluate a segment at most so many times. */
const RESUMES_MAX = 32

export interface Scanned {
  readonly groups: EventGroups
  readonly segments: Segments
  readonly cuts: Cuts
  readonly selectInThread?: RunSelect | undefined
}

export class Scan {
  readonly #store: Scanned
  readonly #query: ScanQuery
  readonly #visitor: Visitor
  readonly #rows: RowScan

  constructor(store: Scanned, query: ScanQuery, visitor: Visitor) {
    this.#store = store
    this.#query = query
    this.#visitor = visitor
    this.#rows = new RowScan(store.groups, query, visitor)
  }

  /** Returns the last position that it has covered or visited. */
  async run(span: Span): Promise<number> {
    const [rows, { positions }, { fold }] = [this.#rows, this.#query, this.#visitor]
    const end = endOf(span, span)
    if (positions !== undefined) return (await rows.at(positions, span)) ?? end
    if (span.from >= span.to || !(rows.filter.isSelective || fold))
      return (await rows.run(span)) ?? end
    for (let rest = span, width = fold ? WIDTH.most : WIDTH.first; ;) {
      const { segments, part } =
        (rest === span && this.#resumedPart(span)) || this.#nextPart(rest, width)
      const reached =
        segments === null
          ? ((await rows.run(part)) ?? endOf(part, part))
          : await this.#select(segments, part)
      if (this.#query.isGone?.()) return end
      // A segment is lost, and the next round scans its events.
      if (reached === null) continue
      if (reached === end || rows.isOver) return reached
      rest = span.descending ? { ...span, to: reached - 1 } : { ...span, from: reached + 1 }
      if (segments !== null) width = Math.min(width * WIDTH.growth, WIDTH.most)
    }
  }

  /**
   * A segment is evaluated whole, however few matches are wanted. So a page that goes on within
   * one tries the next events first.
   */
  #resumedPart(span: Span): { part: Span; segments: null } | null {
    const { after } = this.#query
    if (!this.#visitor.stopsSoon || after === undefined) return null
    const [segment] = this.#nextPart(span, 1).segments ?? []
    if (segment === undefined || after < segment.from || after > segment.to) return null
    const more = Math.floor(sizeOf(segment) / RESUMES_MAX)
    const part = span.descending
      ? { ...span, from: Math.max(span.from, segment.from, span.to - more) }
      : { ...span, to: Math.min(span.to, segment.to, span.from + more) }
    return { part, segments: null }
  }

  /** The first positions of the span: either all lack a segment, or only these segments can have matches. */
  #nextPart(span: Span, width: number): { part: Span; segments: Segment[] | null } {
    const { sinceMs, untilMs } = this.#query
    const { from, to, descending } = span
    const upTo = (last: number): Span =>
      descending ? { ...span, from: Math.max(from, last) } : { ...span, to: Math.min(to, last) }
    const segments: Segment[] = []
    let reached: number | null = null
    const nameBytesMax = NAME_BYTES_MAX[this.#query.turns ? 'inThread' : 'inPlace']
    let room = nameBytesMax / Math.max(1, this.#rows.filter.passes)
    for (const segment of this.#store.segments.catalog.within(span, descending)) {
      const before = descending ? segment.to + 1 : segment.from - 1
      if (reached === null && from <= before && before <= to)
        return { part: upTo(before), segments: null }
      if (reached !== null && reached !== before) break
      if (segments.length === width || room <= 0) break
      const isOutside = segment.greatestMs < sinceMs! || segment.leastMs >= untilMs!
      if (segment.bytes > 0 && !isOutside) {
        if (segment.isStale && reached !== null) break
        if (segment.isStale) return { part: upTo(endOf(segment, span)), segments: null }
        segments.push(segment)
        // A segment in which one task has ended may fill the next one, too.
        room = segment.from < from || segment.to > to ? 0 : room - segment.nameBytes
      }
      reached = endOf(segment, span)
    }
    return reached === null ? { part: span, segments: null } : { part: upTo(reached), segments }
  }

  async #select(segments: readonly Segment[], span: Span): Promise<number | null> {
    if (segments.length === 0) return endOf(span, span)
    const [store, rows, { fold }] = [this.#store, this.#rows, this.#visitor]
    const { topic, within, source, sinceMs, untilMs, contains, where, pattern, query, turns } =
      this.#query
    const bytes =
      segments.reduce((sum, one) => sum + one.bytes, 0) * Math.max(1, rows.filter.passes)
    // The queue gives no turns. It reads only topics and times, and must not wait behind searches.
    const inThread = bytes > IN_PLACE_BYTES_MAX && turns ? store.selectInThread : undefined
    const task: SelectTask = {
      ...{ span, segments, fold: fold?.query() },
      filters: { topic, within, source, sinceMs, untilMs, contains, where, pattern, query },
      // Taken together with the segments: a purge that ends later has dropped them before.
      hidden: store.cuts.hiddenIn(span.from, span.to),
      max: {
        work: inThread ? WORK_MAX.inThread : WORK_MAX.inPlace,
        events: Math.min(rows.eventsLeft, READ_EVENTS_MAX),
        bytes: rows.bytesLeft,
      },
    }
    const byStart = new Map(segments.map((segment) => [segment.from, segment]))
    const selection = await (inThread ?? selectInPlace)(task, async (wanted) =>
      this.#query.isGone?.()
        ? null
        : store.segments.read(wanted.map(([from, part]) => [byStart.get(from)!, part])),
    )
    if (selection === null) return null
    const isFull = fold?.add(selection) === 'stop'
    // The fold has all sure rows up to `reached`, so the step cannot end before it.
    const stoppedAt = await rows.at(selection.toRead, span, { mayEnd: fold === undefined })
    rows.bytesLeft = isFull ? 0 : rows.bytesLeft - selection.work * COLUMN_WEIGHT
    return stoppedAt ?? selection.reached
  }
}
