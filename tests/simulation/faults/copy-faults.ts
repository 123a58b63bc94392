// Faults after which a copy must be left, or a node must be judged by what it stores.

import { broken } from '../checks/broken.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import type { SimNode } from '../world/sim-node.ts'
import { MS, SECOND } from '../world/world.ts'
import type { Fault } from './faults.ts'

/** Every seed may draw these. */
export const COPY_FAULTS = {
  'one of two voters loses its disk': (cluster, random) => {
    const { configs, memories, voters } = cluster
    const isAtRest = configs.live.length === 1 && voters.length === 2
    if (!isAtRest || cluster.amnesiacs.length > 0 || !random.chance(0.7)) return
    const [lost, survivor] = random.shuffle(voters) as [SimNode, SimNode]
    if (!voters.every(({ id }) => memories.of(id).member)) return
    lost.crash('power')
    cluster.forget(lost, 'lost', () => lost.wipe())
    cluster.needsRestore = true
    const { lastApplied } = configs
    if (!memories.of(survivor.id).holds(lastApplied))
      broken(
        'I27',
        `${lost.id} loses its disk, and ${survivor.id} lacks index ${lastApplied.index}`,
      )
    cluster.marks.hit('one of two voters loses its disk')
  },

  'a link stays cut one way': (cluster, random) => {
    const [deaf] = random.shuffle(cluster.nodes)
    const callers = cluster.nodes.filter((node) => node !== deaf && random.chance(0.7))
    for (const { id } of callers) cluster.network.cut(id, deaf!.id)
    cluster.later(random.between(4, 12) * SECOND, 'heal', () => {
      for (const { id } of callers) cluster.network.heal(id, deaf!.id)
    })
  },

  'a member returns empty, with another shard': (cluster, random) => {
    const node = cluster.anyNode()
    if (!cluster.mayForget(node)) return
    node.crash('power')
    cluster.forget(node, 'lost', () => node.wipe())
    node.shardMark = '1/2 e3b0c442'
    cluster.startSoon(node, random.below(SECOND))
    cluster.later(random.logarithmic(500 * MS, 5 * SECOND), 'its settings are corrected', () => {
      node.correctShard()
      cluster.startSoon(node, 0)
    })
  },

  'all disks are slow': (cluster, random) => {
    const writeUs = random.between(300, 1_500) * MS
    if (!slowDown(cluster, cluster.nodes, writeUs, 8 * writeUs) || !isAlone(cluster)) return
    // Before that, a write that began on a quick disk may still be compared.
    cluster.later(3 * writeUs, 'the leader must stay', () => {
      const watch = cluster.watch({
        noted: ({ id }, { type }) => {
          if (type === 'transfer' || type === 'disk stalled, silent')
            broken('I30', `${id} gives up its leadership, although no disk is faster`)
        },
      })
      cluster.later(4 * writeUs, 'it may go', () => watch.end())
    })
  },
} satisfies Record<string, Fault>

/** These judge by time, so nothing else may strike. */
export const TIMED_FAULTS = {
  'one disk stalls while the others commit': (cluster) => {
    const node = cluster.anyNode()
    const { raft, tickUs } = cluster.plan.settings
    const others = cluster.nodes.filter((other) => other !== node)
    const isFit = others.length > 1 && raft.diskStallTicks * tickUs <= SECOND
    if (!isFit || !cluster.nodes.every(({ isReady }) => isReady)) return
    if (!slowDown(cluster, [node], 3.5 * SECOND, 3 * SECOND)) return
    const { last } = node.status()!
    for (const other of others) cluster.burst(other, 1)
    cluster.later(500 * MS, 'the others have committed', () => {
      const hasEntry = node.status()!.last.index > last.index && node.writingForUs > 0
      if (!hasEntry || cluster.configs.lastApplied.index <= last.index) return
      cluster.later(2.5 * SECOND, 'it must not be ready', () => {
        if (node.isReady) broken('I30', `${node.id} has stored nothing for 3 s, and is ready`)
      })
    })
  },

  'the founder loses its disk while no leader runs': (cluster, random) => {
    const founder = cluster.machines[0]!
    const others = cluster.voters.filter((node) => node !== founder)
    const isFit = cluster.plan.members.length === 1 && cluster.configs.live.length === 1
    if (!isFit || !cluster.voters.includes(founder) || cluster.amnesiacs.length > 0) return
    // Once it is removed, nobody claims it.
    if (others.some(({ running }) => running?.backend.roll.membershipOf(founder.id) !== 'voter'))
      return
    if (!cluster.mayForget(founder) || others.some(({ isPaused }) => isPaused)) return
    const paused = random.shuffle(others).slice(1)
    for (const node of paused) node.pause()
    founder.crash('kill')
    cluster.forget(founder, 'lost', () => founder.wipe())
    const { peersWhenEmpty } = founder
    founder.peersWhenEmpty = () => {
      founder.peersWhenEmpty = peersWhenEmpty
      return [founder.id]
    }
    cluster.startSoon(founder, random.below(100 * MS))
    cluster.later(4 * SECOND, 'the others wake', () => {
      for (const node of paused) node.resume()
    })
  },
} satisfies Record<string, Fault>

const isAlone = ({ plan }: SimCluster): boolean => plan.faults.length === 1

/** False if a disk is slow or busy already. */
function slowDown(cluster: SimCluster, nodes: readonly SimNode[], writeUs: number, forUs: number) {
  const { disk } = cluster.plan
  const isUsual = (node: SimNode) => node.diskWeather === disk && node.writingForUs < 200 * MS
  if (!cluster.nodes.every(isUsual)) return false
  const struck = [...nodes]
  for (const node of struck)
    node.diskWeather = { ...disk, slow: 0, syncMinUs: writeUs, syncMeanUs: writeUs }
  cluster.later(forUs, 'disks mended', () => {
    for (const node of struck) node.diskWeather = disk
  })
  return true
}
