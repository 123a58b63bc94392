// Gives an encoded event another id or source. Its fingerprint and the rule of its key stay.

import {
  type EncodedEvents,
  EventCursor,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  joined,
  KEY_SPACE_TOPIC,
  writeEventHead,
} from '../../machine/formats/command.ts'

/** For a batch of one event. `idOf` gets its id, and its fingerprint in hex. */
export function renamed(
  { bytes }: EncodedEvents,
  idOf: (id: string, fingerprint: string) => string,
): EncodedEvents {
  const event = new EventCursor(bytes, 0, 1)
  event.next()
  const { eventIdAt, sourceAt, timestampAt } = event
  const fingerprint = Buffer.from(
    bytes.subarray(FINGERPRINT_AT, FINGERPRINT_AT + FINGERPRINT_BYTES),
  )
  const id = Buffer.from(idOf(event.text(eventIdAt, sourceAt), fingerprint.toString('hex')))
  return rewritten(event, id, bytes.subarray(sourceAt, timestampAt))
}

/** For a batch of one event. */
export function withSource(batch: EncodedEvents, source: string): EncodedEvents {
  const event = new EventCursor(batch.bytes, 0, 1)
  event.next()
  const id = batch.bytes.subarray(event.eventIdAt, event.sourceAt)
  return { ...batch, ...rewritten(event, id, Buffer.from(source)) }
}

function rewritten(event: EventCursor, id: Uint8Array, source: Uint8Array): EncodedEvents {
  const { bytes, topicAt, eventIdAt, timestampAt, payloadAt } = event
  const out = joined([bytes.subarray(0, eventIdAt), id, source, bytes.subarray(timestampAt)])
  writeEventHead(out, 0, out.length, KEY_SPACE_TOPIC | event.keyRule, [
    { length: eventIdAt - topicAt },
    id,
    source,
    { length: payloadAt - timestampAt },
  ])
  return { count: 1, bytes: out }
}
