// Reads the names of topics, and counts their events by the topic index.

import { batchesOf, lastOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import type { FewAtATime } from '../../util/few-at-a-time.ts'
import { type EventGroups, positionsIn } from '../formats/event-groups.ts'
import {
  CONTENT_RANGES,
  nameIn,
  nameKey,
  positionIn,
  topicKey,
  topicState,
} from '../formats/keys.ts'
import type { EventCount, KeptTopicsQuery, TopicAt } from './types.ts'

const READS_AT_ONCE = 16
/** Of events. Each read can hold megabytes. With fewer, a scrape of a busy node waits for too many turns of the event loop. */
export const COUNTING_READS_AT_ONCE = 8

export async function readTopicNames(store: SortedStore): Promise<string[]> {
  const names: string[] = []
  for await (const pairs of batchesOf(store, CONTENT_RANGES.name))
    for (const [key] of pairs) names.push(Buffer.from(nameIn(key)).toString())
  return names
}

/** Of the topics that have an event up to the position `last`. */
export async function wantedTopicNames(
  store: SortedStore,
  { prefix, after, limit, isWanted }: KeptTopicsQuery,
  last: number,
): Promise<string[]> {
  const first = nameKey(Buffer.from(prefix))
  const resumed = nameKey(Buffer.from(after ?? ''))
  const gte = Buffer.compare(first, resumed) < 0 ? resumed : first
  // No byte of UTF-8 is 0xff.
  const lte = Buffer.concat([first, Buffer.of(0xff)])
  const names: string[] = []
  for await (const pairs of batchesOf(store, { gte, lte })) {
    for (const [key, value] of pairs) {
      const name = Buffer.from(nameIn(key)).toString()
      if (name === after || positionIn(value) > last || !isWanted(name)) continue
      if (names.push(name) === limit) return names
    }
  }
  return names
}

/** No topic comes twice. Events are read in `turns`, because many counts begin at once. */
export async function countEvents(
  store: SortedStore,
  groups: EventGroups,
  asked: readonly TopicAt[],
  turns: FewAtATime,
): Promise<EventCount[]> {
  const counts: EventCount[] = []
  for (let first = 0; first < asked.length; first += READS_AT_ONCE) {
    const some = asked.slice(first, first + READS_AT_ONCE)
    counts.push(...(await Promise.all(some.map((one) => indexed(store, one)))))
  }
  // The index counts whole groups of events, and a position can lie within one.
  const tooHigh = asked
    .map(([topic, position], place) => ({ topic, position, count: counts[place]! }))
    .filter(({ position, count }) => count.lastPosition > position)
  for (const [position, items] of Map.groupBy(tooHigh, (item) => item.position)) {
    const byTopic = new Map(items.map(({ topic, count }) => [topic, count]))
    await turns.run(() => subtractAfter(position, byTopic, groups))
  }
  return counts
}

async function indexed(store: SortedStore, [name, position]: TopicAt): Promise<EventCount> {
  const topic = Buffer.from(name)
  const found = await lastOf(store, { gte: topicKey(topic, 0), lte: topicKey(topic, position) })
  return found === undefined ? { events: 0, deferred: 0, lastPosition: 0 } : topicState(found[1])
}

async function subtractAfter(
  after: number,
  byTopic: ReadonlyMap<string, EventCount>,
  groups: EventGroups,
): Promise<void> {
  const to = byTopic.values().reduce((last, count) => Math.max(last, count.lastPosition), 0)
  const span = { from: after + 1, to, descending: false }
  for await (const group of groups.all(span)) {
    for (const position of positionsIn(group, span)) {
      const { cursor } = group
      const count = byTopic.get(cursor.text(cursor.topicAt, cursor.eventIdAt))
      if (count === undefined || position > count.lastPosition) continue
      count.events -= 1
      if (cursor.isDeferred) count.deferred -= 1
    }
  }
}
