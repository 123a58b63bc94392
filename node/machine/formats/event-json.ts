// Writes a stored event as JSON text, in the three forms that clients get.

import { type EventCursor, receivedAtMsOf } from './command.ts'
import { eventKey, keyFromOf } from './event-key.ts'

type Field = 'topic' | 'eventId' | 'source' | 'timestamp'
type LabelledFields = readonly (readonly [label: Buffer, field: Field])[]

const EVENT: LabelledFields = [
  [Buffer.from(',"topic":'), 'topic'],
  [Buffer.from(',"event_id":'), 'eventId'],
  [Buffer.from(',"timestamp":'), 'timestamp'],
  [Buffer.from(',"source":'), 'source'],
]
const MESSAGE: LabelledFields = [
  [Buffer.from('{"id":'), 'eventId'],
  [Buffer.from(',"topic":'), 'topic'],
  [Buffer.from(',"source":'), 'source'],
  [Buffer.from(',"timestamp":'), 'timestamp'],
]
const CLOUD_EVENT: LabelledFields = [
  [Buffer.from(',"id":'), 'eventId'],
  [Buffer.from(',"type":'), 'topic'],
  [Buffer.from(',"time":'), 'timestamp'],
]
const ORIGIN: LabelledFields = [[Buffer.from(',"origin":'), 'source']]

const PAYLOAD = Buffer.from(',"payload":')
const DATA = Buffer.from(',"data":')
const LABELS_AND_QUOTES_BYTES_MAX = 128
const ESCAPE_BYTES_MAX = '\\u0001'.length

/** The events of one entry share their time, and toISOString() takes a microsecond. */
let lastReceived = { ms: Number.NaN, text: '' }

function receivedAtOf({ bytes }: EventCursor): string {
  const ms = receivedAtMsOf(bytes)
  if (ms !== lastReceived.ms) lastReceived = { ms, text: new Date(ms).toISOString() }
  return lastReceived.text
}

function runAtField({ runAtMs }: EventCursor): string {
  return runAtMs === null ? '' : `,"run_at":"${new Date(runAtMs).toISOString()}"`
}

/** A CloudEvent is imported as it was sent, with or without `time`, so it needs none. */
function keyFromField(cursor: EventCursor): string {
  const keyFrom = cursor.isCloudEvent ? null : keyFromOf(cursor)
  return keyFrom === null ? '' : `,"key_from":"${keyFrom}"`
}

export function eventJson(cursor: EventCursor, position: number): Uint8Array {
  const receivedAt = receivedAtOf(cursor)
  const kind = cursor.isCloudEvent ? ',"cloudevent":true' : ''
  const end = `,"received_at":"${receivedAt}"${runAtField(cursor)}${keyFromField(cursor)}${kind}}`
  return written(cursor, `{"position":${position}`, EVENT, PAYLOAD, end)
}

/** Returns JSON without the last `}`, so that the caller can add more fields. */
export function messageJson(cursor: EventCursor, position: number): Uint8Array {
  const receivedAt = receivedAtOf(cursor)
  const end = `,"position":${position},"key":"${eventKey(cursor)}","received_at":"${receivedAt}"`
  return written(cursor, '', MESSAGE, PAYLOAD, end + runAtField(cursor))
}

export function cloudEventJson(cursor: EventCursor): Uint8Array {
  const { bytes, topicAt, eventIdAt, sourceAt, timestampAt, payloadAt, end } = cursor
  if (cursor.isCloudEvent) return Buffer.from(bytes.subarray(payloadAt, end))
  // Two topics may have events with the same id. The source contains the topic, so that clients can
  // distinguish these events.
  const source = `/topics/${encodeURIComponent(cursor.text(topicAt, eventIdAt))}`
  const start = `{"specversion":"1.0","source":"${source}","datacontenttype":"application/json"`
  const fields = sourceAt === timestampAt ? CLOUD_EVENT : [...CLOUD_EVENT, ...ORIGIN]
  return written(cursor, start, fields, DATA, '}')
}

function written(
  cursor: EventCursor,
  start: string,
  fields: LabelledFields,
  payloadLabel: Buffer,
  end: string,
): Uint8Array {
  const { bytes, topicAt, eventIdAt, sourceAt, timestampAt, payloadAt } = cursor
  const payload = bytes.subarray(payloadAt, cursor.end)
  const valuesBytesMax = (payloadAt - topicAt) * ESCAPE_BYTES_MAX
  const size =
    start.length + LABELS_AND_QUOTES_BYTES_MAX + valuesBytesMax + payload.length + end.length
  const out = Buffer.allocUnsafe(size)
  let at = out.write(start, 'latin1')
  for (const [label, field] of fields) {
    at = append(out, at, label)
    if (field === 'topic') at = appendQuoted(out, at, bytes, topicAt, eventIdAt)
    else if (field === 'eventId') at = appendQuoted(out, at, bytes, eventIdAt, sourceAt)
    else if (field === 'source') at = appendQuoted(out, at, bytes, sourceAt, timestampAt)
    else at = appendQuoted(out, at, bytes, timestampAt, payloadAt)
  }
  at = append(out, append(out, at, payloadLabel), payload)
  at += out.write(end, at, 'latin1')
  return out.subarray(0, at)
}

function append(out: Buffer, at: number, bytes: Uint8Array): number {
  out.set(bytes, at)
  return at + bytes.length
}

function appendQuoted(
  out: Buffer,
  at: number,
  bytes: Uint8Array,
  from: number,
  to: number,
): number {
  const start = at
  out[at++] = 0x22
  for (let i = from; i < to; i++) {
    const byte = bytes[i]!
    if (byte < 0x20 || byte === 0x22 || byte === 0x5c) {
      const text = Buffer.from(bytes.subarray(from, to)).toString()
      return start + out.write(JSON.stringify(text), start)
    }
    out[at++] = byte
  }
  out[at++] = 0x22
  return at
}
