// For every route, the requests that take the most memory that we know how to make them take. A body
// that takes a parameter is made for each client, so that what is stored differs.

import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import { field, MEDIA_TYPES } from '../node/capabilities/logs/otlp.ts'
import { OPERATIONS } from '../node/front/http/openapi/world.ts'
import { HOSTILE_LOGS, inJson, lines, loki, repeated, withRecords } from './hostile-logs.ts'
import {
  BODY_BYTES,
  EVENT_BYTES,
  filled,
  HOSTILE_REQUESTS,
  LARGEST_EVENT_BYTES,
  PAYLOADS,
  refused,
} from './hostile-requests.ts'

export interface GreedyRequest {
  readonly method?: string
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: (client: number) => string | Uint8Array
  /** What a node that is not busy responds with, or one of these. By default 200. */
  readonly status?: number | readonly number[]
  /** How many send it at once. By default eight. */
  readonly clients?: number
  /** Sent as chunks of one byte. */
  readonly isTrickled?: true
}

const BY_TOKEN = { kind: 'custom', token_header: 'x-token', id_field: 'id' }
export const HOOKS = [
  { name: 'code', ...BY_TOKEN },
  { name: 'batch', ...BY_TOKEN, split: 'a', keep_envelope: true },
  { name: 'mail', kind: 'mailgun' },
  { name: 'sms', kind: 'twilio', url: 'https://hooks.test/hooks/sms' },
].map((hook) => ({ ...hook, secrets: ['s'] }))

const JSON_TYPE = { 'content-type': 'application/json' }
const GZIP = { 'content-encoding': 'gzip' }
const list = (length: number, item: (place: number) => unknown) =>
  Array.from({ length }, (_, place) => item(place))
const post = (path: string, body: GreedyRequest['body'], headers = {}): GreedyRequest => ({
  ...{ method: 'POST', path, body },
  headers: { ...JSON_TYPE, ...headers },
})
const gzip = (body) => gzipSync(body, { level: 1 })
const gzipped = (request: GreedyRequest): GreedyRequest => ({
  ...request,
  headers: { ...request.headers, ...GZIP },
  body:
    request.body.length === 0 ? () => gzip(request.body()) : (client) => gzip(request.body(client)),
})
const logs = (bytes: () => Buffer) =>
  gzipped(post('/v1/logs?dedup=off', bytes, { 'content-type': MEDIA_TYPES.protobuf }))
const jsonLogs = (record: string) =>
  gzipped(post('/v1/logs?dedup=off', () => inJson(filled(20_000_000, () => record))))

const pairs = (number: number, count: number) =>
  Buffer.concat(list(count, (place) => field(number, field(1, Buffer.from(place.toString(36))))))
const arrayOf = (count: number) => field(5, field(5, Buffer.alloc(2 * count, field(1))))
const times = (count: number, bytes: Buffer) => Buffer.alloc(count * bytes.length, bytes)

/** Whatever the schema of a route is. */
const SHAPES = {
  'millions of objects': () => `{"a":[${filled(BODY_BYTES - 10, () => '{}')}]}`,
  'a million fields': () =>
    `{"payload":{},"publish":[],${filled(BODY_BYTES - 40, (place) => `"${place.toString(36)}":0`)}}`,
  'lists of wrong items': (example) => {
    const wrong = `[${filled(96_000, () => '{}')}]`
    return `{${Object.keys(example)
      .slice(0, 3)
      .map((name) => `"${name}":${wrong}`)}}`
  },
  'long texts': (example) => {
    const names = Object.keys(example)
    const text = 'é\\n€'.repeat(BODY_BYTES / 7 / names.length - 10)
    return `{${names.map((name) => `"${name}":"${text}"`)}}`
  },
}

const FILTERS = list(16, (place) => `contains=${'x'.repeat(200 + place)}&where=text:${place}`).join(
  '&',
)
const ALL_TIME = 'since=2000-01-01T00:00:00Z&until=2100-01-01T00:00:00Z'

/** The examples with 404 and 409 name something that does not exist here. */
const STATUS_OF_EXAMPLE = {
  'OPTIONS /publish': 204,
  'GET /events/:topic/:event_id': 404,
  'GET /queue/groups': 404,
  'GET /queue/dead': 404,
  'GET /queue/messages': 404,
  'GET /queue/reasons': 404,
  'GET /queue/sources': 404,
  'PUT /members/:id': 409,
}
/** The route has judged the body. */
const STATUSES_OF_SHAPES = [200, 400, 401, 413, 422]

/** The examples of the API description, so that a new route is tried without a line here. */
const examples = Object.entries(OPERATIONS).flatMap(([route, operation]) => {
  const [method, template] = route.split(' ')
  const filledIn = template.replaceAll(/:(\w+)/g, (_, name) => operation.path.example[name])
  const path = `${filledIn}?${new URLSearchParams(operation.query?.example)}`
  const example = operation.body?.['application/json']?.example
  // It would remove a node.
  if (route.startsWith('DELETE /members'))
    return [[route, { method, path: '/members/n9', status: 404 }]]
  if (example === undefined) return [[route, { method, path, status: STATUS_OF_EXAMPLE[route] }]]
  return Object.entries(SHAPES).map(([shape, text]) => [
    `${route} with ${shape}`,
    { ...gzipped(post(path, () => text(example))), method, status: STATUSES_OF_SHAPES },
  ])
})

const large = (client: number, payload: string, topic = 'large') =>
  list(7, (id) => `{"topic":"${topic}","event_id":"${client}-${id}","payload":${payload}}`)
const TEXT = `{"text":"${'x'.repeat(EVENT_BYTES - 100)}"}`

/** The memory for deliveries holds four such bodies. Another would be refused while it is still being sent. */
const filling = (request: GreedyRequest): GreedyRequest => ({ ...request, clients: 4 })
const largest = (client: number, part: (place: number) => string) =>
  `{"id":"${client}${part(0).length}","a":[${filled(LARGEST_EVENT_BYTES, part)}]}`
/** Bodies of webhooks. */
const LARGEST = {
  'millions of objects': (client: number) => largest(client, () => '{}'),
  'numbers that grow in their canonical form': (client: number) => largest(client, () => '1e20'),
  'half a million fields': (client: number) =>
    `{"id":"f${client}",${PAYLOADS['keys in reverse order'](LARGEST_EVENT_BYTES).slice(1)}`,
  'a form of a million fields': (client: number) =>
    `${filled(LARGEST_EVENT_BYTES, (place) => place.toString(36)).replaceAll(',', '&')}&id=g${client}`,
}

const sixtyGroups = (order: string, topic = 'large'): GreedyRequest => ({
  ...post('/queue/consume', (client) =>
    JSON.stringify({ topic, group: `${order}${client}`, max: 16, wait_sec: 20 }),
  ),
  clients: 60,
})

const preview = (levels: string): GreedyRequest => {
  const ruleOf = (rule: number) => ({
    ...{ topic: `r${rule}.**`, max_age_sec: 60 },
    except: list(32, (one) => `r${rule}.*.${levels}${one}`),
  })
  const body = () => JSON.stringify({ rules: list(1_000, ruleOf) })
  return { ...post('/retention?dry_run=1', body), method: 'PUT' }
}

const posts = (requests) =>
  Object.fromEntries(
    Object.entries(requests).map(([name, request]) => [name, { ...request, method: 'POST' }]),
  )

export type Requests = Readonly<Record<string, GreedyRequest>>

export const EVENTS: Requests = {
  'ten thousand events with long names': gzipped(
    post('/publish', (client) =>
      JSON.stringify(
        list(10_000, (id) => ({
          topic: `${'€'.repeat(120)}${client}-${id}`,
          event_id: '€'.repeat(120),
        })),
      ),
    ),
  ),
  'a thousand long topics': { path: '/topics?after=z&limit=1000' },
  ...posts(HOSTILE_REQUESTS),
  'a zstd frame with a window of 128 MiB': refused(
    413,
    post(
      '/publish',
      () =>
        zstdCompressSync(Buffer.alloc(130_000_000), {
          params: { [constants.ZSTD_c_windowLog]: 27 },
        }),
      { 'content-encoding': 'zstd' },
    ),
  ),
  'a body in chunks of one byte': refused(400, {
    ...post('/publish', () => ' '.repeat(300_000)),
    isTrickled: true,
  }),
}

export const REFUSED_LOGS: Requests = posts(HOSTILE_LOGS)

export const LOGS: Requests = {
  'logs: arrays of 200,000 empty values': refused(
    413,
    logs(() => withRecords(times(51, field(2, arrayOf(200_000))))),
  ),
  'logs: records with many attributes': refused(
    413,
    logs(() => withRecords(repeated(field(2, pairs(6, 1_000))))),
  ),
  'logs: resources with many attributes': refused(
    413,
    logs(() => repeated(field(1, field(1, pairs(1, 1_000)), field(2, field(2))))),
  ),
  'logs: scopes with many attributes': refused(
    413,
    logs(() => field(1, repeated(field(2, field(1, pairs(3, 1_000)), field(2))))),
  ),
  'logs: a resource for each record': refused(
    413,
    logs(() => times(790_000, field(1, field(1), field(2, field(2))))),
  ),
  'logs: control characters': refused(
    413,
    logs(() =>
      withRecords(
        repeated(field(2, field(5, field(1, Buffer.from(`€${'\x01'.repeat(100_000)}`))))),
      ),
    ),
  ),
  'logs: as many control characters as fit': logs(() =>
    withRecords(times(54, field(2, field(5, field(1, Buffer.from(`€${'\x01'.repeat(100_000)}`)))))),
  ),
  'logs: as many records as fit': logs(() => withRecords(times(400_000, field(2)))),
  'logs: one large resource for many records': logs(() =>
    field(
      1,
      field(1, field(1, field(1, Buffer.alloc(100_000, 'x')))),
      field(2, times(640, field(2))),
    ),
  ),
  ...posts({
    'Loki: a stream for each line': loki(204, () =>
      times(
        100_000,
        field(1, field(1, Buffer.from(`{${list(20, (at) => `a${at}="b"`)}}`)), field(2)),
      ),
    ),
    'lines: as many as fit, each with its own hash': lines(200, () =>
      list(350_000, (at) => `${1_000_000_000 + at} €`).join('\n'),
    ),
    'lines: objects with many fields': lines(200, () =>
      repeated(Buffer.from(`{${list(1_000, (at) => `"${at.toString(36)}€":1.0`)}}\n`)),
    ),
  }),
  'logs in JSON: arrays of empty values': jsonLogs(
    `{"body":{"arrayValue":{"values":[${list(200_000, () => '{}')}]}}}`,
  ),
  'logs in JSON: short records': refused(
    413,
    jsonLogs('{"body":{"stringValue":"€"},"eventName":"a"}'),
  ),
}

export const OTHERS: Requests = {
  // The reads below find these.
  'small events of a topic': post(
    '/publish',
    (client) => `{"topic":"large","event_id":"${client}","payload":{"a":"${'x'.repeat(300_000)}"}}`,
  ),
  ...Object.fromEntries(
    list(2, (round) => [
      `events of a megabyte, round ${round + 1}`,
      gzipped(post('/publish', (client) => `[${large(8 * round + client, TEXT)}]`)),
    ]),
  ),
  'webhook: unsigned gzip': refused(
    401,
    gzipped(post('/hooks/code', () => Buffer.alloc(BODY_BYTES))),
  ),
  'webhook: unsigned chunks of one byte': refused(401, {
    ...post('/hooks/code', () => ' '.repeat(300_000)),
    isTrickled: true,
  }),
  ...Object.fromEntries(
    Object.entries(LARGEST).map(([name, body]) => [
      `webhook: ${name}`,
      filling(post('/hooks/code?a=1', body, { 'x-token': 's' })),
    ]),
  ),
  'the largest webhooks for sixty groups': sixtyGroups('none', 'hooks.code'),
  'a page of the largest webhooks': { path: '/events?topic=hooks.code&limit=1000' },
  'a search in the largest webhooks': { path: '/events?topic=hooks.code&q=a.b:1+OR+needle' },
  'webhook: an unsigned form of spaces': refused(
    401,
    filling(
      post('/hooks/sms', () => `a=${'+'.repeat(BODY_BYTES)}`, {
        'x-twilio-signature': `${'A'.repeat(27)}=`,
      }),
    ),
  ),
  'webhook: millions of objects around a signature': refused(
    401,
    filling(
      post('/hooks/mail', () => `{"signature":{"a":[${filled(BODY_BYTES - 100, () => '{}')}]}}`),
    ),
  ),
  'webhook: an unsigned form of millions of fields': refused(
    401,
    filling(
      post('/hooks/sms', () => 'a=&'.repeat(BODY_BYTES / 3), {
        'x-twilio-signature': `${'A'.repeat(27)}=`,
      }),
    ),
  ),
  'webhook: an envelope that each of its events repeats': refused(
    413,
    post(
      '/hooks/batch',
      () => `{"b":"${'x'.repeat(30_000)}","a":[${filled(30_000, () => '{}')}]}`,
      {
        'x-token': 's',
      },
    ),
  ),
  'webhook: ten thousand events in 20 kB': post(
    '/hooks/batch',
    (client) => `{"id":${client},"a":[${'0,'.repeat(9_999)}0]}`,
    { 'x-token': 's' },
  ),
  'webhook: control characters': refused(
    413,
    filling(
      post('/hooks/code', () => '\x01'.repeat(LARGEST_EVENT_BYTES), {
        'x-token': 's',
      }),
    ),
  ),

  'an ack with results that grow in their canonical form': refused(
    409,
    gzipped(
      post('/queue/ack', (client) => {
        const payload = `{"b":[${filled(EVENT_BYTES - 100, () => '1e20')}],"a":0}`
        return `{"topic":"large","token":1,"publish":[${large(client, payload)}]}`
      }),
    ),
  ),
  'one queue event that grows in its canonical form': refused(
    413,
    gzipped(
      post(
        '/queue/publish',
        () => `{"topic":"a","payload":{"b":[${filled(BODY_BYTES - 100, () => '1e20')}],"a":0}}`,
      ),
    ),
  ),
  'a cache value of numbers': refused(
    413,
    gzipped(post('/cache/set', () => `{"key":"a","value":{"a":[${list(99_000, () => '1.0')}]}}`)),
  ),
  'the largest cache values': post(
    '/cache/set',
    (client) => `{"key":"${client}","value":${PAYLOADS['small numbers'](65_000)}}`,
  ),
  'a preview of a thousand rules with long exceptions': preview(`${'x'.repeat(30)}.`.repeat(4)),
  'a preview of a thousand rules with deep exceptions': refused(422, preview('ab.'.repeat(66))),
  'the largest messages': post('/queue/consume', (client) =>
    JSON.stringify({ topic: 'large', group: `g${client}`, max: 1_000 }),
  ),
  'the largest messages for sixty groups': sixtyGroups('none'),
  'sixty ordered groups': {
    ...post('/queue/groups', (client) =>
      JSON.stringify({ topic: 'large', group: `source${client}`, order: 'source' }),
    ),
    ...{ method: 'PUT', clients: 60 },
  },
  'the largest messages for sixty ordered groups': sixtyGroups('source'),
  'the largest page': { path: '/events?topic=large&limit=1000' },
  'the largest page as CloudEvents': {
    path: '/events?topic=large',
    headers: { accept: 'application/cloudevents-batch+json' },
  },
  'a search with all filters': { path: `/events?${FILTERS}` },
  'a histogram with all filters': { path: `/histogram?${ALL_TIME}&${FILTERS}` },
  'a stream of everything': { path: '/subscribe?after=0' },
  ...Object.fromEntries(examples),
}
