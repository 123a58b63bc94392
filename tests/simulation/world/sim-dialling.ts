// Whom a process dials while members change, as node/assembly decides it: voters and learners of
// which it has an address, nodes of its cluster that have dialled it, and PEERS while its log is empty.

import type { Group } from '../../../node/group/group.ts'
import type { NodeId } from '../../../raft/core/types.ts'
import type { Dialling } from './sim-network.ts'
import type { NodeSurroundings, SimNode } from './sim-node.ts'

export const peerUrlOf = (id: NodeId): string => `http://${id}`

export class SimDialling implements Dialling {
  readonly #node: SimNode
  readonly #peers: readonly NodeId[]
  readonly #around: NodeSurroundings
  readonly #group: () => Group
  /** Nodes whose reports have told their address in this life. */
  readonly #told = new Set<NodeId>()

  constructor(
    node: SimNode,
    peers: readonly NodeId[],
    around: NodeSurroundings,
    group: () => Group,
  ) {
    this.#node = node
    this.#peers = peers
    this.#around = around
    this.#group = group
  }

  get groupOptions() {
    const { network, machines } = this.#around
    const { id } = this.#node
    return {
      toldPeerUrlOf: (peer: NodeId) => (this.#hasTold(peer) ? peerUrlOf(peer) : null),
      hasStrangers: () => machines.some((peer) => peer !== id && network.isStrange(peer, id)),
    }
  }

  dials(peer: NodeId): boolean {
    const { backend, replica } = this.#group()
    if (this.refuses(peer)) return false
    if (this.#around.network.linked(peer, this.#node.id)) return true
    if (replica.glance().last.index === 0 && this.#peers.includes(peer)) return true
    return backend.roll.members.includes(peer) && backend.roll.peerUrlOf(peer) !== null
  }

  refuses(peer: NodeId): boolean {
    return this.#around.changes!.refusesRemoved && this.#group().backend.roll.isRemoved(peer)
  }

  refused(): void {
    this.#node.onRefused()
  }

  #hasTold(peer: NodeId): boolean {
    const { network } = this.#around
    const { id } = this.#node
    if (peer !== id && (network.linked(peer, id) || network.isStrange(peer, id)))
      this.#told.add(peer)
    return this.#told.has(peer)
  }
}
