// Requests that cost a node as much as a request can: badly ordered, deep, full of small things, or compressed. Each body
// is made when it is asked for.

import { gzipSync } from 'node:zlib'

const MIB = 1024 * 1024
/** The largest body, and the largest event, that a node takes by default; a little room is left for what stands around. */
export const BODY_BYTES = 8 * MIB - 100
export const LARGEST_EVENT_BYTES = 7 * MIB - 400
/** Seven of these fill a body. */
export const EVENT_BYTES = MIB - 200

export interface HostileRequest {
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: () => string | Uint8Array<ArrayBuffer>
  /** By default 200. Another status would mean that the request has missed the code that it is built against. */
  readonly status?: number
}

export const refused = <Request>(status: number, request: Request) => ({ ...request, status })

/** Repeats what `part` makes, with commas between, up to so many bytes. */
export function filled(bytes: number, part: (place: number) => string): string {
  const parts: string[] = []
  for (let length = 0, place = 0; ; place += 1) {
    const next = part(place)
    length += next.length + 1
    if (length > bytes) return parts.join(',')
    parts.push(next)
  }
}

/** An object whose keys stand in the worst order. */
const reversed = (size: number, prefix = ''): string =>
  `{${Array.from({ length: size }, (_, place) => `"${prefix}${100 + size - place}":0`).join(',')}}`

function deep(bytes: number): string {
  const pad = 'x'.repeat(bytes / 140)
  let value = `"${'x'.repeat(bytes / 2)}"`
  for (let depth = 0; depth < 60; depth += 1) value = `{"b":${value},"a":"${pad}"}`
  return value
}

/** Objects, as large as asked. */
export const PAYLOADS: Readonly<Record<string, (bytes: number) => string>> = {
  'small numbers': (bytes) => `{"a":[${filled(bytes, () => '0')}]}`,
  'numbers that are stored in another form': (bytes) => `{"a":[${filled(bytes, () => '1e9')}]}`,
  'a number with a million digits': (bytes) => `{"a":${'9'.repeat(bytes)}}`,
  'strings that are stored in another form': (bytes) => `{"a":[${filled(bytes, () => '"\\/"')}]}`,
  'a number with a million zeros': (bytes) => `{"a":1${'0'.repeat(bytes)}1}`,
  'an exponent with a million digits': (bytes) => `{"a":0.1e1${'0'.repeat(bytes)}}`,
  'a string of escapes': (bytes) => `{"a":"${'\\u0041'.repeat(bytes / 6)}"}`,
  'keys in reverse order': (bytes) => `{${filled(bytes, (place) => `"${9_999_999 - place}":0`)}}`,
  'one key again and again': (bytes) => `{${filled(bytes, () => '"a":0')}}`,
  'small objects in reverse order': (bytes) => `{"a":[${filled(bytes, () => reversed(40))}]}`,
  'long keys that differ at their end': (bytes) =>
    `{"a":[${filled(bytes, () => reversed(40, 'x'.repeat(200)))}]}`,
  'objects in objects': deep,
}

const event = (payload: string, id = 0): string =>
  `{"topic":"hostile","event_id":"${id}","payload":${payload}}`
const cloudEvent = (rest: string, id = 0): string =>
  `{"specversion":"1.0","id":"${id}","source":"/hostile","type":"hostile",${rest}}`

const JSON_TYPE = { 'content-type': 'application/json' }
const LINES = { 'content-type': 'application/x-ndjson' }
const CLOUD_EVENT = { 'content-type': 'application/cloudevents+json' }
const CLOUD_EVENTS = { 'content-type': 'application/cloudevents-batch+json' }
const CLOUD_HEADERS = {
  'ce-specversion': '1.0',
  'ce-id': '1',
  'ce-source': '/hostile',
  'ce-type': 'hostile',
}

const publish = (
  headers: HostileRequest['headers'],
  body: HostileRequest['body'],
): HostileRequest => ({ path: '/publish', headers, body })
const seen = (body: () => string): HostileRequest => ({ path: '/seen', headers: JSON_TYPE, body })

export const HOSTILE_REQUESTS: Readonly<Record<string, HostileRequest>> = {
  ...Object.fromEntries(
    Object.entries(PAYLOADS).map(([name, payload]) => [
      `seven large events of ${name}`,
      publish(JSON_TYPE, () => {
        const text = payload(EVENT_BYTES)
        return `[${Array.from({ length: 7 }, (_, id) => event(text, id)).join(',')}]`
      }),
    ]),
  ),
  ...Object.fromEntries(
    [
      'numbers that are stored in another form',
      'one key again and again',
      'objects in objects',
    ].map((name, id) => [
      `the largest event of ${name}`,
      publish(JSON_TYPE, () => event(PAYLOADS[name]!(LARGEST_EVENT_BYTES), 10 + id)),
    ]),
  ),
  'the same, compressed': publish({ ...JSON_TYPE, 'content-encoding': 'gzip' }, () => {
    const text = PAYLOADS['small objects in reverse order']!(EVENT_BYTES)
    return gzipSync(`[${Array.from({ length: 7 }, (_, id) => event(text, id)).join(',')}]`)
  }),
  'an event with unknown fields': refused(
    422,
    publish(JSON_TYPE, () => `{${filled(EVENT_BYTES, (place) => `"f${place}":0`)}}`),
  ),
  'unknown fields beside events': refused(
    422,
    publish(JSON_TYPE, () => `{"events":[],${filled(BODY_BYTES, (place) => `"f${place}":0`)}}`),
  ),
  'millions of empty objects': refused(
    413,
    publish(JSON_TYPE, () => `[${filled(BODY_BYTES, () => '{}')}]`),
  ),
  'nothing but spaces': refused(
    400,
    publish(JSON_TYPE, () => ' '.repeat(BODY_BYTES)),
  ),
  'nothing but brackets': refused(
    422,
    publish(JSON_TYPE, () => '['.repeat(BODY_BYTES)),
  ),
  'nothing but empty lines': refused(
    422,
    publish(LINES, () => '\n'.repeat(BODY_BYTES)),
  ),
  'a string without an end': refused(
    400,
    publish(JSON_TYPE, () => `{"topic":"${'x'.repeat(BODY_BYTES)}`),
  ),
  'a CloudEvent with a hundred thousand attributes': refused(
    422,
    publish(CLOUD_EVENT, () => cloudEvent(filled(EVENT_BYTES, (place) => `"a${place}":0`))),
  ),
  'large CloudEvents': publish(CLOUD_EVENTS, () => {
    const data = PAYLOADS['strings that are stored in another form']!(EVENT_BYTES)
    return `[${Array.from({ length: 7 }, (_, id) => cloudEvent(`"data":${data}`, id)).join(',')}]`
  }),
  'a CloudEvent in headers, with badly ordered data': refused(
    413,
    publish({ ...JSON_TYPE, ...CLOUD_HEADERS }, () =>
      PAYLOADS['keys in reverse order']!(BODY_BYTES),
    ),
  ),
  'a CloudEvent in headers, with control characters': refused(
    413,
    publish({ 'content-type': 'text/plain', ...CLOUD_HEADERS }, () => '\x01'.repeat(BODY_BYTES)),
  ),
  'ids that are none': refused(
    413,
    seen(() => `{"ids":[${filled(BODY_BYTES, () => '{}')}]}`),
  ),
  'ten thousand long ids': seen(() =>
    JSON.stringify({
      ids: Array.from({ length: 10_000 }, (_, id) => ({
        topic: 'x'.repeat(250),
        event_id: String(id),
      })),
    }),
  ),
  'unknown fields beside ids': refused(
    413,
    seen(() => `{"ids":[],${filled(BODY_BYTES, (place) => `"k${place}":0`)}}`),
  ),
  'an id that is a deep array': refused(
    413,
    seen(() => `{"ids":[{"topic":${'['.repeat(4e6)}${']'.repeat(4e6)}}]}`),
  ),
}
