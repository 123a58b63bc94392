// Loki's push API and POST /v1/lines: what their lines become, and what is stored once. What they share
// with OTLP is tested in routes.test.ts.

import { hash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { snappyCompress } from 'hysnappy'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { readClients } from '../../../../client/contract/files/clients-file.ts'
import { startNode } from '../../harness.ts'
import { LOKI_PATH, LOKI_TYPES, pushOf } from './loki.ts'
import { encode, line, MEDIA_TYPES, requestOf, TIME } from './otlp.ts'

const JSON_TYPE = 'application/json'

async function start(options?) {
  const node = await startNode(options)
  return {
    node,
    post: (path: string, type: string, body, headers = {}) =>
      node.request(path, { method: 'POST', headers: { 'content-type': type, ...headers }, body }),
    events: async (query = '') => (await node.request(`/events?${query}`)).body.events,
    metrics: async () => (await node.request('/metrics')).text,
  }
}

describe.each(['snappy', 'json'] as const)('Loki in %s', (encoding) => {
  const type = LOKI_TYPES[encoding]
  const stream = { app: 'shop', host: 'web-1' }

  test('labels are the resource, and metadata and the fields of a line are attributes', async () => {
    const { post, events } = await start()
    const values = [
      ['1767225600000000001', 'WARN card slow', { trace: 't' }],
      [TIME, '{"level":50,"msg":"Andr\\u00e9","order":7,"http":{"status":502}}', { order: '7' }],
      [TIME, 'level=info msg="cart saved" ms=5'],
      [TIME, '{"msg":"a","order":7}', { order: '8' }],
    ]

    const { status } = await post(LOKI_PATH, type, pushOf(encoding, { stream, values }))

    const stored = await events()
    expect(status).toBe(204)
    expect(stored[0]).toMatchObject({
      topic: 'logs.shop',
      source: 'web-1',
      timestamp: '2026-01-01T00:00:00.000000001Z',
    })
    expect(stored.map(({ payload: { resource, ...others } }) => others)).toEqual([
      { body: 'WARN card slow', severity: 'WARN', severity_number: 13, attributes: { trace: 't' } },
      {
        body: 'André',
        severity: 'ERROR',
        severity_number: 17,
        attributes: { level: 50, order: 7, http: { status: 502 } },
      },
      {
        body: 'cart saved',
        severity: 'INFO',
        severity_number: 9,
        attributes: { level: 'info', ms: '5' },
      },
      { body: values[3][1], attributes: { order: '8' }, fields: { msg: 'a', order: 7 } },
    ])
    expect(stored[0].payload.resource).toEqual(stream)
  })

  test.each([
    [LOKI_PATH, 6],
    [`${LOKI_PATH}?dedup=line`, 4],
    [`/dedup-line${LOKI_PATH}`, 4],
  ])('%s stores equal lines, a retry, and a regrouped retry as %i events', async (path, count) => {
    const { post, events } = await start()
    const twice = { stream, values: Array(2).fill([TIME, 'a']) }
    const later = [
      { stream, values: [[TIME, 'a']] },
      { stream: { app: 'shop' }, values: [[TIME, 'a']] },
    ]

    for (const streams of [[twice], [twice], [...later, twice]])
      await post(path, type, pushOf(encoding, ...streams))

    expect(await events()).toHaveLength(count)
  })

  test('a line that is too large is counted and logged, and costs no other', async () => {
    const { node, post, events, metrics } = await start({ limits: { eventBytesMax: 1_000 } })
    const values = ['a', 'x'.repeat(2_000), 'b'].map((text) => [TIME, text])

    const { status } = await post(LOKI_PATH, type, pushOf(encoding, { stream, values }))

    expect([status, (await events()).length]).toEqual([204, 2])
    expect(await metrics()).toContain('sekali_logs_records_total{outcome="rejected"} 1')
    expect(node.warnings).toEqual([expect.stringContaining('record 1 takes more than 1000 bytes')])
  })
})

test('an entry of Loki keeps a time that cannot be read, and may have empty metadata of any form', async () => {
  const { post, events } = await start()
  const values = `[["yesterday","a"],["${TIME}","b", null],["${TIME}","c",[ ]],["0","d",{}]]`

  const { status } = await post(LOKI_PATH, JSON_TYPE, `{"streams":[{"values":${values}}]}`)

  expect(status).toBe(204)
  expect((await events()).map(({ payload }) => [payload.body, payload.attributes])).toEqual([
    ['a', { invalid_timestamp: 'yesterday' }],
    ['b', {}],
    ['c', {}],
    ['d', {}],
  ])
})

test('the plus of a zone needs no escape in a URL', async () => {
  const { post, events } = await start()

  await post('/v1/lines?zone=+07:00', 'text/plain', '2026-03-04 10:00:00 a')

  expect((await events())[0].timestamp).toBe('2026-03-04T03:00:00.000Z')
})

const WINSTON =
  '8AHwTAqEAQoqe2xldmVsPSJpbmZvIixhcHA9ImNoZWNrb3V0Iixob3N0PSJ3ZWItMSJ9EioKCwjeiMPZBhCAtbdJEhtjYXJ0IHNhdmVkIHsiBUcEIjoJSAB9riwADApnCisRhhBlcnJvcnqHAAA4NocApCljYXJkIGRlY2xpbmVkIHsib3JkZXIiOjcsImxldmVsIjoiZXJyb3IifQ=='

test('a push of winston-loki is taken with the coding snappy, without it, in gzip, and at a doubled path', async () => {
  const { post, events } = await start()
  const body = Buffer.from(WINSTON, 'base64')

  const replies = [
    await post(LOKI_PATH, LOKI_TYPES.snappy, body, { 'content-encoding': 'snappy' }),
    await post(LOKI_PATH, LOKI_TYPES.snappy, gzipSync(body), { 'content-encoding': 'gzip' }),
    await post(`${LOKI_PATH}/${LOKI_PATH}`, LOKI_TYPES.snappy, body),
  ]

  expect(replies.map(({ status }) => status)).toEqual([204, 204, 204])
  expect((await events('topic=logs.checkout')).map(({ payload }) => payload.severity)).toEqual([
    'INFO',
    'INFO',
    'ERROR',
  ])
})

test('the form of Loki before 0.4 is taken, also with labels that do not parse', async () => {
  const { post, events } = await start()
  const labels = '{job="shop",severity="warning",say="a "b""}'
  const entries = [{ ts: '2026-01-01T07:00:00.5+07:00', line: 'a' }]

  await post(LOKI_PATH, JSON_TYPE, JSON.stringify({ streams: [{ entries, labels, other: true }] }))

  expect(await events()).toMatchObject([
    {
      topic: 'logs.shop',
      timestamp: '2026-01-01T00:00:00.500Z',
      payload: { severity: 'WARN', resource: { job: 'shop', labels } },
    },
  ])
})

test('a shipper may send its token as a password, and asks /ready without one', async () => {
  const { node, post } = await start()
  const client = { name: 'shop', tokens: [{ sha256: hash('sha256', 't') }], publish: ['logs.shop'] }
  node.api.access.replace(readClients(JSON.stringify({ clients: [client] })))
  const push = async (app: string, authorization: string) =>
    (
      await post(LOKI_PATH, JSON_TYPE, pushOf('json', { stream: { app }, values: [[TIME, 'a']] }), {
        authorization,
      })
    ).status

  expect(await push('shop', `Basic ${btoa('shop:t')}`)).toBe(204)
  expect(await push('bank', 'Bearer t')).toBe(403)
  expect(await push('shop', `Basic ${btoa('shop:x')}`)).toBe(401)
  expect((await node.request('/ready')).status).toBe(200)
})

describe('/v1/lines', () => {
  const PATH = '/v1/lines?topic=app'
  const records = [
    { date: 1767225600.5, log: 'ERROR no route' },
    { '@timestamp': '2026-01-01T00:00:01Z', message: 'b', log: { level: 'warn' }, n: null },
  ]

  test.each([
    [JSON_TYPE, JSON.stringify(records, null, 2)],
    [JSON_TYPE, records.map((record) => JSON.stringify(record)).join('')],
    [
      'application/x-ndjson',
      `\ufeff${records.map((record) => JSON.stringify(record)).join('\r\n\r\n')}`,
    ],
    ['application/x-www-form-urlencoded', JSON.stringify(records)],
  ])('takes objects as %s, and a retry once', async (type, body) => {
    const { post, events } = await start()

    const replies = [await post(PATH, type, body), await post(PATH, type, body)]

    expect(replies).toMatchObject(Array(2).fill({ status: 200, text: '{}' }))
    expect(await events('topic=app&q=level:>=warn')).toMatchObject([
      {
        timestamp: '2026-01-01T00:00:00.500Z',
        payload: { body: 'ERROR no route', severity: 'ERROR' },
      },
      {
        timestamp: '2026-01-01T00:00:01.000Z',
        payload: { body: 'b', attributes: { log: { level: 'warn' }, n: null } },
      },
    ])
  })

  test('a line of text has its own time or that before it, and broken JSON is text', async () => {
    const { post, events } = await start()
    const lines = ['[2026-03-04 17:00:00] [error] a', '{"cut":', '{"a":1,"a":2}']

    await post(`${PATH}&zone=Asia/Jakarta`, 'text/plain', lines.join('\n'))

    expect(await events()).toMatchObject(
      lines.map((body) => ({ timestamp: '2026-03-04T10:00:00.000Z', payload: { body } })),
    )
  })

  test.each(['[{"a":1}] was the response\nnext', '{\n"a": 1\n}\nstarted', '[{"a":1}]\n{"cut'])(
    'the text %j only begins like JSON',
    async (text) => {
      const { post, events } = await start()

      await post(PATH, 'text/plain', text)

      expect((await events()).map(({ payload }) => payload.body)).toEqual(text.split('\n'))
    },
  )

  test('a broken string costs no exception of JSON.parse', async () => {
    const { post, events } = await start()
    const lines = ['{"', '{"a}', '{"\\x"}', '{"\\u12"}', '{"\t"}']
    const parse = vi.spyOn(JSON, 'parse')
    onTestFinished(() => parse.mockRestore())

    await post(PATH, 'text/plain', lines.join('\n'))

    expect(parse.mock.results.filter(({ type }) => type === 'throw')).toEqual([])
    expect((await events()).map(({ payload }) => payload.body)).toEqual(lines)
  })

  test('a nested level beats the words of a message, and a line may lack the named message', async () => {
    const { post, events } = await start()

    await post(`${PATH}&message=say`, JSON_TYPE, '{"log":{"level":"info"},"msg":"ERROR count: 0"}')

    expect(await events()).toMatchObject([
      { payload: { body: 'ERROR count: 0', severity: 'INFO' } },
    ])
  })

  test('lines without a time are never taken for a retry', async () => {
    const { post, events } = await start()

    for (const dedup of ['on', 'on', 'line', 'line'])
      await post(`${PATH}&dedup=${dedup}`, 'text/plain', 'ping')

    expect(await events()).toHaveLength(4)
  })

  test('parameters name the fields, and numbers keep their digits', async () => {
    const { node, post } = await start()
    const record =
      '{"at":1767225600,"time":"2020-01-01T00:00:00Z","say":"a","e":{"id":9007199254740993,"f":1.50}}'

    for (const space of ['', ' '])
      await post(`${PATH}&time=at&message=say&id=e.id`, JSON_TYPE, record + space)

    const { text, body } = await node.request('/events')
    expect(body.events).toMatchObject([
      { event_id: '9007199254740993', timestamp: '2026-01-01T00:00:00.000Z' },
    ])
    expect(text).toContain(
      '{"body":"a","attributes":{"at":1767225600,"e":{"f":1.50,"id":9007199254740993},',
    )
    const again = await node.publish(
      text.replace(/^.*?"position":1,/, '{').replace(/,"received_at.*/, '}'),
    )
    expect(again.body.results).toEqual([
      { topic: 'app', event_id: '9007199254740993', outcome: 'duplicate', position: 1 },
    ])
  })
})

const block = Buffer.from(snappyCompress(Buffer.alloc(1_000, 'abc')))

test.each([
  [
    LOKI_PATH,
    LOKI_TYPES.snappy,
    block.subarray(0, -2),
    400,
    'malformed_body',
    'not a block of snappy',
  ],
  [
    LOKI_PATH,
    LOKI_TYPES.snappy,
    Buffer.from([0xff, 0xff, 0x7f, 0, 0]),
    400,
    'malformed_body',
    'not a block of snappy',
  ],
  [
    LOKI_PATH,
    LOKI_TYPES.snappy,
    Buffer.from([0xff, 0xff, 0xff, 0xff, 0x0f]),
    413,
    'body_too_large',
    'larger than',
  ],
  [LOKI_PATH, LOKI_TYPES.snappy, '{"streams":[]}', 400, 'malformed_body', 'for JSON, send'],
  [
    LOKI_PATH,
    LOKI_TYPES.snappy,
    block,
    400,
    'malformed_body',
    'not a push for Loki in protobuf, at byte',
  ],
  [LOKI_PATH, JSON_TYPE, '{"msg":"a"}', 400, 'malformed_body', 'it has no streams'],
  [
    LOKI_PATH,
    JSON_TYPE,
    '{"streams":[{"value":[]}]}',
    400,
    'malformed_json',
    '"values" in the stream',
  ],
  [
    LOKI_PATH,
    JSON_TYPE,
    '{"streams":[{"values":[["1"]]}]}',
    400,
    'malformed_json',
    'expected a line',
  ],
  [LOKI_PATH, 'text/plain', 'a', 415, 'unsupported_media_type', 'needs the content-type'],
  ['/v1/lines', JSON_TYPE, '[{"a":1},7]', 400, 'malformed_json', 'at byte 9'],
  ['/v1/lines', 'text/plain', gzipSync('a'), 400, 'malformed_json', 'content-encoding: gzip'],
  ['/v1/lines', 'text/plain', Buffer.from('ab', 'utf16le'), 400, 'malformed_json', 'UTF-16'],
  ['/v1/lines', 'image/png', 'a', 415, 'unsupported_media_type', 'takes application/json'],
  ['/v1/lines?zone=Mars', 'text/plain', 'a', 400, 'bad_parameter', 'is no time zone'],
])('%s refuses and counts bad %s (%#)', async (path, type, body, status, code, detail) => {
  const { post, events, metrics } = await start()

  const reply = await post(path, type, body)

  expect(reply).toMatchObject({ status, body: { message: expect.stringContaining(detail) } })
  expect(await metrics()).toContain(`sekali_logs_refusals_total{reason="${code}"} 1`)
  expect(await events()).toEqual([])
})

test('one filter finds the errors of OpenTelemetry, however their level is spelled', async () => {
  const { post, events } = await start()
  const levels = {
    ERROR: 17,
    error: 17,
    Error: 17,
    SEVERE: 17,
    50: 17,
    '': 18,
    INFO: 9,
    Critical: 0,
  }
  const logs = Object.entries(levels).map(([severityText, severityNumber]) => ({
    ...line('a'),
    severityText,
    severityNumber,
  }))
  await post('/v1/logs', JSON_TYPE, encode(requestOf(logs, { 'host.name': 'web-1' }), 'json'))

  const queries = [
    'q=level:error',
    'q=level:>=error+host:web-1',
    'q=host:web-2',
    'where=severity:ERROR',
  ]
  const found = await Promise.all(queries.map(events))

  expect(found.map(({ length }) => length)).toEqual([6, 7, 0, 1])
})

test('a body of OTLP that is JSON in a string gains its fields, and keeps its fingerprint', async () => {
  const { node, post, events } = await start()
  const body = '{"level":"error","user":"Andr\\u00e9"}'
  await post('/v1/logs', JSON_TYPE, encode(requestOf([line(body)], {}), 'json'))

  const [{ topic, event_id }] = await events('contains=André&q=level:error&where=fields.user:André')
  const old = await node.publish({
    topic,
    event_id,
    payload: { body, attributes: {}, resource: {} },
  })

  expect(old.body.results).toEqual([{ topic, event_id, outcome: 'duplicate', position: 1 }])
})

test.each(['json', 'protobuf'] as const)(
  'text in a body of bytes is found, in %s',
  async (encoding) => {
    const { node, post, events } = await start()
    const records = ['timeout for M\xfcller', '{"why":"timeout"}', '\0timeout'].map((text) => ({
      timeUnixNano: TIME,
      body: { bytesValue: btoa(text) },
    }))

    await post('/v1/logs', MEDIA_TYPES[encoding], encode(requestOf(records, {}), encoding))

    const found = await events('contains=timeout')
    expect(found).toMatchObject([
      { payload: { body: records[0].body.bytesValue, text: 'timeout for M\ufffdller' } },
      { payload: { fields: { why: 'timeout' } } },
    ])
    const [{ topic, event_id, payload }] = found
    const old = await node.publish({ topic, event_id, payload: { ...payload, text: undefined } })
    expect(old.body.results).toEqual([{ topic, event_id, outcome: 'duplicate', position: 1 }])
  },
)

test('each line of a long body stays whole, also where a piece of its decoding ends', async () => {
  const { post, events } = await start()
  const lines = Array.from(
    { length: 40 },
    (_, at) => `${at ? '\ufeff' : ''}${'€'.repeat(480 + at)}`,
  )

  await post('/v1/lines', 'text/plain', `\ufeff${lines.join('\r\n')}`)

  expect((await events()).map(({ payload }) => payload.body)).toEqual(lines)
})
