// raft/README.md, rule 17: foundings at once and amid crashes, under all invariants.

import { expect, test } from 'vitest'
import { Random } from '../../raft/core/random.ts'
import { volume } from '../volume.ts'
import { SimulatedCluster } from './index.ts'

const SEEDS = Array.from({ length: volume(4, 300) }, (_, place) => place + 1)
const STEPS = 12

test.each(SEEDS)('seed %i: crashes and repeated calls leave one cluster', async (seed) => {
  const cluster = SimulatedCluster.unfounded({ seed, nodes: seed % 4 === 0 ? 5 : 3 })
  const random = new Random(seed)
  const any = () => cluster.ids[random.below(cluster.ids.length)]!
  await cluster.run(2_000)
  expect(new Set(cluster.ids.map((id) => cluster.standing(id)))).toEqual(new Set(['forming']))

  for (let step = 0; step < STEPS; step++) {
    const acts = [cluster.found, cluster.found, cluster.powerCut, cluster.isolate, cluster.heal]
    acts[random.below(acts.length)]!.call(cluster, any())
    await cluster.run(random.below(2) === 0 ? random.below(3) : random.below(400))
  }
  cluster.heal()
  await cluster.run(3_000)
  cluster.found(any())
  await cluster.converged()
  await cluster.publish(any(), 'orders', 'o-1')

  const [lost] = cluster.others(cluster.leader())
  cluster.kill(lost!)
  cluster.wipe(lost!)
  cluster.start(lost!)
  await cluster.converged()

  expect(cluster.ids.filter((id) => cluster.standing(id) !== 'member')).toEqual([])
  expect(cluster.ids.filter((id) => cluster.found(id))).toEqual([])
  expect((await cluster.verdict()).lost).toBe(0)
})
