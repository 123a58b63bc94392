// Counts the events and the bytes of each topic. All counts are in the database. To save time,
// the counts of some topics are also in memory.

import { lastOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import {
  EMPTY_TOPIC,
  positionIn,
  type TopicCount,
  type TopicState,
  topicKey,
  topicState,
} from '../formats/keys.ts'
import type { TouchedTopic } from '../formats/read-set.ts'

const TOPICS_REMEMBERED_MAX = 20_000
const SEARCHES_AT_ONCE = 16

export class TopicCounts {
  readonly #store: SortedStore
  readonly #counts = new Map<string, TopicCount>()

  constructor(store: SortedStore) {
    this.#store = store
  }

  unknown(topics: readonly TouchedTopic[]): TouchedTopic[] {
    return topics.filter((topic) => !this.#counts.has(topic.key))
  }

  async learn(
    topics: readonly TouchedTopic[],
    firstPositions: readonly (Uint8Array | undefined)[],
    position: number,
  ): Promise<void> {
    const known: TouchedTopic[] = []
    topics.forEach((topic, i) => {
      const first = firstPositions[i]
      if (first === undefined || positionIn(first) > position)
        this.#counts.set(topic.key, EMPTY_TOPIC)
      else known.push(topic)
    })
    for (let i = 0; i < known.length; i += SEARCHES_AT_ONCE) {
      await Promise.all(
        known.slice(i, i + SEARCHES_AT_ONCE).map(async (topic) => {
          this.#counts.set(topic.key, await topicStateAt(this.#store, topic.bytes, position))
        }),
      )
    }
  }

  of(topic: TouchedTopic): TopicCount {
    return this.#counts.get(topic.key)!
  }

  advance(topics: readonly TouchedTopic[], counts: readonly TopicCount[]): void {
    topics.forEach((topic, i) => {
      this.#counts.set(topic.key, counts[i]!)
    })
    for (const key of this.#counts.keys()) {
      if (this.#counts.size <= TOPICS_REMEMBERED_MAX) break
      this.#counts.delete(key)
    }
  }
}

/** Throws a StoreDamagedError if the topic has no event at or before `position`. */
export async function topicStateAt(
  store: SortedStore,
  topic: Uint8Array,
  position: number,
): Promise<TopicState> {
  const range = { gte: topicKey(topic, 0), lte: topicKey(topic, position) }
  const found = await lastOf(store, range)
  if (found === undefined) throw new StoreDamagedError('a known topic has no index')
  return topicState(found[1])
}
