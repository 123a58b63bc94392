// Single lines, with what every way in must read from them, and the requests that carry them.

import { REQUEST_LIMITS } from '../../../../client/contract/api/limits.ts'
import {
  EventCursor,
  FINGERPRINT_AT,
  FINGERPRINT_BYTES,
} from '../../../../node/machine/formats/command.ts'

export const TIME = '2026-03-04T10:00:00.000Z'
const CRI = '2026-03-04T10:00:00Z stderr F'
const ACCESS = '10.0.0.7 - - [04/Mar/2026:17:00:00 +0700] "GET /cart?id=7 HTTP/1.1"'
const json = JSON.stringify

/** Each is of TIME. Add new ones at the end: identity.test.ts has the hashes of the first 27. */
export const SAMPLES = [
  [
    `${CRI} {"level":50,"msg":"no route","status":502}`,
    'error',
    { status: 502, stream: 'stderr' },
    'no route',
  ],
  [`${CRI} E0304 10:00:00.123456 1 main.go:7] boom`, 'error'],
  [`${CRI} fail: Shop.Cart[0]`, 'error', {}, 'fail: Shop.Cart[0]'],
  [json({ log: 'level=warn ms=812\n', stream: 'stdout', time: TIME }), 'warn', { ms: '812' }],
  [
    `cart-1  | ${json({ time: TIME, level: 'error', order: 7 })}`,
    'error',
    { container: 'cart-1', order: 7 },
  ],
  [json({ time: TIME, severity_number: 17, msg: 'x' }), 'error'],
  [
    `${ACCESS} 502 157 "-" "curl/8"`,
    'error',
    { method: 'GET', path: '/cart', status: 502, bytes: 157, client: '10.0.0.7' },
  ],
  [`${ACCESS} 200 - "-" "ERROR bot"`, 'info', { status: 200 }],
  ['2026-03-04 07:00:00.000 -03 [41] ERROR:  deadlock', 'error'],
  ['2026-03-04 11:00:00.000 CET [41] LOG:  duration: 1.500 ms', 'info', { duration_ms: 1.5 }],
  [`time=${TIME} level=error status=502\n`, 'error', { status: '502' }],
  [`\x1b[31mtime\x1b[0m=${TIME} \x1b[31mlevel\x1b[0m=warn order=77`, 'warn', { order: '77' }],
  [`logger=web t=${TIME} level=info msg=started`, 'info', { logger: 'web' }, 'started'],
  [json({ t: { $date: TIME }, s: 'W', msg: 'slow' }), 'warn'],
  [json({ Timestamp: TIME, LogLevel: 'Error', Message: 'a' }), 'error', {}, 'a'],
  [json({ '@t': TIME, '@mt': 'Hello {User}' }), 'info', {}, 'Hello {User}'],
  [json({ time: TIME, level: 40, levelname: 'ERROR' }), 'error'],
  [json({ time: TIME, level: 'ERROR+4' }), 'error'],
  [json({ timestamp: { seconds: 1772618400, nanos: 0 }, severity: 'WARNING' }), 'warn'],
  [json({ timestampSeconds: 1772618400, message: 'ERROR a' }), 'error'],
  [json({ date: 1790000000.5, log: '2026-03-04 10:00:00 ERROR read late' }), 'error'],
  [json({ date: 1772618400, log: '2026-03-04 17:00:00 WARN in some zone' }), 'warn'],
  [
    json({ source_type: 'file', timestamp: '2026-09-01T00:00:00Z', message: `${ACCESS} 503 0` }),
    'error',
    { status: 503 },
  ],
  [json({ __REALTIME_TIMESTAMP: '1772618400000000', PRIORITY: '6', MESSAGE: 'panic: a' }), 'fatal'],
  [
    '2026-03-04T10:00:00+00:00 web-1 shop[7]: Traceback (most recent call last):',
    'error',
    { host: 'web-1' },
  ],
  ['2026/03/04 10:00:00 http: panic serving 10.0.0.7:80: nil map', 'error'],
  ['2026-03-04 10:00:00 parity error corrected', undefined],
  [json({ time: TIME, level: 'INFO', msg: 'http: panic serving 10.0.0.7:80: a' }), 'error'],
  [`time=${TIME} level=INFO msg="http: panic serving 10.0.0.7:80: a"`, 'error'],
  ['Mar  4 10:00:00 web-1 shop: /srv/bin/www:7', 'error'],
]

export const BODIES = {
  lines: (lines) => lines.join('\n'),
  'loki-json': (lines, time = '0') =>
    json({ streams: [{ values: lines.map((line) => [time, line]) }] }),
  'otlp-json'(lines, timeUnixNano = '0') {
    const logRecords = lines.map((stringValue) => ({ timeUnixNano, body: { stringValue } }))
    return json({ resourceLogs: [{ scopeLogs: [{ logRecords }] }] })
  },
}

export function eventsIn(reader, body, options) {
  const usual = {
    limits: REQUEST_LIMITS,
    receivedAtMs: Date.parse('2026-10-01'),
    unfoldedBytesMax: 2 ** 26,
  }
  const { bytes, batches } = reader.read(Buffer.from(body), { ...usual, ...options })
  const cursor = new EventCursor(
    bytes,
    0,
    batches.reduce((sum, { count }) => sum + count, 0),
  )
  const events = []
  while (cursor.next()) {
    const { start, topicAt, eventIdAt, sourceAt, timestampAt, payloadAt, end } = cursor
    events.push({
      topic: cursor.text(topicAt, eventIdAt),
      identity: `${cursor.text(topicAt, sourceAt)} ${bytes
        .subarray(start + FINGERPRINT_AT)
        .subarray(0, FINGERPRINT_BYTES)
        .join()}`,
      timestamp: cursor.text(timestampAt, payloadAt),
      payload: JSON.parse(cursor.text(payloadAt, end)),
    })
  }
  return events
}
