// Three nodes stay within 512 MiB each while eight clients at once send the worst request for each route.
// Every request is served or refused, and no node dies. Linux only: it reads /proc.
//
// At full volume, no election may happen either. That needs cores and a disk that nothing else uses.

import { readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { type Cluster, clusterOfFile, directoryOfFile } from '../fixture.ts'
import { drawn, IS_FULL, rowsOf, volume } from '../volume.ts'
import { EVENTS, type GreedyRequest, HOOKS, LOGS, OTHERS, REFUSED_LOGS } from './greedy-requests.ts'

const CLIENTS = 8
const BUSY = [429, 503]
/** Mapped files are not counted, since the kernel evicts them under a cap. The kernel needs a little, too. */
const ANONYMOUS_MIB_MAX = 512 - 16
/** The heap that V8 chooses in a container of 512 MiB. */
const NODE_OPTIONS = '--max-old-space-size=256'
/** A stream is left after so much, or when it falls silent. */
const STREAM = { bytes: 64 * 1024 * 1024, silenceMs: 1_000 }

const HOOKS_FILE = path.join(directoryOfFile(), 'hooks.json')
writeFileSync(HOOKS_FILE, JSON.stringify({ hooks: HOOKS }), { mode: 0o600 })

function anonymousMib(pid: number | null): number {
  const status = pid === null ? '' : readFileSync(`/proc/${pid}/status`, 'utf8')
  return Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0) / 1024
}

const term = async (cluster: Cluster) =>
  Math.max(...[...(await cluster.stats()).values()].map((stats) => stats?.term ?? 0))

/** Resolves with the status. */
function send(url: string, { method, path, headers, isTrickled }: GreedyRequest, body) {
  return new Promise<number>((resolve, reject) => {
    const framing = isTrickled && { 'transfer-encoding': 'chunked' }
    const sent = request(url + path, { method, headers: { ...headers, ...framing }, agent: false })
    sent.on('error', reject).on('response', (response) => {
      let bytes = 0
      response.on('close', () => resolve(response.statusCode))
      response.on('data', ({ length }) => {
        bytes += length
        if (bytes > STREAM.bytes) response.destroy()
      })
      if (path.startsWith('/subscribe'))
        response.setTimeout(STREAM.silenceMs, () => response.destroy())
    })
    if (!isTrickled) return void sent.end(body)
    sent.flushHeaders()
    sent.on('socket', (socket) =>
      socket.once('connect', () => socket.write(`${'1\r\n \r\n'.repeat(body.length)}0\r\n\r\n`)),
    )
  })
}

async function attack(cluster: Cluster, name: string, greedy: GreedyRequest): Promise<void> {
  const { body = () => undefined, status = 200, clients = CLIENTS } = greedy
  const bodies =
    body.length === 0
      ? Array(clients).fill(body())
      : Array.from({ length: clients }, (_, client) => body(client))
  const leader = cluster.url(await cluster.waitForAll())
  const pids = () => cluster.ids.map((id) => cluster.pid(id))
  const termBefore = await term(cluster)
  const beforeMib = Math.max(...pids().map(anonymousMib))
  let peakMib = beforeMib
  const meter = setInterval(() => {
    peakMib = Math.max(peakMib, ...pids().map(anonymousMib))
  }, 5)

  const statuses = await Promise.all(bodies.map((one) => send(leader, greedy, one))).finally(() =>
    clearInterval(meter),
  )

  console.log(
    `${name}: ${statuses.sort()}; from ${Math.round(beforeMib)} to ${Math.round(peakMib)} MiB`,
  )
  const judged = statuses.filter((one) => !BUSY.includes(one))
  // On a slow machine, all eight can miss their deadline. The request alone must get through.
  if (judged.length === 0) {
    const alone = async () => send(cluster.url(await cluster.waitForAll()), greedy, bodies[0])
    await expect.poll(alone, { timeout: 300_000, interval: 1_000 }).toBeOneOf([status].flat())
  }
  for (const one of judged) expect(one).toBeOneOf([status].flat())
  expect(beforeMib).toBeGreaterThan(0)
  expect(pids()).not.toContain(null)
  if (IS_FULL) expect(await term(cluster)).toBe(termBefore)
  expect(peakMib).toBeLessThan(ANONYMOUS_MIB_MAX)
}

/** Each takes ten seconds or more. */
const DEAR = [
  'webhook: millions of objects',
  'webhook: ten thousand events in 20 kB',
  'the largest messages for sixty groups',
  'POST /locks/acquire with millions of objects',
]

const GROUPS = {
  events: rowsOf(EVENTS, ['millions of empty objects', 'a zstd frame with a window of 128 MiB']),
  'refused logs': rowsOf(REFUSED_LOGS, [
    'a body that inflates to 200 MiB',
    'snappy that declares 4 GiB',
  ]),
  logs: rowsOf(LOGS, ['logs: control characters']),
  'other routes': rowsOf(OTHERS, [
    'events of a megabyte, round 1',
    'webhook: unsigned gzip',
    'the largest messages',
    'sixty ordered groups',
    'the largest messages for sixty ordered groups',
    'the largest page',
    'GET /backup',
    'GET /metrics',
    ...drawn(DEAR, 1),
  ]),
}

describe.each(Object.entries(volume({ 'a sample': Object.values(GROUPS).flat() }, GROUPS)))(
  '%s',
  async (_, requests) => {
    const cluster = await clusterOfFile({ env: { HOOKS_FILE, NODE_OPTIONS } })

    test.each(requests)('%s', (name, greedy) => attack(cluster, name, greedy), 600_000)
  },
)
