// Lists the ids and the topics in some lists of events, each only once. The node must know about these
// before it can decide which events are new.

import { type EventCursor, KEY_SPACE_SOURCE, KEY_SPACE_TOPIC } from './command.ts'
import { type HashedKey, hashed, KeyList } from './hashed-key.ts'
import { DEDUP_HEAD_BYTES, writeDedupHead } from './keys.ts'

export interface TouchedTopic {
  readonly bytes: Uint8Array
  readonly key: string
}

export class ReadSet {
  readonly idIndexOfEvent: number[] = []
  readonly topics: TouchedTopic[] = []
  readonly topicIndexOfEvent: number[] = []
  readonly #ids = new KeyList()
  readonly #names = new KeyList()

  get ids(): readonly HashedKey[] {
    return this.#ids.keys
  }

  /** Adds the event at the cursor. Returns the size of the key of its id. */
  add(cursor: EventCursor): number {
    const key = idKeyOf(cursor)
    this.idIndexOfEvent.push(this.#ids.numberOf(hashed(key)))
    const { topicAt, eventIdAt } = cursor
    const topic = this.#names.numberOfRange(cursor.bytes, topicAt, eventIdAt)
    if (topic === this.topics.length)
      this.topics.push({
        bytes: this.#names.keys[topic]!.key,
        key: cursor.text(topicAt, eventIdAt, 'latin1'),
      })
    this.topicIndexOfEvent.push(topic)
    return key.length
  }
}

export function readSetOf(commands: readonly EventCursor[]): ReadSet {
  const reads = new ReadSet()
  for (const cursor of commands) {
    while (cursor.next()) reads.add(cursor)
    cursor.rewind()
  }
  return reads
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
