// A node copies the store beside steady publishing with expiring ids, while it and the leader are each killed once.

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import type { RetentionAnswer } from '../../client/contract/api/retention.ts'
import { clusterSchema } from '../../client/contract/api/state.ts'
import { addMember } from '../../cluster/local/membership.ts'
import { compare } from '../cluster/load.ts'
import { SHORT_LOG, test } from '../fixture.ts'
import { volume } from '../volume.ts'

const STORED_LINES = volume(20_000, 1_000_000)
const LINES_PER_SECOND = volume(500, 5_000)
const REQUEST_LINES = volume(100, 500)
/** At the small volume, a long round trip makes the copy last. */
const DELAY_MS = volume(200, 0)
/** A minute of retention passes in four seconds. */
const FAST_CLOCK = `const now = Date.now; Date.now = () => 15 * now() - ${14 * Date.now()}`
const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(FAST_CLOCK)}`
const PATIENTLY = { timeout: volume(200_000, 600_000), interval: 50 }

test(
  'a new node catches up, though it and the leader die during the copy',
  async ({ newCluster, teardown }) => {
    const cluster = await newCluster({
      hasLinks: true,
      env: { ...volume(SHORT_LOG, {}), NODE_OPTIONS },
    })
    const founders = cluster.urls
    /** Publishes that failed after they were sent. Lines without a time get random ids, so a retry may double them. */
    let inDoubt = 0
    const call = async (route: string, init?: RequestInit): Promise<unknown> => {
      for (const url of founders) {
        let wasSent = true
        const response = await fetch(url + route, init).catch((error) => {
          wasSent = error.cause?.code !== 'ECONNREFUSED'
          return null
        })
        const body = await response?.json().catch(() => null)
        if (response?.ok && body) return body
        if (wasSent && route.startsWith('/v1/lines')) inDoubt += 1
      }
      return null
    }
    let published = 0
    const post = (route: string, type: string, body: string) =>
      expect
        .poll(
          () => call(route, { method: 'POST', headers: { 'content-type': type }, body }),
          PATIENTLY,
        )
        .not.toBeNull()
    const publish = async (topic: string): Promise<void> => {
      const line = () => `{"n":${published++},"msg":"${randomBytes(80).toString('hex')}"}`
      await post(
        `/v1/lines?topic=${topic}`,
        'application/x-ndjson',
        Array.from({ length: REQUEST_LINES }, line).join('\n'),
      )
    }
    const rule = { topic: 'brief', max_age_sec: 60, max_id_age_sec: 60 }
    await post('/retention/change', 'application/json', JSON.stringify(rule))
    while (published < STORED_LINES)
      await Promise.all(['kept', 'kept', 'kept', 'brief'].map(publish))
    let isOver = false
    const load = (async () => {
      for (let dueMs = performance.now(); !isOver;) {
        await publish('brief')
        dueMs += (1_000 * REQUEST_LINES) / LINES_PER_SECOND
        await sleep(Math.max(0, dueMs - performance.now()))
      }
    })()
    const endLoad = (): Promise<void> => {
      isOver = true
      return load
    }
    teardown.add(endLoad)
    const idsCut = async () =>
      ((await call('/retention')) as RetentionAnswer | null)?.rules[0]?.ids_forgotten_to ?? 0
    await expect.poll(idsCut, PATIENTLY).toBeGreaterThan(0)

    await cluster.links!.add(cluster.nextPorts())
    const id = cluster.add()
    const copied = async (): Promise<number> => {
      const members = clusterSchema.safeParse(await call('/cluster')).data?.members
      return members?.find(({ node_id }) => node_id === id)?.copy?.position ?? 0
    }
    cluster.links!.set(id, { delayMs: DELAY_MS })
    cluster.start(id)
    await addMember(cluster, id)
    for (const [share, victim] of [
      [0.1, id],
      [0.4, null],
    ] as const) {
      await expect.poll(copied, PATIENTLY).toBeGreaterThan(share * STORED_LINES)
      const killed = victim ?? (await cluster.waitForLeader())
      await cluster.kill(killed)
      cluster.start(killed)
    }
    cluster.links!.set(id, {})
    await expect
      .poll(async () => (await fetch(`${cluster.url(id)}/readyz`)).status, PATIENTLY)
      .toBe(200)

    await endLoad()
    await cluster.waitForAll()
    // The killed leader may need a snapshot too, which can take longer than `compare` waits.
    for (const url of cluster.urls) {
      const read = async () => (await fetch(`${url}/stats?consistency=linearizable`)).status
      await expect.poll(read, PATIENTLY).toBe(200)
    }
    const { code, text } = await compare(cluster.urls)
    expect(code, text).toBe(0)
    const stats = await (await fetch(`${cluster.url(id)}/stats?consistency=linearizable`)).json()
    const doubledRequests = (stats.unique_processed - published) / REQUEST_LINES
    expect(doubledRequests).toBeOneOf(Array.from({ length: inDoubt + 1 }, (_, count) => count))
  },
  volume(400_000, 1_800_000),
)
