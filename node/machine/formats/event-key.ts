// The idempotency key of an event: a hash of what stays the same when its sender sends it again. It has
// nothing of the cluster or the position, so it survives a restore and an export and import.
//
// Other systems store keys for years, and ids of results contain them. So each event says by which rule
// its key is computed (KEY_RULE in command.ts), and no rule may ever change.

import { hash } from 'node:crypto'
import {
  EVENT_HEAD_BYTES,
  type EventCursor,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  KEY_FROM_ALL,
  KEY_FROM_CONTENT,
  KEY_FROM_ID,
  KEY_FROM_RUN_AT,
  KEY_SPACE_AT,
  KEY_SPACE_SOURCE,
} from './command.ts'

const KEY_HEX_DIGITS = 32

export function eventKey(event: EventCursor): string {
  const keyed = event.keyRule === KEY_FROM_ALL ? allOf(event) : withoutTimestamp(event)
  return hash('sha256', keyed).slice(0, KEY_HEX_DIGITS)
}

/** What an import must pass as `key_from` to get the same key. Null if the other fields say it all. */
export function keyFromOf(event: EventCursor): string | null {
  const { keyRule } = event
  if (keyRule === KEY_FROM_ALL) return null
  if (keyRule === KEY_FROM_ID) return 'id'
  if (keyRule === KEY_FROM_RUN_AT) return 'run_at'
  return keyRule === KEY_FROM_CONTENT ? 'content' : fingerprintOf(event)
}

function allOf({ bytes, start, topicAt, payloadAt, runAtMs }: EventCursor): Uint8Array {
  // In this order: the kind, the fingerprint of the content, the lengths of topic, event_id, source
  // and timestamp, and these four.
  if (runAtMs === null) return bytes.subarray(start + KEY_SPACE_AT, payloadAt)
  // The key of a scheduled event is that of the same event without a time.
  const head = bytes.subarray(start + KEY_SPACE_AT, start + EVENT_HEAD_BYTES)
  const plain = Buffer.concat([head, bytes.subarray(topicAt, payloadAt)])
  plain[0]! &= KEY_SPACE_SOURCE
  return plain
}

/** The fingerprint covers the source. The text begins with `[`, which is no kind, so it never equals `allOf`. */
function withoutTimestamp(event: EventCursor): string {
  const topic = event.text(event.topicAt, event.eventIdAt)
  const id = event.text(event.eventIdAt, event.sourceAt)
  if (event.keyRule === KEY_FROM_ID) return JSON.stringify([topic, id])
  const fingerprint = fingerprintOf(event)
  if (event.keyRule === KEY_FROM_RUN_AT)
    return JSON.stringify([topic, id, fingerprint, event.runAtMs])
  // Of the deliveries that share an id, a hook stores all but the first as `ID~FINGERPRINT`. After a
  // restore, another one may come first.
  const suffix = `~${fingerprint}`
  const sentId = id.endsWith(suffix) ? id.slice(0, -suffix.length) : id
  return JSON.stringify([topic, sentId, fingerprint])
}

function fingerprintOf(event: EventCursor): string {
  const at = event.start + FINGERPRINT_AT
  return event.text(at, at + FINGERPRINT_BYTES, 'hex')
}
