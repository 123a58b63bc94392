// Lists the ids and the topics in some lists of events, each only once. The node must know about these
// before it can decide which events are new.

import { type EventCursor, KEY_SPACE_SOURCE, KEY_SPACE_TOPIC } from './command.ts'
import { type HashedKey, hashed, KeyList } from './hashed-key.ts'
import { DEDUP_HEAD_BYTES, writeDedupHead } from './keys.ts'

export interface ReadSet {
  readonly ids: readonly HashedKey[]
  readonly idIndexOfEvent: readonly number[]
  readonly topics: readonly TouchedTopic[]
  readonly topicIndexOfEvent: readonly number[]
}

export interface TouchedTopic {
  readonly bytes: Uint8Array
  readonly key: string
}

export function readSetOf(commands: readonly EventCursor[]): ReadSet {
  const ids = new KeyList()
  const idIndexOfEvent: number[] = []
  const names = new KeyList()
  const topics: TouchedTopic[] = []
  const topicIndexOfEvent: number[] = []

  for (const cursor of commands) {
    while (cursor.next()) {
      idIndexOfEvent.push(ids.numberOf(hashed(idKeyOf(cursor))))
      const { topicAt, eventIdAt } = cursor
      const topic = names.numberOfRange(cursor.bytes, topicAt, eventIdAt)
      if (topic === topics.length)
        topics.push({
          bytes: names.keys[topic]!.key,
          key: cursor.text(topicAt, eventIdAt, 'latin1'),
        })
      topicIndexOfEvent.push(topic)
    }
    cursor.rewind()
  }
  return { ids: ids.keys, idIndexOfEvent, topics, topicIndexOfEvent }
}

export function idKeyOf(cursor: EventCursor): Uint8Array {
  const { bytes, topicAt, eventIdAt, sourceAt, timestampAt, isCloudEvent } = cursor
  const scopeAt = isCloudEvent ? sourceAt : topicAt
  const scopeEnd = isCloudEvent ? timestampAt : eventIdAt
  const key = Buffer.allocUnsafe(DEDUP_HEAD_BYTES + scopeEnd - scopeAt + sourceAt - eventIdAt)
  writeDedupHead(key, 0, isCloudEvent ? KEY_SPACE_SOURCE : KEY_SPACE_TOPIC, scopeEnd - scopeAt)
  let end = DEDUP_HEAD_BYTES
  for (let at = scopeAt; at < scopeEnd; at++) key[end++] = bytes[at]!
  for (let at = eventIdAt; at < sourceAt; at++) key[end++] = bytes[at]!
  return key
}
