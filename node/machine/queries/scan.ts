// One bounded step of a search: skips the blocks that cannot match, and visits the matches in the others.

import type { EventCursor } from '../formats/command.ts'
import type { EventGroup, EventGroups, Span } from '../formats/event-groups.ts'
import { isGap } from '../formats/gaps.ts'
import { EventFilter } from '../search/event-filter.ts'
import type { Narrowed, Summaries } from '../search/summaries.ts'
import type { PageQuery } from './types.ts'

/** What one step reads, the part of one group that it takes, and what it tests without a pause. All are divided by the passes over a payload. */
const STEP_BYTES = 8 * 1024 * 1024
const PART_BYTES = 2 * 1024 * 1024
const SLICE_BYTES = 512 * 1024
/** Each part reads its whole group again. */
const PARTS_MAX = 6
const READ_BYTES = { least: 16 * 1024, most: 512 * 1024, perEvent: 128 }
/** Common matches fill a page in the first blocks, so the look ahead begins narrow. */
const WIDTH = { first: 8, most: 512, growth: 4, bytesPerBlock: 2_048 }
/** One call of narrow() counts as so many bytes, even if it has read none. */
const LOOK_BYTES = 64 * 1024
/** Of a summary, only a few bits are tested. */
const SUMMARY_WEIGHT = 0.25

/** Returns false to end the scan. */
export type Visit = (cursor: EventCursor, position: number) => boolean

interface Match {
  readonly position: number
  readonly start: number
}

export class Scan {
  readonly #groups: EventGroups
  readonly #summaries: Summaries
  readonly #query: PageQuery
  readonly #filter: EventFilter
  readonly #visit: Visit
  readonly #partBytes: number
  readonly #sliceBytes: number
  #eventsLeft: number
  #bytesLeft: number

  constructor(groups: EventGroups, summaries: Summaries, query: PageQuery, visit: Visit) {
    this.#groups = groups
    this.#summaries = summaries
    this.#query = query
    this.#filter = new EventFilter(query)
    this.#visit = visit
    this.#eventsLeft = query.scanMax ?? Number.POSITIVE_INFINITY
    const share = Number.isFinite(this.#eventsLeft)
      ? 1 / Math.max(1, this.#filter.passes)
      : Infinity
    this.#bytesLeft = STEP_BYTES * share
    this.#partBytes = PART_BYTES * share
    this.#sliceBytes = SLICE_BYTES / Math.max(1, this.#filter.passes)
  }

  /** For a full page: only a short look ahead is worth learning that it is the last one. */
  endSoon(): void {
    if (Number.isFinite(this.#eventsLeft)) this.#bytesLeft = Math.min(this.#bytesLeft, LOOK_BYTES)
  }

  /** Returns the last position that it has covered or visited. */
  async run(span: Span): Promise<number> {
    const { probe } = this.#filter
    const { descending } = span
    const end = descending ? span.from : span.to
    if (probe === null || span.from >= span.to) return (await this.#scan(span)) ?? end
    const look = (rest: Span, blocks: number): Promise<Narrowed> =>
      this.#summaries.narrow(probe, rest, { blocks, bytes: blocks * WIDTH.bytesPerBlock })
    for (let blocks = WIDTH.first, looking = look(span, blocks); ; ) {
      const { spans, reached, bytes } = await looking
      const rest = descending ? { ...span, to: reached - 1 } : { ...span, from: reached + 1 }
      blocks = Math.min(blocks * WIDTH.growth, WIDTH.most)
      // Where matches are rare, the next summaries are read while these blocks are scanned.
      const ahead = blocks === WIDTH.most && reached !== end ? look(rest, blocks) : null
      ahead?.catch(() => {}) // The next round throws it.
      for (const candidate of spans) {
        const stoppedAt = await this.#scan(candidate)
        if (stoppedAt !== null) return stoppedAt
      }
      this.#bytesLeft -= Math.max(bytes * SUMMARY_WEIGHT, LOOK_BYTES)
      if (reached === end || this.#bytesLeft <= 0) return reached
      looking = ahead ?? look(rest, blocks)
    }
  }

  /** Returns the position at which the scan ends, or null if it may go on behind this span. */
  async #scan(span: Span): Promise<number | null> {
    const { topic, probe, passes } = this.#filter
    const { limit, turns } = this.#query
    const expected = Math.min(this.#eventsLeft, probe === null && passes === 0 ? limit : Infinity)
    const wanted = Math.max(READ_BYTES.least, expected * READ_BYTES.perEvent)
    const groups =
      topic === null
        ? this.#groups.all({
            ...span,
            readBytes: Math.min(READ_BYTES.most, wanted),
            prefetch: wanted >= READ_BYTES.most,
          })
        : this.#groups.ofTopic(topic, span, expected)
    for await (const group of groups) {
      const isLong = group.cursor.bytes.length > Math.min(READ_BYTES.least, this.#sliceBytes)
      const work = this.#scanGroup(group, span)
      let step: IteratorResult<void, number | null>
      do step = isLong && turns !== undefined ? await turns.run(() => work.next()) : work.next()
      while (!step.done)
      if (step.value !== null) return step.value
    }
    return null
  }

  /** Yields where other work may come in between. */
  *#scanGroup(group: EventGroup, { from, to, descending }: Span): Generator<void, number | null> {
    const { firstPosition, cursor } = group
    let [low, high] = [
      Math.max(from, firstPosition),
      Math.min(to, firstPosition + cursor.count - 1),
    ]
    const eventBytes = cursor.bytes.length / cursor.count
    let isCut = false
    if (isGap(cursor)) this.#eventsLeft -= 1
    else {
      const partBytes = Math.max(this.#partBytes, cursor.bytes.length / PARTS_MAX)
      const allowed = Math.min(this.#eventsLeft, Math.ceil(partBytes / eventBytes))
      isCut = allowed <= high - low
      if (descending) low = Math.max(low, high - allowed + 1)
      else high = Math.min(high, low + allowed - 1)
      this.#eventsLeft -= high - low + 1
      const found = yield* this.#matchesIn(group, low, high)
      if (descending) found.reverse()
      let visitedBytes = 0
      for (const { position, start } of found) {
        cursor.goTo(position - firstPosition, start)
        if (!this.#visit(cursor, position)) return position
        visitedBytes += cursor.end - start
        if (visitedBytes < SLICE_BYTES) continue
        visitedBytes = 0
        yield
      }
    }
    this.#bytesLeft -= cursor.bytes.length
    if (!isCut && this.#eventsLeft > 0 && this.#bytesLeft > 0) return null
    return descending ? low : high
  }

  /** Tests the events slice by slice. An event that is larger than a slice takes several. */
  *#matchesIn(
    { firstPosition, cursor }: EventGroup,
    low: number,
    high: number,
  ): Generator<void, Match[]> {
    const [filter, { bytes }] = [this.#filter, cursor]
    const found: Match[] = []
    let [sliceEnd, mayMatch] = [0, true]
    while (cursor.next()) {
      const { start, end } = cursor
      const position = firstPosition + cursor.seen - 1
      if (position < low) continue
      if (position > high) break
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
