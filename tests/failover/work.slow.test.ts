// The queue on real nodes: workers in processes of their own, which are killed as well as the leaders. Each event
// has exactly one result in the end.

import { type ChildProcess, spawn } from 'node:child_process'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished } from 'vitest'
import { type GroupsAnswer, groupsAnswerSchema } from '../../client/contract/api/queue.ts'
import type { Sekali } from '../../client/sekali.ts'
import { type Cluster, test } from '../fixture.ts'
import { IS_FULL, volume } from '../volume.ts'

const EVENTS = volume(2_000, 100_000)
const WORKERS = volume(2, 8)
const KILLS = volume(2, 20)
const DONE_BETWEEN_KILLS = volume(300, 4_000)
const JOBS = volume(1_000, 10_000)
const BATCH = 1_000
const POLL_MS = 250

function startWorker({ urls }: Cluster): ChildProcess {
  const parameters = [path.join(import.meta.dirname, 'worker.ts'), urls.join(), '100']
  const worker = spawn(process.execPath, parameters, { stdio: ['ignore', 'ignore', 'inherit'] })
  onTestFinished(() => void worker.kill('SIGKILL'))
  return worker
}

/** `more`: what the job with this number has beside it. */
async function publishJobs(
  sekali: Sekali,
  count: number,
  more: (job: number) => { source?: string; payload?: object } = () => ({}),
): Promise<void> {
  for (let from = 0; from < count; from += BATCH) {
    const jobs = Array.from({ length: Math.min(BATCH, count - from) }, (_, place) => from + place)
    await sekali.publish(
      jobs.map((job) => {
        const { source = '', payload = {} } = more(job)
        return { topic: 'jobs', event_id: `${job}`, source, payload: { job, ...payload } }
      }),
    )
  }
}

async function groupOf(cluster: Cluster): Promise<GroupsAnswer['groups'][number] | undefined> {
  try {
    const answer = await fetch(`${cluster.urls[0]}/queue/groups?topic=jobs`)
    return groupsAnswerSchema.safeParse(await answer.json()).data?.groups[0]
  } catch {
    return undefined // this node was killed just now
  }
}

async function untilDone(cluster: Cluster, dead = 0): Promise<void> {
  for (;;) {
    const group = await groupOf(cluster)
    const left = group && group.waiting + group.held + group.retrying
    if (left === 0 && group?.dead === dead) return
    await sleep(POLL_MS)
  }
}

async function resultsSoFar(sekali: Sekali): Promise<number> {
  for await (const { topic, events } of sekali.topics()) if (topic === 'results') return events
  return 0
}

interface Result {
  readonly job: number
  readonly deliveries: number
}

async function results(sekali: Sekali): Promise<Result[]> {
  const found: Result[] = []
  for await (const { payload } of sekali.events({
    topic: 'results',
    consistency: 'linearizable',
  })) {
    found.push(payload as unknown as Result)
  }
  return found
}

test(`${EVENTS} events, ${WORKERS} workers, ${KILLS} kills of workers and leaders: one result for each event`, async ({
  cluster,
  sekali,
}) => {
  await publishJobs(sekali, EVENTS)
  const startMs = performance.now()
  const workers = Array.from({ length: WORKERS }, () => startWorker(cluster))
  for (let kill = 1; kill <= KILLS; kill += 1) {
    // All of them are at work when one is killed.
    while ((await resultsSoFar(sekali)) < kill * DONE_BETWEEN_KILLS) await sleep(POLL_MS)
    if (kill % 2 === 0) {
      const leader = await cluster.waitForLeader()
      await cluster.kill(leader)
      cluster.start(leader)
      await cluster.waitForAll()
    } else {
      workers[kill % WORKERS]!.kill('SIGKILL')
      workers[kill % WORKERS] = startWorker(cluster)
    }
  }
  await untilDone(cluster)
  const seconds = (performance.now() - startMs) / 1_000

  const found = await results(sekali)
  const deliveries = new Map<number, number>()
  for (const one of found) {
    deliveries.set(one.deliveries, (deliveries.get(one.deliveries) ?? 0) + 1)
  }
  expect(found).toHaveLength(EVENTS)
  expect(new Set(found.map(({ job }) => job)).size).toBe(EVENTS)
  const table = [...deliveries].sort(([one], [other]) => one - other)
  console.log(`done in ${Math.round(seconds)} s; deliveries: ${JSON.stringify(table)}`)
}, 900_000)

test.runIf(IS_FULL)(
  'a poison message delays no other, and is done after a mended worker came',
  async ({ cluster, sekali }) => {
    await publishJobs(sekali, JOBS, (job) => ({ payload: { isPoison: job === JOBS / 2 } }))
    const settings = { topic: 'jobs', max_deliveries: 3, retry_seconds: [1] }
    const init = { headers: { 'content-type': 'application/json' }, body: JSON.stringify(settings) }
    expect(
      (await fetch(`${cluster.urls[0]}/queue/groups`, { ...init, method: 'PUT' })).status,
    ).toBe(200)
    const broken = startWorker(cluster)
    await untilDone(cluster, 1)
    expect(await results(sekali)).toHaveLength(JOBS - 1)

    const dead = await (await fetch(`${cluster.urls[1]}/queue/dead?topic=jobs`)).json()
    expect(dead).toMatchObject({
      messages: [{ id: `${JOBS / 2}`, deliveries: 3, reason: 'this one can never be done' }],
    })
    broken.kill('SIGKILL')
    const body = JSON.stringify({ topic: 'jobs' })
    await fetch(`${cluster.urls[2]}/queue/redrive`, { ...init, method: 'POST', body })
    const mended = sekali.work('jobs', () => ({ topic: 'results', payload: { job: JOBS / 2 } }))
    await untilDone(cluster)
    await mended.stop()
    expect(await results(sekali)).toHaveLength(JOBS)
  },
  300_000,
)

test.runIf(IS_FULL)(
  'many sources and 64 messages at a time: each source in order, and a stuck one delays no other',
  async ({ cluster, sekali }) => {
    const SOURCES = JOBS / 10
    const STUCK = 's7'
    await publishJobs(sekali, JOBS, (job) => ({ source: `s${job % SOURCES}` }))
    const seen = new Map<string, number[]>()
    const { promise: unstuck, resolve: free } = Promise.withResolvers<void>()
    let others = 0
    const workers = [0, 1].map(() =>
      sekali.work('jobs', { order: 'source', concurrency: 32 }, async ({ source, payload }) => {
        if (source === STUCK) await unstuck
        else others += 1
        seen.set(source, [...(seen.get(source) ?? []), payload.job as number])
      }),
    )
    while (others < JOBS - 10) await sleep(POLL_MS)
    expect(seen.get(STUCK)).toBeUndefined()
    free()
    await untilDone(cluster)
    await Promise.all(workers.map((worker) => worker.stop()))

    expect(seen.size).toBe(SOURCES)
    for (const jobs of seen.values()) {
      expect(jobs).toEqual([...jobs].sort((one, other) => one - other))
      expect(jobs).toHaveLength(10)
    }
  },
  300_000,
)
