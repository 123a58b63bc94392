// Scheduled and paced jobs at three real nodes. At the full volume, the tests also judge lateness and pace,
// which needs a quiet machine.

import { spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { expect, vi } from 'vitest'
import { backup } from '../../cluster/commands/backup/tools.ts'
import { nodeOf } from '../../damage/last-copy.ts'
import { SHORT_LOG, test } from '../../fixture.ts'
import { IS_FULL, volume } from '../../volume.ts'

const JOBS = volume(1_000, 100_000)
const SPAN_MS = volume(12_000, 120_000)
const LEAD_MS = volume(4_000, 45_000)
const PACED_SECONDS = volume(6, 60)
const LONG = { timeout: 600_000 }
const HOUR_AHEAD = `--import=data:text/javascript,${encodeURIComponent('const { now } = Date; Date.now = () => now() + 3_600_000')}`

const until = (isSo) => vi.waitUntil(isSo, { timeout: 240_000, interval: 200 })
const figuresAt = async (cluster) =>
  (await nodeOf(cluster, 'n1').json('/queue/groups'))?.groups?.[0]

/** The times are shuffled, so that they do not follow the positions. */
async function schedule(sekali) {
  const startMs = Date.now() + LEAD_MS
  const jobOf = (number) => {
    const dueMs = startMs + Math.floor((((number * 7_919) % JOBS) * SPAN_MS) / JOBS)
    return {
      topic: 'jobs',
      event_id: `${number}`,
      run_at: new Date(dueMs).toISOString(),
      payload: { dueMs },
    }
  }
  for (let first = 0; first < JOBS; first += 1_000)
    await Promise.all(Array.from({ length: 1_000 }, (_, at) => sekali.publish(jobOf(first + at))))
}

function startWorker(cluster, lateness, teardown) {
  const worker = spawn(process.execPath, [
    path.join(import.meta.dirname, 'worker.ts'),
    ...cluster.urls,
  ])
  worker.stderr.resume()
  createInterface(worker.stdout).on('line', (line) => lateness.push(Number(line)))
  teardown.add(() => worker.kill('SIGKILL'))
  return worker
}

async function expectOneResultEach(cluster, count, lateness) {
  await until(async () => (await figuresAt(cluster))?.done === count)
  const results = cluster.client().events({ topic: 'results', consistency: 'linearizable' })
  const jobs = await Array.fromAsync(results, ({ event_id }) => event_id.split(' ')[0])
  expect([jobs.length, new Set(jobs).size]).toEqual([count, count])
  expect(lateness.filter((ms) => ms < 0)).toEqual([])
}

test.runIf(IS_FULL)(
  '99 % of the jobs are less than a second late',
  LONG,
  async ({ cluster, sekali, teardown }) => {
    const lateness = []
    for (let count = 0; count < 2; count++) startWorker(cluster, lateness, teardown)

    await schedule(sekali)

    await expectOneResultEach(cluster, JOBS, lateness)
    lateness.sort((one, other) => one - other)
    console.log(
      `lateness in ms: median ${lateness[JOBS / 2]}, p99 ${lateness[0.99 * JOBS]}, most ${lateness.at(-1)}`,
    )
    expect(lateness[0.99 * JOBS]).toBeLessThan(1_000)
  },
)

test(
  'each job has one result and none is early, despite kills, a lost disk, a wrong clock and a restore',
  LONG,
  async ({ newCluster, directory, teardown }) => {
    const env = { ...SHORT_LOG, BATCH_EVENTS_MAX: '1000' }
    const cluster = await newCluster({
      env,
      envOf: (id) => (id === 'n1' ? { NODE_OPTIONS: HOUR_AHEAD } : {}),
    })
    const sekali = cluster.client()
    const lateness = []
    const workers = [1, 2].map(() => startWorker(cluster, lateness, teardown))
    const payload = { dueMs: 0 }
    await sekali.publish({ topic: 'jobs', event_id: 'rest', delay_sec: 1_800, payload })
    await schedule(sekali)
    expect(await nodeOf(cluster, 'n1').metric('clock_offset_seconds')).toBeGreaterThan(3_500)

    const rounds = volume(2, 8)
    for (let round = 1; round <= rounds; round++) {
      await until(() => lateness.length > (round * JOBS) / (rounds + 2))
      workers.shift().kill('SIGKILL')
      workers.push(startWorker(cluster, lateness, teardown))
      await cluster.kill(await cluster.waitForAll())
      await cluster.up()
      if (round > 1) continue
      await backup(nodeOf(cluster, 'n3'), directory)
      for (const id of ['n1', 'n3']) await nodeOf(cluster, id).compactLog()
      await cluster.kill('n2')
      rmSync(cluster.dataDir.nodeDir('n2'), { recursive: true })
      await cluster.up()
      await until(async () => (await nodeOf(cluster, 'n3').metric('raft_may_fail')) === 1)
    }
    await expectOneResultEach(cluster, JOBS, lateness)
    expect(await figuresAt(cluster)).toMatchObject({ scheduled: 1, waiting: 0, forgotten: 0 })
    await cluster.stopAll()

    const restored = await newCluster({ count: 1, env: { RESTORE_FROM: directory } })
    startWorker(restored, lateness, teardown)
    await expectOneResultEach(restored, JOBS, lateness)
    await nodeOf(restored, 'n1').post('/queue/redrive', { topic: 'jobs', state: 'scheduled' })
    await expectOneResultEach(restored, JOBS + 1, lateness)
  },
)

test.runIf(IS_FULL)(
  'eight workers on three nodes share a rate of 5 a second, also across a failover',
  LONG,
  async ({ cluster, sekali }) => {
    await sekali.queue.group('jobs').setUp({ rate: { count: 5, seconds: 1 } })
    const times = []
    for (let number = 0; number < 8; number++) {
      const nodes = [...cluster.urls, ...cluster.urls].slice(number % 3, (number % 3) + 3)
      cluster
        .client({ nodes })
        .work('jobs', { concurrency: 4, onError() {} }, () => void times.push(performance.now()))
    }
    await Promise.all(
      Array.from({ length: 2_000 }, (_, id) =>
        sekali.publish({ topic: 'jobs', event_id: `${id}` }),
      ),
    )
    const spanMs = 1_000 * PACED_SECONDS
    const countFrom = (startMs) =>
      times.filter((ms) => ms >= startMs && ms < startMs + spanMs).length

    await until(() => times.at(-1) > times[0] + spanMs)
    await cluster.kill(await cluster.waitForLeader())
    await until(() => times.at(-1) > times[0] + 2 * spanMs)

    const most = Math.max(...times.map(countFrom))
    console.log(
      `${countFrom(times[0])} messages in the first ${PACED_SECONDS} s, and at most ${most} in any`,
    )
    // On a busy machine, responses reach their handlers in bursts. The simulator checks the exact rate.
    expect(most).toBeLessThanOrEqual(5 * PACED_SECONDS + volume(20, 5))
    if (IS_FULL) expect(countFrom(times[0])).toBeGreaterThanOrEqual(290)
  },
)
