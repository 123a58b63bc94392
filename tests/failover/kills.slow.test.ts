// Real nodes are killed at random moments of their start, of publishing, of table writes, of
// compactions and of the purge. Every acknowledged event stays, and no store is rebuilt (rule 9).
//
// KILLS=200 npm run test:slow -- tests/failover/kills.slow.test.ts

import { readdirSync, readFileSync, statSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import type { NodeClient } from '../../cluster/commands/common/node-client.ts'
import { until } from '../cluster/follow-world.ts'
import { compare } from '../cluster/load.ts'
import { SHORT_LOG, test } from '../fixture.ts'
import { volume } from '../volume.ts'

const KILLS = Number(process.env.KILLS ?? volume(5, 15))
const MOMENT_MS_MAX = 15_000
const PADDING = 'x'.repeat(8_000)

/** What LevelDB writes to its LOG when this work begins. */
const SIGNS = {
  table: /Level-0 table #\d+: started/,
  compaction: /Compacting \d+@/,
  // Packing compacts events, too, but no columns.
  purge: /Manual compaction at level-\d from 's/,
}
const MOMENTS = ['start', 'publishing', 'table', 'compaction', 'purge'] as const

class Publisher {
  readonly acknowledged: string[] = []
  #isStopped = false
  readonly #done: Promise<unknown>

  constructor(clients: readonly NodeClient[]) {
    this.#done = this.#run(clients)
  }

  async #run(clients: readonly NodeClient[]) {
    for (let batch = 0; !this.#isStopped; batch += 1) {
      const ids = Array.from({ length: 10 }, (_, place) => `${batch}-${place}`)
      const events = ['kept', 'erased'].flatMap((topic) =>
        ids.map((event_id) => ({
          topic,
          event_id,
          payload: { event_id, text: topic === 'kept' ? PADDING : '' },
        })),
      )
      const client = clients[batch % clients.length]!
      const response = await client.publish(JSON.stringify(events)).catch(() => null)
      if (response?.status === 200) this.acknowledged.push(...ids)
      await sleep(50)
    }
  }

  stop() {
    this.#isStopped = true
    return this.#done
  }
}

/** False if LevelDB has not begun this work in time. */
async function untilLevelDb(sign: RegExp, state: string): Promise<boolean> {
  const log = () => readFileSync(path.join(state, 'LOG'), { encoding: 'latin1', flag: 'a+' })
  const before = log()
  for (const end = performance.now() + MOMENT_MS_MAX; performance.now() < end; await sleep(3)) {
    const now = log() // Each start begins a new file.
    if (sign.test(now.startsWith(before) ? now.slice(before.length) : now)) return true
  }
  return false
}

async function keptBy(client: NodeClient): Promise<Set<string>> {
  const ids = new Set<string>()
  for (let after: number | null = 0; after !== null;) {
    const query = `topic=kept&limit=200&consistency=linearizable&after=${after}`
    const { status, body } = await client.request('GET', `/events?${query}`)
    expect(status).toBe(200)
    const page = body as { events: { payload: { event_id: string } }[]; next: number | null }
    for (const { payload } of page.events) ids.add(payload.event_id)
    after = page.next
  }
  return ids
}

test.concurrent.for(volume([3], [1, 3]))(
  `%i nodes survive ${KILLS} kills`,
  { timeout: (KILLS + 10) * 60_000 },
  async (count, { newCluster, teardown }) => {
    const cluster = await newCluster({ count, env: SHORT_LOG, isStarted: false })
    const { clients, dataDir } = cluster
    const publisher = new Publisher(clients)
    teardown.add(() => publisher.stop())
    const stateOf = (id: string) => path.join(dataDir.nodeDir(id), 'state')
    const births = () => cluster.ids.map((id) => statSync(stateOf(id)).birthtimeMs)
    const startMs = performance.now()
    cluster.startAll()
    await cluster.waitForAll()
    const startTakesMs = performance.now() - startMs
    const stores = births()
    const erase = (id: string) =>
      clients[cluster.ids.indexOf(id)]!.request('POST', '/forget', '{"topic":"erased"}')
    // A new cluster raises its log format at once. After a restart, that takes a minute without kills.
    await until('erasures work', async () => (await erase('n1')).status === 200)

    const startMissing = () => {
      for (const id of cluster.ids) if (cluster.pid(id) === null) cluster.start(id)
    }
    // A node purges right after its start, and otherwise only every ten seconds.
    const eraseAndKill = async (id: string) => {
      startMissing()
      await cluster.waitForAll(60_000)
      expect((await erase(id)).status).toBe(200)
      await cluster.kill(id, 'SIGTERM')
    }

    const met: Record<string, number> = {}
    // LevelDB chooses when it works, so the kills go on until each moment has had one.
    const unmet = () => MOMENTS.find((moment) => !(moment in met))
    for (let kill = 0; kill < KILLS || (unmet() && kill < KILLS + 10); kill += 1) {
      const moment = kill < KILLS ? MOMENTS[kill % MOMENTS.length]! : unmet()!
      const victim = cluster.ids[Math.floor(Math.random() * count)]!
      if (moment === 'start') await cluster.kill(victim, 'SIGKILL')
      if (moment === 'purge') await eraseAndKill(victim)
      startMissing()
      if (moment !== 'start' && moment !== 'purge') await cluster.waitForAll(60_000)
      let isMet = true
      if (moment === 'start' || moment === 'publishing') await sleep(Math.random() * startTakesMs)
      else isMet = await untilLevelDb(SIGNS[moment], stateOf(victim))
      const struck = cluster.ids.filter((id) => id === victim || Math.random() < 0.5)
      await Promise.all(struck.map((id) => cluster.kill(id, 'SIGKILL')))
      if (isMet) met[moment] = (met[moment] ?? 0) + 1
    }
    await publisher.stop()
    startMissing()
    await cluster.waitForAll(60_000)

    console.log(`${count} nodes, ${publisher.acknowledged.length} events acknowledged, kills:`, met)
    for (const client of clients) {
      const kept = await keptBy(client)
      expect(publisher.acknowledged.filter((id) => !kept.has(id))).toEqual([])
    }
    expect(births()).toEqual(stores)
    for (const id of cluster.ids) {
      expect(readdirSync(dataDir.nodeDir(id))).toEqual(['.lock', 'log', 'state'])
    }
    if (count > 1) expect(await compare(cluster.urls)).toMatchObject({ code: 0 })
    expect(Object.keys(met).sort()).toEqual([...MOMENTS].sort())
  },
)
