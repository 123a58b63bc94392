// `sekali count`, and `--pattern` in the other commands.

import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { run } from '../../programs.ts'
import { servedNode } from './served-node.ts'

const COMMAND = join(import.meta.dirname, '../../../cluster/sekali.mjs')
const RANGE = '--since 2025-01-01T10:00:00Z --until 2025-01-01T12:00:00Z'
const LOGS = [
  ['0001-01-01T00:00', { msg: 'no clock' }],
  ['2025-01-01T09:00', { msg: 'order 1 failed', ms: 5 }],
  ['2025-01-01T10:00', { msg: 'order 2 failed', ms: 10 }],
  ['2025-01-01T11:00', { msg: 'order 3 failed', ms: 1_500 }],
  ['2025-01-01T11:30', { msg: 'order 4 failed', exc_type: 'KeyError' }],
  ['9000-01-01T00:00', { msg: 'a\nb' }],
]

async function commandOver(logs) {
  const node = await servedNode()
  await node.publish(
    logs.map(([time, payload], id) => ({
      topic: 'logs',
      event_id: `${id}`,
      timestamp: `${time}:00Z`,
      payload,
    })),
  )
  return async (words, ...more) => {
    const { code, output } = await run(process.execPath, [
      COMMAND,
      ...words.split(' '),
      ...more,
      '--nodes',
      node.url,
    ])
    return code === 0 ? output : `exit ${code}: ${output}`
  }
}

test('without a range, it counts the events of all times', async () => {
  const sekali = await commandOver(LOGS)

  expect(await sekali('count')).toBe('count\n    6\n')
  expect(await sekali('count --by message')).toContain('    1  a\\u{a}b\n')
  expect(await sekali('count nothing --json')).toMatch(/^\{"value":null,"count":0\}\nNo event/)
  expect(JSON.parse(await sekali('count --query ms:>5 --by topic --of ms --json'))).toEqual({
    ...{ value: 'logs', count: 2, without_number: 0 },
    ...{ sum: 1_510, min: 10, max: 1_500, p50: 10, p95: 1_500, p99: 1_500 },
  })
})

test('new patterns come first, and a pattern finds its events', async () => {
  const sekali = await commandOver(LOGS)

  expect((await sekali(`count --mask ${RANGE}`)).split('\n')).toEqual([
    'count  new  message',
    '    1  new  order <*> failed (KeyError)',
    '    2    -  order <*> failed',
    '',
  ])
  for (const command of ['search', 'tail --existing']) {
    const found = await sekali(`${command} --pattern`, 'message:order <*> failed (KeyError)')
    expect(found.match(/order \d/g)).toEqual(['order 4'])
  }
})

test('--step gives the numbers of each interval', async () => {
  const sekali = await commandOver(LOGS)

  expect((await sekali(`count --of ms --step 1h ${RANGE}`)).split('\n')).toEqual([
    'since                     count    sum    min    max    p50    p95    p99',
    '2025-01-01T10:00:00.000Z      1     10     10     10     10     10     10',
    '2025-01-01T11:00:00.000Z      2  1,500  1,500  1,500  1,500  1,500  1,500',
    'Events without a number in ms: 1.',
    '',
  ])
})

test('days are those of the calendar when summer time begins, and sums keep their cents', async () => {
  vi.stubEnv('TZ', 'Europe/Berlin')
  onTestFinished(() => void vi.unstubAllEnvs())
  const times = ['2025-03-29T22:30', '2025-03-30T21:30', '2025-03-30T22:30', '2025-03-31T21:30']
  const sekali = await commandOver(times.map((time) => [time, { price: 619.99 }]))

  const table = await sekali('count --of price --step 1d --since 2025-03-29 --until 2025-04-01')

  expect(table.match(/^2025\S+ +\d +\S+/gm).map((row) => row.split(/ +/))).toEqual([
    ['2025-03-28T23:00:00.000Z', '1', '619.99'],
    ['2025-03-29T23:00:00.000Z', '1', '619.99'],
    ['2025-03-30T22:00:00.000Z', '2', '1,239.98'],
  ])
})

test('an empty search advises --parse only for lines without it, and a URL may end in &', async () => {
  const node = await servedNode()
  await node.publish([
    {
      topic: 'plain',
      event_id: '1',
      payload: { line: 'a=1' },
    },
    { topic: 'parsed', event_id: '1', payload: { line: 'a=1', a: '1' } },
  ])
  const search = (topic) =>
    run(process.execPath, [
      COMMAND,
      'search',
      '--query=a:2',
      `--topic=${topic}`,
      `--nodes=${node.url}`,
    ])

  expect((await search('plain')).output).toContain('--parse')
  expect((await search('parsed')).output).not.toContain('--parse')
  expect((await fetch(`${node.url}/events?&topic=plain&`)).status).toBe(200)
})

test('it says when a result, or the range before it, is cut', async () => {
  const wordOf = (id) => `${id}`.replaceAll(/\d/g, (digit) => 'ghijklmnop'[digit])
  const many = Array.from({ length: 2_005 }, (_, id) => ['2025-01-01T09:00', { msg: wordOf(id) }])
  const sekali = await commandOver([...many, LOGS[2]])

  expect(await sekali('count --by msg')).toMatch(/ 6 {2}\(other\)\n.*lower bounds/)
  expect(await sekali(`count --mask ${RANGE}`)).toMatch(
    /\? {2}order <\*> failed\n.*too many patterns/,
  )
})

test.each([
  ['--step 5m', '--step needs --since'],
  ['--since 1h --step often', '--step must be'],
  ['--since 1d --step 1s', 'step gives'],
  ['--by a:b', 'by is wrong'],
  ['--pattern failed', '--pattern must be'],
])('%s is a usage error', async (options, fault) => {
  const sekali = await commandOver(LOGS)

  expect(await sekali(`count ${options}`)).toMatch(new RegExp(`^exit 2: .*${fault}`))
})
