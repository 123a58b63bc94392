// `sekali forget` with a real node: what it counts, what it erases, and its exit codes.

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { Sekali } from '../../../../client/index.ts'
import { clusterOfFile } from '../../../fixture.ts'

const SCRIPT = path.join(import.meta.dirname, '../../../../cluster/commands/forget.ts')
const cluster = await clusterOfFile({ count: 1 })
const url = cluster.urls[0]!
const sekali = new Sekali({ nodes: url })
afterAll(() => sekali.close())

function start(nodes: string, words: readonly string[]) {
  const { promise: ended, resolve } = Promise.withResolvers<{ code: unknown; lines: string[] }>()
  const child = execFile(process.execPath, [SCRIPT, ...words, '--nodes', nodes], (error, stdout) =>
    resolve({ code: error?.code ?? 0, lines: stdout.split('\n').slice(0, -1) }),
  )
  return { child, ended }
}

const forget = (...words: string[]) => start(url, words).ended

const publish = (topic: string, ...mails: string[]) =>
  sekali.publish(mails.map((mail, id) => ({ topic, event_id: `${id}`, payload: { mail } })))

async function mailsIn(topic: string): Promise<unknown[]> {
  const events = await Array.fromAsync(sekali.events({ topic, onForgotten() {} }))
  return events.map(({ payload }) => payload.mail)
}

/** A proxy that asks `meddle` before each erasure, and responds itself if that returns a status. */
async function proxy(meddle: (erasure: number) => number | undefined): Promise<string> {
  let erasures = 0
  const server = createServer((incoming, outgoing) => {
    const { method, headers } = incoming
    const status = method === 'POST' ? meddle(++erasures) : undefined
    if (status !== undefined) {
      const code = status === 413 ? 'body_too_large' : 'invalid_request'
      outgoing.writeHead(status, { 'content-type': 'application/problem+json' })
      incoming
        .resume()
        .on('end', () => outgoing.end(JSON.stringify({ code, detail: 'no', retryable: false })))
      return
    }
    const passed = request(url + incoming.url, { method, headers }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers)),
    )
    incoming.pipe(passed)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('a topic without events fails and names those below', async () => {
  await publish('c.1.orders', 'a', 'b')
  const below = [
    "the topics below c.1 are not included; for them, write 'c.1.**':",
    '  c.1.orders: 2 events',
  ]

  const misses = [
    [[], 'c.1 has never had an event'],
    [['--yes'], 'c.1 has never had an event'],
    [['0'], 'there is no such event'],
    [['--where', 'mail:a', '--yes'], 'no event of c.1 matches'],
  ] as const

  expect(await Promise.all(misses.map(([words]) => forget('c.1', ...words)))).toEqual(
    misses.map(([, line]) => ({ code: 1, lines: [line, ...below] })),
  )
  expect(await mailsIn('c.1.**')).toEqual(['a', 'b'])
})

test('a topic is counted, and its erasure and that of its id can be repeated', async () => {
  await publish('c.2.orders', 'a', 'b')
  const below = [expect.stringContaining('the topics below c.2'), '  c.2.orders: 2 events']
  await publish('c.2', 'a')
  expect(await forget('c.2')).toEqual({
    code: 0,
    lines: ['this would forget 1 event of c.2', ...below],
  })
  expect(await mailsIn('c.2')).toEqual(['a'])
  for (const left of ['1 event', '0 events'])
    expect(await forget('c.2', '--yes')).toEqual({
      code: 0,
      lines: [expect.stringContaining(`it had ${left} left`), ...below],
    })
  expect((await forget('c.2', '0')).code).toBe(0)
  expect(await mailsIn('c.2.**')).toEqual(['a', 'b'])
})

test.each([
  ['where', 'mail:ana@x'],
  ['query', 'mail:ana@x'],
  ['query', 'ana@x'],
  ['contains', 'ana@x'],
])('--%s %s erases ana, and nobody whose address has hers', async (option, value) => {
  const topic = `people.${option}${value.length}`
  const others = ['diana@x', 'ana@x.org', 'Ana@x']
  await publish(topic, 'ana@x', ...others, 'ana@x')
  const words = [topic, `--${option}`, value]

  const preview = await forget(...words)
  const erasure = await forget(...words, '--yes')

  expect([preview.code, preview.lines[0]]).toEqual([0, 'this would forget 2 events'])
  expect([erasure.code, erasure.lines[0]]).toEqual([0, 'forgot 2 events'])
  expect(erasure.lines.join()).not.toContain('ana')
  for (const { lines } of [preview, erasure])
    expect(lines.at(-1)).toContain(
      `not included: ${value === 'ana@x' ? '3 events' : '1 event'} with`,
    )
  expect(await mailsIn(topic)).toEqual(others)
  expect((await forget(...words, '--yes')).code).toBe(1)
})

test('with --loose, a text matches as in a search', async () => {
  await publish('lines', 'login of Eva@x', 'bob@x')

  expect((await forget('lines', '--contains', 'eva@x', '--yes')).code).toBe(1)
  expect((await forget('lines', '--contains', 'eva@x', '--loose', '--yes')).code).toBe(0)
  expect(await mailsIn('lines')).toEqual(['bob@x'])
})

test('a CloudEvent is erased, and not another event with its topic and id', async () => {
  await publish('cloud', 'bob@x')
  const event = {
    specversion: '1.0',
    type: 'cloud',
    source: '/shop',
    id: '0',
    data: { mail: 'ida@x' },
  }
  const headers = { 'content-type': 'application/cloudevents+json' }
  await fetch(`${url}/publish`, { method: 'POST', headers, body: JSON.stringify(event) })

  expect(await forget('--query', 'mail:ida@x', '--yes')).toEqual({
    code: 0,
    lines: ['forgot 1 event', '  cloud: 1 event'],
  })
  expect(await mailsIn('cloud')).toEqual(['bob@x'])
})

test('a run that is interrupted or refused says how far it has come, and the next one goes on', async () => {
  await publish('many', 'bob@x', ...Array(3_500).fill('uma@x'))
  const words = ['many', '--where', 'mail:uma@x', '--yes']
  const early = [expect.stringMatching(/^forgot [\d,]+ events, but has ended early/)]

  const interrupted = start(
    await proxy((erasure) => void (erasure === 1 && interrupted.child.kill('SIGINT'))),
    words,
  )
  expect(await interrupted.ended).toEqual({ code: 130, lines: early })
  const refused = start(await proxy((erasure) => (erasure === 2 ? 422 : undefined)), words)
  expect(await refused.ended).toEqual({ code: 1, lines: early })
  const told = [await interrupted.ended, await refused.ended].map(({ lines }) =>
    Number(lines[0]!.replaceAll(/\D/g, '')),
  )
  expect(await mailsIn('many')).toHaveLength(3_501 - told[0]! - told[1]!)

  const halved = start(await proxy((erasure) => (erasure === 1 ? 413 : undefined)), words)
  expect((await halved.ended).code).toBe(0)
  expect(await mailsIn('many')).toEqual(['bob@x'])
})
