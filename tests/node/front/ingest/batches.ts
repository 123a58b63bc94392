// Bodies of a publish, read as a node does, with small limits.

import { type PublishOptions, readPublish } from '../../../../node/front/ingest/read-publish.ts'
import { EventCursor, FINGERPRINT_AT } from '../../../../node/machine/formats/command.ts'

const RECEIVED_AT_MS = Date.UTC(2026, 0, 2, 3, 4, 5, 678)
export const LIMITS = { batchEventsMax: 5, eventBytesMax: 4_096 }

export interface ReadEvent {
  readonly topic: string
  readonly event_id: string
  readonly source: string
  readonly timestamp: string
  readonly payload: string
  readonly fingerprint: string
}

export function read(
  body: string | Uint8Array,
  format: PublishOptions['format'] = 'json',
  limits = LIMITS,
) {
  const bytes = typeof body === 'string' ? Buffer.from(body) : body
  return readPublish(bytes, { format, limits, receivedAtMs: RECEIVED_AT_MS })
}

/** The events as they stand in the log's format, decoded again. */
export function events(
  body: string | Uint8Array,
  format: PublishOptions['format'] = 'json',
): ReadEvent[] {
  const batch = read(body, format)
  const cursor = new EventCursor(batch.bytes, 0, batch.count)
  const text = Buffer.from(batch.bytes)
  const found: ReadEvent[] = []
  while (cursor.next()) {
    const fingerprintAt = cursor.start + FINGERPRINT_AT
    found.push({
      topic: text.toString('utf8', cursor.topicAt, cursor.eventIdAt),
      event_id: text.toString('utf8', cursor.eventIdAt, cursor.sourceAt),
      source: text.toString('utf8', cursor.sourceAt, cursor.timestampAt),
      timestamp: text.toString('utf8', cursor.timestampAt, cursor.payloadAt),
      payload: text.toString('utf8', cursor.payloadAt, cursor.end),
      fingerprint: text.toString('hex', fingerprintAt, fingerprintAt + 16),
    })
  }
  return found
}
