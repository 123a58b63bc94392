// The idempotency key of an event: a hash of its identity, its timestamp and its content. It has
// nothing of the cluster or the position, so it survives a restore and an export and import.
//
// Other systems store keys for years, and ids of results contain them. Never change the computation.

import { hash } from 'node:crypto'
import { type EventCursor, KEY_SPACE_AT } from './command.ts'

const KEY_HEX_DIGITS = 32

export function eventKey({ bytes, start, payloadAt }: EventCursor): string {
  // In this order: the kind, the fingerprint of the content, the lengths of topic, event_id, source
  // and timestamp, and these four.
  return hash('sha256', bytes.subarray(start + KEY_SPACE_AT, payloadAt)).slice(0, KEY_HEX_DIGITS)
}
