// The liveness phase of a run in which members change: a majority of the voters is healed, all other
// nodes stay broken, and that majority must go on (I19).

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
  const isBare = !cluster.voters.some((node) => needsAll(cluster, node))
  const core = isBare ? [] : order
  const lacking = () =>
    configs.live.find(
      ({ voters }) => !isMajorityOf(voters, (id) => core.includes(cluster.node(id))),
    )
  const healed = () => core.filter(({ id }) => configs.committed.voters.includes(id))
  const startUs = world.nowUs
  let known = 0
  const mayLack = () => known !== configs.all.length
  for (let isFirst = true; ; isFirst = false) {
    const before = core.length
    for (let config = lacking(); config !== undefined; config = lacking()) {
      const { voters } = config
      if (world.nowUs - startUs > UNNOTICED_US)
        broken('I19', `a leader makes ${voters} the voters, of which no majority lives`)
      core.push(order.find((node) => voters.includes(node.id) && !core.includes(node))!)
    }
    if (isFirst || core.length > before) cluster.heal(core)
    known = configs.all.length
    const names = core.map(({ id }) => id)
    const isOver = () => mayLack() || converged(healed())
    await world.until(isOver, withinUs, `${names} healed, elect and converge`)
    if (!mayLack()) break
  }
  if (configs.committed.index > 0 && healed().length < configs.committed.voters.length)
    cluster.marks.hit('a bare majority of changed voters goes on')
  return healed()
}

/** A voter that has forgotten, lacks its state, or has not finished the founding. */
function needsAll({ amnesiacs, memories, plan }: SimCluster, node: SimNode): boolean {
  if (amnesiacs.includes(node) || node.lacksStore || node.storeDisk.isDamaged) return true
  // A damaged snapshot costs a store, too.
  if (node.running?.replica.rebuilding ?? plan.damagedChunks > 0) return true
  return !memories.of(node.id).member && (node.hasLost || plan.members.includes(node.id))
}
