// A disk changes what it holds while clients publish and read. They never get a changed event, and the
// node builds its store again: from its log, or from another node.

import { expect, test } from 'vitest'
import { StateDamagedError } from '../../raft/ports.ts'
import { CALM_PLAN } from './faults/swarm.ts'
import { simulated } from './index.ts'

const WHOLE_LOG = [1_000, 1_000, 1_000]
const SHORT_LOG = [5, 5, 5]

const STRUCK = {
  'the leader': ([leader]: readonly string[]) => [leader!],
  'a follower': ([, follower]: readonly string[]) => [follower!],
  'two followers, in different places': ([, ...followers]: readonly string[]) => followers,
  'the leader and a follower, in different places': ([leader, follower]: readonly string[]) => [
    leader!,
    follower!,
  ],
}

test.each(
  Object.entries(STRUCK).flatMap(([who, choose]) => [
    { who, choose, log: 'with its whole log', keepEntries: WHOLE_LOG },
    { who, choose, log: 'with the end of its log', keepEntries: SHORT_LOG },
  ]),
)('$who, $log', async ({ choose, keepEntries }) => {
  for (let seed = 1; seed <= 2; seed++) {
    const workload = { ...CALM_PLAN.workload, clients: 4 }
    const cluster = await simulated({ seed, plan: { keepEntries, workload } })
    for (let i = 0; i < 40; i++) await cluster.publish('n1', 'orders', `o-${i}`)
    for (const id of cluster.ids) await cluster.checkpoint(id)
    const leader = cluster.leader()

    const struck = choose([leader, ...cluster.others(leader)])
    for (const id of struck) for (let i = 0; i < 3; i++) cluster.damageStore(id)
    const answers = []
    for (let i = 0; i < 40; i++)
      for (const id of cluster.ids) answers.push(await cluster.get(id, 'orders', `o-${i}`))
    for (const id of struck) await cluster.scrub(id)
    await cluster.converged()

    for (const { type } of answers) expect(['present', 'refused']).toContain(type)
    for (const id of struck) expect(cluster.node(id).storeDisk.isDamaged).toBe(false)
    await cluster.verdict()
  }
})

test('a follower that has replayed its log takes a checkpoint without a new entry, as the purge needs', async () => {
  const cluster = await simulated({ seed: 1, plan: { keepEntries: WHOLE_LOG } })
  for (let i = 0; i < 5; i++) await cluster.publish('n1', 'orders', `o-${i}`)
  await cluster.converged()
  const [id] = cluster.others(cluster.leader())
  await cluster.checkpoint(id)
  await cluster.run(100)
  cluster.damageStore(id)
  await cluster.scrub(id)
  const { machine } = cluster.node(id).running
  expect(machine.recordedIndex).toBe(0)

  await cluster.checkpoint(id)
  await cluster.run(100)

  expect(machine.recordedIndex).toBe(machine.appliedIndex)
})

test('a log is not erased behind the checkpoint of a store that was given up', async () => {
  const cluster = await simulated({ seed: 1, plan: { keepEntries: WHOLE_LOG } })
  for (let i = 0; i < 5; i++) await cluster.publish('n1', 'orders', `o-${i}`)
  await cluster.converged()
  const [id] = cluster.others(cluster.leader())
  await cluster.checkpoint(id)
  await cluster.run(100)
  const { replica } = cluster.node(id).running
  const erase = async () => {
    const [erased] = await Promise.all([replica.eraseLogThrough(3), cluster.run(100)])
    return [erased, replica.glance().firstIndex]
  }

  replica.stateDamaged(new StateDamagedError('for the test'))
  expect(await erase()).toEqual(['refused', 1])
  await cluster.converged()
  expect(await erase()).toEqual(['needsCheckpoint', 1])
  await cluster.checkpoint(id)
  await cluster.run(100)

  expect(await erase()).toEqual(['erased', 4])
})
