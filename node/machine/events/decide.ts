// Decides which events of the Raft log are new, and which are stored already. After a restart, a
// node gets the last events of the log again, and must decide the same as before.
//
// An id that the cluster has forgotten is new. Some nodes have deleted it already, and others have not.
// So only the records say what is forgotten.

import { JOBS_LOG_FORMAT } from '../../legacy/log-formats.ts'
import { ForeignStoreError } from '../../leveldb/store-errors.ts'
import type { DigestSum } from '../digest-sum.ts'
import type { Cuts } from '../erasures/cuts.ts'
import {
  type EventCursor,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  IS_DEFERRED,
  joined,
  KEY_SPACE_AT,
  KEY_SPACE_SOURCE,
  openCommand,
  partOf,
  SHORT_FINGERPRINT_BYTES,
} from '../formats/command.ts'
import type { HashedKey } from '../formats/hashed-key.ts'
import { hasIdOfLine } from '../formats/id-shapes.ts'
import {
  DEDUP_FINGERPRINT_AT,
  DEDUP_VALUE_BYTES,
  dedupValueOf,
  entryKey,
  keySpaceOf,
  nameKey,
  newestUpTo,
  positionIn,
  positionValue,
  returnedKey,
  type TopicCount,
  topicKey,
  topicValue,
} from '../formats/keys.ts'
import type { ReadSet, TouchedTopic } from '../formats/read-set.ts'
import { ACCEPTED, CONFLICT, DUPLICATE, type EntryOutcome } from '../formats/results.ts'
import { deferringTopicKey, schedulePairsOf } from '../formats/schedule-keys.ts'
import { countedWith } from '../formats/stripped.ts'
import { addToDigest, encodeTotals, type Totals } from '../formats/totals.ts'
import { hashOfKey } from '../ids/filter-tables.ts'
import { NO_RUN, type Runs } from '../ids/runs.ts'
import type { RequestEvents } from '../records/contract.ts'

export interface View {
  readonly dedup: readonly (Uint8Array | undefined)[]
  readonly runs: Runs
  readonly runIdsMin: number
  /** These begin with one id, because the next lines of a followed file will join it. */
  readonly hasCheckedRuns: boolean
  readonly topicCounts: readonly TopicCount[]
  /**
   * By position. The id of a CloudEvent does not contain its topic. Null if nobody needs this, because
   * all ids stay.
   */
  readonly topicsOfCloudEvents: Map<number, string> | null
}

/** A duplicate in a run reads its whole group, within apply. */
const RUN_GROUP_BYTES_MAX = 1024 * 1024
/** About 20 ms with the longest names. */
const EVENTS_A_STEP = 1_024
const NONE = new Uint8Array(0)

export class Decision {
  totals: Totals
  readonly keys: Uint8Array[] = []
  readonly values: Uint8Array[] = []
  readonly newIds: { readonly id: HashedKey; readonly value: Uint8Array }[] = []
  /** Two numbers for each key of `newIds` that the filter of ids may lack. */
  readonly filterHashes: number[] = []
  /** Of the new groups together. */
  groupBytes = 0
  /** So many of those keys replace a run. */
  runsExtended = 0
  /** The earliest `run_at` among the new deferred events. */
  firstRunAtMs = Number.POSITIVE_INFINITY
  /** The positions of the stored events that duplicates have met. */
  readonly originals: number[] = []
  readonly topics: readonly TouchedTopic[]
  readonly topicCounts: TopicCount[]
  readonly newTopics: TouchedTopic[] = []

  readonly #commands: readonly EventCursor[]
  readonly #reads: ReadSet
  readonly #topicsBefore: number
  #commandIndex = 0
  #eventIndex = 0
  readonly #known: (Uint8Array | undefined)[]
  readonly #view: View
  /** By run, the new ids of the present group that may join it. */
  readonly #candidates = new Map<number, number[]>()
  readonly #topicsOfCloudEvents: View['topicsOfCloudEvents']
  readonly #forgottenIds: Cuts['ids']
  readonly #lastInCommand: Float64Array

  constructor(
    commands: readonly EventCursor[],
    reads: ReadSet,
    view: View,
    before: Totals,
    forgottenIds: Cuts['ids'],
  ) {
    this.#commands = commands
    this.#reads = reads
    this.totals = before
    this.topics = reads.topics
    this.#topicsBefore = before.topics
    this.topicCounts = [...view.topicCounts]
    this.#known = [...view.dedup]
    this.#view = view
    this.#topicsOfCloudEvents = view.topicsOfCloudEvents
    this.#forgottenIds = forgottenIds
    this.#lastInCommand = new Float64Array(reads.topics.length)
  }

  get digest(): DigestSum {
    return this.totals.digest
  }

  get state(): Uint8Array {
    return encodeTotals(this.totals)
  }

  look(): RequestEvents {
    const { count } = this.#commands[this.#commandIndex]!
    let known = 0
    for (let place = 0; place < count; place++) {
      const event = this.#eventIndex + place
      const stored = this.#known[this.#reads.idIndexOfEvent[event]!]
      if (stored === undefined) continue
      const at = newestUpTo(stored, this.totals.position)
      if (at < stored.length && !this.#isIdForgotten(event, positionIn(stored, at))) known += 1
    }
    return { count, known }
  }

  skip(): void {
    this.#eventIndex += this.#commands[this.#commandIndex++]!.count
  }

  /** `dueToMs`: the watermark of time, up to which no event is deferred any more. */
  decide(dueToMs = 0, logFormat = 0): EntryOutcome {
    const steps = this.decideInSteps(dueToMs, logFormat)
    for (;;) {
      const step = steps.next()
      if (step.done) return step.value
    }
  }

  /** It yields only within a long command. */
  *decideInSteps(dueToMs = 0, logFormat = 0): Generator<void, EntryOutcome> {
    const cursor = withoutOverdue(this.#commands[this.#commandIndex++]!, dueToMs)
    const positions = new Float64Array(cursor.count)
    const flags = new Uint8Array(cursor.count)
    const first = this.totals.position + 1
    const acceptedExtents: number[] = []
    const touchedTopics: number[] = []
    let next = first
    let conflicts = 0

    for (let place = 0; cursor.next(); place++, this.#eventIndex++) {
      if (place > 0 && place % EVENTS_A_STEP === 0) yield
      const dedup = this.#reads.idIndexOfEvent[this.#eventIndex]!
      const known = this.#known[dedup]
      const at = known === undefined ? 0 : newestUpTo(known, next - 1)
      if (known !== undefined && at < known.length) {
        const position = positionIn(known, at)
        if (!this.#isIdForgotten(this.#eventIndex, position)) {
          const differs = !sameFingerprint(known, at, cursor, logFormat)
          positions[place] = position
          flags[place] = differs ? CONFLICT : DUPLICATE
          if (differs) conflicts += 1
          this.originals.push(position)
          continue
        }
      }

      // The event is new, or the node stored it at this position before a restart and now applies
      // the same log entry again. In both cases, the event counts as accepted.
      if (known !== undefined && at > 0) refuseOther(known, at - DEDUP_VALUE_BYTES, next, cursor)
      positions[place] = next
      flags[place] = ACCEPTED
      this.#accept(cursor, next, touchedTopics)
      acceptedExtents.push(cursor.start, cursor.end)
      next += 1
    }
    cursor.rewind()

    const count = next - first
    let digest = this.totals.digest
    if (count > 0) {
      const value = count === cursor.count ? cursor.bytes : partOf(cursor.bytes, acceptedExtents)
      this.#putGroup(first, value)
      if (count > EVENTS_A_STEP) yield
      for (const topic of touchedTopics) this.#indexTopic(topic, first)
      if (count > EVENTS_A_STEP) yield
      digest = addToDigest(digest, first, value)
    }
    this.totals = {
      position: next - 1,
      duplicates: this.totals.duplicates + cursor.count - count,
      conflicts: this.totals.conflicts + conflicts,
      topics: this.#topicsBefore + this.newTopics.length,
      digest,
    }
    return { count: cursor.count, positions, flags, accepted: count }
  }

  /** For a snapshot: another node has decided already that these events are new. */
  take(): void {
    const cursor = this.#commands[this.#commandIndex++]!
    const { position: before, digest } = this.totals
    const touchedTopics: number[] = []
    for (; cursor.next(); this.#eventIndex++) {
      this.#accept(cursor, before + cursor.seen, touchedTopics)
    }
    cursor.rewind()
    this.#putGroup(before + 1, cursor.bytes)
    for (const topic of touchedTopics) this.#indexTopic(topic, before + 1)
    this.totals = {
      ...this.totals,
      position: before + cursor.count,
      topics: this.#topicsBefore + this.newTopics.length,
      digest: addToDigest(digest, before + 1, cursor.bytes),
    }
  }

  #accept(cursor: EventCursor, position: number, touched: number[]): void {
    const value = dedupValueOf(position, cursor)
    const dedup = this.#reads.idIndexOfEvent[this.#eventIndex]!
    const known = this.#known[dedup]
    // After a restart, the node may have to decide again about an entry between the two events.
    const earlier = known?.subarray(newestUpTo(known, position - 1)) ?? NONE
    const all = earlier.length === 0 ? value : joined([value, earlier])
    if (earlier.length > 0) {
      for (const one of [position, positionIn(earlier)]) this.#put(returnedKey(one), NONE)
    }
    const run = known === undefined ? this.#view.runs.runOf[dedup]! : NO_RUN
    if (run === NO_RUN) this.#putId(this.#reads.ids[dedup]!, all)
    else if (this.#candidates.has(run)) this.#candidates.get(run)!.push(dedup)
    else this.#candidates.set(run, [dedup])
    this.#known[dedup] = all
    const topic = this.#reads.topicIndexOfEvent[this.#eventIndex]!
    if (cursor.isCloudEvent) this.#topicsOfCloudEvents?.set(position, this.#textOf(topic))
    this.#countForTopic(topic, position, cursor, touched)
    if (!cursor.isDeferred) return
    for (const pair of schedulePairsOf(cursor, position)) this.#put(...pair)
    this.firstRunAtMs = Math.min(this.firstRunAtMs, cursor.runAtMs ?? Number.POSITIVE_INFINITY)
  }

  #putGroup(first: number, value: Uint8Array): void {
    for (const [run, ids] of this.#candidates) {
      const { runs, runIdsMin, hasCheckedRuns } = this.#view
      const pays = runs.isChecked(run) ? hasCheckedRuns : ids.length >= runIdsMin
      const formsRun = pays && value.length <= RUN_GROUP_BYTES_MAX
      if (formsRun) this.#putRun(run, ids, first)
      else for (const id of ids) this.#putId(this.#reads.ids[id]!, this.#known[id]!)
    }
    if (this.#candidates.size > 0) this.#candidates.clear()
    this.groupBytes += value.length
    this.#put(entryKey(first), value)
  }

  /** Later members stay: they may be of a complete snapshot, which the log has not reached yet. */
  #putRun(run: number, ids: readonly number[], first: number): void {
    const { runs } = this.#view
    const members = runs.membersOf(run)
    // A member from `first` on may be of a write whose entry in the filter's journal a power cut has taken.
    const isInFilter = runs.isChecked(run) && members.values().some((position) => position < first)
    if (members.size > 0 && !isInFilter) this.runsExtended += 1
    for (const id of ids) {
      const position = positionIn(this.#known[id]!)
      const stored = members.get(runs.memberOf[id]!) ?? position
      if (stored >= first && stored !== position) throw foreign(position)
      if (members.has(runs.memberOf[id]!) || runs.hasRoom(run, members))
        members.set(runs.memberOf[id]!, position)
      else this.#putId(this.#reads.ids[id]!, this.#known[id]!)
    }
    runs.values[run] = runs.encode(run, members)
    this.#putId(runs.keys[run]!, runs.values[run], isInFilter)
  }

  #putId(id: HashedKey, value: Uint8Array, isInFilter = false): void {
    if (!isInFilter) {
      const hash = hashOfKey(id.key)
      this.filterHashes.push(hash[0], hash[1])
    }
    this.newIds.push({ id, value })
    this.#put(id.key, value)
  }

  #isIdForgotten(event: number, position: number): boolean {
    if (this.#forgottenIds.isEmpty) return false
    const { ids, idIndexOfEvent, topicIndexOfEvent } = this.#reads
    const isCloudEvent = keySpaceOf(ids[idIndexOfEvent[event]!]!.key) === KEY_SPACE_SOURCE
    const topic = isCloudEvent
      ? this.#topicsOfCloudEvents?.get(position)
      : this.#textOf(topicIndexOfEvent[event]!)
    return topic !== undefined && position <= this.#forgottenIds.upTo(topic)
  }

  #textOf(topic: number): string {
    return Buffer.from(this.#reads.topics[topic]!.bytes).toString()
  }

  #countForTopic(
    topic: number,
    position: number,
    cursor: EventCursor,
    touchedTopics: number[],
  ): void {
    const count = this.topicCounts[topic]!
    if (count.events === 0) {
      const named = this.#reads.topics[topic]!
      this.newTopics.push(named)
      this.#put(nameKey(named.bytes), positionValue(position))
    }
    if (this.#lastInCommand[topic] === 0) touchedTopics.push(topic)
    this.#lastInCommand[topic] = position
    const after = countedWith(count, cursor)
    if (count.deferred === 0 && after.deferred > 0)
      this.#put(deferringTopicKey(this.#reads.topics[topic]!.bytes), NONE)
    this.topicCounts[topic] = after
  }

  #indexTopic(topic: number, first: number): void {
    const state = { ...this.topicCounts[topic]!, lastPosition: this.#lastInCommand[topic]! }
    this.#put(topicKey(this.#reads.topics[topic]!.bytes, first), topicValue(state))
    this.#lastInCommand[topic] = 0
  }

  #put(key: Uint8Array, value: Uint8Array): void {
    this.keys.push(key)
    this.values.push(value)
  }
}

/**
 * The cursor of a group may have passed the place of such an event in the index, so it must come by its
 * position. The entry itself stays as it is: the log may still send it to a peer.
 */
function withoutOverdue(command: EventCursor, dueToMs: number): EventCursor {
  if (dueToMs === 0) return command
  let changed: Uint8Array | null = null
  while (command.next()) {
    if (!command.isDeferred || command.runAtMs! > dueToMs) continue
    changed ??= new Uint8Array(command.bytes)
    changed[command.start + KEY_SPACE_AT]! &= ~IS_DEFERRED
  }
  command.rewind()
  return changed === null ? command : openCommand(changed)
}

function refuseOther(known: Uint8Array, at: number, position: number, cursor: EventCursor): void {
  if (positionIn(known, at) === position && sameFingerprint(known, at, cursor)) return
  throw foreign(position)
}

const foreign = (position: number): ForeignStoreError =>
  new ForeignStoreError(`the store holds something else at position ${position}`)

/** From its log format on, all nodes compare as little as one that has only a short tombstone. */
export function sameFingerprint(
  dedupValue: Uint8Array,
  at: number,
  cursor: EventCursor,
  logFormat = 0,
): boolean {
  const storedAt = at + DEDUP_FINGERPRINT_AT
  const ownAt = cursor.start + FINGERPRINT_AT
  let same = 0
  while (same < FINGERPRINT_BYTES && dedupValue[storedAt + same] === cursor.bytes[ownAt + same])
    same++
  if (same === FINGERPRINT_BYTES) return true
  if (same < SHORT_FINGERPRINT_BYTES || !hasIdOfLine(cursor)) return false
  // A snapshot or a backup can bring such a tombstone before the log has reached that format.
  const rest = dedupValue.subarray(storedAt + SHORT_FINGERPRINT_BYTES, storedAt + FINGERPRINT_BYTES)
  return logFormat >= JOBS_LOG_FORMAT || !rest.some(Boolean)
}
