// The ports of a local cluster, and whether they are free.

import { randomInt } from 'node:crypto'
import { createServer } from 'node:net'
import { CommandError, wholeNumber } from '../cli/args.ts'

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
 * connections.
 */
const FREE_PORT_MIN = 10_000
const FREE_PORT_MAX = 30_000

/**
 * The first client port for this many nodes, if all their ports are free now. It is chosen by
 * chance, so that tests do not disturb each other.
 */
export async function freeBasePort(count: number): Promise<number> {
  const basePort = randomInt(FREE_PORT_MIN, FREE_PORT_MAX)
  return refuseBusyPorts(count, basePort).then(
    () => basePort,
    () => freeBasePort(count),
  )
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
