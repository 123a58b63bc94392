// The memory of one node with millions of plain or scheduled events, and how soon an urgent job then arrives.
//
//   node tests/tools/jobs/memory.ts [--events 5000000]

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Sekali } from '../../../client/index.ts'
import { DataDir } from '../../../cluster/local/data-dir.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../../cluster/local/processes.ts'

const BATCH = 1_000
const SAMPLED_SECONDS = 60
const DAY_SECONDS = 86_400

const { values } = parseArgs({ options: { events: { type: 'string', default: '5000000' } } })

function eventOf(number, isScheduled) {
  const delay_sec = DAY_SECONDS + ((number * 7_919) % (30 * DAY_SECONDS))
  return {
    topic: 'jobs',
    event_id: `job-${number}`,
    payload: { customer: number },
    ...(isScheduled && { delay_sec }),
  }
}

/** The least anonymous resident memory, because garbage comes and goes. */
async function megabytesAtRest(cluster) {
  const metrics = async () => (await fetch(`${cluster.urls[0]}/metrics`)).text()
  while (!/^sekali_pack_pending_blocks 0$/m.test(await metrics())) await sleep(1_000)
  const kibibytes = []
  while (kibibytes.length < SAMPLED_SECONDS) {
    const status = readFileSync(`/proc/${cluster.pid('n1')}/status`, 'utf8')
    kibibytes.push(Number(/RssAnon:\s+(\d+)/.exec(status)[1]))
    await sleep(1_000)
  }
  return Math.round((Math.min(...kibibytes) * 1_024) / 1e6)
}

/** The group is new, so it must first pass all scheduled events. */
async function urgentMs(sekali, group) {
  const { promise, resolve } = Promise.withResolvers<number>()
  const worker = sekali.work('jobs', { group }, ({ id }) => {
    if (id === group) resolve(performance.now())
  })
  const startMs = performance.now()
  await sekali.publish({ topic: 'jobs', event_id: group })
  const endMs = await promise
  await worker.stop()
  return Math.round(endMs - startMs)
}

for (const kind of ['plain', 'scheduled']) {
  const isScheduled = kind === 'scheduled'
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-jobs-'))
  const { basePort, release } = await leasePorts()
  const cluster = new ClusterProcesses({ dataDir: DataDir.open(directory), count: 1, basePort })
  const sekali = new Sekali({ nodes: cluster.urls })
  const report = async (when) => {
    const urgent = isScheduled ? `; an urgent job took ${await urgentMs(sekali, when)} ms` : ''
    console.log(`${kind}, after the ${when}: ${await megabytesAtRest(cluster)} MB${urgent}`)
  }
  try {
    cluster.startAll()
    await cluster.waitForAll()
    for (let first = 0; first < Number(values.events); first += BATCH)
      await Promise.all(
        Array.from({ length: BATCH }, (_, at) => sekali.publish(eventOf(first + at, isScheduled))),
      )
    await report('fill')
    await cluster.restart('n1')
    await cluster.waitForAll()
    await report('restart')
  } finally {
    await sekali.close()
    await cluster.stopAll()
    await release()
    rmSync(directory, { recursive: true })
  }
}
