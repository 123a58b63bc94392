// Receives the events of a snapshot from another node. If their checksum is wrong, this node
// empties its database and begins again.

import { ForeignStoreError } from '../../leveldb/store-errors.ts'
import { EMPTY_SUM, sameDigest, sumOf } from '../digest-sum.ts'
import type { KeyFilter } from '../ids/key-filter.ts'
import type { Packs } from '../packs/packs.ts'
import type { StateOptions } from '../state-options.ts'
import { type EventCursor, MalformedCommandError } from './command.ts'
import type { Decision } from './decide.ts'
import { EventGroups } from './event-groups.ts'
import { EventWriter, type Mark } from './event-writer.ts'
import { isGap, shareOf, withoutFirst } from './gaps.ts'
import { chunkAfter, chunkValues } from './snapshot-chunk.ts'
import { decodeTotals, type Totals } from './totals.ts'

export class Install {
  readonly #writer: EventWriter
  #target: Totals
  #broken = false
  #isOutdated = false
  #hasGaps = false
  readonly #packs: Packs
  readonly #start: number
  readonly #groups: EventGroups

  constructor(
    packs: Packs,
    filter: KeyFilter,
    from: Totals,
    state: Uint8Array,
    { runIdsMin }: StateOptions,
  ) {
    const { store } = packs
    this.#packs = packs
    this.#writer = new EventWriter(packs, filter, from, { recentIdsBytes: 0, runIdsMin })
    this.#target = decodeTotals(state)
    this.#start = from.position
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

  /** False if what has arrived is of no use for this other snapshot. */
  retarget(state: Uint8Array, isSameSender: boolean): boolean {
    // A later event says how many events of its topic are deleted, but only at a node that has deleted them.
    if (this.#hasGaps && !isSameSender) return false
    const target = decodeTotals(state)
    if (this.#broken || this.#isOutdated || target.position < this.position) return false
    this.#target = target
    return true
  }

  async add(chunk: Uint8Array, mark: Mark, mayPack: boolean): Promise<void> {
    if (this.complete || chunkAfter(chunk) > this.position) return
    const decision = await this.#decide(chunk)
    if (decision === null) this.#broken = true
    else if (decision !== 'late') {
      if (mayPack) await this.#packs.packNew(decision)
      this.#writer.advance(decision, mark)
    }
    await this.#writer.stored()
    // The purge may change them before the next chunk.
    this.#writer.forgetRecentIds()
  }

  /** True if the whole snapshot has arrived, and its checksum is correct. */
  agrees(): boolean {
    const { position, digest } = this.#writer.totals
    const { position: due, digest: promised } = this.#target
    return !this.#broken && position === due && sameDigest(digest, promised)
  }

  async #decide(chunk: Uint8Array): Promise<Decision | 'late' | null> {
    try {
      const after = chunkAfter(chunk)
      const all = chunkValues(chunk)
      const isWhole = after === this.position
      const due = isWhole ? all : await this.#fromMiddle(after + 1, all)
      if (due === null || due === 'late') return due
      const values = this.#upToTarget(due)
      if (values.length === 0) return null
      const decision = await this.#writer.prepare(values)
      for (const _ of values) decision.take()
      this.#hasGaps ||= decision.eventsStored < decision.totals.position - this.position
      return decision
    } catch (error) {
      if (error instanceof MalformedCommandError || error instanceof ForeignStoreError) return null
      throw error
    }
  }

  /**
   * The sender has put one gap in the place of many events, and this node has the first of them. So it
   * takes only the rest of the gap. Null if it cannot do that.
   */
  async #fromMiddle(first: number, values: readonly EventCursor[]) {
    const [cursor, ...others] = values
    const known = this.position + 1 - first
    if (cursor === undefined || !isGap(cursor) || cursor.count <= known) return 'late'
    if (this.position > this.#start) {
      // Nobody has checked yet what has arrived since the start, so the sum could hide damage.
      this.#isOutdated = true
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
