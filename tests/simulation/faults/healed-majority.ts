// The liveness phase of a run in which members change: a majority of the voters is healed, all other
// nodes stay broken, and that majority must go on (I19). While a change is open, it is a majority
// of the configs before and after it.

import { broken } from '../checks/broken.ts'
import { isMajorityOf } from '../checks/configs.ts'
import { converged } from '../checks/converged.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import type { SimNode } from '../world/sim-node.ts'
import { SECOND } from '../world/world.ts'

/** For so long, a leader may take a step that relies on a node which has just gone. */
const UNNOTICED_US = 5 * SECOND

/** Resolves with the healed voters, when they have converged. */
export async function healMajority(
  cluster: SimCluster,
  withinUs: number,
): Promise<readonly SimNode[]> {
  const { world, configs } = cluster
  const order = world.streams.members.shuffle(cluster.nodes)
  const core = cluster.voters.some((node) => needsAll(cluster, node)) ? [...order] : []
  const isHealed = (id: string) => core.some((node) => node.id === id)
  const needed = () => {
    const lacking = configs.live.find(({ voters }) => !isMajorityOf(voters, isHealed))
    return order.find(({ id }) => lacking?.voters.includes(id) && !isHealed(id))
  }
  const healed = () => core.filter(({ id }) => configs.committed.voters.includes(id))
  const isNoticed = () => {
    const peers =
      healed()
        .find((node) => node.status()?.role === 'leader')
        ?.status()?.peers ?? []
    return peers.every(({ node, recentlyActive }) => isHealed(node) || !recentlyActive)
  }
  const startUs = world.nowUs
  do {
    for (let node = needed(); node !== undefined; node = needed()) core.push(node)
    if (world.nowUs - startUs > UNNOTICED_US)
      broken('I19', `a leader makes ${configs.live.at(-1)!.voters} the voters; no majority lives`)
    cluster.heal(core)
    const isOver = () => needed() !== undefined || (converged(healed()) && isNoticed())
    await world.until(isOver, withinUs, `${core.map(({ id }) => id)} healed, elect and converge`)
  } while (needed() !== undefined)
  if (configs.committed.index > 0 && healed().length < configs.committed.voters.length)
    cluster.marks.hit('a bare majority of changed voters goes on')
  return healed()
}

/** A voter that has forgotten, may lack its state, or has not finished the founding. */
function needsAll({ amnesiacs, memories, plan }: SimCluster, node: SimNode): boolean {
  if (amnesiacs.includes(node) || node.lacksStore || node.storeDisk.isDamaged) return true
  // A damaged snapshot costs a store, too.
  if (node.running?.replica.rebuilding ?? (node.hasLost || plan.damagedChunks > 0)) return true
  return !memories.of(node.id).member && (node.hasLost || plan.members.includes(node.id))
}
