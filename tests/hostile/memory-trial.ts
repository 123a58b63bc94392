// Three nodes stay within 512 MiB each while eight clients at once send the worst request for each route.
// Every request is served or refused, and no node dies. Linux only: it reads /proc.
//
// With MEMORY_TRIAL=quiet, no election may happen either. That needs cores and a disk that nothing else uses.

import { readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import path from 'node:path'
import { expect, test } from 'vitest'
import { clusterOfFile, directoryOfFile } from '../fixture.ts'
import { type GreedyRequest, HOOK, type Requests } from './greedy-requests.ts'

const CLIENTS = 8
/** Mapped files are not counted, since the kernel evicts them under a cap. The kernel needs a little, too. */
const ANONYMOUS_MIB_MAX = 512 - 16
/** The heap that V8 chooses in a container of 512 MiB. */
const NODE_OPTIONS = '--max-old-space-size=256'
/** A stream is left after so much, or when it falls silent. */
const STREAM = { bytes: 64 * 1024 * 1024, silenceMs: 1_000 }

const IS_QUIET = process.env.MEMORY_TRIAL === 'quiet'

const HOOKS_FILE = path.join(directoryOfFile(), 'hooks.json')
writeFileSync(HOOKS_FILE, JSON.stringify({ hooks: [HOOK] }), { mode: 0o600 })
const cluster = await clusterOfFile({ env: { HOOKS_FILE, NODE_OPTIONS } })

function anonymousMib(id: string): number {
  const pid = cluster.pid(id)
  const status = pid === null ? '' : readFileSync(`/proc/${pid}/status`, 'utf8')
  return Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0) / 1024
}

const term = async () =>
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

async function attack(name: string, greedy: GreedyRequest): Promise<void> {
  const { body = () => undefined } = greedy
  const bodies =
    body.length === 0
      ? Array(CLIENTS).fill(body())
      : Array.from({ length: CLIENTS }, (_, client) => body(client))
  const leader = cluster.url(await cluster.waitForAll())
  const termBefore = await term()
  const beforeMib = Math.max(...cluster.ids.map(anonymousMib))
  let peakMib = 0
  const meter = setInterval(() => {
    peakMib = Math.max(peakMib, ...cluster.ids.map(anonymousMib))
  }, 5)

  const statuses = await Promise.all(bodies.map((one) => send(leader, greedy, one))).finally(() =>
    clearInterval(meter),
  )

  console.log(
    `${name}: ${statuses.sort()}; from ${Math.round(beforeMib)} to ${Math.round(peakMib)} MiB`,
  )
  expect(statuses.filter((status) => status >= 500 && status !== 503)).toEqual([])
  expect(cluster.ids.map((id) => cluster.pid(id))).not.toContain(null)
  if (IS_QUIET) expect(await term()).toBe(termBefore)
  expect(peakMib).toBeLessThan(ANONYMOUS_MIB_MAX)
}

/** One test for each request, in their order and on one cluster. Each group has a file, so that it fits a turn of CI. */
export function testMemory(requests: Requests): void {
  test.each(Object.entries(requests))('%s', attack, 600_000)
}
