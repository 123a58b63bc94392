// Erases events one by one, and topics one by one, on a node of its own. Prints the latency of reads and the
// anonymous memory before and after, and fails unless the next erasure and a new rule work.
//
//   node tests/tools/benchmarks/erasure-load.ts [--events 1000000] [--topics 200000] [--base-port 8301]

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { NodeClient } from '../../../cluster/commands/common/node-client.ts'
import { DataDir } from '../../../cluster/local/data-dir.ts'
import { ClusterProcesses } from '../../../cluster/local/processes.ts'

const IN_FLIGHT = 64
const BATCH = 1_000
const KEPT = 20_000
const WARM_READS = 20_000
const READ_SECONDS = 4
/** V8 returns what a burst has taken only after some idle time. */
const REST_MS = 30_000

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '1000000' },
    topics: { type: 'string', default: '200000' },
    'base-port': { type: 'string', default: '8301' },
  },
})
const [events, topics] = [Number(values.events), Number(values.topics)]
const directory = mkdtempSync(path.join(tmpdir(), 'sekali-erasure-'))
const dataDir = DataDir.open(directory)
const cluster = new ClusterProcesses({ dataDir, count: 1, basePort: Number(values['base-port']) })
const client = new NodeClient(cluster.urls[0]!, { connections: IN_FLIGHT, timeoutMs: 60_000 })

async function call(route: string, body?: unknown) {
  const response = await (body === undefined
    ? client.request('GET', route)
    : client.request('POST', route, JSON.stringify(body)))
  if (response.status !== 200) throw new Error(`${route}: ${JSON.stringify(response.body)}`)
  return response.body
}

async function timed(what: string, work: () => Promise<unknown>) {
  const startMs = performance.now()
  await work()
  console.log(`${what}: ${((performance.now() - startMs) / 1_000).toFixed(2)} s`)
}

async function each(count: number, send: (number: number) => Promise<unknown>) {
  let next = 0
  const sender = async () => {
    while (next < count) await send(next++)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, sender))
}

async function publish(count: number, topicOf: (number: number) => string) {
  for (let first = 0; first < count; first += BATCH) {
    const batch = Array.from({ length: Math.min(BATCH, count - first) }, (_, place) => {
      const number = first + place
      return { topic: topicOf(number), event_id: `${number}`, payload: { text: 'x'.repeat(100) } }
    })
    await call('/publish', batch)
  }
}

async function medianMs(routeOf: () => string) {
  const all: number[] = []
  for (const endMs = performance.now() + 1_000 * READ_SECONDS; performance.now() < endMs;) {
    const startMs = performance.now()
    await call(routeOf())
    all.push(performance.now() - startMs)
  }
  return Number(all.sort((one, other) => one - other)[all.length >> 1]!.toFixed(2))
}

async function measure() {
  const any = () => 1 + Math.floor(Math.random() * (KEPT - 200))
  const startMs = performance.now()
  await call('/events?topic=*.eu&after=1')
  const reads = {
    // It searches the erased topics, and the node remembers the result.
    'first of a pattern, ms': Math.round(performance.now() - startMs),
    'by id, ms': await medianMs(() => `/events/orders.eu/${any()}`),
    'page of a topic, ms': await medianMs(() => `/events?topic=orders.eu&after=${any()}`),
    'page of a pattern, ms': await medianMs(() => `/events?topic=*.eu&after=${any()}`),
  }
  await sleep(REST_MS)
  const status = readFileSync(`/proc/${cluster.pid('n1')}/status`, 'utf8')
  return { ...reads, 'memory, MB': Math.round(Number(/RssAnon:\s+(\d+)/.exec(status)![1]) / 1_024) }
}

async function measureAndRestart() {
  const running = await measure()
  await cluster.restart('n1')
  await cluster.waitForAll()
  return [running, await measure()]
}

try {
  cluster.startAll()
  await cluster.waitForAll()
  await publish(KEPT, () => 'orders.eu')
  await publish(events, () => 'mails')
  await publish(topics, (number) => `people.${number}`)
  // The allocator keeps what concurrent reads have needed, whether they erase or not.
  await each(Math.min(events, WARM_READS), (number) => call(`/events/mails/${number}`))
  const before = await measureAndRestart()

  const erase = (number: number) =>
    call('/forget', { ids: [{ topic: 'mails', event_id: `${number}` }] })
  await timed(`${events} events erased`, () => each(events, erase))
  await timed(`${topics} topics erased`, () =>
    each(topics, (number) => call('/forget', { topic: `people.${number}` })),
  )
  await timed('purged after another', async () => {
    while (!/^sekali_retention_unpurged_erasures 0$/m.test(String(await call('/metrics'))))
      await sleep(500)
  })
  const after = await measureAndRestart()

  console.table({
    ...{ before: before[0], after: after[0] },
    ...{ 'before, restarted': before[1], 'after, restarted': after[1] },
  })
  await timed('the next erasure', () => call('/forget', { topic: 'orders.eu' }))
  await timed('a new rule', () => call('/retention/change', { topic: '**', max_bytes: 1e9 }))
  await timed('the list of rules', async () =>
    console.log(JSON.stringify(await call('/retention'))),
  )
} finally {
  await client.close()
  await cluster.stopAll()
  rmSync(directory, { recursive: true, force: true })
}
