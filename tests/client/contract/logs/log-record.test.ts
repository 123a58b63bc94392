// One reading of level, message and host, however a sender spells and places them.

import { expect, test } from 'vitest'
import { levelInText } from '../../../../client/contract/logs/log-level.mjs'
import { hostOf, levelOf, messageOf } from '../../../../client/contract/logs/log-record.mjs'
import { logfmtFields } from '../../../../client/contract/logs/log-text.ts'

test.each([
  [{ severity: '50', severity_number: 17 }, 'error'],
  [{ severity: 'ERROR', severity_number: 24 }, 'fatal'],
  [{ severity: 'ERROR2', severity_number: 25 }, 'error'],
  [{ levelname: 'WARNING', levelno: 30 }, 'warn'],
  [{ level: 'SEVERE' }, 'error'],
  [{ level: 'crit' }, 'fatal'],
  [{ level: 10 }, 'trace'],
  [{ level: 60 }, 'fatal'],
  [{ level: 3 }, 'error'],
  [{ PRIORITY: '7' }, 'debug'],
  [{ level: 400, level_name: 'ERROR' }, 'error'],
  [{ log: { level: 'Info' } }, 'info'],
  [{ body: 'x', attributes: { 'log.level': 'warn' } }, 'warn'],
  [{ specversion: '1.0', data: { level: 'debug' } }, 'debug'],
  [{ level: 'gold', severity: 8, user: { level: 'error' } }, undefined],
  [{ level: ['error'], severity: 'constructor' }, undefined],
])('the level of %j is %s', (payload, level) => {
  expect(levelOf(payload)).toBe(level)
})

test.each([
  [{ line: '{"msg":"a"}', msg: 'a' }, 'a'],
  [{ line: '{"log":"a"}', log: 'a' }, 'a'],
  [{ body: '{"msg":"a"}', fields: { msg: 'a' } }, 'a'],
  [{ message: '', line: 42, data: { text: 'a' } }, 'a'],
  [{ body: 'YQ==', encoding: 'base64', text: 'a' }, 'a'],
  [{ body: { a: 1 } }, undefined],
])('the message of %j is %s', (payload, message) => {
  expect(messageOf(payload)).toBe(message)
})

test.each([
  [{ hostname: 'b', resource: { 'host.name': 'a' } }, 'a'],
  [{ host: { name: 'a' } }, 'a'],
  [{ attributes: { hostname: 'a' } }, 'a'],
  [{ host: 7 }, 'source'],
])('the host of %j is %s', (payload, host) => {
  expect(hostOf(payload, 'source')).toBe(host)
})

test.each([
  ['2026-03-04 10:00:00,123 INFO [main] no error: all is well', 'info'],
  ['[Wed Mar 04 10:00:00 2026] [core:error] [pid 7] AH00124', 'error'],
  ['Mar  4 10:00:00 web-1 sshd[7]: error: no key', 'error'],
  ['2026-03-04T10:00:00Z\twarn\tslow', 'warn'],
  ['W0304 10:00:00.123456 7 main.go:1] slow', 'warn'],
  ['03-04 10:00:00.123  1702  2395 D WindowManager: a', 'debug'],
  ['<34>1 2026-03-04T10:00:00Z web-1 su - - - failed', 'fatal'],
  ['\x1b[31mERROR\x1b[0m no route', 'error'],
  ['card declined {"level":"error"}', 'error'],
  ['parity error corrected', undefined],
  ['Alert sent to the team', undefined],
  ['"GET /ERROR HTTP/1.1" 200 ERROR_COUNT=0 INFO=1', undefined],
])('the level in %j is %s', (line, level) => {
  expect(levelInText(line)).toBe(level)
})

test('a line is logfmt only if it is nothing else', () => {
  expect(logfmtFields(String.raw`a=1 msg="caf\u00e9 \"b\" C:\x" url=/?x=1 e=`)).toEqual([
    ['a', '1'],
    ['msg', 'café "b" C:\\x'],
    ['url', '/?x=1'],
    ['e', ''],
  ])
  for (const line of ['a=1', 'a=1 b=2 and more', 'a=1 b="open'])
    expect(logfmtFields(line)).toBeNull()
})
