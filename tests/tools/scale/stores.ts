// One node of sekali, and VictoriaLogs, with the same methods. A question resolves with the number of lines that
// its result covers.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { Sekali } from '../../../client/index.ts'
import { holdsWithin } from '../../../cluster/commands/common/poll.ts'
import { DataDir } from '../../../cluster/local/data-dir.ts'
import { LOOPBACK, leasePorts } from '../../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../../cluster/local/processes.ts'
import { textOf } from './shop.ts'
import { posting, WAYS } from './ways.ts'

const HOUR_MS = 3_600_000
const START_MS_MAX = 60_000
/** Rows can stay in the memory of VictoriaLogs for longer than its flush interval. */
const UNWRITTEN = /^vl_(?:active_merges\S*|storage_rows\{type="storage\/inmemory"\}) [1-9]/m

const total = (rows) => rows.reduce((sum, { count }) => sum + Number(count), 0)

async function get(url) {
  const response = await fetch(url)
  const text = await response.text()
  if (!response.ok) throw new Error(`${url} responded ${response.status}: ${text}`)
  return text
}

export async function startSekali(directory, way) {
  const dataDir = DataDir.open(path.join(directory, 'cluster'))
  const cluster = new ClusterProcesses({
    dataDir,
    count: 1,
    basePort: (await leasePorts()).basePort,
  })
  cluster.startAll()
  const id = await cluster.waitForAll(START_MS_MAX)
  const url = cluster.url(id)
  const client = new Sekali({ nodes: url })
  const count = async (query) => total((await client.count(query)).groups)
  const hasMetric = async (line) => (await get(`${url}/metrics`)).includes(`\nsekali_${line}\n`)
  return {
    client,
    get pid() {
      return cluster.pid(id)
    },
    kill: () => cluster.kill(id),
    start: () => cluster.start(id) && cluster.waitForAll(START_MS_MAX),
    files: path.join(dataDir.nodeDir(id), 'state'),
    journal: path.join(directory, 'steps.jsonl'),
    fill: (shape, from, to) => WAYS[way](url, shape, from, to, directory),
    isPacked: () => hasMetric('pack_pending_blocks 0'),
    isPurged: () => hasMetric('background_backlog_events{task="purge"} 0'),
    stored: () => count({}),
    find: async (q) => (await Array.fromAsync(client.events({ q }))).length,
    chart: (day, q) => count({ ...day, ...(q && { q }), by: 'level', stepMs: HOUR_MS }),
    percentiles: (day) => count({ ...day, q: 'route:*', by: 'route', of: 'ms', stepMs: HOUR_MS }),
    patterns: (day) => count({ ...day, q: 'level:error', by: 'message', mask: true }),
    stop: () => client.close().then(() => cluster.stopAll()),
  }
}

export async function startVictoriaLogs(directory, program) {
  const address = `${LOOPBACK}:${(await leasePorts()).basePort}`
  const url = `http://${address}`
  const flags = { httpListenAddr: address, storageDataPath: directory, retentionPeriod: '100y' }
  const options = Object.entries(flags).map(([name, value]) => `-${name}=${value}`)
  const server = spawn(program, [...options, '-loggerLevel=ERROR'], { stdio: 'inherit' })
  process.once('exit', () => server.kill())
  await once(server, 'spawn')
  const isUp = () => get(`${url}/health`).then(Boolean, () => false)
  if (!(await holdsWithin(START_MS_MAX, isUp))) throw new Error(`${program} does not respond`)

  const select = async (query) => {
    const text = await get(`${url}/select/logsql/query?${new URLSearchParams({ query })}`)
    return text.match(/.+/g)?.map((row) => JSON.parse(row)) ?? []
  }
  const count = async ({ since, until }, stats) =>
    total(await select(`_time:[${since.toJSON()},${until.toJSON()}) ${stats} count() "count"`))
  const route = '/insert/jsonline?_time_field=time&_msg_field=msg&_stream_fields=host,service'
  return {
    pid: server.pid,
    files: directory,
    journal: `${directory}-steps.jsonl`,
    fill: (shape, from, to) => posting((records) => [route, textOf(records)])(url, shape, from, to),
    isPacked: async () => !UNWRITTEN.test(await get(`${url}/metrics`)),
    stored: async () => total(await select('* | stats count() "count"')),
    find: async (q) => (await select(q)).length,
    chart: (day, q = '') => count(day, `${q} | stats by (_time:1h, level)`),
    percentiles: (day) => count(day, 'route:* | stats by (_time:1h, route) quantile(0.95, ms),'),
    patterns: (day) => count(day, 'level:error | collapse_nums | stats by (_msg)'),
    stop: () => server.kill() && once(server, 'exit'),
  }
}
