// Whom a leader hands over to because the shard prefers that node, and how often.

import type { NodeId, TraceEvent } from '../../../raft/core/types.ts'
import type { Plan } from '../faults/swarm.ts'
import { HANDS_OVER, READY_FOR_MS, type SimNode } from '../world/sim-node.ts'
import type { World } from '../world/world.ts'
import { broken } from './broken.ts'
import type { Observed, Observer } from './observer.ts'

/** Entries that a node may lack while it gets the leadership. */
const LAG_MAX = 50

interface Cluster {
  readonly plan: Plan
  readonly world: World
  node(id: NodeId): SimNode
}

export class HandsOverWell implements Observer {
  readonly #cluster: Cluster
  #lastMs = Number.NEGATIVE_INFINITY

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  noted(leader: Observed, { type, detail }: TraceEvent): void {
    if (type !== HANDS_OVER) return
    const { plan, world } = this.#cluster
    const to = this.#cluster.node(detail.to as NodeId)
    const preferred = plan.members.toSorted()[plan.shard! % plan.members.length]
    const fails = (why: string) => broken('handover', `${leader.id} hands over to ${to.id}, ${why}`)
    if (to.id !== preferred) fails(`but the shard prefers ${preferred}`)
    if (to.isStopping || to.running === null) fails('which is stopping')
    if (to.running!.replica.rebuilding) fails('which builds its store again')
    const lag = leader.status()!.last.index - to.status()!.last.index
    if (lag > LAG_MAX) fails(`which lacks ${lag} entries`)
    const sinceMs = world.nowMs - this.#lastMs
    if (sinceMs < READY_FOR_MS) fails(`${sinceMs} ms after the last handover`)
    this.#lastMs = world.nowMs
  }
}
