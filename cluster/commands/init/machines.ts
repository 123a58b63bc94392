// The machines of a cluster, and their settings. It only reads and makes text.
//
// The settings are the only record of a machine, so what an operator has changed in them stays in force.

import { isIP } from 'node:net'
import { parseEnv } from 'node:util'
import { CommandError } from '../common/args.ts'
import { type Address, addressIn, isLoopback, peerAddressOf, textOf } from './addresses.ts'

export interface Machine {
  readonly id: string
  /** For clients. */
  readonly address: Address
  readonly peerAddress: Address
  /** The text of its file `settings`. */
  readonly settings: string
}

/** As many as PEERS may name. */
const MACHINES_MAX = 9
/** A new machine must not inherit these from the one whose settings it gets. */
const FOR_ONE_START = /^(?:RESTORE_\w+|RESCUE\w*)=.*\n?/gm

export function firstSettings(names: readonly string[]): string {
  return `# The settings of one node. Paths are relative to this folder, which install.sh copies to /etc/sekali.
NODE_ID=
PEERS=
HOST=
PORT=
PEER_HOST=
ADVERTISE_URL=
# Further names of this node. \`sekali init --renew\` puts them into its certificate.
ALLOWED_HOSTS=${names.join(',')}
CLUSTER_SECRET_FILE=secret
TLS_CERT_FILE=node.pem
TLS_KEY_FILE=node.key
CLIENTS_FILE=clients.json
HOOKS_FILE=hooks.json
`
}

/** `model`: the settings that it shares with the others. */
export function newMachine(id: string, address: Address, model: string): Machine {
  // A machine may not own the address under which it is known, as behind NAT. Debian even resolves a
  // machine's own name to a loopback address. A name may stand for either kind of address, and `::` takes both.
  const everywhere = isIP(address.host) === 4 ? '0.0.0.0' : '::'
  const listensOn = isLoopback(address) ? address.host : everywhere
  const settings = withValues(model.replaceAll(FOR_ONE_START, ''), {
    ...{ NODE_ID: id, HOST: listensOn, PORT: String(address.port), PEER_HOST: listensOn },
    ADVERTISE_URL: urlOf({ address }),
  })
  return { id, address, peerAddress: peerAddressOf(address), settings }
}

/** `file`: where the settings are from, for an error. */
export function machineIn(id: string, settings: string, file: string): Machine {
  const { NODE_ID, ADVERTISE_URL = '', PEERS = '' } = parseEnv(settings)
  const peers = PEERS.split(',').map((peer) => peer.trim().split('='))
  const peerUrl = peers.find(([name]) => name === id)?.[1] ?? ''
  if (NODE_ID !== id || !URL.canParse(ADVERTISE_URL) || !URL.canParse(peerUrl)) {
    throw new CommandError(`${file} must have NODE_ID=${id}, an ADVERTISE_URL, and ${id} in PEERS`)
  }
  return { id, address: addressIn(ADVERTISE_URL), peerAddress: addressIn(peerUrl), settings }
}

/** The same machines, each with all of them in PEERS. Throws if they cannot form one cluster. */
export function asCluster(machines: readonly Machine[]): Machine[] {
  if (machines.length === 0 || machines.length > MACHINES_MAX) {
    throw new CommandError(`a cluster has 1 to ${MACHINES_MAX} machines, not ${machines.length}`)
  }
  if (new Set(machines.map(({ peerAddress }) => isLoopback(peerAddress))).size > 1) {
    throw new CommandError('other machines cannot reach one that has a loopback address')
  }
  const families = new Set(machines.map(({ peerAddress }) => isIP(peerAddress.host)))
  if (families.has(4) && families.has(6)) {
    throw new CommandError('the machines must all have IPv4 addresses, or all IPv6 addresses')
  }
  const ports = machines.flatMap(({ address, peerAddress }) => [address, peerAddress].map(textOf))
  const twice = ports.find((port, place) => ports.indexOf(port) !== place)
  if (twice !== undefined) throw new CommandError(`two nodes would listen on ${twice}`)
  const PEERS = machines.map(({ id, peerAddress }) => `${id}=http://${textOf(peerAddress)}`).join()
  return machines.map((each) => ({ ...each, settings: withValues(each.settings, { PEERS }) }))
}

export function certifiedNames({ address, settings }: Machine): string[] {
  const allowed = parseEnv(settings).ALLOWED_HOSTS?.split(',') ?? []
  const names = new Set([address.host, ...allowed.map((name) => name.trim().toLowerCase())])
  return [...names.difference(new Set(['', '*']))]
}

export const urlOf = ({ address }: Pick<Machine, 'address'>): string => `https://${textOf(address)}`

/** Replaces the lines of these variables, or adds them, and keeps all others. */
export function withValues(text: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values).reduce((changed, [name, value]) => {
    const line = new RegExp(`^([ \\t]*(?:export )?)${name}=.*`, 'gm')
    if (changed.search(line) === -1) return `${changed.trimEnd()}\n${name}=${value}\n`
    return changed.replaceAll(line, (_, start: string) => `${start}${name}=${value}`)
  }, text)
}
