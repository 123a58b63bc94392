// Locks on real nodes: clients fight over locks while leaders are killed and another node sleeps.
// By the clients' own clock no two may have a lock at one instant, tokens rise, and everybody gets a turn.

import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { test } from '../fixture.ts'
import { IS_FULL, volume } from '../volume.ts'

const CLIENTS = volume(20, 200)
const LOCKS = volume(2, 20)
const KILLS = volume(2, 20)
const HOT_SECONDS = volume(1, 10)
const TURNS_MIN = 3
const HOLD_MS = 20
const WAIT_MS = 120_000

test(`${CLIENTS} clients, ${LOCKS} locks, ${KILLS} kills of the leader and a node that sleeps`, async ({
  cluster,
  sekali,
}) => {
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
}, 600_000)

test.runIf(IS_FULL)(
  '50 users take turns at one lock, and no request fails',
  async ({ cluster }) => {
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
    await sleep(HOT_SECONDS * 1_000)
    isOver = true
    await Promise.all(users)

    expect([...answers.keys()].toSorted()).toEqual(['acquire 200', 'release 200'])
    console.log(`${(answers.get('acquire 200')! * 2) / HOT_SECONDS} acquires and releases a second`)
  },
)

test('a holder that slept too long cannot publish, and another client goes on', async ({
  cluster,
  sekali,
}) => {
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
