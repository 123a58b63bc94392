// The part of a scan that works on events. It also keeps the budget of the step.

import type { EventGroup, EventGroups, Span } from '../formats/event-groups.ts'
import { isGap } from '../formats/gaps.ts'
import { EventFilter } from '../search/event-filter.ts'
import type { ScanQuery, Visitor } from './types.ts'

/** What one step reads, the part of one group that it takes, and what it tests without a pause. All are divided by the passes over a payload. */
const STEP_BYTES = 8 * 1024 * 1024
const PART_BYTES = 2 * 1024 * 1024
const SLICE_BYTES = 512 * 1024
/** Each part reads its whole group again. */
const PARTS_MAX = 6
const READ_BYTES = { least: 16 * 1024, most: 512 * 1024, perEvent: 128 }
/** Single publishes make tiny groups, of which a thousand would delay the next publish by 10 ms. */
const GROUPS_AT_ONCE = 64
/** For a full page: only so short a look ahead is worth learning that it is the last one. */
const LOOK_BYTES = 64 * 1024
/** For a shorter distance, a new read costs more than to go on. */
const JUMP_POSITIONS = 512

/** Ascending. */
type Positions = ArrayLike<number>

interface Rows extends Span {
  /** By default, all positions of the span. */
  readonly only?: Positions
  /** False if the budget must not end the scan among them. */
  readonly mayEnd?: boolean
}

interface Match {
  readonly position: number
  readonly start: number
}

export class RowScan {
  readonly filter: EventFilter
  eventsLeft: number
  bytesLeft: number
  readonly #groups: EventGroups
  readonly #query: ScanQuery
  readonly #visitor: Visitor
  readonly #partBytes: number
  readonly #sliceBytes: number

  constructor(groups: EventGroups, query: ScanQuery, visitor: Visitor) {
    this.#groups = groups
    this.#query = query
    this.filter = new EventFilter(query)
    this.#visitor = visitor
    this.eventsLeft = query.scanMax ?? Number.POSITIVE_INFINITY
    const passes = Math.max(1, this.filter.passes)
    const share = Number.isFinite(this.eventsLeft) ? 1 / passes : Infinity
    this.bytesLeft = STEP_BYTES * share
    this.#partBytes = PART_BYTES * share
    this.#sliceBytes = SLICE_BYTES / passes
  }

  get isOver(): boolean {
    return this.eventsLeft <= 0 || this.bytesLeft <= 0
  }

  /** Like run(), for some positions of the span. */
  async at(only: Positions, span: Span, { mayEnd = true } = {}): Promise<number | null> {
    const parts: Rows[] = []
    for (let first = 0, last = 0; first < only.length; first = ++last) {
      while (only[last + 1]! - only[last]! <= JUMP_POSITIONS) last++
      const [from, to] = [Math.max(only[first]!, span.from), Math.min(only[last]!, span.to)]
      if (from <= to) parts.push({ ...span, from, to, only, mayEnd })
    }
    for (const part of span.descending ? parts.reverse() : parts) {
      const stoppedAt = await this.run(part)
      if (stoppedAt !== null) return stoppedAt
    }
    return null
  }

  /** Returns the position at which the step ends, or null if it may go on behind this span. */
  async run(span: Rows): Promise<number | null> {
    const { topic, isSelective } = this.filter
    const { limit = Infinity, turns, isGone } = this.#query
    const left = span.mayEnd === false ? Infinity : this.eventsLeft
    const expected = Math.min(left, span.to - span.from + 1, isSelective ? Infinity : limit)
    const wanted = Math.max(READ_BYTES.least, expected * READ_BYTES.perEvent)
    const groups =
      topic === null
        ? this.#groups.all({
            ...span,
            readBytes: Math.min(READ_BYTES.most, wanted),
            groupsAtOnce: isSelective && turns ? GROUPS_AT_ONCE : undefined,
            prefetch: wanted >= READ_BYTES.most,
          })
        : this.#groups.ofTopic(topic, span, expected)
    for await (const group of groups) {
      const isLong = group.cursor.bytes.length > Math.min(READ_BYTES.least, this.#sliceBytes)
      const work = this.#scanGroup(group, span)
      let step: IteratorResult<void, number | null>
      do step = isLong && turns !== undefined ? await turns.run(() => work.next()) : work.next()
      while (!step.done && !isGone?.())
      if (!step.done || isGone?.()) return span.descending ? span.from : span.to
      if (step.value === null) continue
      this.bytesLeft = 0
      return step.value
    }
    return null
  }

  /** Yields where other work may come in between. */
  *#scanGroup(group: EventGroup, rows: Rows): Generator<void, number | null> {
    const { from, to, descending, only, mayEnd = true } = rows
    const { firstPosition, cursor } = group
    let [low, high] = [
      Math.max(from, firstPosition),
      Math.min(to, firstPosition + cursor.count - 1),
    ]
    const eventBytes = cursor.bytes.length / cursor.count
    let isCut = false
    if (isGap(cursor)) this.eventsLeft -= 1
    else {
      const partBytes = Math.max(this.#partBytes, cursor.bytes.length / PARTS_MAX)
      const allowed = mayEnd
        ? Math.min(this.eventsLeft, Math.ceil(partBytes / eventBytes))
        : Infinity
      isCut = allowed <= high - low
      if (descending) low = Math.max(low, high - allowed + 1)
      else high = Math.min(high, low + allowed - 1)
      this.eventsLeft -= high - low + 1
      const found = yield* this.#matchesIn(group, low, high, only)
      if (descending) found.reverse()
      let visitedBytes = 0
      for (const { position, start } of found) {
        cursor.goTo(position - firstPosition, start)
        const wish = this.#visitor.event(cursor, position)
        if (wish === 'stop') return position
        if (wish === 'end soon' && Number.isFinite(this.eventsLeft))
          this.bytesLeft = Math.min(this.bytesLeft, LOOK_BYTES)
        visitedBytes += cursor.end - start
        if (visitedBytes < SLICE_BYTES) continue
        visitedBytes = 0
        yield
      }
    }
    this.bytesLeft -= cursor.bytes.length
    if (!mayEnd || !(isCut || this.isOver)) return null
    return descending ? low : high
  }

  /** Tests the events slice by slice. An event that is larger than a slice takes several. */
  *#matchesIn(
    { firstPosition, cursor }: EventGroup,
    low: number,
    high: number,
    only: Positions | undefined,
  ): Generator<void, Match[]> {
    const [filter, { bytes }] = [this.filter, cursor]
    const found: Match[] = []
    let [sliceEnd, mayMatch, due] = [0, true, only ? placeOf(low, only) : 0]
    while (cursor.next()) {
      const { start, end } = cursor
      const position = firstPosition + cursor.seen - 1
      if (position < low) continue
      if (position > high) break
      while (only !== undefined && only[due]! < position) due++
      if (only !== undefined && only[due] !== position) continue
      const isLarge = end - start > this.#sliceBytes
      if (end > sliceEnd) {
        if (sliceEnd > 0) yield
        sliceEnd = Math.max(end, Math.floor(start + this.#sliceBytes))
        filter.begin(bytes.subarray(0, sliceEnd), start)
        mayMatch = isLarge || filter.anyMayMatch()
        if (!mayMatch && sliceEnd >= bytes.length) break
      }
      if (!mayMatch) continue
      const matches = isLarge
        ? yield* filter.matchesInSteps(cursor, position)
        : filter.matches(cursor, position)
      if (matches) found.push({ position, start })
    }
    return found
  }
}

/** Of the first one that is not less. */
function placeOf(position: number, positions: Positions): number {
  let [low, high] = [0, positions.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (positions[middle]! < position) low = middle + 1
    else high = middle
  }
  return low
}
