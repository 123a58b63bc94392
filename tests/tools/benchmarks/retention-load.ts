// Publishes as fast as possible beside a rule of retention, and prints every minute how much disk and memory
// each node takes. In the end, all digests must be equal.
//
//   node tests/tools/benchmarks/retention-load.ts [--minutes 60] [--max-bytes 1000000000] [--max-id-age 300]
//                                      [--rate EVENTS_A_SECOND] [--data DIR]
//
// With --max-bytes 0, there is no rule, to compare the latencies.

import { mkdtempSync, rmSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { NodeClient } from '../../../cluster/commands/common/node-client.ts'
import { meet } from '../../../cluster/commands/compare/meeting.ts'
import { judge, NodeHistory } from '../../../cluster/commands/compare/verdict.ts'
import { DataDir } from '../../../cluster/local/data-dir.ts'
import { ClusterProcesses } from '../../../cluster/local/processes.ts'
import { diskBytesOf, usageOf } from '../../../cluster/verify/bench/accounting.ts'
import { httpLoad, requestText } from '../../../cluster/verify/bench/load.ts'

const MB = 1_000_000
const MINUTE_MS = 60_000
const EVENTS_A_REQUEST = 100
const REQUESTS_AT_ONCE = 16
const MEETING_MS_MAX = 60_000
const FREE_BYTES_MIN = 10_000 * MB
const PADDING = 'x'.repeat(150)

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    'max-bytes': { type: 'string', default: '1000000000' },
    'max-id-age': { type: 'string', default: '300' },
    'base-port': { type: 'string', default: '8301' },
    rate: { type: 'string' },
    data: { type: 'string' },
  },
})
const directory = values.data ?? mkdtempSync(path.join(tmpdir(), 'sekali-retention-'))
const cluster = new ClusterProcesses({
  dataDir: DataDir.open(directory),
  ...{ count: 3, basePort: Number(values['base-port']) },
})
const stop = async () => {
  await cluster.stopAll()
  if (values.data === undefined) rmSync(directory, { recursive: true, force: true })
}
process.once('SIGINT', () => void stop().finally(() => process.exit(130)))

cluster.startAll()
const leader = await cluster.waitForAll()
await setRule()

/** DIR may have the events of an earlier run. */
const run = Date.now().toString(36)
let next = 0
const pace = {
  inFlight: REQUESTS_AT_ONCE,
  ...(values.rate !== undefined && { rate: Number(values.rate) / EVENTS_A_REQUEST }),
}
const load = httpLoad([cluster.url(leader)], pace, () => {
  const events = Array.from({ length: EVENTS_A_REQUEST }, () => {
    next += 1
    return `{"topic":"logs.${next % 20}","event_id":"${run}-${next}","payload":{"text":"${PADDING}"}}`
  })
  return {
    text: requestText('POST /publish', `[${events.join(',')}]`),
    count: () => EVENTS_A_REQUEST,
  }
})
const print = (...cells: readonly (string | number)[]) =>
  process.stdout.write(`${cells.map((cell) => String(cell).padStart(9)).join('')}\n`)
print('minute', 'events/s', 'p50 ms', 'p99 ms', ...columns('disk MB'), ...columns('RSS MB'))
for (let minute = 1; minute <= Number(values.minutes); minute += 1) {
  const { operations, seconds, latency, failed, firstFailure } = await load.run(MINUTE_MS)
  if (failed > 0) process.stdout.write(`${failed} requests failed: ${firstFailure}\n`)
  const disks = cluster.ids.map((id) => diskBytesOf(cluster.dataDir.nodeDir(id)) / MB)
  const memory = cluster.ids.map((id) => usageOf(cluster.pid(id)!).rssBytes / MB)
  const latencies = [50, 99].map((percent) => latency.percentileMs(percent))
  const figures = [operations / seconds, ...latencies, ...disks, ...memory]
  print(minute, ...figures.map(Math.round))
  const { bavail, bsize } = statfsSync(directory)
  if (bavail * bsize < FREE_BYTES_MIN) break
}
load.close()

const clients = cluster.urls.map((url) => new NodeClient(url, { connections: 1 }))
const watched = clients.map((client) => ({ client, history: new NodeHistory(client.url) }))
const meeting = await meet(watched, performance.now() + MEETING_MS_MAX, false)
const { equal, findings } = judge(
  watched.map(({ history }) => history),
  meeting,
  null,
  false,
)
process.stdout.write(equal ? 'all digests are equal\n' : `${findings.join('\n')}\n`)
await Promise.all(clients.map((client) => client.close()))
await stop()
process.exit(equal ? 0 : 1)

async function setRule(): Promise<void> {
  const maxBytes = Number(values['max-bytes'])
  if (maxBytes === 0) return
  const maxIdAge = Number(values['max-id-age'])
  const rule = {
    topic: '**',
    max_bytes: maxBytes,
    ...(maxIdAge > 0 && { max_id_age_sec: maxIdAge }),
  }
  for (;;) {
    // The new log format is used when all nodes have been up for a minute.
    const answer = await fetch(`${cluster.url(leader)}/retention`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ rules: [rule] }),
    })
    if (answer.ok) return
    const { code, detail } = (await answer.json()) as { code: string; detail: string }
    if (code !== 'upgrading') throw new Error(detail)
    await new Promise((resolve) => setTimeout(resolve, 1_000))
  }
}

function columns(name: string): string[] {
  return cluster.ids.map((id, place) => (place === 0 ? `${name.split(' ')[0]} ${id}` : id))
}
