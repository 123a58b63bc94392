// Measures how long a full batch of duplicates, each from another old log request, delays the publishes of
// a second client at three nodes. With --data, the store stays for the next run.
//
//   node tests/tools/benchmarks/old-duplicates.ts [--requests 10000] [--lines 500] [--data DIR]

import { hash, randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { NodeClient } from '../../../cluster/commands/common/node-client.ts'
import { DataDir } from '../../../cluster/local/data-dir.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../../cluster/local/processes.ts'

const DELAY_MS_MAX = 1_000

const { values } = parseArgs({
  options: {
    requests: { type: 'string', default: '10000' },
    lines: { type: 'string', default: '500' },
    data: { type: 'string' },
  },
})
const requests = Number(values.requests)
const lines = Number(values.lines)
const directory = values.data ?? mkdtempSync(path.join(tmpdir(), 'sekali-duplicates-'))
const { basePort, release } = await leasePorts()
const cluster = new ClusterProcesses({ dataDir: DataDir.open(directory), count: 3, basePort })
const clients = cluster.urls.map(
  (url) => new NodeClient(url, { connections: 2, timeoutMs: 300_000 }),
)

async function call(client, route, body?) {
  const response = await client.request(body ? 'POST' : 'GET', route, JSON.stringify(body))
  if (response.status !== 200) throw new Error(`${route}: ${JSON.stringify(response.body)}`)
  return response.body
}

/** With an id as the routes for logs give it. */
function recordOf(request, line) {
  const trace = hash('md5', `${request} ${line}`)
  const message = `GET /orders/${request * line} from 10.0.${line % 256}.${request % 256} has ended`
  const payload = { level: 'info', service: 'shop', trace, status: 200, ms: line % 97, message }
  return { topic: 'logs.shop', event_id: `${hash('md5', `${request}`)}-${line}`, payload }
}

async function fill(client) {
  const { topics } = await call(client, '/topics?consistency=linearizable')
  const stored = topics.find(({ topic }) => topic === 'logs.shop')?.events ?? 0
  for (let request = stored / lines; request < requests; request++)
    await call(
      client,
      '/publish',
      Array.from({ length: lines }, (_, line) => recordOf(request, line)),
    )
}

async function longestPublishMs(client, isOver) {
  let longestMs = 0
  while (!isOver()) {
    const startMs = performance.now()
    await call(client, '/publish', { topic: 'orders', event_id: randomUUID() })
    longestMs = Math.max(longestMs, performance.now() - startMs)
  }
  return Math.round(longestMs)
}

try {
  cluster.startAll()
  const leader = cluster.ids.indexOf(await cluster.waitForAll())
  await fill(clients[leader])
  for (const [role, at] of Object.entries({ leader, follower: (leader + 1) % 3 })) {
    const batch = Array.from({ length: requests }, (_, request) =>
      recordOf(request, request % lines),
    )
    let isOver = false
    const others = Promise.all(clients.map((client) => longestPublishMs(client, () => isOver)))
    const startMs = performance.now()
    const { duplicates } = await call(clients[at], '/publish', batch)
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1)
    isOver = true
    const longestMs = await others
    console.log(
      `${duplicates} duplicates at the ${role}: ${seconds} s; the longest other publish at each node: ${longestMs.join(', ')} ms`,
    )
    if (duplicates !== requests || Math.max(...longestMs) > DELAY_MS_MAX) process.exitCode = 1
  }
} finally {
  await Promise.all(clients.map((client) => client.close()))
  await cluster.stopAll()
  await release()
  if (values.data === undefined) rmSync(directory, { recursive: true })
}
