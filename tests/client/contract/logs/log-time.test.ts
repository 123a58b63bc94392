// The times of log lines: formats, zones and missing years.

import { expect, test } from 'vitest'
import { TimeReader, timestampOf } from '../../../../client/contract/logs/log-time.ts'
import { parseTimeFormat } from '../../../../client/contract/logs/time-formats.ts'
import { isTimeZone, TimeZone } from '../../../../client/contract/logs/time-zone.ts'

const NOW_MS = Date.parse('2026-06-01T00:00:00Z')

const reader = (zone = 'UTC', format?: string) =>
  new TimeReader({
    zone: new TimeZone(zone),
    format: format && parseTimeFormat(format),
    nowMs: () => NOW_MS,
  })
const shown = (timeNs: bigint) => (timeNs === 0n ? null : timestampOf(timeNs))

test.each([
  '2026-03-04T10:00:00Z a',
  '2026-03-04T17:00:00+07:00 a',
  '2026-03-04 04:30:00.000 -0530 a',
  '2026-03-04 17:00:00,000 -12 items',
  '2026/03/04 17:00:00 [error] 7#7: a',
  '2026-03-04 10:00:00 UTC [7] LOG: a',
  '[INFO] [main thread] [2026-03-04 17:00] a',
  'web-1  | \x1b[2m2026-03-04T10:00:00Z\x1b[0m a',
  'Mar  4 17:00:00 web-1 cron[7]: 2020-01-01 00:00:00',
  'Mar  4 17:00:00 am-web1 sshd[7]: a',
  'Mar  4 17:00:00 z-app sshd[7]: a',
  'Mar  4 17:00:00 utc.example sshd[7]: a',
  'Mar  4 17:00:00 core 2017: %LINK-3-UPDOWN',
  '2026-03-04\t17:00:00\tFRA56',
  'time=2026-03-04T10:00:00Z level=error msg=failed retrying',
  'level=error ts="2026-03-04 17:00:00" msg="cut off',
  '<34>1 2026-03-04T10:00:00Z web-1 su',
  '[Wed Mar 04 17:00:00.000000 2026] [core:error] a',
  'Wed Mar  4 10:00:00 UTC 2026',
  'shop.test:80 proxy - frank [04/Mar/2026:03:00:00 -0700] "GET / HTTP/1.1" 200',
  '04-Mar-2026 17:00:00.000 INFO [main] a',
  '1:M 04 Mar 2026 17:00:00.000 * Ready',
  'Mar 04, 2026 5:00:00 PM com.shop.Main run',
  'Mar 04, 2026 5:00:00 PM-INFO a',
  '2026-03-04 05:00:00 PM+07:00 a',
  '2026-03-03 11:00:00 PM-11:00 a',
  'I0304 17:00:00.000000       7 main.go:1] a',
  '03-04 17:00:00.000  1702  2395 D WindowManager: a',
  '2026-03-04\xa017:00:00 a',
  '{"n": NaN, "ts": 1772618400, "msg": "a"}',
  '{"time":"2026-03-04 17:00:00,000","msg":"cut',
  '1772618400.000    7 10.0.0.1 TCP_MISS/200',
])('%j, in Jakarta', (line) => {
  expect(shown(reader('Asia/Jakarta').inText(line))).toBe('2026-03-04T10:00:00.000Z')
})

test.each([
  '\tat com.shop.Cart.save(Cart.java:7)',
  'Caused by: Timeout: 2026-03-04 10:00:00',
  '  "created": "2026-03-04T10:00:00Z",',
  '2026-02-30 10:00:00 a',
  'order-20260304-0001-paid 1772618400',
])('%j has no time', (line) => {
  expect(reader().inText(line)).toBe(0n)
})

test('ten digits among lines with dates are no time', () => {
  const times = reader()

  const found = ['2026-03-04 10:00:00 rows:', '1234567890 a'].map((line) => times.inText(line))

  expect(found.map(shown)).toEqual(['2026-03-04T10:00:00.000Z', null])
})

test.each(['03/04/2026 10:00:00 a', '[25.12 10:00:00] a', '260304 100000 a'])(
  'day and month are not guessed in %j',
  (line) => {
    const times = reader()

    expect(times.inText(line)).toBe(0n)
    expect(line).toContain(times.ambiguous)
  },
)

test.each([
  ['%d/%m/%Y %T', 'INFO 03/04/2026 10:00:00,5 a', '2026-04-03T10:00:00.500Z'],
  ['%m/%d/%y %I:%M %p %z', '3/4/26 12:05 AM +0100', '2026-03-03T23:05:00.000Z'],
  ['%y%m%d %H%M%S', '1234 5678 260304 100000', '2026-03-04T10:00:00.000Z'],
  ['%Y%m%d-%H:%M:%S:%L', '20260304-1:2:3:45|a', '2026-03-04T01:02:03.045Z'],
  ['[%m.%d %T]', '[03.04 10:00:00] a', '2026-03-04T10:00:00.000Z'],
  ['%s', '134681 node-246 state 1772618400 1', '2026-03-04T10:00:00.000Z'],
])('the format %s reads %j', (format, line, time) => {
  expect(shown(reader('UTC', format).inText(line))).toBe(time)
})

test.each([
  ['%d/%m %Q', /^has %Q, but only these are known: %Y /],
  ['%d/%m %H:%m', /^has %m twice/],
  ['DD/MM/YYYY', /^needs a month and a day/],
])('the format %s is refused', (format, fault) => {
  expect(parseTimeFormat(format)).toMatch(fault)
})

test.each([
  [1772618400, '2026-03-04T10:00:00.000Z'],
  [1772618400.25, '2026-03-04T10:00:00.250Z'],
  [1772618400123, '2026-03-04T10:00:00.123Z'],
  ['1772618400123456', '2026-03-04T10:00:00.123456Z'],
  ['1772618400123456789', '2026-03-04T10:00:00.123456789Z'],
  ['2026-03-04T10:00:00.1234567891Z', '2026-03-04T10:00:00.123456789Z'],
  [12.5, null],
  [123456789, null],
  ['20260304100000', null],
  ['0001-01-01T00:00:00Z', null],
  [{}, null],
])('the field %j', (value, time) => {
  expect(shown(reader().inField(value))).toBe(time)
})

test.each([
  ['Jun  1 09:00:00', '2026-06-01'],
  ['Jun  3 09:00:00', '2025-06-03'],
  ['Feb 29 09:00:00', '2024-02-29'],
])('on 1 June 2026, %s is of %s', (line, day) => {
  expect(shown(reader().inText(line))).toContain(day)
})

test('the hour that a clock repeats is read in the order of the lines', () => {
  const times = reader('Europe/Berlin')

  const found = ['01:59', '02:10', '02:50', '02:05', '02:55', '03:00'].map((clock) =>
    shown(times.inText(`2025-10-26 ${clock}:00 a`)).slice(11, 16),
  )

  expect(found).toEqual(['23:59', '00:10', '00:50', '01:05', '01:55', '02:00'])
})

test('a zone is a name or an offset', () => {
  expect(['Asia/Jakarta', '-05:30', 'Jakarta', ''].map(isTimeZone)).toEqual([
    true,
    true,
    false,
    false,
  ])
  expect(shown(reader('-05:30').inText('2026-03-04 04:30:00'))).toBe('2026-03-04T10:00:00.000Z')
})

test('a year may follow the name of a zone', () => {
  expect(shown(reader('CET').inText('Mar  4 11:00:00 CET 2024 a'))).toBe('2024-03-04T10:00:00.000Z')
})

test('fields of the same second keep their fractions', () => {
  const times = reader('Asia/Jakarta')
  const fields = ['00.100', '00.123456', '01.000', '00.000000007'].map(
    (end) => `2026-03-04T10:00:${end}Z`,
  )

  expect(fields.map((field) => shown(times.inField(field)))).toEqual(fields)
})
