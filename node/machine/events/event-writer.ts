// Writes new events to the database, in the order of their positions. The events come from the log,
// or from a snapshot of another node.
//
// A write wakes another thread, which costs more than a small log entry itself. So decisions wait in
// memory, and share the write that stored() begins. A crash loses nothing: the entries are in the log.

import type { SortedStore, StoreBatch } from '../../leveldb/sorted-store.ts'
import { Cuts } from '../records/cuts.ts'
import type { StateOptions } from '../state-options.ts'
import { type EventCursor, KEY_SPACE_SOURCE } from './command.ts'
import { Decision } from './decide.ts'
import { EventGroups } from './event-groups.ts'
import type { HashedKey } from './hashed-key.ts'
import type { KeyFilter } from './key-filter.ts'
import { entryPosition, keySpaceOf, nameKey, positionIn, positionsIn } from './keys.ts'
import { LARGE_GROUP_BYTES, noteGroup } from './large-groups.ts'
import { readSetOf, type TouchedTopic } from './read-set.ts'
import { RecentIds } from './recent-ids.ts'
import { TopicCounts } from './topic-counts.ts'
import type { Totals } from './totals.ts'

const NOTHING_FORGOTTEN = new Cuts().ids
/** About 20 ms with the longest names. An entry can have 30,000 keys. */
const PUTS_A_TURN = 4_096

/** A metadata key that is written in the same batch as the events. */
export interface Mark {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

interface Unwritten {
  readonly batch: StoreBatch
  readonly decisions: Decision[]
  readonly mark: Mark
}

export class EventWriter {
  readonly #store: SortedStore
  readonly #filter: KeyFilter
  readonly #counts: TopicCounts
  readonly #groups: EventGroups
  readonly #recent: RecentIds
  readonly #nextTurn: StateOptions['nextTurn']
  readonly #verifier: StateOptions['verifier']
  #unwritten: Unwritten | null = null
  #written: Promise<void> = Promise.resolve()
  #totals: Totals

  constructor(
    store: SortedStore,
    filter: KeyFilter,
    totals: Totals,
    { recentIdsBytes, nextTurn, verifier }: StateOptions,
  ) {
    this.#verifier = verifier
    this.#nextTurn = nextTurn
    this.#recent = new RecentIds(recentIdsBytes)
    this.#store = store
    this.#filter = filter
    this.#counts = new TopicCounts(store)
    this.#groups = new EventGroups(store)
    this.#totals = totals
  }

  get totals(): Totals {
    return this.#totals
  }

  /** `mayForgetIds`: ids are forgotten already, or will be in the middle of these commands. */
  async prepare(
    commands: readonly EventCursor[],
    forgottenIds: Cuts['ids'] = NOTHING_FORGOTTEN,
    mayForgetIds = false,
  ): Promise<Decision> {
    const reads = readSetOf(commands)
    const unknown = this.#counts.unknown(reads.topics)
    if (unknown.length > 0) await this.#learn(unknown)
    const dedup = reads.ids.map((id) => this.#recent.get(id))
    const asked: number[] = []
    for (let place = 0; place < dedup.length; place++) {
      if (dedup[place] === undefined && this.#filter.mayHold(reads.ids[place]!.key))
        asked.push(place)
    }
    if (asked.length > 0) {
      const found = await this.#store.getMany(asked.map((place) => reads.ids[place]!.key))
      for (const [i, place] of asked.entries()) dedup[place] = found[i]
      // An expired id counts as absent, and damage may hide a newer version of its key.
      const expired = asked.filter(
        (_, i) => found[i] && positionIn(found[i]) <= forgottenIds.highest,
      )
      if (expired.length > 0 && this.#verifier)
        await this.#verifier.verifyKeys(expired.map((place) => reads.ids[place]!.key))
      const someAreNew = found.includes(undefined)
      if (someAreNew) void this.#filter.fill(this.#store)
    }

    const topicCounts = reads.topics.map((topic) => this.#counts.of(topic))
    const topicsOfCloudEvents = mayForgetIds ? await this.#topicsOf(reads.ids, dedup) : null
    const view = { dedup, topicCounts, topicsOfCloudEvents }
    return new Decision(commands, reads, view, this.#totals, forgottenIds)
  }

  async #learn(topics: readonly TouchedTopic[]): Promise<void> {
    await this.stored()
    const firstPositions = await this.#store.getMany(topics.map(({ bytes }) => nameKey(bytes)))
    await this.#counts.learn(topics, firstPositions, this.#totals.position)
  }

  async #topicsOf(
    ids: readonly HashedKey[],
    dedup: readonly (Uint8Array | undefined)[],
  ): Promise<Map<number, string>> {
    const topics = new Map<number, string>()
    for (const [place, value] of dedup.entries()) {
      if (value === undefined || keySpaceOf(ids[place]!.key) !== KEY_SPACE_SOURCE) continue
      for (const position of positionsIn(value)) {
        if (position > this.#totals.position) continue
        await this.stored()
        const topic = await this.#groups.topicAt(position)
        if (topic !== null) topics.set(position, topic)
      }
    }
    return topics
  }

  advance(decision: Decision, mark: Mark): void {
    for (const { id, value } of decision.newIds) {
      this.#filter.add(id.key)
      this.#recent.set(id, value)
    }
    const batch = this.#unwritten?.batch ?? this.#store.batch()
    const decisions = this.#unwritten?.decisions ?? []
    decisions.push(decision)
    this.#unwritten = { batch, decisions, mark }

    this.#counts.advance(decision.topics, decision.topicCounts)
    this.#totals = decision.totals
  }

  /** Writes all decisions so far. After a write has failed, this always rejects. */
  stored(): Promise<void> {
    if (this.#unwritten === null) return this.#written
    const { batch, decisions, mark } = this.#unwritten
    this.#unwritten = null
    const written = this.#written.then(async () => {
      for (const { keys, values } of decisions.splice(0)) {
        for (let i = 0; i < keys.length; i++) {
          if (i % PUTS_A_TURN === PUTS_A_TURN - 1) await this.#nextTurn?.()
          batch.put(keys[i]!, values[i]!)
          // Only the value of a group can be so large.
          const { length } = values[i]!
          if (length >= LARGE_GROUP_BYTES) noteGroup(this.#store, entryPosition(keys[i]!), length)
        }
      }
      batch.put(mark.key, mark.value)
      await batch.write()
      if (this.#written === written && this.#unwritten === null) this.#recent.trim()
    })
    this.#written = written
    return written
  }

  /** Call this when somebody else has changed ids in the database, after stored(). */
  forgetRecentIds(): void {
    this.#recent.clear()
  }
}
