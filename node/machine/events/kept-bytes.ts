// Adds up the bytes of the events of a scope that are not forgotten. The index of each topic has running
// totals, so this takes time in proportion to the topics and the single erasures, not to the events.

import { firstOf, lastOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import type { ErasedEvent } from '../erasures/erasure.ts'
import type { ErasureIndex } from '../erasures/erasure-index.ts'
import { Scope } from '../erasures/scope.ts'
import { EventGroups, positionsIn } from '../formats/event-groups.ts'
import { CONTENT_RANGES, topicIn, topicKey, topicPosition, topicState } from '../formats/keys.ts'

/** Keys of the index in one read: many while topics are small, few while one topic fills a read. */
const KEYS_AT_ONCE = { min: 8, max: 2_048 }
const POSITION_MAX = 2 ** 48 - 1

export interface KeptBytesQuery {
  readonly store: SortedStore
  readonly index: ErasureIndex
  readonly scope: Scope
  readonly after: number
  readonly last: number
  /** A result up to this may be too high, which saves reading the single erasures. */
  readonly exactAbove?: number | undefined
  /** Without the erasures in `index`. */
  readonly watermarkOf: (topic: string) => number
  /** The positions of single events that are forgotten, but not in `index`. */
  readonly singles: readonly number[]
}

type Totals = Pick<ReturnType<typeof topicState>, 'bytes' | 'lastPosition'>

interface IndexedTopic {
  readonly name: string
  /** Its whole index. Null if that is long. */
  readonly totals: (readonly [firstPosition: number, upToEnd: Totals])[] | null
}

/** A topic whose watermark lies within a stored group: a rule has stopped before an unfinished job. */
interface Divided {
  readonly name: string
  readonly from: number
  /** Its last event in that group. */
  readonly to: number
}

const NOTHING: Totals = { bytes: 0, lastPosition: 0 }

export async function keptBytes(query: KeptBytesQuery): Promise<number> {
  const { store, index, scope, after, last } = query
  let bytes = 0
  const batches = scope.exact ? [[{ name: scope.text, totals: null }]] : indexedTopics(store)
  for await (const batch of batches) {
    const topics = batch.filter(({ name }) => scope.matches(name))
    const watermarks = await watermarksOf(
      query,
      topics.map(({ name }) => name),
    )
    const divided: Divided[] = []
    for (const topic of topics) {
      const from = Math.min(last, watermarks.get(topic.name)!)
      const gone = await totalsUpTo(store, topic, from)
      bytes += (await totalsUpTo(store, topic, last)).bytes - gone.bytes
      if (gone.lastPosition > from) divided.push({ name: topic.name, from, to: gone.lastPosition })
    }
    bytes += await bytesBehind(store, divided)
  }
  if (bytes <= (query.exactAbove ?? 0)) return bytes
  for (const erased of [index.eventsAfter(after, last), singlesOf(query)]) {
    for await (const batch of erased) {
      const events = batch.filter(([, , topic]) => scope.matches(topic))
      const watermarks = await watermarksOf(
        query,
        events.map(([, , topic]) => topic),
      )
      for (const [position, size, topic] of events) {
        if (position > watermarks.get(topic)!) bytes -= size
      }
    }
  }
  return Math.max(0, bytes)
}

async function watermarksOf(
  { index, watermarkOf }: KeptBytesQuery,
  names: readonly string[],
): Promise<Map<string, number>> {
  const topics = [...new Set(names)]
  const erased = index.highest === 0 ? [] : await index.upTo(topics.map((name) => new Scope(name)))
  return new Map(topics.map((name, i) => [name, Math.max(watermarkOf(name), erased[i] ?? 0)]))
}

/** The index counts whole groups of events, so this includes the rest of the group with the position. */
async function totalsUpTo(
  store: SortedStore,
  { name, totals }: IndexedTopic,
  position: number,
): Promise<Totals> {
  if (totals !== null) return totals.findLast(([first]) => first <= position)?.[1] ?? NOTHING
  const topic = Buffer.from(name)
  const found = await lastOf(store, { gte: topicKey(topic, 0), lte: topicKey(topic, position) })
  return found === undefined ? NOTHING : topicState(found[1])
}

async function bytesBehind(store: SortedStore, divided: readonly Divided[]): Promise<number> {
  let bytes = 0
  for (const [after, topics] of Map.groupBy(divided, ({ from }) => from)) {
    const names = new Set(topics.map(({ name }) => name))
    const span = { from: after + 1, to: Math.max(...topics.map(({ to }) => to)), descending: false }
    for await (const group of new EventGroups(store).all(span)) {
      const { cursor } = group
      for (const _ of positionsIn(group, span))
        if (names.has(cursor.text(cursor.topicAt, cursor.eventIdAt))) bytes += cursor.size
    }
  }
  return bytes
}

/** A skip scan: the topic in which a read ends is left to seeks, and the next read begins behind it. */
async function* indexedTopics(store: SortedStore): AsyncGenerator<IndexedTopic[]> {
  let { gte } = CONTENT_RANGES.topic
  for (let limit = KEYS_AT_ONCE.min; ;) {
    const pairs = await firstOf(store, { gte, lte: CONTENT_RANGES.topic.lte }, limit)
    const topics: IndexedTopic[] = []
    for (const [key, value] of pairs) {
      const name = topicIn(key)
      if (topics.at(-1)?.name !== name) topics.push({ name, totals: [] })
      topics.at(-1)!.totals!.push([topicPosition(key), topicState(value)])
    }
    if (pairs.length < limit) return yield topics
    const { name } = topics.pop()!
    yield [...topics, { name, totals: null }]
    gte = topicKey(Buffer.from(name), POSITION_MAX)
    limit = topics.length === 0 ? KEYS_AT_ONCE.min : Math.min(4 * limit, KEYS_AT_ONCE.max)
  }
}

async function* singlesOf({ store, singles }: KeptBytesQuery): AsyncGenerator<ErasedEvent[]> {
  const wanted = new Set(singles)
  const ascending = singles.toSorted((one, other) => one - other)
  for await (const group of new EventGroups(store).at(ascending)) {
    const { cursor } = group
    const events: ErasedEvent[] = []
    for (const position of positionsIn(group, { from: 1, to: POSITION_MAX, descending: false })) {
      if (!wanted.has(position)) continue
      events.push([position, cursor.size, cursor.text(cursor.topicAt, cursor.eventIdAt)])
    }
    yield events
  }
}
