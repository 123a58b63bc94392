// Deletes events whole, with their ids, when the cluster has forgotten these ids, too. Only the last of
// them stays for each topic, without its content, because it says how many events the topic has had.

import type { Index } from '../../../raft/core/types.ts'
import { lastOf, pairsOf, type SortedStore, type StoreBatch } from '../../leveldb/sorted-store.ts'
import type { TopicMatcher } from '../erasures/scope.ts'
import { type EventCursor, openCommand } from '../formats/command.ts'
import {
  type EventGroup,
  EventGroups,
  heldBytes,
  missing,
  type StepSpan,
} from '../formats/event-groups.ts'
import { isGap, joinGaps } from '../formats/gaps.ts'
import {
  entryKey,
  entryPosition,
  gapKey,
  nameKey,
  PURGED_IDS_KEY,
  positionValue,
  returnedKey,
  type TopicCount,
  topicKey,
  topicPosition,
  topicState,
} from '../formats/keys.ts'
import { countToFetch, noteGroup } from '../formats/large-groups.ts'
import { idKeyOf } from '../formats/read-set.ts'
import { schedulePairsOf } from '../formats/schedule-keys.ts'
import { stripped } from '../formats/stripped.ts'
import { removeIds } from '../ids/stored-ids.ts'
import type { Replacement } from '../packs/packs.ts'

const TOPICS_REMEMBERED_MAX = 20_000
/** Each topic may have its earlier event in another pack, which the step must hold and write again. */
const EARLIER = { bytesMax: 8 * 1024 * 1024, groupsAtOnce: 32 }
const NOTHING = new Uint8Array(0)

/** Runs work while no log entry is applied, because that reads ids, too, and writes them later. */
export type BetweenEntries = <T>(work: () => Promise<T>) => Promise<T>

/** Prepares the new values of groups, by their first positions. The result writes them with a batch. */
export type Rewrite = (entries: ReadonlyMap<number, Uint8Array>) => Promise<Replacement['write']>

/** Is called before the batch that deletes so many keys of ids is written. */
export type OnDeletedIds = (keys: number, batch: StoreBatch) => void

interface Topic {
  readonly text: string
  readonly bytes: Uint8Array
  /** The first positions of the groups with its events. */
  readonly groups: number[]
  /** The position of its last event here. */
  last: number
  /** What it has had up to that event. */
  totals: TopicCount | null
}

interface Span {
  readonly from: number
  readonly to: number
}

/** By name, with one character for each byte. Null if the topic does not match. */
type Topics = Map<string, Topic | null>

interface Changes {
  readonly entries: Map<number, Uint8Array>
  readonly indexes: Uint8Array[]
  readonly names: (readonly [topic: Uint8Array, last: number])[]
  /** By position, the keys of the ids of deleted events. */
  readonly ids: Map<number, Uint8Array>
  /** Some topics are left for another step over the same groups. */
  isPartial: boolean
}

export class Deletion {
  readonly #store: SortedStore
  readonly #groups: EventGroups
  readonly #onDeletedIds: OnDeletedIds
  /** By topic: the group of its last deleted event, to save a search in each step. */
  readonly #lastGroups = new Map<string, number>()

  constructor(store: SortedStore, onDeletedIds: OnDeletedIds) {
    this.#store = store
    this.#onDeletedIds = onDeletedIds
    this.#groups = new EventGroups(store)
  }

  /**
   * Deletes the first events of the pattern in `wanted`. `known`: the log entry that says that
   * their ids are forgotten. Returns the last position that it has reached, or null if the same
   * span needs another step.
   */
  async next(
    pattern: TopicMatcher,
    wanted: StepSpan,
    known: Index,
    betweenEntries: BetweenEntries,
    rewrite: Rewrite,
  ): Promise<{ reached: number | null; bytes: number }> {
    const { groups, reached, bytes } = await this.#groups.step(pattern, wanted)
    const whole = groups.filter(
      ({ firstPosition, cursor }) => firstPosition + cursor.count - 1 <= wanted.to,
    )
    const changes = await this.#changesFor(pattern, whole)
    if (changes.names.length === 0) return { reached, bytes }
    const span = { from: whole[0]!.firstPosition, to: reached }
    const write = await rewrite(changes.entries)
    await betweenEntries(async () => {
      const batch = await this.#batchOf(changes, known, span)
      // Later writes rely on this one: a power cut must not undo it and leave them. The next step rewrites
      // some of these groups, and an id that comes again gets no mark if its old event is gone.
      await write(batch, { sync: true })
    })
    return { reached: changes.isPartial ? null : reached, bytes }
  }

  /** Call this when all earlier steps are durable. A power cut must not undo them and leave what is joined. */
  async joinGaps(last: number, batch: StoreBatch): Promise<void> {
    const firsts: number[] = []
    const marks = { gte: gapKey(0), lte: gapKey(last), values: false }
    for await (const [key] of pairsOf(this.#store, marks)) {
      firsts.push(entryPosition(key))
      batch.del(key)
    }
    await joinGaps(this.#store, firsts, last, batch)
  }

  async #changesFor(pattern: TopicMatcher, groups: readonly EventGroup[]): Promise<Changes> {
    const changes: Changes = {
      entries: new Map(),
      indexes: [],
      names: [],
      ids: new Map(),
      isPartial: false,
    }
    const byName = topicsIn(groups, pattern)
    const topics = [...byName.values()].filter((topic) => topic !== null)
    const lastKeys = topics.map(({ bytes, groups }) => topicKey(bytes, groups.at(-1)!))
    // The counts behind a lost key may be too low, and snapshots would copy them with the tombstone.
    const earlierKeys = topics.flatMap(({ bytes, groups }) =>
      groups.slice(0, -1).map((first) => topicKey(bytes, first)),
    )
    const keys = [...lastKeys, ...earlierKeys]
    const states = await this.#store.getMany(keys)
    if (states.includes(undefined)) throw missing(topicPosition(keys[states.indexOf(undefined)]!))
    const earlierGroups = await Promise.all(topics.map((topic) => this.#groupBefore(topic)))
    const values = await this.#readSome(earlierGroups.filter((first) => first !== null))
    /** Groups from earlier steps, each with an event that was the last one of its topic until now. */
    const earlier = new Map<number, Set<Topic>>()
    for (const [place, topic] of topics.entries()) {
      const { text, bytes, groups, last } = topic
      const [state, before] = [states[place]!, earlierGroups[place]!]
      if (before !== null && !values.has(before)) {
        byName.set(Buffer.from(bytes).toString('latin1'), null)
        changes.isPartial = true
        continue
      }
      const lastGroup = groups.at(-1)!
      topic.totals = topicState(state)
      changes.names.push([bytes, last])
      for (const group of groups.slice(0, -1)) changes.indexes.push(topicKey(bytes, group))
      this.#remember(text, lastGroup)
      if (before === null) continue
      changes.indexes.push(topicKey(bytes, before))
      earlier.set(before, (earlier.get(before) ?? new Set()).add(topic))
    }
    for (const [firstPosition, concerned] of earlier) {
      const group = { firstPosition, cursor: openCommand(values.get(firstPosition)!) }
      deleteIn(group, byName, changes, (topic) => (concerned.has(topic) ? 'deleted' : 'stays'))
    }
    for (const group of groups) {
      deleteIn(group, byName, changes, ({ last, totals }, position) =>
        position === last ? totals! : 'deleted',
      )
    }
    return changes
  }

  /** The values of the first of these groups, as many as a step may hold. */
  async #readSome(firsts: readonly number[]): Promise<Map<number, Uint8Array>> {
    const unread = [...new Set(firsts)].sort((one, other) => one - other)
    const values = new Map<number, Uint8Array>()
    let previous: Uint8Array | undefined
    for (let bytes = 0; unread.length > 0 && bytes < EARLIER.bytesMax;) {
      const some = unread.splice(
        0,
        countToFetch(this.#store, unread.slice(0, EARLIER.groupsAtOnce)),
      )
      for (const [place, value] of (await this.#store.getMany(some.map(entryKey))).entries()) {
        if (value === undefined) throw missing(some[place]!)
        noteGroup(this.#store, some[place]!, value.length)
        if (bytes >= EARLIER.bytesMax) continue
        values.set(some[place]!, value)
        bytes += heldBytes(value, previous)
        previous = value
      }
    }
    return values
  }

  /** The group with the event that has stood for all earlier ones of this topic until now. */
  async #groupBefore({ text, bytes, groups }: Topic): Promise<number | null> {
    const [first] = groups
    const known = this.#lastGroups.get(text)
    if (known !== undefined && known < first!) return known
    const range = { gte: topicKey(bytes, 0), lte: topicKey(bytes, first! - 1) }
    const found = await lastOf(this.#store, range)
    return found === undefined ? null : topicPosition(found[0])
  }

  #remember(topic: string, group: number): void {
    if (this.#lastGroups.size === TOPICS_REMEMBERED_MAX) this.#lastGroups.clear()
    this.#lastGroups.set(topic, group)
  }

  /** `span`: the groups of this step, without those from earlier steps. */
  async #batchOf(changes: Changes, known: Index, span: Span): Promise<StoreBatch> {
    const { entries, ids, indexes, names } = changes
    const batch = this.#store.batch()
    const shared = new Set(await this.#sharedIds(ids, span))
    const keys = await removeIds(this.#store, batch, {
      events: [...ids].map(([position, key]) => ({ key, position })),
      isGone: (position) => ids.has(position),
      mayShareKey: (position) => shared.has(position),
    })
    this.#onDeletedIds(keys, batch)
    for (const position of shared) batch.del(returnedKey(position))
    for (const key of indexes) batch.del(key)
    for (const [topic, last] of names) batch.put(nameKey(topic), positionValue(last))
    for (const [first, value] of entries) {
      if (isGap(openCommand(value))) batch.put(gapKey(first), NOTHING)
    }
    batch.put(PURGED_IDS_KEY, positionValue(known))
    return batch
  }

  /**
   * Positions whose ids may have come again, so that they are also the ids of later events. To read
   * all ids would take longer than everything else.
   */
  async #sharedIds(ids: Changes['ids'], { from, to }: Span): Promise<number[]> {
    const shared = [...ids.keys()].filter((position) => position < from)
    const range = { gte: returnedKey(from), lte: returnedKey(to), values: false }
    for await (const [key] of pairsOf(this.#store, range)) {
      const position = entryPosition(key)
      if (ids.has(position)) shared.push(position)
    }
    return shared
  }
}

function topicsIn(groups: readonly EventGroup[], pattern: TopicMatcher): Topics {
  const topics: Topics = new Map()
  for (const { firstPosition, cursor } of groups) {
    while (cursor.next()) {
      const topic = topicIn(topics, cursor, pattern)
      if (topic === null) continue
      if (topic.groups.at(-1) !== firstPosition) topic.groups.push(firstPosition)
      topic.last = firstPosition + cursor.seen - 1
    }
    cursor.rewind()
  }
  return topics
}

function topicIn(topics: Topics, cursor: EventCursor, pattern: TopicMatcher): Topic | null {
  const { bytes, topicAt, eventIdAt } = cursor
  const name = cursor.text(topicAt, eventIdAt, 'latin1')
  const known = topics.get(name)
  if (known !== undefined) return known
  const text = cursor.text(topicAt, eventIdAt)
  const topic = pattern.matches(text)
    ? { text, bytes: bytes.subarray(topicAt, eventIdAt), groups: [], last: 0, totals: null }
    : null
  topics.set(name, topic)
  return topic
}

function deleteIn(
  { firstPosition, cursor }: EventGroup,
  topics: Topics,
  { entries, ids, indexes }: Changes,
  fateOf: (topic: Topic, position: number) => 'stays' | 'deleted' | TopicCount,
): void {
  const value = stripped(cursor, firstPosition, (position) => {
    const topic = topics.get(cursor.text(cursor.topicAt, cursor.eventIdAt, 'latin1'))
    const fate = topic ? fateOf(topic, position) : 'stays'
    if (fate === 'deleted') ids.set(position, idKeyOf(cursor))
    if (fate !== 'stays') for (const [key] of schedulePairsOf(cursor, position)) indexes.push(key)
    return fate
  })
  cursor.rewind()
  if (value !== null) entries.set(firstPosition, value)
}
