// The idempotency key of an event: a hash of its identity, its timestamp and its content. It has
// nothing of the cluster or the position, so it survives a restore and an export and import.
//
// Other systems store keys for years, and ids of results contain them. Never change the computation.

import { hash } from 'node:crypto'
import { EVENT_HEAD_BYTES, type EventCursor, KEY_SPACE_AT, KEY_SPACE_SOURCE } from './command.ts'

const KEY_HEX_DIGITS = 32

export function eventKey(event: EventCursor): string {
  return hash('sha256', keyedBytesOf(event)).slice(0, KEY_HEX_DIGITS)
}

function keyedBytesOf({ bytes, start, topicAt, payloadAt, runAtMs }: EventCursor): Uint8Array {
  // In this order: the kind, the fingerprint of the content, the lengths of topic, event_id, source
  // and timestamp, and these four.
  if (runAtMs === null) return bytes.subarray(start + KEY_SPACE_AT, payloadAt)
  // The key of a scheduled event is that of the same event without a time.
  const head = bytes.subarray(start + KEY_SPACE_AT, start + EVENT_HEAD_BYTES)
  const plain = Buffer.concat([head, bytes.subarray(topicAt, payloadAt)])
  plain[0]! &= KEY_SPACE_SOURCE
  return plain
}
