// Reads the body of a request to publish. The body is one event, an array, {"events":[…]}, or one
// event per line. If one event is wrong, the node stores none of them.

import { SekaliError } from '../../../client/errors.ts'
import type { EncodedEvents } from '../../machine/formats/command.ts'
import { showInput } from '../../util/show-input.ts'
import type { Reader } from '../admission/reading.ts'
import type { PublishLimits } from './encoder.ts'
import { EventEncoder } from './event-encoder.ts'
import type { JsonScanner } from './json-scanner.ts'

const NEWLINE = 0x0a
const RETURN = 0x0d
const QUOTE = 0x22
const OPEN_BRACE = 0x7b
const OPEN_BRACKET = 0x5b

export interface PublishOptions {
  readonly format: 'json' | 'ndjson'
  readonly limits: PublishLimits
  readonly receivedAtMs: number
}

export const PUBLISH_READER: Reader<PublishOptions, EncodedEvents> = {
  module: import.meta.url,
  name: 'PUBLISH_READER',
  read: readPublish,
}

export function readPublish(
  body: Uint8Array,
  { format, limits, receivedAtMs }: PublishOptions,
): EncodedEvents {
  const events = new EventEncoder(body, limits, receivedAtMs)
  try {
    if (format === 'json') readDocument(events)
    else readLines(events, body)
    const batch = events.finish()
    if (batch.count === 0) throw new SekaliError('empty_batch', 'the body holds no event')
    return batch
  } catch (error) {
    throw format === 'ndjson' && error instanceof SekaliError ? ifNotLines(error, body) : error
  }
}

/** Adds the cause to the error, if the body begins as no line of NDJSON can. */
function ifNotLines(error: SekaliError, body: Uint8Array): SekaliError {
  const beginning = new TextDecoder().decode(body.subarray(0, 256)).trimStart()
  const isArray = beginning.startsWith('[')
  if (!isArray && !/^\{[ \t]*\r?\n/.test(beginning)) return error
  const cause = `the body is ${isArray ? 'a JSON array' : 'indented JSON'}, not one event per line`
  const message = `${error.message}; ${cause}: send it as application/json`
  return new SekaliError(error.code, message, error.facts)
}

function readDocument(events: EventEncoder): void {
  const { json, read } = events
  json.wholeText(() => {
    const first = json.text[json.at]
    if (first === OPEN_BRACKET) json.array(read)
    else if (first === OPEN_BRACE && opensEnvelope(events)) readEnvelope(events)
    else read()
  })
}

function opensEnvelope({ json }: EventEncoder): boolean {
  const start = json.at
  json.at++
  json.skipSpace()
  let found = false
  if (json.text[json.at] === QUOTE) {
    json.string()
    const mayBeLongEnough = json.stringEnd - json.stringStart >= 'events'.length
    found = mayBeLongEnough && json.lastString() === 'events'
  }
  json.at = start
  return found
}

function readEnvelope(events: EventEncoder): void {
  const { json, read } = events
  let isFirst = true
  json.object(() => {
    const keyAt = json.at
    json.string()
    const name = json.lastString()
    if (name === 'events' && !isFirst) {
      json.at = keyAt
      json.fail('"events" only once')
    }
    json.colon()
    if (isFirst && json.text[json.at] === OPEN_BRACKET) json.array(read)
    else {
      const field = showInput(name)
      const fault = isFirst ? 'events must be an array' : `${field} is not known beside events`
      events.fault ??= new SekaliError('invalid_event', fault, { field })
      json.value(0)
    }
    isFirst = false
  })
}

function readLines({ json, read }: EventEncoder, body: Uint8Array): void {
  json.textAt = json.at // after a byte order mark
  while (json.textAt < body.length) {
    const newline = body.indexOf(NEWLINE, json.textAt)
    const end = newline === -1 ? body.length : newline
    json.text = body.subarray(json.textAt, end)
    json.at = 0
    json.skipSpace()
    if (json.at < json.text.length) {
      read()
      const eventEnd = json.at
      json.skipSpace()
      if (json.at < json.text.length) json.fail(`the end of the line${hintAfter(json, eventEnd)}`)
    }
    json.textAt = end + 1
  }
}

function hintAfter({ text, at }: JsonScanner, eventEnd: number): string {
  if (text.subarray(eventEnd, at).includes(RETURN)) {
    return '; the lines end with a bare CR, but NDJSON needs LF or CRLF'
  }
  // With -d, curl sends a file as one line.
  return text[at] === OPEN_BRACE ? '; with curl, send a file with --data-binary, not with -d' : ''
}
