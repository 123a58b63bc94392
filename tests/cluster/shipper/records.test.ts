// Which lines `--parse` joins, and the time and level of their record. tests/log-samples has real crashes.

import fs from 'node:fs'
import { expect, test } from 'vitest'
import { levelOf } from '../../../client/contract/logs/log-record.mjs'
import { LineSplitter } from '../../../cluster/commands/input/lines.ts'
import { LineIds } from '../../../cluster/shipper/lines/line.ts'
import { dated, idle, machine } from './shipper.ts'

const cri = (stream, text, tag = 'F') => `2026-03-04T10:00:00.1Z ${stream} ${tag} ${text}`
const TRACEBACK = [
  'Traceback (most recent call last):',
  '  File "a.py", line 1, in <module>',
  'KeyError: 7',
]
const PANIC = [
  'panic: the cart is nil',
  '',
  'goroutine 1 [running]:',
  'main.main()',
  '\t/app/main.go:3 +0x1c',
]
const NONE = undefined

test.each([
  [
    'levels behind a dated line',
    ['info', dated('a', 'INFO')],
    ['info', 'INFO:  b'],
    ['error', 'ERROR: c'],
    ['warn', ' WARN d'],
  ],
  [
    'text behind an error',
    ['error', dated('a')],
    [NONE, 'Starting the server'],
    [NONE, 'user=7 ms=3'],
  ],
  [
    'a crash behind JSON',
    ['info', '{"level":"INFO","msg":"done"}'],
    ['fatal', ...PANIC],
    ['fatal', ...PANIC],
  ],
  [
    'a crash behind a warning',
    ['warn', dated('a', 'WARNING')],
    ['error', ...TRACEBACK],
    [NONE, 'restarted'],
  ],
  [
    'a crash behind a logged exception',
    ['error', dated('a'), ...TRACEBACK],
    ['error', ...TRACEBACK],
  ],
  [
    'a message of several lines',
    ['warn', dated('a', 'WARN'), 'java.io.IOException: b', 'c', '\tat D.e(D.java:1)'],
  ],
  [
    'a crash of a Node.js script without an extension',
    [
      'error',
      '/srv/server:1',
      'throw new Error("no cart")',
      '^',
      '',
      'Error: no cart',
      '    at Object.<anonymous> (/srv/server:1:7)',
      '',
      'Node.js v24.21.0',
    ],
    [NONE, 'restarted'],
  ],
  [
    'the counts of grep',
    [NONE, '/var/log/syslog:12'],
    [NONE, '/var/log/messages:0'],
    ['error', 'ERROR: f(x)'],
  ],
  [
    'messages of Python with several lines',
    ...[
      [
        'configparser.MissingSectionHeaderError: File contains no section headers.',
        "file: '<string>', line: 1",
        "'a'",
      ],
      [
        'yaml.parser.ParserError: while parsing a flow sequence',
        '  in "<unicode string>", line 1, column 4:',
        "expected ',' or ']', but got ':'",
        '  in "<unicode string>", line 2, column 2:',
      ],
      ["AssertionError: 'a\\nb' != 'a\\nc'", '  a', '- b+ c'],
      ['ValueError: bad settings:', 'port is missing', '- host is empty'],
    ].map((message) => ['error', ...TRACEBACK.slice(0, 2), ...message]),
    ['info', 'INFO: up'],
  ],
  ['errors of a script', ['error', 'Error: a'], ['error', 'Error: b'], [NONE, 'done']],
  [
    'the console of .NET',
    ['error', 'fail: Shop.Cart[0]', '      no route'],
    ['info', 'info: Shop[0]', '      up'],
  ],
  [
    'a crash in syslog',
    ['error', ...TRACEBACK.map((line) => `Mar  4 10:00:00 web-1 shop[7]: ${line}`)],
  ],
  [
    'a crash in compose',
    ['fatal', ...PANIC.map((line) => `cart-1  | ${line}`)],
    [NONE, 'db-1    |   indented'],
  ],
])('%s', async (_, ...records) => {
  const { write, publish, events } = machine()
  write(...records.flatMap(([, ...lines]) => lines))

  await publish()

  expect(events().map(({ payload }) => [levelOf(payload), ...payload.line.split('\n')])).toEqual(
    records,
  )
})

test.each([
  ['web-1 CRON', 'CRON'],
  ['debian NetworkManager', 'NetworkManager'],
  ['DESKTOP-AB12 kernel', 'kernel'],
  ['Web1 Shop', 'Shop'],
  ...[
    'Connection failed',
    'Re-sync failed',
    'main Started',
    'Thread-1 pay',
    'web-1 KeyError',
    'web-1 ERROR',
  ].map((words) => [words, NONE]),
])('behind a stamp of syslog, "%s:" names the program %s', async (words, program) => {
  const { write, publish, events } = machine()
  write(`Mar  4 10:00:00 ${words}: a`)

  await publish()

  expect(events()[0].payload.program).toBe(program)
})

test('a trace stays whole between the lines of another stream', async () => {
  const { write, publish, events } = machine()
  write(
    ...TRACEBACK.flatMap((line, number) => [cri('stderr', line), cri('stdout', `INFO ${number}`)]),
  )

  await publish()

  expect(events().map(({ payload }) => payload.log)).toEqual([
    TRACEBACK.join('\n'),
    'INFO 0',
    'INFO 1',
    'INFO 2',
  ])
  expect(await publish()).toMatchObject({ sent: 0, duplicates: 6 })
})

test('the fragments of a long line are joined, also within a character, and then parsed', async () => {
  const { file, write, publish, events } = machine()
  const fields = { pad: 'x'.repeat(16_384), user: 'André', level: 'error' }
  const [json, bytes] = [
    JSON.stringify(fields),
    Buffer.from(JSON.stringify(fields)).toString('latin1'),
  ]
  const cut = json.indexOf('é') + 1
  const raw = (line) => () => fs.appendFileSync(file, `${line}\n`, 'latin1')
  write(
    ...[json.slice(0, cut), `${json.slice(cut)}\n`].map((log) =>
      JSON.stringify({ log, stream: 'stdout', time: '2026-03-04T10:00:00Z' }),
    ),
  )

  await publish({
    steps: [
      raw(cri('stdout', bytes.slice(0, cut), 'P')),
      idle,
      raw(cri('stderr', 'between')),
      idle,
      raw(cri('stdout', bytes.slice(cut))),
    ],
  })

  expect(events().map(({ payload }) => payload)).toMatchObject([fields, fields, { log: 'between' }])
})

test('a line without a time that is written later does not take the time of an old one', async () => {
  const { write, publish, events } = machine()
  const startMs = Date.now()
  write(dated('a', 'INFO'), 'ERROR: b')

  await publish({ steps: [() => write('ERROR: c')] })

  const [a, b, c] = events().map(({ timestamp }) => Date.parse(timestamp))
  expect([b, c > startMs]).toEqual([a, true])
})

test('an ambiguous zone stops the command, and --zone helps', async () => {
  const { write, publish, events } = machine()
  write('2026-03-04 15:30:00.000 IST [7] LOG:  a')

  await expect(publish()).rejects.toThrow('several zones are called IST. Give --zone')
  await publish({ zone: 'Asia/Kolkata' })

  expect(events()).toMatchObject([{ timestamp: '2026-03-04T10:00:00.000Z' }])
})

test('--time-format finds the time in a field of any name', async () => {
  const { write, publish, events } = machine()
  write('{"meta":{"waktu":"04/03/2026 10:00:00"}}', 'a=1 waktu="04/03/2026 10:00:01"')

  await publish({ format: '%d/%m/%Y %T' })

  expect(events().map(({ timestamp }) => timestamp)).toEqual([
    '2026-03-04T10:00:00.000Z',
    '2026-03-04T10:00:01.000Z',
  ])
})

test('a file adds nothing, however another release has cut its records', async () => {
  const written = [
    cri('stdout', 'INFO a'),
    ...TRACEBACK.map((line) => cri('stderr', line)),
    cri('stdout', '  b'),
    cri('stdout', 'ERROR c'),
  ]
  const { cluster, file, write, publish } = machine()
  write(...written)
  const ids = new LineIds('app')
  const all = new LineSplitter(1_000).push(fs.readFileSync(file)).map((line) => ids.next(line))

  for (let cuts = 1; cuts < 2 ** written.length; cuts += 2) {
    const starts = [...written.keys()].filter((at) => cuts & (1 << at))
    const topic = `cuts${cuts}`
    for (const [place, at] of starts.entries()) {
      await cluster.publish({
        topic,
        event_id: all[at],
        payload: { line: written.slice(at, starts[place + 1]).join('\n') },
      })
    }

    for (const steps of [[], []])
      expect(await publish({ topic, fileId: 'app', steps }), topic).toMatchObject({ sent: 0 })
  }
})

test('an ambiguous date in a later message does not stop a follower', async () => {
  const { write, publish, lines } = machine()
  write('INFO: up')

  await publish({ steps: [() => write('INFO: 03/04/2026 10:00:00 booked', 'ERROR: a')] })

  expect(lines()).toHaveLength(3)
})

test.each([
  [String.raw`{"msg":"cut \ud83d","n":1}`, { msg: 'cut \ufffd', n: 1 }],
  [String.raw`{"\uDC00":"\uD83D\uD83D\uDE00"}`, { '\ufffd': '\ufffd😀' }],
  [String.raw`{"msg":"\\ud83d\ude00"}`, { msg: '\\ud83d\ufffd' }],
  [String.raw`{"line":"\udc00"}`, { line_extracted: '\ufffd' }],
])('half a surrogate pair is replaced in the fields of %s', async (line, fields) => {
  const { write, publish, events } = machine()
  write(line)

  await publish()

  expect(events()).toMatchObject([{ payload: { line, ...fields } }])
})
