// Locks on real nodes: 200 clients fight over 20 locks while the leader is killed 20 times and another node sleeps.
// By the clients' own clock no two may have a lock at one instant, tokens rise, and everybody gets a turn.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { Sekali } from '../../client/sekali.ts'
import { DataDir } from '../../cluster/local/data-dir.ts'
import { leasePorts } from '../../cluster/local/ports.ts'
import { ClusterProcesses } from '../../cluster/local/processes.ts'

const CLIENTS = 200
const LOCKS = 20
const KILLS = 20
const TURNS_MIN = 3
const HOLD_MS = 20
const WAIT_MS = 120_000

async function withCluster(
  work: (cluster: ClusterProcesses, sekali: Sekali) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(path.join(tmpdir(), 'sekali-locks-'))
  const { basePort } = await leasePorts()
  const cluster = new ClusterProcesses({ dataDir: DataDir.open(directory), count: 3, basePort })
  const sekali = new Sekali({ nodes: cluster.urls })
  try {
    cluster.startAll()
    await cluster.waitForAll()
    await work(cluster, sekali)
  } finally {
    await sekali.close().catch(() => {})
    cluster.killAllNow()
    await cluster.stopAll()
    rmSync(directory, { recursive: true, force: true })
  }
}

test('200 clients, 20 locks, 20 kills of the leader and a node that sleeps', async () => {
  await withCluster(async (cluster, sekali) => {
    const holders = new Map<string, { client: number; token: number }>()
    const highest = new Map<string, number>()
    const faults: string[] = []
    const turns = new Array<number>(CLIENTS).fill(0)
    let isOver = false

    const work = async (client: number) => {
      while (!isOver || turns[client]! < TURNS_MIN) {
        const resource = `lock ${client % LOCKS}`
        const lock = await sekali.lock(resource, { waitMs: WAIT_MS })
        const other = holders.get(resource)
        if (other !== undefined) faults.push(`${client} and ${other.client} both have ${resource}`)
        if (lock.token <= (highest.get(resource) ?? 0)) faults.push(`token ${lock.token} is late`)
        highest.set(resource, lock.token)
        holders.set(resource, { client, token: lock.token })
        const leave = () => {
          if (holders.get(resource)?.token === lock.token) holders.delete(resource)
        }
        lock.signal.addEventListener('abort', leave, { once: true })
        await sleep(HOLD_MS)
        leave()
        await lock.release().catch(() => {}) // then it ends by itself
        turns[client]! += 1
      }
    }
    const workers = Array.from({ length: CLIENTS }, (_, client) => work(client))
    for (let kill = 1; kill <= KILLS; kill += 1) {
      const leader = await cluster.waitForLeader()
      const sleeper = cluster.ids.find((id) => id !== leader)!
      if (kill === KILLS / 2) {
        cluster.signal(sleeper, 'SIGSTOP')
        await sleep(5_000)
        cluster.signal(sleeper, 'SIGCONT')
      }
      await cluster.kill(leader)
      cluster.start(leader)
      await cluster.waitForAll()
    }
    isOver = true
    await Promise.all(workers)

    expect(faults).toEqual([])
    expect(Math.min(...turns)).toBeGreaterThanOrEqual(TURNS_MIN)
    console.log(
      `${turns.reduce((sum, count) => sum + count)} turns, at least ${Math.min(...turns)} each`,
    )
  })
}, 600_000)

test('50 users take turns at one lock for ten seconds, and no request fails', async () => {
  await withCluster(async (cluster) => {
    const answers = new Map<string, number>()
    let isOver = false
    const use = async (user: number) => {
      const url = cluster.urls[user % 3]!
      const post = async (call: string, body: object) => {
        const answer = await fetch(`${url}/locks/${call}`, {
          method: 'POST',
          headers: { 'content-type': 'application/json' },
          body: JSON.stringify({ resource: 'hot', client_id: `user ${user}`, ...body }),
        })
        const kind = `${call} ${answer.status}`
        answers.set(kind, (answers.get(kind) ?? 0) + 1)
        return (await answer.json()) as { token: number }
      }
      while (!isOver) {
        const { token } = await post('acquire', { wait_ms: 30_000 })
        await post('release', { token })
      }
    }
    const users = Array.from({ length: 50 }, (_, user) => use(user))
    await sleep(10_000)
    isOver = true
    await Promise.all(users)

    expect([...answers.keys()].toSorted()).toEqual(['acquire 200', 'release 200'])
    console.log(`${answers.get('acquire 200')! / 5} acquires and releases a second`)
  })
}, 120_000)

test('a holder that slept too long cannot publish, and another client goes on', async () => {
  await withCluster(async (cluster, sekali) => {
    const post = (call: string, body: object) =>
      fetch(`${cluster.urls[0]}${call}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
      })
    // It takes the lock with curl's means, and never renews it.
    const wanted = { resource: 'invoices', client_id: 'sleeper', ttl_ms: 1_000 }
    const { token } = (await (await post('/locks/acquire', wanted)).json()) as { token: number }
    await using lock = await sekali.lock('invoices', { waitMs: 20_000 })

    const late = await post(`/publish?if_held=${token}`, { topic: 't', event_id: 'late' })
    const own = await sekali.publish({ topic: 't', event_id: 'own' }, { ifHeld: lock })

    expect([late.status, own.outcome]).toEqual([409, 'accepted'])
    expect(await sekali.get('t', 'late')).toBeNull()
  })
}, 120_000)
