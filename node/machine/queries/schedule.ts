// Reads the index of deferred events (formats/schedule-keys.ts).

import { batchesOf, firstOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import type { Cuts } from '../erasures/cuts.ts'
import type { TopicMatcher } from '../erasures/scope.ts'
import {
  ANY_TOPIC,
  arrivalIn,
  comparePlaces,
  DEFERRING_TOPIC_KEYS,
  placeIn,
  type SchedulePlace,
  scheduledTopicIn,
  scheduleKey,
} from '../formats/schedule-keys.ts'

const END: SchedulePlace = [2 ** 48 - 1, 0]

export interface ScheduleQuery {
  readonly topics: TopicMatcher
  readonly after: SchedulePlace
  readonly upTo?: SchedulePlace
  readonly reverse?: boolean
  /** The most keys that are read, also of other topics and of forgotten events. */
  readonly scanMax: number
}

export interface DeferredEvent {
  readonly place: SchedulePlace
  readonly topic: string
  readonly receivedAtMs: number
}

export interface SchedulePage {
  readonly events: readonly DeferredEvent[]
  /** The last key that was read, or null at the end. */
  readonly next: SchedulePlace | null
}

export async function readSchedule(
  store: SortedStore,
  cuts: Cuts,
  { topics, after, upTo = END, reverse = false, scanMax }: ScheduleQuery,
  last: number,
): Promise<SchedulePage> {
  if (comparePlaces(after, upTo) >= 0) return { events: [], next: null }
  const isForgotten = cuts.logged()
  const indexed = topics.exact ? Buffer.from(topics.text) : ANY_TOPIC
  const range = {
    gte: scheduleKey(indexed, [after[0], after[1] + 1]),
    lte: scheduleKey(indexed, upTo),
  }
  const pairs = await firstOf(store, { ...range, reverse }, scanMax)
  const events: DeferredEvent[] = []
  for (const [key, value] of pairs) {
    const place = placeIn(key)
    const topic = topics.exact ? topics.text : scheduledTopicIn(value)
    if (place[1] > last || !topics.matches(topic) || isForgotten?.(topic, place[1])) continue
    events.push({ place, topic, receivedAtMs: arrivalIn(value) })
  }
  return { events, next: pairs.length < scanMax ? null : placeIn(pairs.at(-1)![0]) }
}

export async function readDeferringTopics(store: SortedStore): Promise<string[]> {
  const topics: string[] = []
  for await (const pairs of batchesOf(store, DEFERRING_TOPIC_KEYS))
    for (const [key] of pairs) topics.push(Buffer.from(key).toString('utf8', 1))
  return topics
}
