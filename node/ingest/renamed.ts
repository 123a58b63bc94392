// Gives an encoded event another id. Its fingerprint stays, since that does not cover the id.

import {
  type EncodedEvents,
  EventCursor,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
  joined,
  KEY_SPACE_TOPIC,
  writeEventHead,
} from '../machine/formats/command.ts'

/** For a batch of one event. `idOf` gets its id, and its fingerprint in hex. */
export function renamed(
  { bytes }: EncodedEvents,
  idOf: (id: string, fingerprint: string) => string,
): EncodedEvents {
  const event = new EventCursor(bytes, 0, 1)
  event.next()
  const { topicAt, eventIdAt, sourceAt, timestampAt, payloadAt } = event
  const fingerprint = Buffer.from(
    bytes.subarray(FINGERPRINT_AT, FINGERPRINT_AT + FINGERPRINT_BYTES),
  )
  const id = Buffer.from(idOf(event.text(eventIdAt, sourceAt), fingerprint.toString('hex')))
  const out = joined([bytes.subarray(0, eventIdAt), id, bytes.subarray(sourceAt)])
  writeEventHead(out, 0, out.length, KEY_SPACE_TOPIC, [
    { length: eventIdAt - topicAt },
    id,
    { length: timestampAt - sourceAt },
    { length: payloadAt - timestampAt },
  ])
  return { count: 1, bytes: out }
}
