// Receives the events of a snapshot from another node. If their checksum is wrong, this node
// empties its database and begins again.

import type { Index } from '../../../raft/core/types.ts'
import { ForeignStoreError } from '../../leveldb/store-errors.ts'
import { EMPTY_SUM, sameDigest, sumOf } from '../digest-sum.ts'
import { type EventCursor, MalformedCommandError } from '../formats/command.ts'
import { FORM_OF_STRIPPED } from '../formats/entry.ts'
import { EventGroups } from '../formats/event-groups.ts'
import { isGap, mayBeginGap, shareOf, withoutFirst } from '../formats/gaps.ts'
import { decodeTotals, type Totals } from '../formats/totals.ts'
import type { KeyFilter } from '../ids/key-filter.ts'
import type { Packs } from '../packs/packs.ts'
import type { StateOptions } from '../state-options.ts'
import type { Decision } from './decide.ts'
import { EventWriter, type Mark } from './event-writer.ts'
import { leadsTo, type ResumePoint } from './resume-point.ts'
import { chunkAfter, chunkValues } from './snapshot-chunk.ts'

export class Install {
  readonly #writer: EventWriter
  #target: Totals
  #broken = false
  /** A gap has overtaken the last events that arrived, or some deleted events will never be counted. */
  #obstacle: 'gap' | 'counts' | null = null
  #mayHaveTwoSenders: boolean
  #point: ResumePoint
  readonly #packs: Packs
  readonly #groups: EventGroups

  constructor(
    packs: Packs,
    filter: KeyFilter,
    point: ResumePoint,
    state: Uint8Array,
    { runIdsMin }: StateOptions,
  ) {
    const { store } = packs
    const from = point.reached.totals
    this.#packs = packs
    this.#writer = new EventWriter(packs, filter, from, { recentIdsBytes: 0, runIdsMin })
    this.#target = decodeTotals(state)
    this.#point = point
    this.#mayHaveTwoSenders = from.position > point.start
    this.#groups = new EventGroups(store)
    const hasTooManyEvents = from.position > this.#target.position
    this.#broken = hasTooManyEvents
  }

  get position(): number {
    return this.#broken ? this.#target.position : this.#writer.totals.position
  }

  get complete(): boolean {
    return this.position === this.#target.position
  }

  /** What is written, and still of use. */
  get point(): ResumePoint | null {
    if (this.#broken || this.#obstacle === 'counts') return null
    return this.#obstacle === 'gap' ? { ...this.#point, reached: this.#point.safe } : this.#point
  }

  /** False if this other snapshot cannot continue all that has arrived. */
  retarget(state: Uint8Array, index: Index, isSameSender: boolean): boolean {
    const target = decodeTotals(state)
    if (this.#broken || this.#obstacle !== null) return false
    if (!leadsTo(this.#point, index, target.position)) return false
    this.#mayHaveTwoSenders ||= !isSameSender
    this.#target = target
    return true
  }

  /** `index`: of the offer that the chunk belongs to. */
  async add(chunk: Uint8Array, index: Index, mark: Mark, mayPack: boolean): Promise<void> {
    if (this.complete || chunkAfter(chunk) > this.position) return
    try {
      const values = await this.#dueIn(chunk)
      if (values === 'late') return
      this.#broken = values.length === 0
      for (const part of byBlock(this.position + 1, values))
        await this.#write(part, index, mark, mayPack)
    } catch (error) {
      if (!(error instanceof MalformedCommandError || error instanceof ForeignStoreError))
        throw error
      this.#broken = true
    }
  }

  /** True if the whole snapshot has arrived, and its checksum is correct. */
  agrees(): boolean {
    const { position, digest } = this.#writer.totals
    const { position: due, digest: promised } = this.#target
    return !this.#broken && position === due && sameDigest(digest, promised)
  }

  /** Empty if the chunk does not fit the events of this node. */
  async #dueIn(chunk: Uint8Array): Promise<readonly EventCursor[] | 'late'> {
    const [after, all] = [chunkAfter(chunk), chunkValues(chunk)]
    const due = after === this.position ? all : await this.#fromMiddle(after + 1, all)
    return due === 'late' ? due : this.#upToTarget(due ?? [])
  }

  async #write(
    values: readonly EventCursor[],
    index: Index,
    mark: Mark,
    mayPack: boolean,
  ): Promise<void> {
    const decision = await this.#writer.prepare(values)
    const point = takeAll(decision, values, this.#point, index)
    // The tombstone that counts the deleted events of a topic is missing at a sender that has purged less.
    const isLast = decision.totals.position === this.#target.position
    if (isLast && point.reached.uncounted > 0 && this.#mayHaveTwoSenders) {
      this.#obstacle = 'counts'
      return
    }
    // Also a small chunk: the disk may have no room for plain groups.
    if (mayPack) await this.#packs.packNew([decision])
    this.#writer.advance(decision, mark)
    await this.#writer.stored()
    // The purge may change them before the next chunk.
    this.#writer.forgetRecentIds()
    this.#point = point
  }

  /**
   * The sender has put one gap in the place of many events, and this node has the first of them. So it
   * takes only the rest of the gap. Null if it cannot do that.
   */
  async #fromMiddle(first: number, values: readonly EventCursor[]) {
    const [cursor, ...others] = values
    const known = this.position + 1 - first
    if (cursor === undefined || !isGap(cursor) || cursor.count <= known) return 'late'
    if (this.position > this.#point.start) {
      // Nobody has checked yet what has arrived since the start, so the sum could hide damage.
      this.#obstacle = 'gap'
      return 'late'
    }
    let share = EMPTY_SUM
    const span = { from: first, to: this.position, descending: false }
    for await (const group of this.#groups.all(span)) {
      if (group.firstPosition < first) return null
      share = sumOf(share, shareOf(group))
    }
    return [withoutFirst({ firstPosition: first, cursor }, known, share), ...others]
  }

  #upToTarget(values: readonly EventCursor[]): readonly EventCursor[] {
    let position = this.position
    const beyond = values.findIndex(({ count }) => {
      if (position >= this.#target.position) return true
      position += count
      return false
    })
    return beyond === -1 ? values : values.slice(0, beyond)
  }
}

/** A transfer can go back to where a gap may begin. That must undo whole writes, as the filter's journal has them. */
function byBlock(first: number, values: readonly EventCursor[]): EventCursor[][] {
  const parts: EventCursor[][] = []
  let [position, previous] = [first, first]
  for (const value of values) {
    if (parts.length === 0 || mayBeginGap(position, previous)) parts.push([])
    parts.at(-1)!.push(value)
    previous = position
    position += value.count
  }
  return parts
}

/** Returns the point after the values. Each event has one topic, so the counts must grow as the position does. */
function takeAll(
  decision: Decision,
  values: readonly EventCursor[],
  before: ResumePoint,
  index: Index,
): ResumePoint {
  const shortfall = (): number =>
    decision.topicCounts.reduce((rest, { events }) => rest - events, decision.totals.position)
  const { start, reached, safe, neededIndex } = before
  const offset = reached.uncounted - shortfall()
  for (const _ of values) decision.take()
  return {
    start,
    reached: { totals: decision.totals, uncounted: offset + shortfall() },
    safe: mayBeginGap(reached.totals.position + 1, safe.totals.position + 1) ? reached : safe,
    neededIndex: values.some(({ bytes }) => bytes[0] === FORM_OF_STRIPPED) ? index : neededIndex,
  }
}
