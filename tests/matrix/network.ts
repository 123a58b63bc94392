// What lies between the clients and the nodes. Every connection passes a relay here, so that a test can
// see which node a client asks, drop its packets, or put another server at a node's address.

import { once } from 'node:events'
import { type AddressInfo, connect, type Server, type Socket } from 'node:net'
import { expect, onTestFinished } from 'vitest'
import { LOOPBACK } from '../../cluster/local/ports.ts'

/** Returns the node for a connection whose first request has this route, or null to reset it. */
export type Choose = (route: string) => string | null

export class Network {
  /** The node that gets the fault. */
  victim = ''
  /** When the fault began. */
  faultMs = Number.POSITIVE_INFINITY
  /** The victim gets nothing from clients, and they get nothing from it. */
  isDropping = false
  /** The port of the server that gets the victim's next requests, also on open connections. */
  standIn: number | null = null
  readonly ports = new Map<string, number>()
  /** When each client last sent a request to the victim's address. */
  readonly #victimAskedMs = new Map<string, number>()

  /** The victim is the first. */
  get nodes(): string[] {
    return [...new Set([this.victim, ...this.ports.keys()])]
  }

  /** Until a client has met the fault, its way leads to the victim alone. */
  hasMet(client: string): boolean {
    return (this.#victimAskedMs.get(client) ?? 0) > this.faultMs
  }

  async whenAllHaveMet(): Promise<void> {
    const spared = () => [...this.#victimAskedMs.keys()].filter((client) => !this.hasMet(client))
    await expect.poll(spared, { message: 'clients that have not met the fault' }).toEqual([])
  }

  relay(client: string, socket: Socket, choose: Choose): void {
    let node: string | null = null
    let onward: Socket | undefined
    let onwardPort = 0
    const isDropped = () => node === this.victim && this.isDropping
    const dial = (port: number): void => {
      const own = connect({ port, host: LOOPBACK, noDelay: true })
      onward?.end()
      onward = own
      onwardPort = port
      own.on('error', () => {})
      own.on('data', (bytes) => isDropped() || socket.write(bytes))
      own.on('close', () => own !== onward || isDropped() || socket.end())
    }
    socket.setNoDelay().on('error', () => {})
    // No reset: a frozen node must find the request when it wakes up.
    socket.on('close', () => isDropped() || onward?.end())
    socket.on('data', (bytes: Buffer) => {
      const route = routeOf(bytes.toString('latin1', 0, 500))
      node ??= choose(route ?? '')
      if (node === null) return void socket.destroy()
      if (route !== undefined) {
        if (node === this.victim) this.#victimAskedMs.set(client, Date.now())
        const port = (node === this.victim ? this.standIn : null) ?? this.ports.get(node)!
        if (port !== onwardPort) dial(port)
      }
      if (!isDropped()) onward?.write(bytes)
    })
  }
}

/** Undefined amid a request. Python follows and reads at the same path, so a long poll is a route of its own. */
export function routeOf(text: string): string | undefined {
  const [, route, query] = /^([A-Z]+ \/[^ ?]*)(\S*)/.exec(text) ?? []
  return query?.includes('wait=') ? `${route}?wait` : route
}

/** Resolves with the port. The server and its connections end with the test. */
export async function listen(server: Server, port = 0, host = LOOPBACK): Promise<number> {
  const sockets = new Set<Socket>()
  server.on('connection', (socket) => {
    sockets.add(socket.on('close', () => sockets.delete(socket)))
  })
  onTestFinished(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  await once(server.listen(port, host), 'listening')
  return (server.address() as AddressInfo).port
}
