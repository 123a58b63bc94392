// Idle nodes sleep for several ticks at once. That costs no election, and delays no failover.

import { expect, test } from 'vitest'
import { CALM_PLAN } from './faults/swarm.ts'
import { simulated } from './index.ts'

const IDLE_MS = 3_000
const plan = { sleeps: true, tickRates: [1, 0.9, 1.1] }

test('a cluster that is idle between its publishes keeps its leader, and wakes less often', async () => {
  const wakes = async (sleeps: boolean) => {
    const cluster = await simulated({ plan: { ...plan, sleeps } })
    const leader = cluster.node(cluster.leader())
    const { term } = leader.status()!
    for (const [round, id] of [...cluster.ids, ...cluster.ids].entries()) {
      await cluster.run(IDLE_MS + 17 * round)
      expect(await cluster.publish(id, 'orders', `o-${round}`)).toMatchObject({ type: 'published' })
    }
    expect(leader.status()).toMatchObject({ role: 'leader', term })
    await cluster.verdict()
    return leader.wakes
  }

  expect(await wakes(true)).toBeLessThan((await wakes(false)) / 5)
})

test.each([
  ['kill', 100],
  // The election timeout is 500 to 1,000 ms.
  ['pause', 1_200],
] as const)('after a %s of an idle leader, another one leads within %i ms', async (how, ms) => {
  for (let seed = 1; seed <= 4; seed++) {
    const cluster = await simulated({ seed, plan })
    await cluster.run(IDLE_MS + 31 * seed)
    const leader = cluster.leader()

    cluster[how](leader)
    await cluster.run(ms)

    expect(cluster.leader()).not.toBe(leader)
  }
})

test('the followers of an idle leader learn of a commit without waiting for a heartbeat', async () => {
  const raft = { ...CALM_PLAN.settings.raft, heartbeatTicks: 40, electionTicks: 400 }
  const cluster = await simulated({ plan: { ...plan, settings: { ...CALM_PLAN.settings, raft } } })

  for (let round = 1; round <= 20; round++) {
    await cluster.run(300 + 7 * round)
    await cluster.publish(cluster.leader(), 'orders', `o-${round}`)
    await cluster.run(160) // The news is held back, and the leader sleeps.

    const positions = cluster.ids.map((id) => cluster.node(id).stats()!.lastPosition)
    expect(positions).toEqual([round, round, round])
  }
})
