// The consumer groups of the queue: their records, and what they share.

import { type OldRules, oldRulesOf } from '../../../legacy/replay-rules.ts'
import { DISCARDS_LOG_FORMAT, OVERLAPS_LOG_FORMAT } from '../../../machine/formats/log-format.ts'
import { placeAfter, SCHEDULE_START } from '../../../machine/formats/schedule-keys.ts'
import { limitReached, type Records, Refusal } from '../../../machine/records/contract.ts'
import {
  type BundleRecord,
  type DeadRecord,
  type DiscardsRecord,
  deadPartIn,
  type GroupRecord,
  groupKey,
  groupNumberIn,
  kindOf,
  type LaneRecord,
  type MarkRecord,
  numberIn,
  type ParkedRecord,
  type QueueRecord,
  type ReplayRecord,
  type Row,
  STATES,
  type Turn,
} from './bundle.ts'
import { Bundles } from './bundles.ts'
import type { SharedUsage } from './dead-letters.ts'
import { Group } from './group.ts'
import { keyingOf } from './keys.ts'
import { CHANGED_PER_ENTRY_MAX, GROUPS_MAX, WAITING_BUNDLE_MAX } from './limits.ts'
import { DEFAULTS, type GroupNumber, type Point, type SetUp } from './ops.ts'
import { overlapOf } from './overlap.ts'
import { Replays } from './replays.ts'
import { hasTooManyDead, parkingRoomOf, type Room, roomOf } from './room.ts'

const END: Point = { frontier: Number.MAX_SAFE_INTEGER, cursor: [Number.MAX_SAFE_INTEGER, 0] }
const START: Point = { frontier: 0, cursor: SCHEDULE_START }
const NO_ROOM: Room = { count: 0, bytes: 0 }
/** A step of a removal deletes so many records of parked messages. */
const PARKED_RECORDS_REMOVED_MAX = 100

export class Groups {
  readonly records: Records<QueueRecord>
  readonly bundles: Bundles
  readonly replays: Replays
  readonly usage: SharedUsage = { bytes: 0, deadBytes: 0, discardsBytes: 0, marks: 0, parked: 0 }
  readonly #byNumber = new Map<number, Group>()
  readonly #byName = new Map<string, Group>()

  constructor(records: Records<QueueRecord>) {
    this.records = records
    this.bundles = new Bundles(records)
    this.replays = new Replays(records)
  }

  get all(): Iterable<Group> {
    return this.#byName.values()
  }

  get old(): OldRules {
    return oldRulesOf(this.records)
  }

  get notesDiscards(): boolean {
    return this.records.format >= DISCARDS_LOG_FORMAT
  }

  named(topic: string, name: string): Group | undefined {
    return this.#byName.get(nameOf(topic, name))
  }

  /** Also a group that is being removed. */
  numbered(number: number): Group | undefined {
    return this.#byNumber.get(number)
  }

  load(): void {
    this.bundles.clear()
    this.#byNumber.clear()
    this.#byName.clear()
    this.usage.bytes = 0
    this.usage.deadBytes = 0
    this.usage.discardsBytes = 0
    this.usage.marks = 0
    this.usage.parked = 0
    const all = Object.groupBy(this.records.entries(), ([key]) => kindOf(key))
    const ownerOf = (record: QueueRecord): Group =>
      this.#byNumber.get((record as BundleRecord).group)!
    for (const [key, record] of all.group ?? [])
      this.#remember(groupNumberIn(key)!, record as GroupRecord)
    for (const [key, record] of all.bundle ?? [])
      this.bundles.load(ownerOf(record), Number(key), record as BundleRecord)
    for (const [key, record] of all.dead ?? [])
      ownerOf(record).deadLetters.load(deadPartIn(key)!, record as DeadRecord)
    for (const [, record] of all.discards ?? [])
      ownerOf(record).discards.load(record as DiscardsRecord)
    for (const [, record] of all.mark ?? []) ownerOf(record).marks.load(record as MarkRecord)
    for (const [key, record] of all.turn ?? []) ownerOf(record).turnRecords.keys.add(key)
    const lanes = Map.groupBy(all.lane ?? [], ([, record]) => ownerOf(record))
    for (const [group, parts] of Map.groupBy(all.parked ?? [], ([, record]) => ownerOf(record))) {
      group.parked.load(
        lanes.get(group)!.map(([key, record]) => [numberIn(key), record as LaneRecord]),
        parts.map(([key, record]) => [numberIn(key), record as ParkedRecord]),
      )
    }
    this.replays.load(all.replay?.map(([, record]) => record as ReplayRecord) ?? [])
  }

  setUp(op: SetUp): GroupNumber | Refusal {
    const { topic, group: name, start, after, base, deferredBase = 0, dueToMs = 0, settings } = op
    const known = this.named(topic, name)
    if (known !== undefined) {
      const { record } = known
      const refusal = conflictOf(op, record)
      if (refusal !== null) return refusal
      this.change(known, settings)
      const { perKey, order } = known.record
      if (perKey !== record.perKey || order !== record.order) known.reindex()
      this.settle(known)
      return { group: known.number }
    }
    if (op.mustExist) return new Refusal('group_not_found', 'the group was removed')
    // The op does not say who has asked, so the refusal names no other topic.
    const overlap =
      this.records.format >= OVERLAPS_LOG_FORMAT ? overlapOf(op, this.all, () => false) : null
    if (overlap !== null) return new Refusal('group_overlaps', overlap, { field: 'topic' })
    if (this.#byName.size >= GROUPS_MAX)
      return limitReached('groupsMax', GROUPS_MAX, 'remove a group with DELETE /queue/groups')
    const begins = { start: start ?? ('first' as const), frontier: after }
    const counts = !this.old.uncountedLosses && base !== undefined && { base }
    const defers = !this.old.noSchedule && {
      after,
      deferredBase,
      cursor: placeAfter(dueToMs),
    }
    const notes = this.notesDiscards && { notedAfter: START }
    const record = {
      topic,
      group: name,
      ...DEFAULTS,
      ...settings,
      ...begins,
      ...counts,
      ...defers,
      ...notes,
    }
    const number = this.records.nextNumber()
    this.records.put(groupKey(number), record)
    this.settle(this.#remember(number, record))
    return { group: number }
  }

  /** Call this after each op or expiry that may have changed the group. */
  settle(group: Group): void {
    group.ready.turns?.settle()
    group.parked.parts.save()
    const { record } = group
    if (record.removed || this.old.noTurns) return
    const tookTurns = record.takesTurns ?? false
    const takesTurns = keyingOf(record) !== 'none' || (tookTurns && group.hasLeftovers)
    if (takesTurns === tookTurns) return
    this.change(group, { takesTurns })
    group.reindex()
  }

  change(group: Group, changes: Partial<GroupRecord>): void {
    group.record = { ...group.record, ...changes }
    this.records.put(groupKey(group.number), group.record)
  }

  /** A replay undoes a discard. Older log formats note nothing here. */
  setDiscarded(group: Group, positions: readonly number[], isDiscarded: boolean): void {
    const { discards, record } = group
    const growth = this.notesDiscards ? discards.set(positions, isDiscarded) : 0
    if (growth === 0) return
    const notesLostTo = Math.max(record.notesLostTo ?? 0, discards.trim())
    this.change(group, { discarded: (record.discarded ?? 0) + growth, notesLostTo })
  }

  remove(group: Group): void {
    const { topic, group: name } = group.record
    this.#byName.delete(nameOf(topic, name))
    group.record = { ...group.record, removed: true }
    this.records.put(groupKey(group.number), group.record, {
      clock: 'run',
      at: this.records.now.run,
    })
  }

  /** One step of a removal. */
  removeSome(group: Group): void {
    const { counts, marks, parked } = group
    const newest = parked.parts.all.slice(-PARKED_RECORDS_REMOVED_MAX)
    parked.remove(parked.among(newest.flatMap((part) => parked.parts.positionsOf(part))))
    const state = STATES.find((state) => counts[state] > 0)
    const some = state === undefined ? [] : group.in(state).slice(0, CHANGED_PER_ENTRY_MAX)
    this.bundles.remove(group, some)
    const hasDeadLetters = group.deadLetters.removeRecords(CHANGED_PER_ENTRY_MAX - some.length)
    const hasDiscards = group.discards.removeRecords(CHANGED_PER_ENTRY_MAX - some.length)
    marks.removeUpTo(END, CHANGED_PER_ENTRY_MAX - some.length)
    this.settle(group)
    if (group.messages.size > 0 || hasDeadLetters || hasDiscards || marks.positions.size > 0) {
      this.records.put(groupKey(group.number), group.record, {
        clock: 'run',
        at: this.records.now.run + 1,
      })
    } else {
      group.reindex()
      this.records.delete(groupKey(group.number))
      this.#byNumber.delete(group.number)
    }
  }

  roomOf(group: Group): Room {
    return roomOf(group, this.usage, this.old)
  }

  /** For events that are not messages yet. A redrive needs only `roomOf`, so it can always free this. */
  roomForNew(group: Group): Room {
    if (!this.old.heavyDeadLetters && hasTooManyDead(group, this.usage)) return NO_ROOM
    return this.roomOf(group)
  }

  parkingRoomOf(group: Group): number {
    return this.roomForNew(group) === NO_ROOM ? 0 : parkingRoomOf(group, this.usage)
  }

  /** Behind all messages so far, and before the events after `frontier`. */
  turnAfter(group: Group, frontier = group.frontier): Turn {
    group.lastTurn = this.records.nextNumber()
    return [frontier, group.lastTurn]
  }

  addRetries(
    group: Group,
    number: number,
    bundle: Omit<BundleRecord, 'group'>,
    backAtMs: number = this.records.now.wall,
  ): void {
    this.bundles.add(group, number, {
      ...bundle,
      state: 'back',
      ...(!this.old.untimedRetries && { backAtMs }),
    })
  }

  addWaiting(group: Group, rows: readonly Row[]): void {
    for (let start = 0; start < rows.length; start += WAITING_BUNDLE_MAX) {
      const messages = rows.slice(start, start + WAITING_BUNDLE_MAX)
      const bundle = { state: 'waiting', token: 0, messages } as const
      this.bundles.add(group, this.records.nextNumber(), bundle)
    }
  }

  #remember(number: number, record: GroupRecord): Group {
    const group = new Group(number, record, this.records, this.usage)
    this.#byNumber.set(number, group)
    if (!record.removed) this.#byName.set(nameOf(record.topic, record.group), group)
    return group
  }
}

function conflictOf({ start, settings, changesOrder }: SetUp, record: GroupRecord): Refusal | null {
  const group = `the group ${record.group} of ${record.topic}`
  if (start !== undefined && start !== record.start) {
    const detail = `start is "${start}", but ${group} was created with "${record.start}", which cannot change. Leave out start to continue with that group. If another topic of the worker needs this start, set up its group first`
    return new Refusal('group_exists', detail, { field: 'start' })
  }
  if (changesOrder || (settings.order ?? record.order) === record.order) return null
  const detail = `order is "${settings.order}", but ${group} has "${record.order}". To change it and keep the group's progress, set change_order (changeOrder in TypeScript, --change-order in commands)`
  return new Refusal('group_exists', detail, { field: 'order' })
}

function nameOf(topic: string, group: string): string {
  return `${topic.length} ${topic}${group}`
}
