// The index of deferred events, which no consumer group may get before their `run_at`:
//
//   q · topic · run_at · position   → received_at
//   q · 0 · run_at · position       → received_at · topic; for groups over a pattern
//   u · topic                       → nothing: this topic has had deferred events
//
// The length of a topic has 2 bytes, and each number 6. All of it is derived from the stored events. A key `q`
// stays until the purge takes the content of its event, because a new group may begin in the past.

import { readUint48, writeUint16, writeUint48 } from '../../util/numbers.ts'
import { type EventCursor, receivedAtMsOf } from './command.ts'

const SCHEDULE = 0x71
const DEFERRING_TOPIC = 0x75
const NUMBER_BYTES = 6
const NO_PAIRS: readonly Pair[] = []

type Pair = readonly [key: Uint8Array, value: Uint8Array]

/** The order of the index. */
export type SchedulePlace = readonly [runAtMs: number, position: number]

export const SCHEDULE_KEYS = { gte: Buffer.of(SCHEDULE), lte: Buffer.of(SCHEDULE + 1) }
export const DEFERRING_TOPIC_KEYS = {
  gte: Buffer.of(DEFERRING_TOPIC),
  lte: Buffer.of(DEFERRING_TOPIC + 1),
}
export const ANY_TOPIC: Uint8Array = new Uint8Array(0)

/** Behind all events that are due at this time. No event has position 0. */
export const placeAfter = (ms: number): SchedulePlace => [ms + 1, 0]

export const SCHEDULE_START: SchedulePlace = placeAfter(0)

export const comparePlaces = (one: SchedulePlace, other: SchedulePlace): number =>
  one[0] - other[0] || one[1] - other[1]

export const laterPlace = (one: SchedulePlace, other: SchedulePlace): SchedulePlace =>
  comparePlaces(one, other) < 0 ? other : one

export function scheduleKey(topic: Uint8Array, [runAtMs, position]: SchedulePlace): Uint8Array {
  const key = Buffer.allocUnsafe(3 + topic.length + 2 * NUMBER_BYTES)
  key[0] = SCHEDULE
  writeUint16(key, 1, topic.length)
  key.set(topic, 3)
  writeUint48(key, key.length - 2 * NUMBER_BYTES, runAtMs)
  writeUint48(key, key.length - NUMBER_BYTES, position)
  return key
}

export function placeIn(key: Uint8Array): SchedulePlace {
  return [
    readUint48(key, key.length - 2 * NUMBER_BYTES),
    readUint48(key, key.length - NUMBER_BYTES),
  ]
}

export const arrivalIn = (value: Uint8Array): number => readUint48(value, 0)

export const scheduledTopicIn = (value: Uint8Array): string =>
  Buffer.from(value.buffer, value.byteOffset, value.length).toString('utf8', NUMBER_BYTES)

/** For the event at the cursor. None unless it is deferred and has its content. */
export function schedulePairsOf(event: EventCursor, position: number): readonly Pair[] {
  if (!event.isDeferred || event.isStripped) return NO_PAIRS
  const topic = event.bytes.subarray(event.topicAt, event.eventIdAt)
  const place: SchedulePlace = [event.runAtMs!, position]
  const value = Buffer.allocUnsafe(NUMBER_BYTES + topic.length)
  writeUint48(value, 0, receivedAtMsOf(event.bytes))
  value.set(topic, NUMBER_BYTES)
  return [
    [scheduleKey(topic, place), value.subarray(0, NUMBER_BYTES)],
    [scheduleKey(ANY_TOPIC, place), value],
  ]
}

export const deferringTopicKey = (topic: Uint8Array): Uint8Array =>
  Buffer.concat([DEFERRING_TOPIC_KEYS.gte, topic])
