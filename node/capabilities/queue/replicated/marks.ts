// The events that a group has discarded or run early before one of its cursors has reached them. The cursor
// skips a marked event, and the mark then goes.

import { comparePlaces, type SchedulePlace } from '../../../machine/formats/schedule-keys.ts'
import type { Records } from '../../../machine/records/contract.ts'
import { Heap } from '../../../util/heap.ts'
import { type MarkRecord, markKey, type QueueRecord } from './bundle.ts'
import type { SharedUsage } from './dead-letters.ts'
import type { Point } from './ops.ts'

const isBefore = (one: SchedulePlace, other: SchedulePlace): boolean =>
  comparePlaces(one, other) < 0

/** The place of an event that is not deferred has the time 0. */
export class Marks {
  /** Not replicated: it tells a reader that its counts are outdated. */
  added = 0
  readonly #records: Records<QueueRecord>
  readonly #group: number
  readonly #usage: SharedUsage
  /** With the time of each place. */
  readonly #positions = new Map<number, number>()
  readonly #discarded = new Set<number>()
  readonly #plain = new Heap(isBefore)
  readonly #deferred = new Heap(isBefore)

  constructor(records: Records<QueueRecord>, group: number, usage: SharedUsage) {
    this.#records = records
    this.#group = group
    this.#usage = usage
  }

  get positions(): ReadonlyMap<number, number> {
    return this.#positions
  }

  /** The positions of the marked events that the frontier has yet to pass. */
  plainAfter(frontier: number): number[] {
    if (this.#plain.size === 0) return []
    return [...this.#positions.keys()].filter(
      (at) => at > frontier && this.#positions.get(at) === 0,
    )
  }

  add(place: SchedulePlace): void {
    const record = { group: this.#group, place }
    this.#records.put(markKey(this.#group, place[1]), record)
    this.load(record)
  }

  get discarded(): ReadonlySet<number> {
    return this.#discarded
  }

  /** Only the mark of a deferred event notes that. */
  setDiscarded(position: number, isDiscarded: boolean): void {
    const runAtMs = this.#positions.get(position)
    if (!runAtMs) return
    const record: MarkRecord = { group: this.#group, place: [runAtMs, position] }
    this.#records.put(
      markKey(this.#group, position),
      isDiscarded ? { ...record, isDiscarded } : record,
    )
    if (isDiscarded) this.#discarded.add(position)
    else this.#discarded.delete(position)
  }

  /** A due event keeps its mark, because a node may have read it before it was forgotten. */
  removeScheduled(positions: readonly number[], dueToMs: number): void {
    for (const position of positions)
      if ((this.#positions.get(position) ?? 0) > dueToMs) this.#delete(position)
    this.#deferred.keepOnly(([, position]) => this.#positions.has(position))
  }

  load({ place, isDiscarded }: MarkRecord): void {
    if (isDiscarded) this.#discarded.add(place[1])
    const heap = place[0] === 0 ? this.#plain : this.#deferred
    heap.add(place)
    this.#positions.set(place[1], place[0])
    this.#usage.marks += 1
    this.added += 1
  }

  /** Also those of forgotten events, which no `stock` names. `max` counts for each cursor. */
  removeUpTo({ frontier, cursor }: Point, max: number): void {
    if (this.#positions.size === 0) return
    this.#remove(this.#plain, [0, frontier], max)
    this.#remove(this.#deferred, cursor, max)
  }

  #remove(heap: Heap<SchedulePlace>, upTo: SchedulePlace, max: number): void {
    for (let count = 0; count < max && heap.first && !isBefore(upTo, heap.first); count++) {
      const [, position] = heap.first
      heap.removeFirst()
      this.#delete(position)
    }
  }

  #delete(position: number): void {
    this.#records.delete(markKey(this.#group, position))
    this.#positions.delete(position)
    this.#discarded.delete(position)
    this.#usage.marks -= 1
  }
}
