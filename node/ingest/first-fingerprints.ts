// The first releases rounded long numbers before they made the fingerprint of an event. Their events
// keep that fingerprint. So if such an event comes again, it gets the old fingerprint, too, and is a
// duplicate without a conflict.
//
// This is decided before the event goes into the log. All nodes still compare only fingerprints.

import {
  type EncodedEvents,
  EventCursor,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
} from '../machine/formats/command.ts'
import type { EventReader } from '../machine/queries/types.ts'
import { readCloudEvents } from './read-cloud-events.ts'
import { readPublish } from './read-publish.ts'

/** The stored event has passed these limits already. */
const NO_LIMITS = {
  batchEventsMax: 1,
  eventBytesMax: Number.MAX_SAFE_INTEGER,
  bodyBytesMax: Number.MAX_SAFE_INTEGER,
}

export async function withFirstFingerprints(
  batch: EncodedEvents,
  stored: Pick<EventReader, 'positionsOf' | 'at'>,
): Promise<EncodedEvents> {
  const { rounded = [] } = batch
  const cursor = new EventCursor(batch.bytes, 0, batch.count)
  const ids = rounded.map(({ place, start }) => {
    cursor.goTo(place, start)
    const event_id = cursor.text(cursor.eventIdAt, cursor.sourceAt)
    return cursor.isCloudEvent
      ? { source: cursor.text(cursor.sourceAt, cursor.timestampAt), id: event_id }
      : { topic: cursor.text(cursor.topicAt, cursor.eventIdAt), event_id }
  })
  const positions = await stored.positionsOf(ids)
  for (const [index, position] of positions.entries()) {
    if (position === null) continue
    const { start, fingerprint } = rounded[index]!
    const [exact] = await stored.at([position], (event) =>
      fingerprintIn(event.bytes, event.start).equals(Buffer.from(fingerprint, 'latin1'))
        ? exactFingerprint(event)
        : NONE,
    )
    const own = fingerprintIn(batch.bytes, start)
    if (own.equals(exact!)) own.write(fingerprint, 'latin1')
  }
  return batch
}

const NONE = Buffer.alloc(0)

/** A view of the fingerprint of the event that begins at `start`. */
function fingerprintIn(bytes: Uint8Array, start: number): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset + start + FINGERPRINT_AT, FINGERPRINT_BYTES)
}

/** The fingerprint that a stored event would get now. */
function exactFingerprint(event: EventCursor): Buffer {
  const { topicAt, eventIdAt, sourceAt, timestampAt, payloadAt, end } = event
  const topic = event.text(topicAt, eventIdAt)
  const payload = event.text(payloadAt, end)
  const options = { limits: NO_LIMITS, receivedAtMs: 0 }
  if (event.isCloudEvent) {
    const read = { ...options, mode: 'structured', topic } as const
    return fingerprintIn(readCloudEvents(Buffer.from(payload), read).bytes, 0)
  }
  const names = { topic, event_id: event.text(eventIdAt, sourceAt) }
  const head = JSON.stringify({ ...names, source: event.text(sourceAt, timestampAt) }).slice(0, -1)
  const text = Buffer.from(`${head},"payload":${payload}}`)
  return fingerprintIn(readPublish(text, { ...options, format: 'json' }).bytes, 0)
}
