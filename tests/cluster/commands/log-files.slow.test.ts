// `sekali publish --lines`, `sekali ship` and `sekali search` as processes, with a real node.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { clusterOfFile, directoryOfFile } from '../../fixture.ts'
import { IS_FULL } from '../../volume.ts'

const ROOT = path.join(import.meta.dirname, '../../..')

const directory = directoryOfFile()
const cluster = await clusterOfFile({ count: 1 })
const sekali = cluster.client()

function start(command: string, ...parameters: string[]) {
  const env = {
    ...process.env,
    SEKALI_NODES: cluster.urls[0],
    XDG_STATE_HOME: directory,
    TZ: 'Asia/Jakarta',
  }
  const child = spawn(
    process.execPath,
    [path.join(ROOT, `cluster/commands/${command}.ts`), ...parameters],
    {
      env,
    },
  )
  onTestFinished(() => child.kill('SIGKILL'))
  const texts = { out: '', err: '' }
  child.stdout.on('data', (text) => (texts.out += text))
  child.stderr.on('data', (text) => (texts.err += text))
  return { child, ended: once(child, 'close').then(([code]) => ({ code, ...texts })) }
}

const run = (...parameters: Parameters<typeof start>) => start(...parameters).ended
const linesIn = (topic: string): Promise<string[]> =>
  Array.fromAsync(sekali.events({ topic }), ({ payload }) => payload.line)

test('a dry run shows the records and stores nothing; a search then finds them by time, level and field', async () => {
  const file = path.join(directory, 'shop.log')
  const json = '{"time":"2026-03-04T10:02:00Z","level":50,"user":"Andr\\u00e9"}'
  writeFileSync(
    file,
    `2026-03-04 17:01:00,5 ERROR a\n\tat b\n${json}\n2026-03-04 17:06:00 ERROR late\n`,
  )
  const publish = ['publish', '--lines', file, '--topic', 'shop', '--parse'] as const

  const dry = await run(...publish, '--dry-run')
  expect(dry.out).toContain('lines 1 to 2  2026-03-04T10:01:00.500Z  {"line":')
  expect(dry.err).toBe(
    'of 4 lines, 3 have a time, 3 have a level, 1 have fields, and 1 continue a multi-line record\n',
  )
  expect(await linesIn('shop')).toEqual([])

  expect((await run(...publish)).code).toBe(0)
  const found = await run(
    'search',
    '--query',
    'level:error',
    '--since',
    '2026-03-04 17:00',
    '--until',
    '2026-03-04 17:05',
  )
  expect(found.out.split('\n')).toEqual([
    `2026-03-04T10:02:00.000Z  shop  ${hostname()}  ${json}`,
    `2026-03-04T10:01:00.500Z  shop  ${hostname()}  2026-03-04 17:01:00,5 ERROR a\\u{a}\tat b`,
    '',
  ])
  expect(await run('search', '--where', 'severity:ERROR')).toMatchObject({
    code: 1,
    err: expect.stringMatching(/--query level:error(?!.*--parse)/s),
  })
})

test('the last record of a silent pipe is sent', async () => {
  const { child, ended } = start('publish', '--lines', '-', '--parse', '--topic', 'pipe')

  child.stdin.write('2026-03-04T10:00:00Z ERROR a\n\tat b\n')
  await expect.poll(() => linesIn('pipe')).toHaveLength(1)
  child.stdin.end('\tat c\n')

  expect((await ended).code).toBe(0)
  expect(await linesIn('pipe')).toEqual(['2026-03-04T10:00:00Z ERROR a\n\tat b', '\tat c'])
})

test.runIf(IS_FULL)(
  'a follower outlasts an outage that is longer than the usual deadline',
  async () => {
    const file = path.join(directory, 'outage.log')
    writeFileSync(file, 'a\n')
    const { child, ended } = start('ship', file, '--topic', 'outage')
    await expect.poll(() => linesIn('outage')).toEqual(['a'])

    await cluster.kill('n1')
    appendFileSync(file, 'b\n')
    // It reports its progress every five seconds.
    let progress = ''
    child.stderr.on('data', (text) => (progress += text))
    await expect
      .poll(() => progress.match(/retries/g)?.length ?? 0, { timeout: 60_000 })
      .toBeGreaterThan(7)
    cluster.startAll()
    await cluster.waitForAll()
    appendFileSync(file, 'c\n')

    await expect.poll(() => linesIn('outage'), { timeout: 20_000 }).toEqual(['a', 'b', 'c'])
    child.kill('SIGTERM')
    expect((await ended).code).toBe(0)
  },
)

test('search asks by a query, shows context, tries pasted text again, and says why it finds nothing', async () => {
  const lines = [
    'start',
    'pool is full',
    'connect to db1:5432 refused',
    'retry',
    'failed',
    'calm',
    'idle',
    'failed',
  ]
  const events = lines.flatMap((line, i) =>
    ['web-1', 'web-2'].map((source) => ({
      ...{
        topic: 'incident',
        event_id: `${source}-${i}`,
        source,
        timestamp: `2026-03-04T10:00:0${i}Z`,
      },
      payload:
        source === 'web-1'
          ? { line, level: /refused|failed/.test(line) ? 'error' : 'info' }
          : { status: 200 },
    })),
  )
  for (const event of events.reverse()) await sekali.publish(event)
  const search = (...parameters) => run('search', '--topic', 'incident', ...parameters)
  const short = ({ out }) => out.replaceAll(/\S+Z {2}incident {2}web-1 {2}/g, '').split('\n')

  expect(short(await search('--query', 'level:error', '-C', '1'))).toEqual([
    ...['failed', '  idle', '--', '  calm', 'failed', '  retry'],
    ...['connect to db1:5432 refused', '  pool is full', ''],
  ])
  const negated = await search(
    '--query',
    '-host:web-2 -level:info',
    '--sort',
    'time',
    '--limit',
    '2',
  )
  expect(short(negated)).toEqual(['failed', 'failed', ''])
  expect(await search('--query', 'to db1:5432')).toMatchObject({
    ...{ code: 0, out: expect.stringContaining('refused') },
    err: '--query matches no event; these have it as plain text\n',
  })
  expect(await search('--query', 'staus:200')).toMatchObject({
    ...{ code: 1, out: '' },
    err: expect.stringContaining('No event has the field staus. The nearest is status.'),
  })
  expect(await search('--query', 'level:error -failed -refused')).toMatchObject({
    code: 1,
    out: '',
  })
  expect(await search('--query', '"status=2026"')).toMatchObject({ code: 1, out: '' })
  expect((await search('--query', 'calm or idle')).err).toContain('"or" was read as text.')
  expect(await search('--query', '(failed')).toMatchObject({
    ...{ code: 2, out: '' },
    err: expect.stringContaining('has a ( that is not closed, at character 1'),
  })
})
