// The first releases rounded long numbers before they made the fingerprint of an event. Their events
// keep that fingerprint. So if such an event comes again, it gets the old fingerprint, too, and is a
// duplicate without a conflict.
//
// This is decided before the event goes into the log. All nodes still compare only fingerprints.

import { nextTurn } from '../front/admission/turns.ts'
import { readCloudEvents } from '../front/ingest/read-cloud-events.ts'
import { readPublish } from '../front/ingest/read-publish.ts'
import {
  type EncodedEvents,
  EventCursor,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  type RoundedFingerprint,
} from '../machine/formats/command.ts'
import type { EventReader, RenderEvent } from '../machine/queries/types.ts'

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
  const sentAt = Map.groupBy(rounded, (_, index) => positions[index])
  const copyIfRounded: RenderEvent = (event, position) => {
    const kept = fingerprintIn(event.bytes, event.start).toString('latin1')
    const isRounded = sentAt.get(position)!.some(({ fingerprint }) => fingerprint === kept)
    return isRounded ? event.copy(Number.POSITIVE_INFINITY).bytes : NONE
  }
  // Events are stored in groups of up to a whole batch, so a read for each event would take quadratic time.
  const known = [...new Set(positions)].filter((position) => position !== null)
  known.sort((a, b) => a - b)
  for (let done = 0; done < known.length;) {
    for (const copy of await stored.at(known.slice(done), copyIfRounded)) {
      const sent = sentAt.get(known[done++])!
      if (copy.length === 0) continue
      roundIfEqual(batch, sent, copy)
      // Parsing a whole page at once would delay the heartbeats.
      await nextTurn()
    }
  }
  return batch
}

/** Those of the `sent` events that have all the digits of the stored one get their rounded fingerprint. */
function roundIfEqual(
  batch: EncodedEvents,
  sent: readonly RoundedFingerprint[],
  stored: Uint8Array,
): void {
  const event = new EventCursor(stored, 0, 1)
  event.next()
  const exact = exactFingerprint(event)
  for (const { start, fingerprint } of sent) {
    const own = fingerprintIn(batch.bytes, start)
    if (own.equals(exact)) own.write(fingerprint, 'latin1')
  }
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
