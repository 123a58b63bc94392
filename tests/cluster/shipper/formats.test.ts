// A sample for each row of log-formats.ts, read from a file and by the routes.

import { readFileSync, utimesSync } from 'node:fs'
import { expect, test } from 'vitest'
import { TEXT_FORMATS } from '../../../client/contract/logs/log-formats.ts'
import { readLine } from '../../../client/contract/logs/log-line.ts'
import { levelOf } from '../../../client/contract/logs/log-record.mjs'
import { startNode } from '../../node/harness.ts'
import { dated, machine } from './shipper.ts'

/** Written by tests/log-samples/record-formats.sh and record-workers.sh. */
const recorded = (name) =>
  readFileSync(new URL(`../../log-samples/formats/${name}.txt`, import.meta.url), 'utf8')
    .trimEnd()
    .split('\n')

/** The levels of its records, a query that finds one line, and the lines if they are written by hand. */
const SAMPLES = Object.entries({
  gunicorn: ['info', 'method:POST path:"/pay" status:200 -client:*'],
  uvicorn: ['error', 'level:error method:POST status:500'],
  haproxy: ['error error fatal error error', 'level:error status:503 backend:shop path:"/pay"'],
  redis: ['warn warn warn - - warn warn - warn', 'level:warn RDB'],
  rsyslog: ['error warn', 'level:warn stock'],
  journald: ['error warn', 'level:error "card declined"'],
  rails: ['- - error', 'level:error ArgumentError'],
  'rails-timed': ['info info error fatal', 'level:error status:500'],
  php: ['error info warn', 'level:warn stock'],
  celery: ['info info info info info warn info info error', 'level:error "raised unexpected"'],
  rq: [`${'info '.repeat(10)}error info info`, 'level:error "exception raised"'],
  sidekiq: [
    `${'info '.repeat(5)}error info info info warn warn warn info info info info info`,
    'level:error stock',
  ],
  'stderr of a container in the journal': [
    'info warn error',
    'level:error',
    ['INFO:     Application startup complete.', '{"level":"warn"}', 'no level'].map((MESSAGE) =>
      JSON.stringify({ PRIORITY: '3', CONTAINER_ID: 'ab', MESSAGE }),
    ),
  ],
  postgres: [
    'info',
    'duration_ms:>250',
    ['2026-03-04 10:00:00.000 UTC [7] LOG:  duration: 251.002 ms'],
  ],
  linux: [
    'error',
    'level:error',
    ['[  812.345678] Memory cgroup out of memory: Killed process 7 (java)'],
  ],
  'no exception': ['-', '-level:error', ['Net::SSLeay (1.92) is up to date']],
  spring: [
    'error',
    'level:error NotFound',
    [
      dated('failed'),
      '',
      'org.springframework.web.client.HttpClientErrorException$NotFound: 404',
      '\tat a.B.c(B.java:1)',
    ],
  ],
  'access logs in JSON': [
    'error error error info -',
    'level:error DownstreamStatus:502',
    [
      '{"request_method":"GET","status":"502"}',
      '{"DownstreamStatus":502,"level":"info","msg":""}',
      '{"level":30,"res":{"statusCode":500},"msg":"request errored"}',
      '{"level":30,"res":{"statusCode":404}}',
      '{"order":7,"status":500}',
    ],
  ],
}).map(([name, [levels, q, lines = recorded(name)]]) => ({ name, levels, q, lines }))

test('each row has a sample', () => {
  const used = new Set(SAMPLES.flatMap(({ lines }) => lines.map((line) => readLine(line).row)))

  expect(TEXT_FORMATS.filter((row) => !used.has(row))).toEqual([])
})

test.each(SAMPLES)('$name from a file', async ({ levels, lines }) => {
  const { write, publish, events } = machine()
  write(...lines)

  await publish()

  expect(events().map(({ payload }) => levelOf(payload) ?? '-')).toEqual(levels.split(' '))
})

test.each(SAMPLES)('$name as lines and by OTLP', async ({ q, lines }) => {
  const node = await startNode()
  const logRecords = lines.map((stringValue) => ({ body: { stringValue } }))
  await node.request('/v1/lines?topic=lines', { method: 'POST', body: lines.join('\n') })
  await node.request('/v1/logs?topic=otlp', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ resourceLogs: [{ scopeLogs: [{ logRecords }] }] }),
  })

  const { body } = await node.request(`/events?${new URLSearchParams({ q })}`)

  expect(body.events.map(({ topic }) => topic)).toEqual(['lines', 'otlp'])
})

test.each([
  ['[01-Jul-2026 10:00:00 Europe/Berlin] PHP Warning:  no file', '08'],
  ['2026-07-01 10:00:00 America/Argentina/Buenos_Aires ERROR no file', '13'],
  ['2026-07-01 10:00:00 Europe/Berlin is slow', '10'],
  ['2026-07-01 10:00:00 Europe/Orders ERROR no file', '10'],
])('%s is of the hour %s in UTC', async (line, hour) => {
  const { write, publish, events } = machine()
  write(line)

  await publish()

  expect(events()[0].timestamp).toBe(`2026-07-01T${hour}:00:00.000Z`)
})

test.each(['celery', 'rq', 'sidekiq'])(
  'each record of %s has the time of its line',
  async (name) => {
    const { write, publish, events } = machine()
    write(...recorded(name))

    await publish()

    for (const { timestamp, payload } of events())
      expect(payload.line.slice(0, 24)).toContain(timestamp.slice(11, 19))
  },
)

test('a time of RQ, which has no date, is the last one before its file was written', async () => {
  const { file, write, publish, events } = machine()
  const written = new Date('2026-03-05T00:00:09+07:00')
  write('23:59:58 Worker shop: started', '00:00:09 Worker shop: done, quitting')
  utimesSync(file, written, written)

  await publish({ zone: 'Asia/Jakarta' })

  expect(events().map(({ timestamp }) => timestamp)).toEqual([
    '2026-03-04T16:59:58.000Z',
    '2026-03-04T17:00:09.000Z',
  ])
})
