// Clients and `npm run tail` read the events of three real nodes, and each node is killed while
// they read.

import { spawn } from 'node:child_process'
import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import {
  type Consumer,
  eventSourceConsumer,
  expectAllOnce,
  publishThroughKills,
  sdkConsumer,
  until,
} from '../cluster/follow-world.ts'
import { clusterOfFile } from '../fixture.ts'
import { drawn, volume } from '../volume.ts'

const EVENTS = volume(3_000, 20_000)
const TAIL = path.join(import.meta.dirname, '../../cluster/commands/tail.ts')

const cluster = await clusterOfFile()
const consumers: Consumer[] = []

afterAll(() => Promise.all(consumers.map((consumer) => consumer.close())))

/** `npm run tail` in the background. */
function tail(...parameters: string[]) {
  const child = spawn(process.execPath, [TAIL, '--nodes', cluster.urls.join(','), ...parameters])
  const seen = { output: '', errors: '', code: null as number | null }
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    seen.output += text
  })
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    seen.errors += text
  })
  const ended = new Promise<void>((resolve) => {
    child.on('close', (code) => {
      seen.code = code
      resolve()
    })
  })
  return { child, seen, ended }
}

test('the SDK, the npm EventSource and tail have all of it, once and in order, although their nodes are killed', async () => {
  const shown = tail('orders.**', '--from-start', '--json', '--count', String(EVENTS))
  consumers.push(sdkConsumer(cluster.urls), eventSourceConsumer(cluster.urls))

  await publishThroughKills(cluster, consumers, {
    hunted: consumers,
    count: EVENTS,
    rounds: volume(1, 3),
  })
  await shown.ended

  for (const consumer of consumers) await expectAllOnce(consumer, EVENTS)
  const lines = shown.seen.output.trimEnd().split('\n')
  expect(lines.map((line) => JSON.parse(line).position)).toEqual(
    Array.from({ length: EVENTS }, (_, place) => place + 1),
  )
  expect(shown.seen.code).toBe(0)
})

test('tail shows a line for each event behind a position, and nothing that a terminal would obey', async () => {
  const { seen, ended } = tail('--after', String(EVENTS), '--count', '1')
  const event = { topic: 'strange', event_id: '\u001b[31mred\u202e', payload: { n: 1.5 } }
  await fetch(`${cluster.urls[0]}/publish`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(event),
  })
  await ended

  expect(seen.output).toBe(`${EVENTS + 1}  strange  \\u{1b}[31mred\\u{202e}  {"n":1.5}\n`)
})

test('tail ends at once when it is told to, or when nobody reads it any longer', async () => {
  const told = tail('--from-start')
  const unread = tail('--from-start')
  await until('both show something', () => told.seen.output !== '' && unread.seen.output !== '')

  told.child.kill('SIGINT')
  unread.child.stdout.destroy()
  await told.ended
  await fetch(`${cluster.urls[0]}/publish`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'last', event_id: '1' }),
  })
  await unread.ended

  expect([told.seen.code, told.seen.errors]).toEqual([0, ''])
  expect([unread.seen.code, unread.seen.errors]).toEqual([0, ''])
})

test.each(
  drawn(
    [
      [['a..b'], '--topic has an empty level'],
      [['a', 'b'], 'there can be one TOPIC'],
      [['--after', '1', '--from-start'], 'either --after or --from-start'],
      [['--count', '0'], '--count must be'],
    ],
    1,
  ),
)('tail %j is refused in one line', async (parameters, reason) => {
  const { seen, ended } = tail(...parameters)
  await ended

  expect(seen.code).toBe(2)
  expect(seen.errors).toContain(reason)
})
