// The links between the nodes of a local cluster. Each link goes through a proxy, so it can be cut
// or slowed down.
//
// Each node gets the addresses of these proxies instead of the addresses of its peers. A node that is
// added later is missing in the PEERS of those that run already. So it tells them the address of a
// *door*, which hands each connection to the proxy of the node that has dialled.

import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type { LinkFault } from './engine.ts'
import { LinkProxy } from './link-proxy.ts'
import { LOOPBACK, type NodePorts } from './ports.ts'
import type { NodeEnv } from './processes.ts'

/** TLS hides who dials a door. Such a link has only the faults of the node behind the door. */
const UNKNOWN = ''

interface Link {
  readonly from: string
  readonly to: string
  readonly proxy: LinkProxy
}

export class Links {
  readonly #nodes = new Map<string, NodePorts>()
  #links: Link[] = []
  readonly #doors = new Map<string, Server>()
  readonly #faults = new Map<string, LinkFault>()

  static async open(nodes: readonly NodePorts[]): Promise<Links> {
    const links = new Links()
    for (const node of nodes) await links.#connect(node)
    return links
  }

  /** Call this before the node starts, and give it envOf(). */
  async add(node: NodePorts): Promise<void> {
    await this.#connect(node)
    this.#links.push({ from: UNKNOWN, to: node.id, proxy: await LinkProxy.open(node.peerPort) })
    const door = createServer({ allowHalfOpen: true }, (socket) => this.#handOn(socket, node.id))
    await once(door.listen(0, LOOPBACK), 'listening')
    this.#doors.set(node.id, door)
    this.set(node.id, {})
  }

  /** Call this when the node has ended for good. */
  remove(id: string): void {
    this.#nodes.delete(id)
    this.#doors.get(id)?.close()
    const isOwn = ({ from, to }: Link): boolean => from === id || to === id
    for (const { proxy } of this.#links.filter(isOwn)) void proxy.close()
    this.#links = this.#links.filter((link) => !isOwn(link))
  }

  envOf(id: string): NodeEnv {
    const listens = this.#doors.has(id) && { PEER_PORT: String(this.#nodes.get(id)!.peerPort) }
    return { PEERS: this.peersOf(id), ...listens }
  }

  /** PEERS for this node: its own address, and proxies for all others. */
  peersOf(id: string): string {
    const door = this.#doors.get(id)?.address() as AddressInfo | undefined
    const portTo = (to: NodePorts): number =>
      this.#proxy(id, to.id)?.port ?? door?.port ?? to.peerPort
    return [...this.#nodes.values()]
      .map((to) => `${to.id}=http://${LOOPBACK}:${portTo(to)}`)
      .join(',')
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
    for (const door of this.#doors.values()) door.close()
    await Promise.all(this.#links.map(({ proxy }) => proxy.close()))
  }

  async #connect(node: NodePorts): Promise<void> {
    for (const other of this.#nodes.values()) {
      for (const [from, to] of [
        [node, other],
        [other, node],
      ] as const) {
        this.#links.push({ from: from.id, to: to.id, proxy: await LinkProxy.open(to.peerPort) })
      }
    }
    this.#nodes.set(node.id, node)
  }

  #proxy(from: string, to: string): LinkProxy | undefined {
    return this.#links.find((link) => link.from === from && link.to === to)?.proxy
  }

  /** A node writes its upgrade request at once. */
  #handOn(socket: Socket, to: string): void {
    socket.on('error', () => {})
    socket.once('readable', () => {
      const request: Buffer | null = socket.read()
      const from = /^user-agent: sekali\/(\S+)/im.exec(String(request))?.[1]
      const proxy = this.#proxy(from ?? UNKNOWN, to)
      if (proxy === undefined) return void socket.destroy()
      socket.unshift(request)
      proxy.accept(socket)
    })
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
