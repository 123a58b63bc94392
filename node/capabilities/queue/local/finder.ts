// Finds the next events for a group of workers, before the workers ask for them.
//
// It merges two sequences by the time at which an event became available: plain events in the order of
// their positions, and deferred ones in that of their `run_at`.

import {
  comparePlaces,
  laterPlace,
  SCHEDULE_START,
} from '../../../machine/formats/schedule-keys.ts'
import type { FewAtATime } from '../../../util/few-at-a-time.ts'
import { type EventReader, type RenderEvent, receivedAtMsOf } from '../../events/index.ts'
import type { GroupRecord } from '../replicated/bundle.ts'
import { keyingOf } from '../replicated/keys.ts'
import type { Match, Point, Stock } from '../replicated/ops.ts'
import { isPassed, pointAfter } from '../replicated/stock.ts'
import { DueEvents, type DueSource, matchOf } from './due-events.ts'
import { paddingOf } from './padding.ts'

const FOUND_IN_MEMORY_MAX = 4_000
const PAGE_MATCHES_MAX = 2_000
const PAGE_SCAN_MAX = 20_000
const READ_AHEAD_MATCHES_MIN = 200
const START: Point = { frontier: 0, cursor: SCHEDULE_START }

export type OnFound = (...found: Parameters<RenderEvent>) => void

export interface FinderOptions {
  readonly events: DueSource & Pick<EventReader, 'page'>
  /** Shared by all groups, because each read holds some events in memory. */
  readonly reads: FewAtATime
  readonly onFound: OnFound
  /** A position up to which all events of the topic after this one are deferred. */
  readonly skipDeferred: (topic: string, after: number) => Promise<number>
}

interface Plain {
  readonly match: Match
  readonly receivedAtMs: number
}

export class Finder {
  readonly #options: FinderOptions
  #record: GroupRecord
  #dueEvents: DueEvents
  /** All events from the group's point up to `#mergedTo`. */
  #found: Match[] = []
  #mergedTo = START
  /** Read up to `#readTo`. One of them waits until the other shows what comes first. */
  #unmerged: { plain: Plain[]; due: Match[] } = { plain: [], due: [] }
  #readTo = START
  #proposedCount = 0
  #isReading = false
  #mayHaveMore = true
  #isInBacklog = false

  constructor(record: GroupRecord, options: FinderOptions) {
    this.#record = record
    this.#options = options
    this.#dueEvents = new DueEvents(record, options.events)
  }

  get isReading(): boolean {
    return this.#isReading
  }

  get isInBacklog(): boolean {
    return this.#isInBacklog
  }

  get mayFind(): boolean {
    return (
      (this.#mayHaveMore || this.#dueEvents.mayFind) && this.#found.length < FOUND_IN_MEMORY_MAX
    )
  }

  /** In a backlog, the next page is read while workers wait for a commit, and not when they have run dry. */
  shouldReadAhead(point: Point): boolean {
    return this.#isInBacklog && !this.#isReading && this.countAfter(point) < PAGE_MATCHES_MAX
  }

  noteNewEvents(firstRunAtMs = 0): void {
    this.#mayHaveMore = true
    this.#dueEvents.expect(firstRunAtMs)
  }

  countAfter(point: Point): number {
    let passed = 0
    while (passed < this.#found.length && isPassed(this.#found[passed]!, point)) passed += 1
    if (passed > 0) this.#found.splice(0, passed)
    this.#proposedCount = Math.max(0, this.#proposedCount - passed)
    return this.#found.length
  }

  countCheckedWithoutMatch(point: Point): number {
    return this.countAfter(point) === 0 ? this.#mergedTo.frontier - point.frontier : 0
  }

  stock(group: number, point: Point, wanted: number, extra: number): Stock | null {
    const count = this.countAfter(point)
    const proposed = this.#proposedCount
    const matches = this.#found.slice(proposed, wanted > proposed ? wanted + extra : proposed)
    if (matches.length === 0 && this.countCheckedWithoutMatch(point) <= 0) return null
    const after = pointAfterAll(this.#found.slice(0, proposed), point)
    this.#proposedCount += matches.length
    const to = this.#proposedCount === count ? this.#mergedTo : pointAfterAll(matches, after)
    const order = keyingOf(this.#record)
    const op: Stock = {
      type: 'stock',
      group,
      after: after.frontier,
      to: to.frontier,
      matches,
      order,
    }
    // Also without a deferred match: an op that overtakes its predecessor must change no order.
    const hasCursor = comparePlaces(to.cursor, SCHEDULE_START) > 0
    return hasCursor ? { ...op, cursors: [after.cursor, to.cursor] } : op
  }

  /** Call this when the store is given up: what was found there may have had wrong positions. */
  startOver(): void {
    this.#found = []
    this.#unmerged = { plain: [], due: [] }
    this.#mergedTo = START
    this.#readTo = START
    this.#proposedCount = 0
    this.noteNewEvents()
  }

  /** What was found under another order has the wrong keys. */
  followOrder(record: GroupRecord): void {
    if (keyingOf(record) === keyingOf(this.#record)) return
    this.#record = record
    this.#dueEvents = new DueEvents(record, this.#options.events)
    this.startOver()
  }

  proposeAgain(): void {
    this.#proposedCount = 0
  }

  async read(point: Point): Promise<void> {
    this.#isReading = true
    this.#mayHaveMore = false
    this.#isInBacklog = false
    try {
      await this.#options.reads.run(() => this.#readAndMerge(point))
    } catch (error) {
      this.noteNewEvents()
      throw error
    } finally {
      this.#isReading = false
    }
  }

  async #readAndMerge(point: Point): Promise<void> {
    const unmerged = this.#unmerged
    let plain = unmerged.plain.filter(({ match }) => !isPassed(match, point))
    let due = unmerged.due.filter((match) => !isPassed(match, point))
    let frontier = Math.max(this.#readTo.frontier, point.frontier)
    let cursor = laterPlace(this.#readTo.cursor, point.cursor)
    // Due events first, so that a read of the others to their end has passed all their positions.
    if (due.length === 0 && this.#dueEvents.mayFind) {
      const page = await this.#dueEvents.read(cursor)
      due = page.matches
      if (due.length >= READ_AHEAD_MATCHES_MIN) await this.#readAhead(due)
      cursor = laterPlace(cursor, page.reached)
    }
    let hasAllPlain = false
    if (plain.length === 0) {
      const page = await this.#readPlain(frontier)
      plain = page.plain
      frontier = page.reached
      hasAllPlain = page.isAll
    }
    const hasStartedOver = this.#unmerged !== unmerged
    if (hasStartedOver) return
    this.#readTo = { frontier, cursor }
    this.#merge(plain, due, hasAllPlain)
    this.#isInBacklog = !hasAllPlain || this.#unmerged.plain.length > 0 || this.#dueEvents.mayFind
    this.#mayHaveMore ||= this.#isInBacklog
  }

  /** Due events are scattered over the store. Read in its order, many share a group or a pack. */
  async #readAhead(due: readonly Match[]): Promise<void> {
    const { events, onFound } = this.#options
    const ascending = due.map(([position]) => position).sort((one, other) => one - other)
    await events.at(ascending, (event, position) => {
      onFound(event, position)
      return paddingOf(event.size)
    })
  }

  async #readPlain(after: number): Promise<{ plain: Plain[]; reached: number; isAll: boolean }> {
    const { events, onFound, skipDeferred } = this.#options
    const { topic } = this.#record
    const keying = keyingOf(this.#record)
    const plain: Plain[] = []
    const render: RenderEvent = (event, position) => {
      if (event.isDeferred) return paddingOf(event.size)
      onFound(event, position)
      plain.push({
        match: matchOf(event, position, keying),
        receivedAtMs: receivedAtMsOf(event.bytes),
      })
      return paddingOf(event.size)
    }
    const page = await events.page({
      topic,
      order: 'asc',
      render,
      after,
      limit: PAGE_MATCHES_MAX,
      scanMax: PAGE_SCAN_MAX,
    })
    // The event that has made the page too large is left to the next one.
    if (plain.length > 0 && plain.at(-1)!.match[0] > page.reached) plain.pop()
    const areAllDeferred = plain.length === 0 && page.events.length === PAGE_MATCHES_MAX
    const reached = areAllDeferred ? await skipDeferred(topic, page.reached) : page.reached
    return { plain, reached, isAll: page.next === null }
  }

  #merge(plain: readonly Plain[], due: readonly Match[], hasAllPlain: boolean): void {
    let plainCount = 0
    let dueCount = 0
    const frontier = (): number => (plain[plainCount]?.match[0] ?? this.#readTo.frontier + 1) - 1
    for (const [position, key = null, runAtMs = 0] of due) {
      const comesBefore = ({ match, receivedAtMs }: Plain): boolean =>
        match[0] < position || receivedAtMs < runAtMs
      while (plainCount < plain.length && comesBefore(plain[plainCount]!))
        this.#found.push(plain[plainCount++]!.match)
      if (plainCount === plain.length && !hasAllPlain) break
      this.#found.push([position, key, runAtMs, frontier()])
      dueCount += 1
    }
    // A page without a match may be followed by millions of keys of other topics, which must hold nothing up.
    const awaitsDue = due.length > 0 && this.#dueEvents.mayFind
    while (plainCount < plain.length && !awaitsDue) this.#found.push(plain[plainCount++]!.match)
    this.#unmerged = { plain: plain.slice(plainCount), due: due.slice(dueCount) }
    const { cursor } =
      dueCount === due.length ? this.#readTo : pointAfterAll(due.slice(0, dueCount), this.#mergedTo)
    this.#mergedTo = { frontier: frontier(), cursor }
  }
}

const pointAfterAll = (matches: readonly Match[], start: Point): Point =>
  matches.reduce((point, match) => pointAfter(match, point), start)
