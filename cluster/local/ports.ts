// The ports of a local cluster, and whether they are free.

import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { CommandError, wholeNumber } from '../commands/common/args.ts'

/** Each node has a second port, on which the other nodes reach it. Its number is higher by this. */
const PEER_PORT_DISTANCE = 1_000
/** How many nodes a cluster on one machine may have. */
export const NODES_MAX = 9
export const LOOPBACK = '127.0.0.1'

export interface NodePorts {
  readonly id: string
  readonly port: number
  readonly peerPort: number
}

/** Shards are so many ports apart. So n11 has the ports of n1, and can begin only when that is gone. */
export const PORTS_PER_CLUSTER = 10

/** n1 uses basePort, n2 the next port, and so on. */
export function portsOf(count: number, basePort: number): NodePorts[] {
  return Array.from({ length: count }, (_, place) => portsOfNode(`n${place + 1}`, basePort))
}

export function portsOfNode(id: string, basePort: number): NodePorts {
  const port = basePort + ((numberOf(id) - 1) % PORTS_PER_CLUSTER)
  return { id, port, peerPort: port + PEER_PORT_DISTANCE }
}

/** 4 for n4. */
export const numberOf = (id: string): number => Number(id.slice(1))

/** The value of the option --base-port: the client port of n1. */
export function basePortOf(text: string): number {
  return wholeNumber('--base-port', text, { min: 1, max: 65_535 - PEER_PORT_DISTANCE - NODES_MAX })
}

/** Throws a CommandError if a port of these nodes is not free. */
export function refuseBusyPorts(count: number, basePort: number): Promise<void> {
  return refuseBusyNodes(portsOf(count, basePort))
}

export async function refuseBusyNodes(nodes: readonly NodePorts[]): Promise<void> {
  for (const port of nodes.flatMap(({ port, peerPort }) => [port, peerPort])) {
    const code = await listenFault(port)
    if (code === null) continue
    const why =
      code === 'EADDRINUSE'
        ? 'is in use, perhaps by an earlier start: end that one, or choose others with --base-port'
        : `cannot be used (${code}): choose others with --base-port`
    throw new CommandError(`port ${port} on ${LOOPBACK} ${why}`)
  }
}

/**
 * Free ports are looked for between these numbers. Systems use higher ones for outgoing
 * connections, and the checks of the releases take theirs without a lease.
 */
const FREE_PORT_MIN = 10_000
const FREE_PORT_MAX = 26_000

/** Enough for the nodes of four shards, and for 18 more ports. */
const PORTS_PER_LEASE = 50

export interface PortLease {
  /** The ports from here on are leased, and so are the peer ports that belong to them. */
  readonly basePort: number
  /** A leased port that no node of up to four shards uses, such as one for a proxy. */
  spare(): number
  release(): void
}

/**
 * Leases a block of ports, also against other processes: whoever listens on its last port owns it. A port
 * that was only found free would be free for others, too, whenever its node is down.
 */
export async function leasePorts(): Promise<PortLease> {
  const perRange = PEER_PORT_DISTANCE / PORTS_PER_LEASE
  const blocks = ((FREE_PORT_MAX - FREE_PORT_MIN) / (2 * PEER_PORT_DISTANCE)) * perRange
  for (
    let tries = 0, block = randomInt(blocks);
    tries < blocks;
    tries++, block = (block + 1) % blocks
  ) {
    const range = FREE_PORT_MIN + Math.floor(block / perRange) * 2 * PEER_PORT_DISTANCE
    const lease = await leaseBlock(range + (block % perRange) * PORTS_PER_LEASE)
    if (lease !== null) return lease
  }
  throw new CommandError(`no block of ports from ${FREE_PORT_MIN} to ${FREE_PORT_MAX} is free`)
}

async function leaseBlock(basePort: number): Promise<PortLease | null> {
  const lastPort = basePort + PORTS_PER_LEASE - 1
  const lock = createServer((socket) => socket.destroy()).unref()
  lock.listen({ port: lastPort, host: LOOPBACK, exclusive: true })
  if (!(await once(lock, 'listening').catch(() => false))) return null
  const ports = Array.from({ length: PORTS_PER_LEASE - 1 }, (_, place) => basePort + place)
  const all = ports.flatMap((port) => [port, port + PEER_PORT_DISTANCE])
  const release = (): void => void lock.close()
  if ((await Promise.all(all.map(listenFault))).some((fault) => fault !== null)) {
    release()
    return null
  }
  const spares = all.slice(2 * 4 * PORTS_PER_CLUSTER)
  const spare = (): number => {
    if (spares.length === 0) throw new RangeError('this lease has no more spare ports')
    return spares.shift()!
  }
  return { basePort, spare, release }
}

/** Tries to use the port. Returns the error code of the system, or null if the port is free. */
function listenFault(port: number): Promise<string | null> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message))
    server.listen({ port, host: LOOPBACK, exclusive: true }, () =>
      server.close(() => resolve(null)),
    )
  })
}
