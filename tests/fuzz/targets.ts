// Every parser that we have written. A new one joins with an entry here: its function, and valid samples
// that have each of its constructs.

import { createHmac } from 'node:crypto'
import { deflateSync, gzipSync, zstdCompressSync } from 'node:zlib'
import { snappyCompressor } from 'hysnappy'
import { REQUEST_LIMITS as limits } from '../../client/contract/api/limits.ts'
import { LOG_RECORD_BYTES_DEFAULT } from '../../client/contract/api/logs.ts'
import { eventsQuerySchema } from '../../client/contract/api/read.ts'
import { ClientsFileError, readClients } from '../../client/contract/files/clients-file.ts'
import { KINDS } from '../../client/contract/files/hook-kinds.ts'
import { HooksFileError, readHooks } from '../../client/contract/files/hooks-file.ts'
import { parseTimeFormat } from '../../client/contract/logs/time-formats.ts'
import { TimeZone } from '../../client/contract/logs/time-zone.ts'
import { exceptionOf, patternOf } from '../../client/contract/query/patterns.mjs'
import { asPlainText, parseQuery, queryFault, termsOf } from '../../client/contract/query/query.mjs'
import { notesAbout } from '../../client/contract/query/query-notes.mjs'
import { CommandError } from '../../cluster/commands/common/args.ts'
import { otherFormatOf } from '../../cluster/commands/input/not-a-log.ts'
import { jsonRecords } from '../../cluster/commands/input/records.ts'
import { csvEvents } from '../../cluster/commands/publish/csv-events.ts'
import { Destination } from '../../cluster/shipper/lines/destination.ts'
import { streamEvents } from '../../cluster/shipper/lines/stream.ts'
import { SET_READER } from '../../node/capabilities/cache/bodies.ts'
import { filtersOf } from '../../node/capabilities/events/handlers/filters.ts'
import { SEEN_READER } from '../../node/capabilities/events/read-seen.ts'
import { lastPositionIn, timeCursorOf } from '../../node/capabilities/events/search/time-cursor.ts'
import { DELIVERY_READER } from '../../node/capabilities/hooks/read-delivery.ts'
import { LOGS_READER } from '../../node/capabilities/logs/read-logs.ts'
import { unsnappy } from '../../node/capabilities/logs/snappy.ts'
import { wordAt } from '../../node/capabilities/page/explorer/completion.mjs'
import { toggled } from '../../node/capabilities/page/explorer/edits.mjs'
import { plainQuery } from '../../node/capabilities/page/explorer/second-try.mjs'
import { ACK_READER, PUBLISH_READER } from '../../node/capabilities/queue/routes/bodies.ts'
import { SCHEMA_READER } from '../../node/front/http/json.ts'
import { queryReader } from '../../node/front/http/query.ts'
import { readCloudEventData, readCloudEvents } from '../../node/front/ingest/read-cloud-events.ts'
import { readPublish } from '../../node/front/ingest/read-publish.ts'
import { SegmentBuilder } from '../../node/machine/columns/builder.ts'
import { EventCursor } from '../../node/machine/formats/command.ts'
import { FieldCounts } from '../../node/machine/queries/field-counts.ts'
import { EventFilter } from '../../node/machine/search/event-filter.ts'
import { parseTopicPattern } from '../../node/util/topic-pattern.ts'
import { decodeMessage } from '../../raft/transport/codec.ts'
import {
  BadFrameError,
  FRAME,
  FrameDecoder,
  KEEPALIVE_FRAME,
  sealFrame,
  WELCOME_FRAME,
} from '../../raft/transport/frame.ts'
import SAMPLES from '../hook-samples/samples.json' with { type: 'json' }
import { PUBLISH, serve } from './http.ts'
import { httpRequest, messagePack, protobuf } from './notations.ts'

export interface Target {
  readonly samples: readonly string[]
  /** What the product lets through to this parser. By default, the body of a request. */
  readonly bytesMax?: number
  /** Turns a text into what the parser reads; by default, UTF-8. It may throw for a text that is none. */
  readonly encode?: (text: string) => Buffer
  /** Compression. Time is measured against the bytes before it. */
  readonly pack?: (bytes: Buffer) => Buffer
  readonly parse: (bytes: Buffer) => unknown
  /** How it refuses an input, beside SekaliError. Any other error is a crash. */
  readonly refusal?: new (
    ...parameters: never[]
  ) => Error
}

const snappy = snappyCompressor()
const MIB = 1024 * 1024
const HEAD_BYTES = 16 * 1024
const options = { limits, receivedAtMs: 0 }

const PAYLOAD = String.raw`{"status":504,"b":[1.50,-2e10,{},[],true,null,"é\n\u0041\/"],"a":{"id":12345678901234567801}}`
const EVENT = `{"topic":"a.b","event_id":"1","source":"s","timestamp":"2026-01-01T00:00:00.5+07:00","payload":${PAYLOAD}}`
const CLOUD_EVENT = `{"specversion":"1.0","id":"1","source":"/s","type":"a.b","datacontenttype":"text/json; charset=utf-8","x":1,"data":${PAYLOAD}}`
const CSV = '\ufeffID,Order Note,\r\n1,"a, ""b""\r\nc",\r\n\r\n2,"""",d\r\n'
const FORM = 'kind=a.b&id=K%F6hler+1&x=%C3%A9'

const VALUES =
  '{"stringValue":"a\\n"},{"intValue":"504"},{"doubleValue":1.5},{"bytesValue":"AP8="},{}'
const PAIRS = '[{"key":"service.name","value":{"stringValue":"a"}},{"key":"b"},{}]'
const OTLP_JSON = `{"resourceLogs":[{"resource":{"attributes":${PAIRS}},"scopeLogs":[{"scope":{"name":"s","attributes":${PAIRS}},"log_records":[{"timeUnixNano":"1767225600000000001","severityNumber":17,"traceId":"0a01","other":[1],"attributes":${PAIRS},"body":{"arrayValue":{"values":[${VALUES},{"kvlistValue":{"values":${PAIRS}}}]}}},{}]}]}]}`
const pairs = (field: number) => `${field}{1{service.name},2{1{a}}},${field}{1{b}},${field}{}`
const OTLP_PROTOBUF = `1{1{${pairs(1)}},2{1{1{s},${pairs(3)}},2{\x09\x01\0\0\0\0\0\0\x18,\x10\x11,3{warn},9{id},f{other},${pairs(6)},5{5{1{1{a\x01\xff}},1{\x18\x07},1{7{b}},1{},1{6{${pairs(1)}}}}}},2{}}}`

const LOKI_JSON = String.raw`{"streams":[{"stream":{"app":"a","level":"warn"},"values":[["1767225600000000001","{\"msg\":\"a\",\"n\":[1.50,{}]}",{"n":"1"}],[1767225600,"a=b c=\"d\""]]},{"entries":[{"ts":"2026-01-01T00:00:00Z","line":"ERROR a"}],"labels":"{a=\"b\",c=\"d\"}"}]}`
const LOKI_PROTOBUF = `1{1{a="b", job="c"},2{1{\x08\x01,\x10\x02},2{WARN a\xff},3{1{a},2{b}}},2{2{a=b c=d}},2{}}`
const LINES = [
  `{"time":"2026-03-04 10:00:00,123","msg":"a","e":{"id":504},"data":${PAYLOAD}}`,
  'ts=1772618400.5 level=info msg="a \\"b\\""',
  '2026-03-04T10:00:00.1Z stderr P {"level":50,',
  '2026-03-04T10:00:00.1Z stderr F "t":{"$date":"2026-03-04 10:00:00 -03"}}',
  '{"log":"panic: a\\n","stream":"stderr","time":"2026-03-04T10:00:00Z"}',
  '{"date":1772618400.5,"log":"\\u001b[31ma=1 b=2"}',
  'web-1  | ::1 - - [04/Mar/2026:10:00:00 +0000] "GET /a?b HTTP/1.1" 502 7',
  '2026-03-04 10:00:00.000 CET [7] LOG:  duration: 1.500 ms',
  'Traceback (most recent call last):',
  '<34>Mar  4 10:00:00 web-1 sshd[7]: error: a',
  '\tat a.b(c.java:1)',
  '10.0.0.1 - a [04/Mar/2026:10:00:00 +0700] "GET / HTTP/1.1" 200',
  '2026-03-04T10:00:00.5Z stderr F {"level":50,"line":7}',
  String.raw`{"log":"[Wed Mar 04 10:00:00 2026] [error] a\n","stream":"stdout","time":"2026-03-04T10:00:00Z"}`,
].join('\r\n')

const logs =
  (format, settings = {}) =>
  (bytes) =>
    LOGS_READER.read(bytes, {
      ...options,
      ...settings,
      format,
      limits: { ...limits, eventBytesMax: LOG_RECORD_BYTES_DEFAULT },
      unfoldedBytesMax: 64 * MIB,
    })

const hook = {
  name: 'a',
  kind: 'custom',
  secrets: ['s'],
  token_header: 't',
  id_field: 'id',
  type_field: 'kind',
}
const webhook = (coding?: string, pack?: Target['pack']): Target => ({
  samples: [`{"id":504,"kind":"a.b","data":${PAYLOAD}}`, FORM, `{"id":"\xfc","a":[1]}`],
  bytesMax: 3 * MIB,
  encode: (text) => Buffer.from(text, 'latin1'),
  ...(pack && { pack }),
  parse: (bytes) => {
    const headers = { t: 's', 'content-encoding': coding }
    return DELIVERY_READER.read(bytes, { ...options, hook, headers, unpackedBytesMax: 3 * MIB })
  },
})

const BATCH = `{"a":${PAYLOAD},"entry":[{"id":"1","changes":[{"field":"f","value":{"contacts":[{"wa_id":"1"},{"user_id":2}],"messages":[{"id":"a","from":"1"},{"id":504}],"statuses":[{},1]}}]},{"messaging":[[]]}]}`
const deliver = (more: object, bytes: Buffer, head: object) =>
  DELIVERY_READER.read(bytes, {
    ...{ ...options, headers: {}, unpackedBytesMax: 3 * MIB, ...head },
    hook: { name: 'a', secrets: ['s'], ...more },
  })
const macOf = (text: string | Buffer) => createHmac('sha256', 's').update(text).digest('hex')
const { seconds, ...RECORDED } = SAMPLES
/** A delivery that its maker's library has signed, with one part replaced. */
const recorded = (name: keyof typeof RECORDED, part: string): Target => {
  const { hook, headers, body, query } = { query: '', ...RECORDED[name] }
  const parts: Record<string, string> = { ...headers, body, query: query.slice(1) }
  return {
    samples: [parts[part]!],
    bytesMax: part === 'body' ? 3 * MIB : HEAD_BYTES,
    parse: (bytes) => {
      const { body, query, ...headers } = { ...parts, [part]: bytes.toString('latin1') }
      const head = { headers, query, receivedAtMs: seconds * 1_000 }
      return deliver(hook, part === 'body' ? bytes : Buffer.from(body), head)
    },
  }
}

const readQuery = queryReader(eventsQuerySchema)
const QUERY =
  '?topic=a.*&where=status:504&where=a.id:1.0e1&contains=%C3%A9/a&since=2025-01-01T00:00:00.5Z&limit=10&q=level:%3E=warn+host:a+(%C3%89+OR+-a.id:%3E1)+status:5*+*:%22a++504%22'

/** Stores an event, builds its columns, and tries each filter of the query by itself. */
function search(event: Buffer, query: string): void {
  const { bytes, count } = readPublish(event, { ...options, format: 'json' })
  const cursor = new EventCursor(bytes, 0, count)
  cursor.next()
  const builder = new SegmentBuilder()
  builder.add(cursor, 0)
  builder.finish(1, false)
  new FieldCounts().add(cursor.copy(16 * 1024))
  const { where = [], contains = [], query: q, ...others } = filtersOf(readQuery(query))
  const each = [
    ...where.map((one) => ({ where: [one] })),
    ...(q ? [...termsOf(q)] : []).map((one) => ({ query: one })),
    ...contains.map((one) => ({ contains: [one] })),
  ]
  for (const filters of [others, ...each]) {
    const filter = new EventFilter(filters)
    filter.begin(bytes, 0)
    if (filter.anyMayMatch()) filter.matches(cursor, 1)
  }
}

/** From, to and term. */
const ENVELOPE = '\xa2n1,\xa2n2,\x03'

function readFrame(kind: 'message' | 'entries', payload: Buffer): void {
  const decoder = new FrameDecoder({ [FRAME[kind]]: 16 * MIB })
  const onFrame = (_, whole: Buffer) => decodeMessage(kind, whole) !== null
  const frame = sealFrame(FRAME[kind], Buffer.concat([Buffer.alloc(9), payload]))
  for (let at = 0; at < frame.length; at += 65_536)
    decoder.push(frame.subarray(at, at + 65_536), onFrame)
}

const chunksOf = (bytes: Buffer): Buffer[] =>
  Array.from({ length: Math.ceil(bytes.length / 65_536) }, (_, place) =>
    bytes.subarray(place * 65_536, (place + 1) * 65_536),
  )

const request = (start: string, ...headers: string[]) =>
  `${start} HTTP/1.1\r\n${['host: node', ...headers].join('\r\n')}\r\n\r\n`

export const TARGETS: Readonly<Record<string, Target>> = {
  json: {
    samples: [EVENT, `{"events":[${EVENT},{"topic":"a","event_id":"2"}]}`],
    parse: (bytes) => readPublish(bytes, { ...options, format: 'json' }),
  },
  ndjson: {
    samples: [`${EVENT}\r\n\n{"topic":"a","event_id":"2"}\n`],
    parse: (bytes) => readPublish(bytes, { ...options, format: 'ndjson' }),
  },
  'cloud-events': {
    samples: [`[${CLOUD_EVENT}]`],
    parse: (bytes) => readCloudEvents(bytes, { ...options, topic: null, mode: 'batched' }),
  },
  'cloud-event-data': {
    samples: [PAYLOAD],
    parse: (bytes) => {
      const attributes = Object.entries({ specversion: '1.0', id: '1', source: '/s', type: 'a' })
      for (const contentType of ['text/plain', 'image/png', undefined]) {
        readCloudEventData(bytes, { ...options, topic: null, attributes, contentType })
      }
    },
  },
  'otlp-json': { samples: [OTLP_JSON], bytesMax: 20 * MIB, parse: logs('otlp-json') },
  'otlp-protobuf': {
    samples: [OTLP_PROTOBUF],
    bytesMax: 20 * MIB,
    encode: protobuf,
    parse: logs('otlp-protobuf'),
  },
  'loki-json': {
    samples: [LOKI_JSON],
    bytesMax: 20 * MIB,
    parse: logs('loki-json', { dedup: 'line' }),
  },
  'loki-protobuf': {
    samples: [LOKI_PROTOBUF],
    bytesMax: 20 * MIB,
    encode: protobuf,
    pack: (bytes) => Buffer.from(snappy(bytes)),
    parse: logs('loki-snappy'),
  },
  snappy: {
    // A literal, and copies with offsets of one, two and four bytes.
    samples: ['\x10\x0cabcd\x01\x04\x0e\x04\0\x0f\x04\0\0\0'],
    encode: (text) => Buffer.from(text, 'latin1'),
    parse: unsnappy,
  },
  lines: { samples: [LINES], bytesMax: 20 * MIB, parse: logs('lines', { zone: 'Europe/Berlin' }) },
  'json-lines': {
    samples: [`[${LINES.split('\r')[0]},"a"]{"e":{"t":1772618400}}`],
    bytesMax: 20 * MIB,
    parse: logs('json-lines', { id: 'e.id', time: 'e.t', message: 'data.a' }),
  },
  webhook: webhook(),
  gzip: webhook('gzip', gzipSync),
  deflate: webhook('deflate', deflateSync),
  zstd: webhook('zstd', zstdCompressSync),
  'github-form': {
    samples: [`payload=${encodeURIComponent(PAYLOAD)}&a=b`],
    bytesMax: 3 * MIB,
    parse: (bytes) => {
      const headers = { 'x-hub-signature-256': `sha256=${macOf(bytes)}`, 'x-github-delivery': '1' }
      return deliver({ kind: 'github' }, bytes, { headers })
    },
  },
  'hook-split': {
    samples: [`[{"id":1,"kind":"a"},${PAYLOAD},"a",[]]`, `{"a":{"b":[${PAYLOAD}]}}`],
    bytesMax: 3 * MIB,
    parse: (bytes) => deliver({ ...hook, split: ['a.b', '.'] }, bytes, { headers: { t: 's' } }),
  },
  'hook-envelope': {
    samples: [BATCH],
    bytesMax: 3 * MIB,
    parse: (bytes) =>
      deliver({ kind: 'meta' }, bytes, {
        headers: { 'x-hub-signature-256': `sha256=${macOf(bytes)}` },
      }),
  },
  'hook-signature-field': {
    samples: [
      `{"signature":{"timestamp":0,"to\\u006ben":"a","signature":"${macOf('0a')}"},"event-data":${PAYLOAD}}`,
    ],
    bytesMax: 3 * MIB,
    parse: (bytes) => deliver({ kind: 'mailgun' }, bytes, {}),
  },
  'hook-signed-form': recorded('twilio', 'body'),
  'hook-signed-query': recorded('twilioWithPort', 'query'),
  'hook-signature-items': recorded('paddle', 'paddle-signature'),
  'hook-ecdsa': recorded('sendgrid', 'x-twilio-email-event-webhook-signature'),
  'hook-query': {
    samples: ['a=1&a=%FC+b&t=s&__proto__'],
    bytesMax: HEAD_BYTES,
    parse: (bytes) =>
      deliver(hook, Buffer.from('{}'), { headers: { t: 's' }, query: bytes.toString('latin1') }),
  },
  'hook-basic': {
    samples: [`Basic ${btoa('a:s')}`],
    bytesMax: HEAD_BYTES,
    parse: (bytes) =>
      deliver({ kind: 'custom', basic_user: 'a', id: '{hash}' }, Buffer.from('{}'), {
        headers: { authorization: bytes.toString('latin1') },
      }),
  },
  ack: {
    samples: [
      `{"topic":"a","token":504,"positions":[1,2],"consume":{"max":1},"publish":[${EVENT}]}`,
    ],
    parse: (bytes) => ACK_READER.read(bytes, options),
  },
  'queue-publish': {
    samples: [`{"topic":"a","id":"1","payload":${PAYLOAD}}`],
    parse: (bytes) => PUBLISH_READER.read(bytes, { ...options, defaultId: '1' }),
  },
  'cache-set': {
    samples: [`{"key":"a","ttl_ms":5000.0,"value":${PAYLOAD}}`],
    parse: (bytes) => SET_READER.read(bytes, undefined),
  },
  seen: {
    samples: ['{"ids":[{"topic":"a","event_id":"1"},{"source":"/s","id":"1"}]}'],
    parse: (bytes) => SEEN_READER.read(bytes, undefined),
  },
  rules: {
    samples: ['{"rules":[{"topic":"a.**","max_age_sec":504,"except":["a.b","a.*.c"]}]}'],
    parse: (bytes) => SCHEMA_READER.read(bytes, 'setRetentionRequestSchema'),
  },
  'searched-payload': { samples: [EVENT], bytesMax: MIB, parse: (bytes) => search(bytes, QUERY) },
  filters: {
    samples: [QUERY],
    bytesMax: HEAD_BYTES,
    parse: (bytes) => search(Buffer.from(EVENT), String(bytes)),
  },
  query: {
    samples: [
      'level:>=warn -path:/a* (host:"w \\"1" OR NOT f(x)) "a b": 1.5 ms:<=500 *:"{a.b[0]=1.2\\u0041}"',
      'a!="b c" ms>=5 n:[1 TO *} peer:db:54* or {app="x"}',
    ],
    bytesMax: HEAD_BYTES,
    parse(bytes) {
      notesAbout(String(bytes))
      const plain = asPlainText(String(bytes))
      if (plain !== null) parseQuery(plain)
      if (queryFault(String(bytes)) === null) new EventFilter({ query: parseQuery(String(bytes)) })
    },
  },
  'time-cursor': {
    samples: ['[["2026-01-01T00:00:00Z",504],7,["2026-01-01T00:00:00.5+07:00",3],1,2]'],
    bytesMax: HEAD_BYTES,
    parse: (bytes) => lastPositionIn(timeCursorOf(`t${bytes.toString('base64url')}`)),
  },
  patterns: {
    samples: ['/a.*.b/c.**', 'a.b.>'],
    bytesMax: HEAD_BYTES,
    parse: (bytes) => {
      const pattern = parseTopicPattern(String(bytes))
      return [pattern.matches(String(bytes)), pattern.covers(pattern), pattern.overlaps(pattern)]
    },
  },
  'search-field': {
    samples: [
      String.raw`time "a \"b\"" http.status:504 "a b": "c" url:https://a/b OR -(c)`,
      'Mar 4, 2019 09:05:07.120  error  a=1',
    ],
    bytesMax: HEAD_BYTES,
    parse: (bytes) => {
      const text = String(bytes)
      return [plainQuery(text), wordAt(text, text.length), toggled(text, 'a:b', true)]
    },
  },
  http: {
    samples: [
      PUBLISH,
      `${request('POST /publish?access_token=a', 'ce-specversion: 1.0', 'ce-id: "a\\b%C3%A9"', 'ce-source: /s', 'ce-type: a', 'content-type: text/a+xml; charset=utf-8', 'transfer-encoding: chunked')}1\r\na\r\n0\r\n\r\n`,
      request(
        `GET http://node:80/events${QUERY}`,
        'accept: application/cloudevents+json;q=0.5, */*',
        'authorization: Basic YTpi',
      ),
      request('GET /events/a%2Fb/1', 'origin: http://a.b', 'if-none-match: "a"'),
      `${request('POST //hooks/code/', 'x-hub-signature-256: sha256=00', 'content-encoding: gzip', 'content-length: LENGTH')}{}`,
    ],
    bytesMax: 60_000,
    encode: httpRequest,
    parse: serve,
  },
  'peer-entries': {
    samples: [
      `{\x05,${ENVELOPE},\x04,\x07,\x02,\x06,{{\x08,\x03,\x01,\xc0,\xc4\0},{\x09,\x03,\0,\xa2n2,\x01,\x09,\xc4\x01a}}}`,
      `{\x10,${ENVELOPE},\xa2n2,\x01,\x09,\x03,\xc4\x01a}`,
    ],
    bytesMax: 16 * MIB,
    encode: messagePack,
    parse: (bytes) => readFrame('entries', bytes),
    refusal: BadFrameError,
  },
  'peer-messages': {
    samples: [
      `{\x09,${ENVELOPE},\x04,\x06,\xcd\x01\x01,{{\xa2n2,\x07,\x02}},\xc3}`,
      `{\x17,${ENVELOPE},{{\xa2n1}},\xc0,\xc3,\xc0,\x02}`,
    ],
    bytesMax: 64 * 1024,
    encode: messagePack,
    parse: (bytes) => readFrame('message', bytes),
    refusal: BadFrameError,
  },
  'peer-frames': {
    samples: [Buffer.concat([KEEPALIVE_FRAME, WELCOME_FRAME]).toString('latin1')],
    encode: (text) => Buffer.from(text, 'latin1'),
    parse: (bytes) =>
      new FrameDecoder({ [FRAME.keepalive]: 0, [FRAME.welcome]: 1 }).push(bytes, () => true),
    refusal: BadFrameError,
  },
  'event-files': {
    samples: [`${EVENT}\n{}\n`, `[\n ${EVENT},\n {}\n]`],
    parse: async (bytes) => {
      for await (const _ of jsonRecords(chunksOf(bytes), MIB));
    },
  },
  'csv-file': {
    samples: [
      CSV,
      'sep=;\rOrders;;\r\r"I\rD"; id ;\r1;é;\r;;\r',
      'id\ta\n1\t5"\n2\n',
      'id,a\n"1","\\"\\\\"\n"2",\\N\n',
      'id\ta\n1\t"a""\nb"\n2\t\\N\n3\ta\\\n\\t\n',
    ],
    // The parser builds an Error for each row of another width, which takes 15 µs.
    bytesMax: MIB / 4,
    parse: async (bytes) => {
      async function* chunks() {
        yield* chunksOf(bytes)
      }
      const csv = { topic: 'a', source: '', idColumn: 'id', tell() {} }
      for (const dialect of [undefined, 'database', 'mysql-enclosed'] as const)
        for await (const _ of csvEvents(chunks(), 'a.csv', { ...csv, dialect }));
    },
    refusal: CommandError,
  },
  'not-a-log': {
    samples: [CSV, `> npm\n[\n${EVENT},\n{}]\n`],
    parse: (bytes) => otherFormatOf(String(bytes).split('\n', 1_000)),
  },
  'log-file': {
    samples: [LINES],
    // Each line costs a hash, so 8 MiB of empty lines would take minutes.
    bytesMax: 2 * MIB,
    parse: async (bytes) => {
      const times = { zone: new TimeZone('Europe/Berlin'), nowMs: Date.now }
      const destination = new Destination(
        { topic: 'a', source: '', fileId: null, tell() {} },
        times,
        false,
      )
      for await (const items of streamEvents(
        { id: '1', text: () => chunksOf(bytes) },
        destination,
      )) {
        for (const { event } of items) JSON.parse(event?.payload.json ?? '{}')
      }
    },
    refusal: CommandError,
  },
  pattern: {
    samples: [
      'Sun Dec 4 user=a a@b.co h-1.example.net 5 KB\nshop.Declined: no\n\tat Shop.pay',
      'Traceback (most recent call last):\n  File "a"\n  | KeyError: 1',
    ],
    bytesMax: 1024 * 1024,
    parse: (bytes) => patternOf(String(bytes), exceptionOf({ msg: String(bytes) })),
  },
  'time-format': {
    samples: ['[%d/%b/%Y  %T.%f %p %z] %%'],
    bytesMax: 4_000,
    parse: (bytes) => {
      const format = parseTimeFormat(String(bytes))
      return typeof format === 'string' || format.exec(`[04/Mar/2026${' '.repeat(150)}10:00`)
    },
  },
  'hooks-file': {
    samples: [
      JSON.stringify({ hooks: [hook, { name: 'b', ...RECORDED.twilio.hook }] }),
      JSON.stringify({ hooks: [{ name: 'a', kind: 'custom', secrets: ['s'], ...KINDS.zoom[0] }] }),
    ],
    bytesMax: 256 * 1024,
    parse: (bytes) => readHooks(String(bytes)),
    refusal: HooksFileError,
  },
  'clients-file': {
    samples: ['{"clients":[{"name":"a","read":["a.**"],"sources":["/a"],"may":["observe"]}]}'],
    bytesMax: 256 * 1024,
    parse: (bytes) => readClients(String(bytes)),
    refusal: ClientsFileError,
  },
}
