// The links between the nodes of a local cluster. Each link goes through a proxy, so it can be cut
// or slowed down.
//
// Each node gets the addresses of these proxies instead of the addresses of its peers.

import type { LinkFault } from './engine.ts'
import { LinkProxy } from './link-proxy.ts'
import { LOOPBACK, type NodePorts } from './ports.ts'

interface Link {
  readonly from: string
  readonly to: string
  readonly proxy: LinkProxy
}

export class Links {
  readonly #nodes: readonly NodePorts[]
  readonly #links: readonly Link[]
  readonly #faults = new Map<string, LinkFault>()

  private constructor(nodes: readonly NodePorts[], links: readonly Link[]) {
    this.#nodes = nodes
    this.#links = links
  }

  static async open(nodes: readonly NodePorts[]): Promise<Links> {
    const links: Link[] = []
    for (const from of nodes) {
      for (const to of nodes) {
        if (from === to) continue
        links.push({ from: from.id, to: to.id, proxy: await LinkProxy.open(to.peerPort) })
      }
    }
    return new Links(nodes, links)
  }

  /** PEERS for this node: its own address, and proxies for all others. */
  peersOf(id: string): string {
    const portTo = (to: NodePorts): number =>
      this.#links.find((link) => link.from === id && link.to === to.id)?.proxy.port ?? to.peerPort
    return this.#nodes.map((to) => `${to.id}=http://${LOOPBACK}:${portTo(to)}`).join(',')
  }

  /** Sets the fault of all links between this node and the others. `{}` repairs them. */
  set(id: string, fault: LinkFault): void {
    this.#faults.set(id, fault)
    for (const { from, to, proxy } of this.#links) {
      if (from !== id && to !== id) continue
      proxy.set(worse(this.#faultOf(from, 'out'), this.#faultOf(to, 'in')))
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#links.map(({ proxy }) => proxy.close()))
  }

  #faultOf(id: string, direction: 'in' | 'out'): LinkFault {
    const fault = this.#faults.get(id) ?? {}
    return (fault.direction ?? direction) === direction ? fault : {}
  }
}

/** A link has two ends, and both can have a fault. The worse one counts. */
function worse(a: LinkFault, b: LinkFault): LinkFault {
  if (a.cut || b.cut) return a.cut ? a : b
  return (a.delayMs ?? 0) > (b.delayMs ?? 0) ? a : b
}
