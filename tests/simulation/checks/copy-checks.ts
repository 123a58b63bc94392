// What must hold of copies and of health (raft/README.md, I27 to I30).

import { MembersMachine } from '../../../node/capabilities/members/index.ts'
import type { Entry, Glance, Index, NodeId, TraceEvent } from '../../../raft/core/types.ts'
import type { LogWrite } from '../../../raft/ports.ts'
import type { SimCluster } from '../world/sim-cluster.ts'
import { REMOVES_VOTER, type SimNode } from '../world/sim-node.ts'
import { broken } from './broken.ts'
import type { Observed, Observer } from './observer.ts'

/** I27: once there were three voters, each commit is on two disks, until one member is all that stays. */
export class KeepsTwoCopies implements Observer {
  readonly #cluster: SimCluster
  #isPromised: boolean
  #judgedTo: Index = 0

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
    this.#isPromised = cluster.plan.members.length >= 3
  }

  applied(_: Observed, entries: readonly Entry[]): void {
    const { memories, configs } = this.#cluster
    const unjudged = entries.filter(({ index }) => index > this.#judgedTo)
    if (unjudged.length === 0) return
    this.#judgedTo = entries.at(-1)!.index
    for (const entry of unjudged) {
      const holders = memories.holders(entry)
      if (this.#isPromised && holders.length < 2)
        broken('I27', `index ${entry.index} is committed, and only ${holders} has held it`)
      if (entry.type === 'config' && configs.at(entry)!.voters.length >= 3) this.#isPromised = true
    }
  }

  noted(observed: Observed, { type, detail }: TraceEvent): void {
    if (type !== REMOVES_VOTER) return
    const { replica, backend } = (observed as SimNode).running!
    const { voters, peers } = replica.status()
    const wishes = [...backend.machine(MembersMachine).all]
    const staying = wishes.filter(([, { wish }]) => wish === 'member').map(([id]) => id)
    if (staying.length === 1) this.#isPromised = false
    const learners = peers.filter(({ node }) => staying.includes(node) && !voters.includes(node))
    // A dead voter may go just before a successor is promoted.
    if (voters.length <= 3 && learners.length > 0 && !learners.some(({ stores }) => stores))
      broken('I27', `${detail.peer} is removed from ${voters}, and no successor can take its place`)
  }
}

/** I28: an empty node of another shard gets no entry. */
export class ShardsStayApart implements Observer {
  writing(observed: Observed, { entries, base }: LogWrite): void {
    const { id, shardMark } = observed as SimNode
    if (shardMark !== undefined && (entries.length > 0 || base))
      broken('I28', `${id} has the settings of another shard, and writes the log of this one`)
  }
}

/** I29: a node that began empty shows nothing until it has what was applied before it began. */
export class ShowsNoPast implements Observer {
  turned(observed: Observed, { applied }: Glance): void {
    const { id, running, emptySince } = observed as SimNode
    if (emptySince !== null && applied < emptySince && running!.backend.readRefusal() === null)
      broken('I29', `${id} serves reads at index ${applied}; it began empty at ${emptySince}`)
  }
}

/** I30: no leader calls a member healthy with which it lacks a link, in either direction. */
export class HealthNeedsBothLinks implements Observer {
  readonly #cluster: SimCluster
  readonly #lookedUs = new Map<NodeId, number>()

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
  }

  turned(observed: Observed, { id, role }: Glance): void {
    const { network, world } = this.#cluster
    if (role !== 'leader' || world.nowUs - (this.#lookedUs.get(id) ?? 0) < LOOK_EVERY_US) return
    this.#lookedUs.set(id, world.nowUs)
    for (const { node_id: peer, health } of (observed as SimNode).running!.backend.members()) {
      if (peer === id || (network.linked(id, peer) && network.linked(peer, id))) continue
      if (health === 'healthy') broken('I30', `${id} calls ${peer} healthy, and lacks a link`)
    }
  }
}

const LOOK_EVERY_US = 200_000
