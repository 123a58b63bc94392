// From the bytes of an OTLP request to events, in both encodings.

import { hash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { REQUEST_LIMITS } from '../../../../client/contract/api/limits.ts'
import { LOG_RECORD_BYTES_DEFAULT } from '../../../../client/contract/api/logs.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { LOGS_READER, type LogsOptions } from '../../../../node/capabilities/logs/read-logs.ts'
import { readPublish } from '../../../../node/front/ingest/read-publish.ts'
import { EventCursor } from '../../../../node/machine/formats/command.ts'
import fc from '../../../properties.ts'
import {
  type AnyValue,
  ENCODINGS,
  type Encoding,
  encode,
  field,
  line,
  nested,
  type OtlpRequest,
  requestOf,
  strings,
  TIME,
} from './otlp.ts'

const MIB = 1024 * 1024
const LIMITS = { ...REQUEST_LIMITS, eventBytesMax: LOG_RECORD_BYTES_DEFAULT }
const ARRIVAL = '2026-05-05T05:05:05.000Z'

function read(body: Uint8Array | string, encoding: Encoding, more: Partial<LogsOptions> = {}) {
  const { bytes, batches, rejected } = LOGS_READER.read(Buffer.from(body), {
    ...{ format: `otlp-${encoding}`, limits: LIMITS },
    ...{ receivedAtMs: Date.parse(ARRIVAL), unfoldedBytesMax: 8 * MIB, ...more },
  })
  const cursor = new EventCursor(
    bytes,
    0,
    batches.reduce((sum, { count }) => sum + count, 0),
  )
  const events = []
  while (cursor.next()) {
    const { topicAt, eventIdAt, sourceAt, timestampAt, payloadAt, end } = cursor
    events.push({
      topic: cursor.text(topicAt, eventIdAt),
      id: cursor.text(eventIdAt, sourceAt),
      source: cursor.text(sourceAt, timestampAt),
      timestamp: cursor.text(timestampAt, payloadAt),
      payload: cursor.text(payloadAt, end),
    })
  }
  // The reader of POST /publish must take each event, and write the same bytes, fingerprint included.
  const lines = events.map(
    ({ id, payload, ...names }) =>
      `${JSON.stringify({ ...names, event_id: id, key_from: 'id' }).slice(0, -1)},"payload":${payload}}`,
  )
  if (lines.length > 0) {
    const options = { format: 'ndjson', limits: REQUEST_LIMITS, receivedAtMs: 0 } as const
    const published = readPublish(Buffer.from(lines.join('\n')), options)
    // What is decoded from a body is no part of the fingerprint; shippers.test.ts checks that.
    const isPlain = events.every(({ payload }) => {
      const { fields, text } = JSON.parse(payload)
      return (fields ?? text) === undefined
    })
    if (isPlain) expect(Buffer.compare(published.bytes, bytes)).toBe(0)
    else expect(published.bytes.length).toBe(bytes.length)
  }
  const bodies = events.map(({ payload }) => JSON.parse(payload).body)
  return { events, bodies, batches, rejected }
}

const inJson = (record: string): string =>
  `{"resourceLogs":[{"scopeLogs":[{"logRecords":[${record}]}]}]}`

describe.each(ENCODINGS)('in %s', (encoding) => {
  const from = (request: OtlpRequest, more?: Partial<LogsOptions>) =>
    read(encode(request, encoding), encoding, more)

  test('a record with every field becomes an event of plain JSON', () => {
    const request = requestOf([], { 'service.name': 'shop', 'service.instance.id': 'i-1' })
    request.resourceLogs[0]!.scopeLogs[0] = {
      scope: { name: 'cart', version: '1.2', attributes: strings({ a: 'b' }) },
      logRecords: [
        {
          ...{ timeUnixNano: '1767225600123456789', observedTimeUnixNano: TIME, eventName: 'paid' },
          ...{ severityNumber: 13, severityText: 'Warning', body: { stringValue: 'a "ü"\n😀' } },
          ...{ traceId: '5B8EFFF798038103D269B633813FC60C', spanId: 'eee19b7ec3c1b174' },
          attributes: [
            { key: 'long', value: { intValue: '-9223372036854775807' } },
            { key: 'nan', value: { doubleValue: 'NaN' } },
            { key: 'bytes', value: { bytesValue: 'AP8=' } },
            { key: '__proto__', value: { arrayValue: { values: [{ boolValue: true }, {}] } } },
            { key: 'map', value: { kvlistValue: { values: strings({ k: 'v' }) } } },
          ],
        },
      ],
    }

    expect(from(request).events).toEqual([
      {
        ...{ topic: 'logs.shop', source: 'i-1', timestamp: '2026-01-01T00:00:00.123456789Z' },
        id: `${hash('sha256', encode(request, encoding)).slice(0, 32)}-0`,
        payload:
          '{"body":"a \\"ü\\"\\n😀","severity":"Warning","severity_number":13,"attributes":{"__proto__":[true,null],' +
          '"bytes":"AP8=","long":-9223372036854775807,"map":{"k":"v"},"nan":"NaN"},"event_name":"paid",' +
          '"resource":{"service.instance.id":"i-1","service.name":"shop"},' +
          '"scope":{"attributes":{"a":"b"},"name":"cart","version":"1.2"},' +
          '"span_id":"eee19b7ec3c1b174","trace_id":"5b8efff798038103d269b633813fc60c"}',
      },
    ])
  })

  test('what a record lacks comes from the next best field', () => {
    const records = [
      { observedTimeUnixNano: TIME, severityNumber: 18, traceId: '0'.repeat(32) },
      { timeUnixNano: '18446744073709551615' },
      {},
    ]
    const rest = '"attributes":{},"resource":{"host.name":"h"}}'

    expect(from(requestOf(records, { 'host.name': 'h' })).events).toMatchObject([
      {
        ...{ topic: 'logs.unknown', source: 'h', timestamp: '2026-01-01T00:00:00.000Z' },
        payload: `{"body":null,"severity":"ERROR2","severity_number":18,${rest}`,
      },
      { timestamp: '2554-07-21T23:34:33.709551615Z' },
      { timestamp: ARRIVAL, payload: `{"body":null,${rest}` },
    ])
  })

  test.each([
    ['unknown_service:/usr/bin/node', 'logs.unknown_service__usr_bin_node'],
    ['a..b', 'logs.a__b'],
    ['*', 'logs._'],
    [' ', 'logs.unknown'],
    ['kasir-ü', 'logs.kasir-ü'],
    ['𠀀'.repeat(300), `logs.${'𠀀'.repeat(250)}`],
  ])('the service %s has a valid topic', (name, topic) => {
    const request = requestOf([line('a')], { 'service.name': name, 'host.name': name })

    expect(from(request).events[0]!.topic).toBe(topic)
  })

  test('equal lines have different ids, which only the same request has again', () => {
    const ids = (request: OtlpRequest, more?: Partial<LogsOptions>) =>
      from(request, more).events.map(({ id }) => id)
    const twice = (request: OtlpRequest, more?: Partial<LogsOptions>) =>
      new Set([...ids(request, more), ...ids(request, more)]).size
    const equal = requestOf([line('a'), line('a')])
    equal.resourceLogs.push(equal.resourceLogs[0]!)
    const withUid = (uid: string) => ({ attributes: strings({ 'log.record.uid': uid }) })
    const long = 'u'.repeat(300)

    expect(twice(equal)).toBe(4)
    expect(ids(equal)).not.toContain(ids(requestOf([line('a')]))[0])
    expect(twice(equal, { dedup: 'off' })).toBe(8)
    expect(twice(requestOf([{}, line('a')]))).toBe(3)
    expect(ids(requestOf([withUid('u-1'), withUid(long)]))).toEqual(['u-1', hash('sha256', long)])
    expect(twice(requestOf([withUid('u-1')]), { dedup: 'off' })).toBe(2)
  })

  test('records that are too deep or too large are rejected, and the others kept', () => {
    const records = [
      ...[line('first'), { body: nested(63) }, { body: nested(64) }, { body: nested(500) }],
      ...[line('x'.repeat(5_001)), line('ü'.repeat(3_000)), line('last')],
    ]
    const limits = { ...REQUEST_LIMITS, eventBytesMax: 5_000 }

    const { bodies, rejected } = from(requestOf(records), { limits })

    expect(bodies.flat(Infinity)).toEqual(['first', 'core', 'last'])
    expect(rejected).toEqual({ count: 4, reason: 'record 2 is nested deeper than 64 levels' })
  })

  test('no size of a record costs the request its other records', () => {
    const records = Array.from({ length: 300 }, (_, size) => line('x'.repeat(size)))
    const limits = { ...REQUEST_LIMITS, eventBytesMax: 400 }

    const { events, rejected } = from(requestOf(records), { limits })

    expect(events.length).toBeGreaterThan(100)
    expect(rejected).toEqual({
      count: 300 - events.length,
      reason: expect.stringMatching(`^record ${events.length} takes more than 400 bytes`),
    })
  })

  test('a resource that is too large rejects only its own records', () => {
    const request = requestOf([line('a'), line('b')], { huge: 'x'.repeat(MIB + 1) })
    request.resourceLogs.push(...requestOf([line('c')]).resourceLogs)

    expect(from(request)).toMatchObject({ bodies: ['c'], rejected: { count: 2 } })
  })

  test('a request is split by count and by size, and keeps its order', () => {
    const texts = Array.from({ length: 25 }, (_, place) => String(place))
    const limits = { ...REQUEST_LIMITS, batchEventsMax: 10 }

    const byCount = from(requestOf(texts.map(line)), { limits })
    const bySize = from(requestOf(texts.map(line), { pad: 'x'.repeat(30_000) }))

    expect(byCount.batches.map(({ count }) => count)).toEqual([10, 10, 5])
    expect(bySize.batches.map(({ count }) => count)).toEqual([8, 8, 8, 1])
    expect([byCount.bodies, bySize.bodies]).toEqual([texts, texts])
  })

  test.each([
    ['a large resource', requestOf(Array(50).fill({}), { pad: 'x'.repeat(30_000) })],
    ['empty records', requestOf(Array(12_000).fill({}))],
  ])('a small request with %s may not unfold beyond the limit', (_, request) => {
    expect(() => from(request, { unfoldedBytesMax: MIB })).toThrow(
      expect.objectContaining({ facts: { limit: { name: 'logsUnfoldedBytesMax', value: MIB } } }),
    )
  })

  test('the smallest events are taken up to the very limit, though their size is estimated first', () => {
    const request = requestOf(Array(10).fill({}), {})
    const { batches } = from(request, { topic: 't' })
    const unfoldedBytesMax = batches[0].size

    expect(from(request, { topic: 't', unfoldedBytesMax }).batches).toEqual(batches)
  })

  test('keys sort as in the fingerprints of /publish', () => {
    const many = Array.from({ length: 40 }, (_, place) => `k${(place * 7) % 40}`)

    for (const keys of [['a!', 'a', 'a ', 'a"', 'a\n', 'a'], ['😀', '\uff21'], many]) {
      const attributes = keys.map((key, place) => ({ key, value: { intValue: `${place}` } }))
      const { payload } = from(requestOf([{ attributes }])).events[0]!

      expect(JSON.parse(payload).attributes).toEqual(
        Object.fromEntries(keys.map((key, place) => [key, place])),
      )
    }
  })

  test('a byte that is not UTF-8 costs one character', () => {
    const body = encode(requestOf([line('caf?'), line('tea')]), encoding)
    body[body.indexOf('caf?') + 3] = 0xe9

    expect(read(body, encoding).bodies).toEqual(['caf\ufffd', 'tea'])
  })

  test('a body that is cut anywhere is refused', () => {
    const body = encode(requestOf([line('a'), { body: nested(2) }]), encoding)

    for (let end = 1; end < body.length; end += 1) {
      expect(() => read(body.subarray(0, end), encoding)).toThrow(/^the body is not OTLP logs/)
    }
  })

  test('gzip without its header is named', () => {
    expect(() => read(gzipSync('{}'), encoding)).toThrow('content-encoding: gzip')
  })
})

describe('protobuf', () => {
  test('unknown fields are skipped, and the resource may follow its records', () => {
    const text = (value: string) => field(1, Buffer.from(value))
    const unknown = Buffer.from([0xf8, 0x01, 0x05, 0x45, 1, 0, 0, 0])
    const records = field(2, field(2, unknown, field(5, text('a'))))
    const resource = field(1, field(1, text('service.name'), field(2, text('late'))))

    const { events, bodies } = read(field(1, records, field(3), resource), 'protobuf')

    expect([events[0]!.topic, bodies]).toEqual(['logs.late', ['a']])
  })

  test('spans and JSON are refused', () => {
    const span = field(1, field(2, field(2, field(1, Buffer.alloc(16)))))

    expect(() => read(span, 'protobuf')).toThrow('field 1 has the wire type 2')
    expect(() => read('{"resourceLogs":[]}', 'protobuf')).toThrow('content-type: application/json')
  })
})

describe('JSON', () => {
  test('numbers keep their digits without quotes, too', () => {
    const record = '{"timeUnixNano":1767225600123456789,"body":{"intValue":820982911946154509}}'

    expect(read(inJson(record), 'json').events).toMatchObject([
      {
        timestamp: '2026-01-01T00:00:00.123456789Z',
        payload: expect.stringContaining('"body":820982911946154509,'),
      },
    ])
  })

  test('takes what other encoders write: snake_case, names of enums, base64 ids, null, a BOM', () => {
    const record = {
      ...{ severity_number: 'SEVERITY_NUMBER_WARN', span_id: '7uGbfsPBsXQ=', attributes: null },
      ...{ body: { string_value: 'half \ud83d' }, later: [{ a: [1, 'b'] }] },
    }
    const request = { resource_logs: [{ scope_logs: [{ log_records: [record] }] }] }
    const saved = `\ufeff${JSON.stringify(request, null, '\t').replaceAll('\n', '\r\n')}\r\n`

    expect(JSON.parse(read(saved, 'json').events[0]!.payload)).toEqual({
      ...{ body: 'half \ufffd', severity: 'WARN', severity_number: 13 },
      ...{ attributes: {}, resource: {}, span_id: 'eee19b7ec3c1b174' },
    })
  })

  test.each([
    ['{"resourceSpans":[]}', 'it has no resourceLogs'],
    ['[]', 'at byte 0: expected "{"'],
    ['{}\n{}', 'at byte 3: expected nothing more'],
    [inJson('{"body":"text"}'), 'expected "{"'],
    [inJson('{"timeUnixNano":"2026-01-01"}'), 'expected nanoseconds since 1970'],
    [Buffer.from('\ufeff{}', 'utf16le'), 'UTF-16'],
  ])('%s is refused with the cause', (body, cause) => {
    expect(() => read(body, 'json')).toThrow(cause)
  })
})

describe('fuzzed', () => {
  const text = fc.oneof(
    fc.string({ unit: 'binary', maxLength: 8 }),
    fc.string({ unit: 'binary-ascii' }),
  )
  /** A value, and what it is in plain JSON. */
  type Pair = readonly [AnyValue, unknown]
  const { pair } = fc.letrec<{ pair: Pair }>((tie) => ({
    pair: fc.oneof(
      { maxDepth: 4 },
      text.map((value): Pair => [{ stringValue: value }, value]),
      fc.integer().map((n): Pair => [{ intValue: `${n}` }, n]),
      fc.boolean().map((value): Pair => [{ boolValue: value }, value]),
      fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map((n): Pair => [{ intValue: `${n}` }, Number(n)]),
      fc.double().map((n): Pair => [{ doubleValue: `${n}` }, Number.isFinite(n) ? n + 0 : `${n}`]),
      fc
        .uint8Array()
        .map((bytes) => Buffer.from(bytes).toString('base64'))
        .map((base64): Pair => [{ bytesValue: base64 }, base64]),
      fc
        .array(tie('pair'), { maxLength: 4 })
        .map(
          (all): Pair => [{ arrayValue: { values: all.map(([v]) => v) } }, all.map(([, v]) => v)],
        ),
      fc
        .array(fc.tuple(text, tie('pair')), { maxLength: 4 })
        .map(
          (all): Pair => [
            { kvlistValue: { values: all.map(([key, [value]]) => ({ key, value })) } },
            Object.fromEntries(all.map(([key, [, plain]]) => [key, plain])),
          ],
        ),
    ),
  }))
  const drawn = fc
    .tuple(fc.array(pair, { minLength: 1, maxLength: 4 }), text)
    .map(([pairs, name]) => {
      const records = pairs.map(([body]) => ({
        ...{ timeUnixNano: TIME, severityText: name, body },
        attributes: [{ key: 'log.record.uid', value: body }],
      }))
      const request = requestOf(records, { 'service.name': name, 'host.name': name })
      return { request, plain: pairs.map(([, plain]) => plain) }
    })

  test('any value arrives as its plain JSON, the same in both encodings', async () => {
    await fc.assert(
      fc.property(drawn, ({ request, plain }) => {
        const [one, other] = ENCODINGS.map((each) => read(encode(request, each), each))
        const withoutIds = ({ events }: NonNullable<typeof one>) =>
          events.map(({ id: _, ...rest }) => rest)

        expect(one!.bodies).toEqual(plain)
        expect(withoutIds(one!)).toEqual(withoutIds(other!))
      }),
      { numRuns: Number(process.env.FC_RUNS ?? 200) },
    )
  })

  test.each(ENCODINGS)(
    'damaged %s gives valid events or a 400, and no other error',
    async (encoding) => {
      const edits = fc.array(fc.tuple(fc.nat(), fc.nat(2), fc.uint8Array({ maxLength: 2 })), {
        minLength: 1,
        maxLength: 3,
      })
      await fc.assert(
        fc.property(drawn, edits, ({ request }, edits) => {
          let body = encode(request, encoding)
          for (const [place, removed, added] of edits) {
            const at = place % (body.length + 1)
            body = Buffer.concat([body.subarray(0, at), added, body.subarray(at + removed)])
          }
          try {
            read(body, encoding)
          } catch (error) {
            expect(error).toBeInstanceOf(SekaliError)
            // An error of the reader of /publish would mean that we have written a bad event.
            expect(error).toMatchObject({
              status: 400,
              message: expect.stringMatching(/^the body is/),
            })
          }
        }),
        { numRuns: Number(process.env.FC_RUNS ?? 500) },
      )
    },
  )
})

test('lines that are decoded in parts give the same events as those that are decoded at once', () => {
  const records = Array.from({ length: 700 }, (_, at) => {
    // Most inherit their time, and a late one has a number that is not in its canonical form.
    const time = at % 100 === 0 ? `"time":"2026-05-05T04:00:0${at / 100}Z",` : ''
    const text = at === 300 ? 'x'.repeat(2 * MIB) : `step ${at % 30}`
    return `{${time}"msg":"${text}","share":${at === 600 ? '1.0' : 1}}`
  })
  const [inParts, atOnce] = (['lines', 'json-lines'] as const).map((format) =>
    LOGS_READER.read(Buffer.from(records.join('\n')), {
      ...{ format, dedup: 'line', limits: LIMITS },
      ...{ receivedAtMs: Date.parse(ARRIVAL), unfoldedBytesMax: 8 * MIB },
    }),
  )

  expect(inParts.rejected).toEqual({ count: 1, reason: expect.stringContaining('record 300 ') })
  expect(inParts.batches).toEqual([{ count: 699, size: atOnce.bytes.length }])
  expect(hash('sha256', inParts.bytes)).toBe(hash('sha256', atOnce.bytes))
})

test('only a trial refuses lines by their number, before it decodes them', () => {
  const body = `one\n${' \n'.repeat(12_000)}`
  const options = { format: 'lines', unfoldedBytesMax: MIB / 2 }

  expect(() => read(body, 'json', { ...options, isTrial: true })).toThrow('send smaller batches')
  expect(read(body, 'json', options).events).toHaveLength(1)
})
