// The part of a scan that works on columns. It asks its caller for the parts of segments and touches no store,
// so a node runs it in a worker thread, and a simulation in place.

import type { Counted } from '../../../client/contract/query/groups.mjs'
import type { Extent } from '../columns/blocks.ts'
import { Frames } from '../columns/frames.ts'
import { decodeHead, HEAD_PART, TIMES_PART } from '../columns/head.ts'
import type { Hidden } from '../erasures/cuts.ts'
import type { Span } from '../formats/event-groups.ts'
import type { Filters } from '../search/filters.ts'
import { Aggregation, type AggregationQuery } from './aggregation.ts'
import { ColumnFilter } from './column-filter.ts'
import { ColumnTests } from './column-tests.ts'
import { countYes, has, isEmpty, type Mask, NO, UNSURE, YES } from './mask.ts'
import { SegmentView } from './segment-view.ts'
import { WORK } from './work.ts'

/** Stored bytes of pages that are read together. */
const READ_BYTES = 256 * 1024
/** Of the work of a task. A dearer segment is evaluated in slices of rows, and the task can end after each. */
const SLICE_SHARE = 0.5
/** Reading one event unpacks about so many. */
const NEIGHBOURS = 256
/** With more buckets in its sketches, an aggregation ends its step and its page. */
export const BUCKETS_MAX = 100_000

export interface SelectTask {
  readonly filters: Filters
  readonly hidden: Hidden
  readonly span: Span
  /** In the order of the scan. The other positions of the span have no match. */
  readonly segments: readonly Extent[]
  /** What to make of the rows that surely match. Without it, they are `toRead`, too. */
  readonly fold: AggregationQuery | 'masks' | undefined
  /** It ends early when it has done so much, or found so much to read. */
  readonly max: { readonly work: number; readonly events: number; readonly bytes: number }
}

export interface Matches {
  readonly from: number
  readonly mask: Mask
  /** Of the rows that are YES. */
  readonly count: number
}

export interface Selection {
  readonly reached: number
  readonly work: number
  /** Ascending positions that may match. */
  readonly toRead: Float64Array
  readonly masks: readonly Matches[]
  readonly counted: Counted | undefined
}

export type Wanted = readonly (readonly [from: number, part: number])[]
export type Selecting<Result = Selection> = Generator<Wanted, Result, readonly Uint8Array[]>
/** Null as soon as `read` returns null. */
export type RunSelect = (
  task: SelectTask,
  read: (wanted: Wanted) => Promise<readonly Uint8Array[] | null>,
) => Promise<Selection | null>

export const selectInPlace: RunSelect = async (task, read) => {
  const selecting = new Select(task).run()
  let step = selecting.next()
  while (!step.done) {
    const parts = await read(step.value)
    if (parts === null) return null
    step = selecting.next(parts)
  }
  return step.value
}

export class Select {
  readonly #task: SelectTask
  readonly #filter: ColumnFilter
  readonly #aggregation: Aggregation | null
  readonly #frames = new Frames()
  readonly #toRead: number[] = []
  readonly #masks: Matches[] = []
  #work = 0
  /** The share of `max` that #toRead takes. */
  #reading = 0

  constructor(task: SelectTask) {
    this.#task = task
    this.#filter = new ColumnFilter(task.filters, task.hidden)
    this.#aggregation = typeof task.fold === 'object' ? new Aggregation(task.fold) : null
  }

  *run(): Selecting {
    const { segments, span } = this.#task
    const readers = [...this.#filter.leaves, ...(this.#aggregation?.readers ?? [])]
    const tests = new ColumnTests(readers, this.#filter.levels)
    const heads = yield segments.map(({ from }) => [from, HEAD_PART])
    const views = segments.map(
      (extent, place) => new SegmentView(extent, decodeHead(heads[place]!)!, tests, this.#frames),
    )
    // It must not end the task, because the next one would parse the same heads.
    const headWork = views.reduce((sum, { head }) => sum + head.directory.columns * WORK.column, 0)
    const needs = this.#filter.leaves.flatMap(({ need }) => (need ? [need] : []))
    yield* load(new Map(views.map((view) => [view, view.partitions(needs)])))
    const left = views.filter((view) => this.#filter.mayMatchIn(view))
    yield* load(new Map(left.map((view) => [view, view.partitions()])))
    const stoppedAt = yield* this.#evaluateAll(left)
    return {
      reached: Math.min(Math.max(stoppedAt ?? endOf(span, span), span.from), span.to),
      work: headWork + this.#work + this.#frames.bytes,
      toRead: new Float64Array(span.descending ? this.#toRead.reverse() : this.#toRead),
      masks: this.#masks,
      counted: this.#aggregation?.groups.toJSON(),
    }
  }

  /** Returns the last position that is done, if it ends early. */
  *#evaluateAll(views: SegmentView[]): Selecting<number | null> {
    const filter = this.#filter
    const aggregation = this.#aggregation
    while (views.length > 0) {
      const wanted = new Map<SegmentView, Set<number>>()
      for (let bytes = 0; views.length > 0 && bytes < READ_BYTES;) {
        const view = views.shift()!
        const pages = filter.pagesOf(view)
        if (pages === null) continue
        for (const reader of aggregation?.readers ?? []) pages.push(...view.candidatesOf(reader))
        const times = filter.needsTimes(view) || aggregation?.needsTimes(view) ? [TIMES_PART] : []
        wanted.set(view, new Set([...times, ...pages.map(({ part }) => part)]))
        bytes += pages.reduce((sum, { sizes }) => sum + sizes.storedBytes, times.length * view.rows)
      }
      yield* load(wanted)
      for (const view of wanted.keys()) {
        const stoppedAt = this.#evaluate(view)
        view.release()
        this.#work += view.work
        if (stoppedAt !== null) return stoppedAt
      }
    }
    return null
  }

  #evaluate(view: SegmentView): number | null {
    const { max, span } = this.#task
    const work = this.#filter.workOf(view) + (this.#aggregation?.workOf(view) ?? 0)
    const rows = Math.ceil(view.rows / Math.max(1, work / (max.work * SLICE_SHARE)))
    view.isSliced = rows < view.rows
    for (const slice of slicesOf(view, span, rows)) {
      const stoppedAt = this.#evaluateSlice(view, slice)
      view.work += view.rows * this.#filter.leaves.length * WORK.row
      if (stoppedAt !== null) return stoppedAt
      const isFull = (this.#aggregation?.groups.buckets ?? 0) > BUCKETS_MAX
      if (isFull || this.#work + view.work + this.#frames.bytes >= max.work)
        return endOf(slice, span)
    }
    return null
  }

  #evaluateSlice(view: SegmentView, slice: Extent): number | null {
    const mask = this.#filter.maskOf(view, slice)
    if (isEmpty(mask)) return null
    const count = this.#aggregation?.prepare(view, mask)
    const stoppedAt = this.#chooseReads(view, mask)
    count?.()
    if (this.#task.fold === 'masks')
      this.#masks.push({ from: view.from, mask: mask.slice(), count: countYes(mask) })
    return stoppedAt
  }

  /** If there is too much to read, it clears the rest of the mask, and returns the last position before that. */
  #chooseReads({ from, rows, head }: SegmentView, mask: Mask): number | null {
    const { fold, max, span } = this.#task
    if (fold !== undefined && !has(mask, UNSURE)) return null
    const shareOfEvent = Math.max(1 / max.events, head.bytes / rows / max.bytes)
    for (let done = 0, last = -1; done < rows; done++) {
      const row = span.descending ? rows - 1 - done : done
      if (mask[row] === NO || (mask[row] === YES && fold !== undefined)) continue
      this.#toRead.push(from + row)
      this.#reading += (last === -1 ? 1 : Math.min(done - last, NEIGHBOURS)) * shareOfEvent
      last = done
      if (this.#reading < 1) continue
      mask.fill(NO, span.descending ? 0 : row + 1, span.descending ? row : rows)
      return from + row
    }
    return null
  }
}

/** The last position of an extent in the order of a scan. */
export const endOf = ({ from, to }: Extent, { descending }: Span): number =>
  descending ? from : to

/** The positions that are in both, in the order of the scan. */
function* slicesOf(segment: Extent, span: Span, rows: number): Generator<Extent> {
  const from = Math.max(segment.from, span.from)
  const to = Math.min(segment.to, span.to)
  for (let done = 0; from + done <= to; done += rows) {
    yield span.descending
      ? { from: Math.max(from, to - done - rows + 1), to: to - done }
      : { from: from + done, to: Math.min(to, from + done + rows - 1) }
  }
}

function* load(wanted: ReadonlyMap<SegmentView, ReadonlySet<number>>): Selecting<void> {
  const all = [...wanted].flatMap(([view, parts]) =>
    [...parts].filter((part) => !view.parts.has(part)).map((part) => ({ view, part })),
  )
  if (all.length === 0) return
  const found = yield all.map(({ view, part }) => [view.from, part])
  for (const [place, { view, part }] of all.entries()) view.parts.set(part, found[place]!)
}
