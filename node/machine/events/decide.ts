// Decides which events of the Raft log are new, and which are stored already. After a restart, a
// node gets the last events of the log again, and must decide the same as before.
//
// An id that the cluster has forgotten is new. Some nodes have deleted it already, and others have not.
// So only the records say what is forgotten.

import { ForeignStoreError } from '../../leveldb/store-errors.ts'
import { writeUint48 } from '../../util/numbers.ts'
import type { DigestSum } from '../digest-sum.ts'
import type { RequestEvents } from '../records/contract.ts'
import type { Cuts } from '../records/cuts.ts'
import {
  type EventCursor,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  joined,
  KEY_SPACE_SOURCE,
  partOf,
} from './command.ts'
import type { HashedKey } from './hashed-key.ts'
import {
  DEDUP_FINGERPRINT_AT,
  DEDUP_VALUE_BYTES,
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
} from './keys.ts'
import type { ReadSet, TouchedTopic } from './read-set.ts'
import { topicTotalsIn } from './stripped.ts'
import { addToDigest, encodeTotals, type Totals } from './totals.ts'
import { ACCEPTED, CONFLICT, DUPLICATE, type EntryOutcome } from './types.ts'

export interface View {
  readonly dedup: readonly (Uint8Array | undefined)[]
  readonly topicCounts: readonly TopicCount[]
  /**
   * By position. The id of a CloudEvent does not contain its topic. Null if nobody needs this, because
   * all ids stay.
   */
  readonly topicsOfCloudEvents: Map<number, string> | null
}

const NONE = new Uint8Array(0)

export class Decision {
  totals: Totals
  readonly keys: Uint8Array[] = []
  readonly values: Uint8Array[] = []
  readonly newIds: { readonly id: HashedKey; readonly value: Uint8Array }[] = []
  /** The positions of the stored events that duplicates have met. */
  readonly originals: number[] = []
  readonly topics: readonly TouchedTopic[]
  readonly topicCounts: { events: number; bytes: number }[]
  readonly newTopics: TouchedTopic[] = []

  readonly #commands: readonly EventCursor[]
  readonly #reads: ReadSet
  readonly #topicsBefore: number
  #commandIndex = 0
  #eventIndex = 0
  readonly #known: (Uint8Array | undefined)[]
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
    this.topicCounts = view.topicCounts.map(({ events, bytes }) => ({ events, bytes }))
    this.#known = [...view.dedup]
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

  decide(): EntryOutcome {
    const cursor = this.#commands[this.#commandIndex++]!
    const positions = new Float64Array(cursor.count)
    const flags = new Uint8Array(cursor.count)
    const first = this.totals.position + 1
    const acceptedExtents: number[] = []
    const touchedTopics: number[] = []
    let next = first
    let conflicts = 0

    for (let place = 0; cursor.next(); place++, this.#eventIndex++) {
      const dedup = this.#reads.idIndexOfEvent[this.#eventIndex]!
      const known = this.#known[dedup]
      const at = known === undefined ? 0 : newestUpTo(known, next - 1)
      if (known !== undefined && at < known.length) {
        const position = positionIn(known, at)
        if (!this.#isIdForgotten(this.#eventIndex, position)) {
          const differs = !sameFingerprint(known, at, cursor)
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
      this.#put(entryKey(first), value)
      for (const topic of touchedTopics) this.#indexTopic(topic, first)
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
    this.#put(entryKey(before + 1), cursor.bytes)
    for (const topic of touchedTopics) this.#indexTopic(topic, before + 1)
    this.totals = {
      ...this.totals,
      position: before + cursor.count,
      topics: this.#topicsBefore + this.newTopics.length,
      digest: addToDigest(digest, before + 1, cursor.bytes),
    }
  }

  #accept(cursor: EventCursor, position: number, touched: number[]): void {
    const value = new Uint8Array(DEDUP_VALUE_BYTES)
    const dedup = this.#reads.idIndexOfEvent[this.#eventIndex]!
    const id = this.#reads.ids[dedup]!
    const known = this.#known[dedup]
    writeDedupValue(value, position, cursor)
    // After a restart, the node may have to decide again about an entry between the two events.
    const earlier = known?.subarray(newestUpTo(known, position - 1)) ?? NONE
    const all = earlier.length === 0 ? value : joined([value, earlier])
    if (earlier.length > 0) {
      for (const one of [position, positionIn(earlier)]) this.#put(returnedKey(one), NONE)
    }
    this.newIds.push({ id, value: all })
    this.#put(id.key, all)
    this.#known[dedup] = all
    const topic = this.#reads.topicIndexOfEvent[this.#eventIndex]!
    if (cursor.isCloudEvent) this.#topicsOfCloudEvents?.set(position, this.#textOf(topic))
    this.#countForTopic(topic, position, cursor, touched)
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
    const totals = topicTotalsIn(cursor)
    count.events = totals?.events ?? count.events + 1
    count.bytes = totals?.bytes ?? count.bytes + cursor.size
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

function refuseOther(known: Uint8Array, at: number, position: number, cursor: EventCursor): void {
  if (positionIn(known, at) === position && sameFingerprint(known, at, cursor)) return
  throw new ForeignStoreError(`the store holds something else at position ${position}`)
}

function writeDedupValue(value: Uint8Array, position: number, cursor: EventCursor): void {
  writeUint48(value, 0, position)
  for (let i = 0; i < FINGERPRINT_BYTES; i++) {
    value[DEDUP_FINGERPRINT_AT + i] = cursor.bytes[cursor.start + FINGERPRINT_AT + i]!
  }
}

function sameFingerprint(dedupValue: Uint8Array, at: number, cursor: EventCursor): boolean {
  for (let i = 0; i < FINGERPRINT_BYTES; i++) {
    const own = cursor.bytes[cursor.start + FINGERPRINT_AT + i]
    if (dedupValue[at + DEDUP_FINGERPRINT_AT + i] !== own) return false
  }
  return true
}
