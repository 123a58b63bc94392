// A disk damages or drops keys of any kind. No other node may store anything else because of it (I31).

import type { SimCluster } from '../world/sim-cluster.ts'
import type { SimNode } from '../world/sim-node.ts'
import type { KeyDamage } from '../world/sim-store.ts'
import type { Stream } from '../world/stream.ts'
import { SECOND } from '../world/world.ts'
import type { Fault } from './faults.ts'

const AWAY_US_MAX = 3 * SECOND
const TRACELESS_US = 6 * SECOND

export const KEY_FAULTS = {
  'damage keys': (cluster, random) => void strike(cluster, random, 'broken', false),
  'damage keys while another node is away': (cluster, random) =>
    void strike(cluster, random, 'broken', true),
  // As bad memory does it, or a compaction whose inputs nobody has verified.
  'lose keys without a trace': (cluster, random) => {
    const node = strike(cluster, random, 'traceless', random.chance(0.7))
    cluster.world.after(TRACELESS_US, 'a loss shows', () => node?.storeDisk.revealLoss())
  },
  'erase through a node that has just lost an id': (cluster, random) => {
    const [node, intact] = random.shuffle(cluster.voters)
    if (node === undefined || intact === undefined) return
    cluster.eraseShifted(node, intact, (key) => {
      const hasBasis = node.running?.backend.formats.isServed === true
      if (!hasBasis || !cluster.maySuffer(node) || node.storeDisk.isDamaged) return false
      cluster.world.after(TRACELESS_US, 'a loss shows', () => node.storeDisk.revealLoss())
      return node.loseKey(key)
    })
  },
} satisfies Record<string, Fault>

/** What a seed draws. A traceless loss needs a scenario whose other faults leave a witness. */
export const KEY_FAULT_KINDS = ['damage keys', 'damage keys while another node is away'] as const

function strike(
  cluster: SimCluster,
  random: Stream,
  damage: KeyDamage,
  takesAnother: boolean,
): SimNode | null {
  const node = (random.chance(0.5) && cluster.leader()) || cluster.anyNode()
  if (!cluster.maySuffer(node) || node.storeDisk.isDamaged) return null
  const others = cluster.voters.filter((other) => other !== node)
  const other = takesAnother && others.length >= 2 ? random.pick(others) : null
  const losesDisk =
    other !== null && random.chance(0.5) && cluster.mayForget(other) && haveEqualLogs(cluster)
  // Ids and the topic index are most of the keys of a real store.
  if (!node.damageKeys(damage, random.pick(['d', 'd', 't', undefined, undefined]))) return null
  if (other === null) return node
  other.crash('power')
  if (losesDisk) cluster.forget(other, 'lost', () => other.wipe())
  cluster.startSoon(other, random.below(AWAY_US_MAX))
  return node
}

/** If the only intact store is behind all compacted logs, it takes an operator (docs/operations/repair.md). */
function haveEqualLogs({ voters, memories }: SimCluster): boolean {
  const logs = voters.map(({ id }) => memories.of(id))
  return new Set(logs.map((log) => `${log.last} ${log.termAt(log.last)}`)).size === 1
}
