// The production gossip between simulated nodes, by which they compare their digests.

import { ClusterView } from '../../../node/capabilities/operate/overview/cluster-view.ts'
import type { Group } from '../../../node/group/group.ts'
import { type Gossip, REPORT_GAP_MS_MIN } from '../../../node/peers/gossip.ts'
import type { SimNetwork } from './sim-network.ts'
import type { SimNode } from './sim-node.ts'
import { MS, type World } from './world.ts'

export class SimGossip {
  readonly #world: World
  readonly #network: SimNetwork
  readonly #nodes: readonly SimNode[]
  readonly #gossips = new WeakMap<Group, Gossip>()

  constructor(world: World, network: SimNetwork, nodes: readonly SimNode[]) {
    this.#world = world
    this.#network = network
    this.#nodes = nodes
  }

  /** For the present life of the node. */
  join(node: SimNode, group: Group): void {
    const { gossip } = new ClusterView({
      backend: group.backend,
      monotonicMs: () => this.#world.nowMs,
      log: { warn() {}, error: (said) => this.#world.trace.note(node.id, said) },
      redoneAt: 0,
      newcomers: () => [],
      linked: (peer) => this.#network.linked(peer, node.id),
      tell: (report) => this.#tell(node, report),
    })
    group.compareDigests(gossip)
    this.#gossips.set(group, gossip)
    const { process } = node
    const tick = () => {
      gossip.tick(this.#world.nowMs)
      process.after(REPORT_GAP_MS_MIN * MS, 'gossip', tick)
    }
    tick()
  }

  #tell(from: SimNode, report: Uint8Array): void {
    for (const { id, running, process } of this.#nodes) {
      if (id === from.id || running === null) continue
      if (!this.#network.linked(from.id, id) || this.#network.isCut(from.id, id)) continue
      process.after(MS, 'report', () => this.#gossips.get(running)?.hear(from.id, report))
    }
  }
}
