// Jobs a second on one node, plain and scheduled: added, and then worked off, 64 at once. Each write is synced.
// --bullmq names a folder that has the packages bullmq and ioredis, and needs redis-server.
//
//   node tests/tools/jobs/speed.ts [--jobs 50000] [--repeats 3] [--bullmq DIR]

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { Sekali } from '../../../client/index.ts'
import { leasePorts } from '../../../cluster/local/ports.ts'
import { startCluster } from '../../../cluster/testing.ts'

const CONCURRENCY = 64
const DELAY_MS_MAX = 6_000

const { values } = parseArgs({
  options: {
    jobs: { type: 'string', default: '50000' },
    repeats: { type: 'string', default: '3' },
    bullmq: { type: 'string' },
  },
})
const jobs = Number(values.jobs)

async function sekali() {
  const cluster = await startCluster({ nodes: 1, env: { FSYNC: 'on' } })
  const client = new Sekali({ nodes: cluster.nodes })
  return {
    add: (event_id, payload, ms) =>
      client.publish({ topic: 'jobs', event_id, payload, ...(ms && { delay_sec: ms / 1_000 }) }),
    work: (handle) => client.work('jobs', { concurrency: CONCURRENCY }, handle),
    close: () => client.close().then(() => cluster.close()),
  }
}

async function BullMQ() {
  const { Queue, Worker } = createRequire(path.resolve(values.bullmq, 'package.json'))('bullmq')
  const { basePort: port, release } = await leasePorts()
  const cwd = mkdtempSync(path.join(tmpdir(), 'sekali-redis-'))
  const redis = spawn('redis-server', ['-'], { cwd })
  redis.stdin.end(`bind 127.0.0.1\nport ${port}\nsave ""\nappendonly yes\nappendfsync always\n`)
  for await (const line of createInterface(redis.stdout))
    if (line.includes('Ready to accept')) break
  const connection = { host: '127.0.0.1', port }
  const queue = new Queue('jobs', { connection })
  return {
    add: (jobId, payload, delay) => queue.add('job', payload, { jobId, delay }),
    work(handle) {
      const worker = new Worker('jobs', handle, { connection, concurrency: CONCURRENCY })
      return { stop: () => worker.close() }
    },
    async close() {
      await queue.close()
      redis.kill()
      await once(redis, 'exit')
      await release()
      rmSync(cwd, { recursive: true })
    },
  }
}

/** The delays vary, so the jobs fall due in another order than they are stored. */
async function addAll(system, isScheduled) {
  const numbers = Array(jobs).keys()
  const sender = async () => {
    for (const number of numbers) {
      const payload = { customer: `cus_${number % 997}`, note: 'x'.repeat(200) }
      await system.add(
        `job-${number}`,
        payload,
        isScheduled ? DELAY_MS_MAX - ((number * 7_919) % 3_000) : 0,
      )
    }
  }
  await Promise.all(Array.from({ length: CONCURRENCY }, sender))
}

async function workAll(system) {
  const ids = new Set()
  const { promise, resolve } = Promise.withResolvers<void>()
  const worker = system.work(async ({ id }) => {
    if (ids.add(id).size === jobs) resolve()
  })
  await promise
  await worker.stop()
}

async function perSecond(run) {
  const startMs = performance.now()
  await run()
  return Math.round((1_000 * jobs) / (performance.now() - startMs))
}

const runs = []
for (let repeat = 0; repeat < Number(values.repeats); repeat++) {
  for (const kind of ['plain', 'scheduled']) {
    for (const start of values.bullmq ? [sekali, BullMQ] : [sekali]) {
      const system = await start()
      try {
        const added = await perSecond(() => addAll(system, kind === 'scheduled'))
        await sleep(DELAY_MS_MAX)
        runs.push({
          label: `${start.name}, ${kind}`,
          added,
          worked: await perSecond(() => workAll(system)),
        })
      } finally {
        await system.close()
      }
    }
  }
}
for (const [label, same] of Map.groupBy(runs, (run) => run.label)) {
  const median = (key) =>
    same.map((run) => run[key]).sort((one, other) => one - other)[same.length >> 1]
  console.log(`${label}: ${median('added')} added and ${median('worked')} worked a second`)
}
