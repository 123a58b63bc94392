// Counts the deferred events that a group has not reached yet, of which there can be millions.
//
// Their sum follows from the counts of the topics and of the group. Only the index shows how many of them
// are due, and how many are forgotten. Each call reads a bounded part of it, and the next one goes on there.

import { Scope } from '../../../machine/erasures/scope.ts'
import {
  comparePlaces,
  placeAfter,
  SCHEDULE_START,
  type SchedulePlace,
} from '../../../machine/formats/schedule-keys.ts'
import { OneAtATime } from '../../../util/one-at-a-time.ts'
import type { EventReader } from '../../events/index.ts'
import type { GroupRecord } from '../replicated/bundle.ts'
import type { Group } from '../replicated/group.ts'
import { SCHEDULE_READ_MAX } from '../replicated/limits.ts'
import type { Backlog } from './backlog.ts'

const PAGE_KEYS = 2_000
const FIRST_DUE_KEYS = 100

export interface DeferredCount {
  readonly scheduled: number
  readonly due: number
  readonly forgotten: number
  /** Of the first one that is due. */
  readonly dueSinceMs: number | null
}

/** The kept events between the cursor of `record` and `after`. */
interface Tally {
  readonly record: GroupRecord
  readonly counts: (position: number) => boolean
  after: SchedulePlace
  count: number
  pages: number
}

interface Known {
  forgotten: number
  /** What the count of forgotten events began with. */
  basis?: string
  kept?: (Tally & { readonly unreleased: number }) | undefined
  /** `basis`: what makes it outdated. */
  due?: Tally & { readonly basis: string }
}

export class DeferredCounts {
  readonly #events: EventReader
  readonly #backlog: Pick<Backlog, 'deferred'>
  readonly #known = new WeakMap<Group, Known>()
  readonly #turns = new OneAtATime()

  constructor(events: EventReader, backlog: Pick<Backlog, 'deferred'>) {
    this.#events = events
    this.#backlog = backlog
  }

  /** As of the group's present record. */
  async of(group: Group): Promise<DeferredCount> {
    const { record } = group
    const { topic, after = 0, deferredBase = 0, released = 0 } = record
    const { lastPosition } = this.#events.stats()
    const { unread, passed } = await this.#backlog.deferred(topic, after, lastPosition)
    const unreleased = Math.max(0, unread + passed - deferredBase - released)
    if (unreleased === 0 || unread === 0)
      return { scheduled: 0, due: 0, forgotten: unreleased, dueSinceMs: null }
    return this.#turns.run(async () => {
      const known: Known = this.#known.get(group) ?? { forgotten: 0 }
      this.#known.set(group, known)
      await this.#countForgotten(known, group, record, unreleased, lastPosition)
      const pending = Math.max(0, Math.min(unread, unreleased - known.forgotten))
      const due = Math.min(pending, await this.#countDue(known, group, record))
      const dueSinceMs = due === 0 ? null : await this.#firstDueMs(group, record)
      return { scheduled: pending - due, due, forgotten: unreleased - pending, dueSinceMs }
    })
  }

  async #countForgotten(
    known: Known,
    group: Group,
    record: GroupRecord,
    unreleased: number,
    last: number,
  ): Promise<void> {
    const { hasForgotten, cuts } = this.#events
    // A node that has read ahead can still release a forgotten event, which then counts as dropped.
    const basis = `${cuts.version} ${record.dropped}`
    // The marks must be those that the record has counted.
    if (
      !known.kept &&
      hasForgotten &&
      known.basis !== basis &&
      record.released === group.record.released
    ) {
      const marked = new Set(group.marks.positions.keys())
      known.basis = basis
      known.kept = { ...tallyOf(record, (at) => at <= last && !marked.has(at)), unreleased }
    }
    if (!known.kept || !(await this.#goOn(known.kept))) return
    known.forgotten = Math.max(0, known.kept.unreleased - known.kept.count)
    // A short schedule is counted anew each time, which is exact also before that drop.
    if (known.kept.pages === 1) this.#known.delete(group)
    known.kept = undefined
  }

  /** Infinite if no event is left above the watermark. */
  async #countDue(known: Known, group: Group, record: GroupRecord): Promise<number> {
    const upTo = placeAfter(this.#events.dueToMs)
    const { next } = await this.#events.schedule({
      topics: new Scope(record.topic),
      after: upTo,
      scanMax: 1,
    })
    if (next === null) return Number.POSITIVE_INFINITY
    const basis = `${group.marks.added} ${known.forgotten}`
    if (known.due?.basis !== basis || comparePlaces(cursorOf(record), known.due.after) >= 0) {
      const marked = new Set(group.marks.positions.keys())
      known.due = { ...tallyOf(group.record, (at) => !marked.has(at)), basis }
    }
    await this.#goOn(known.due, upTo)
    return Math.max(0, known.due.count - (record.released ?? 0) + (known.due.record.released ?? 0))
  }

  async #firstDueMs(group: Group, record: GroupRecord): Promise<number | null> {
    const query = {
      topics: new Scope(record.topic),
      after: cursorOf(record),
      scanMax: FIRST_DUE_KEYS,
    }
    const { events, next } = await this.#events.schedule(query)
    const first = events.find(
      ({ place: [, at] }) => !group.isBeforeStart(at) && !group.marks.positions.has(at),
    )
    return (first?.place ?? next)?.[0] ?? null
  }

  /** True if it has reached the end. */
  async #goOn(tally: Tally, upTo?: SchedulePlace): Promise<boolean> {
    const { topic, after: start = 0 } = tally.record
    const query = { topics: new Scope(topic), scanMax: PAGE_KEYS, ...(upTo && { upTo }) }
    for (let keys = 0; keys < SCHEDULE_READ_MAX; keys += PAGE_KEYS) {
      const { events, next } = await this.#events.schedule({ ...query, after: tally.after })
      tally.count += events.filter(({ place: [, at] }) => at > start && tally.counts(at)).length
      tally.pages += 1
      tally.after = next ?? upTo ?? tally.after
      if (next === null) return true
    }
    return false
  }
}

const cursorOf = ({ cursor = SCHEDULE_START }: GroupRecord): SchedulePlace => cursor

const tallyOf = (record: GroupRecord, counts: Tally['counts']): Tally => ({
  record,
  counts,
  after: cursorOf(record),
  count: 0,
  pages: 0,
})
