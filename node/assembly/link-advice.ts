// What a node logs about its links and about PEERS, with the remedy where an operator must act.

import type { Glance } from '../../raft/core/types.ts'
import type { TransportNote } from '../../raft/transport/notes.ts'
import { isLocalUrl } from '../config/peers.ts'
import { admitsPeers, SECRET_CHARACTERS_MIN } from '../config/relations.ts'
import type { Config } from '../config/settings.ts'
import type { Roll } from '../group/membership/roll.ts'
import type { Log } from '../util/log.ts'

const SECRET = `CLUSTER_SECRET of at least ${SECRET_CHARACTERS_MIN} characters`
const FORMAT_REMEDY =
  'upgrade the older node, or remove its LOG_FORMAT_MAX. A cluster from before 0.8 needs 0.8 first, or one stop of all nodes'

/** `isEmpty`: this node has no log. */
export function logNote(log: Log, config: Config, note: TransportNote, isEmpty: boolean): void {
  const { type, direction, reason, peer } = note
  const isUsual = type === 'linkUp' || type === 'linkDown'
  const hint = isUsual ? null : hintFor(config, note, isEmpty)
  log[isUsual ? 'info' : 'warn']('peer link', { ...note, ...(hint !== null && { hint }) })
  if (isEmpty && type === 'linkUp' && direction === 'out' && reason === 'stranger') {
    const command = `sekali members add ${config.nodeId}`
    log.info('this node is connected to a cluster, and waits to be added', { peer, command })
  }
}

function hintFor(config: Config, { type, reason }: TransportNote, isEmpty: boolean): string | null {
  if (!admitsPeers(config)) return `this node admits no other node without a ${SECRET}`
  if (reason === 'conflict') return 'no log is shared with it: correct SHARD, SHARD_PLACES or PEERS'
  if (reason === 'format') return FORMAT_REMEDY
  if (type === 'refusedByPeer' && reason === 'removed') {
    return 'ask `sekali members` at the cluster. If this node is no member, stop it and delete its data. If it is one, that peer is left from a cluster that was replaced: stop the peer'
  }
  if (!isEmpty) return null
  if (type === 'dialFailed') {
    return 'the peer must run, listen on this address (PEER_HOST), and have the same CLUSTER_SECRET'
  }
  if (type !== 'refusedByPeer' || !['unknown_node', 'other_members'].includes(reason)) return null
  return `nodes that found a cluster need the same names in PEERS; a running cluster admits new nodes if it has a ${SECRET}`
}

/** Of two nodes on different machines, one may have told an address that works only on its own. */
export function addressWarning({ self }: Config, peer: string, url: string): string | null {
  if (isLocalUrl(url) === isLocalUrl(self.url)) return null
  const [id, local] = isLocalUrl(url) ? [peer, url] : [self.id, self.url]
  return `${id} tells its peers the address ${local}, which other machines cannot reach: correct its own entry in its PEERS`
}

/** For a node that starts with a log. */
export function peersWarning({ peers }: Config, members: readonly string[]): string | null {
  const others = peers.map(({ id }) => id).filter((id) => !members.includes(id))
  const cluster = `this node belongs to a cluster of ${members.join(', ')}`
  if (others.length > 0) {
    return `PEERS names ${others.join(', ')}, but ${cluster}. It takes only addresses from PEERS; \`sekali members\` adds and removes nodes, and a new node needs an empty DATA_DIR`
  }
  if (peers.length === 1 && members.length > 1) {
    return `PEERS names no other node, but ${cluster}. Name them, or with an empty DATA_DIR this node would found a cluster of its own`
  }
  return null
}

/** For a node that starts with a log. */
export function movedWarning(roll: Roll): string | null {
  const unknown = roll.members.filter((id) => roll.peerUrlOf(id) === null)
  if (!roll.hasMoved || unknown.length === 0) return null
  return `this DATA_DIR was written at another peer address, and may be a copy. So this node does not dial the stored addresses of ${unknown.join(', ')}. If it has moved, name a member in PEERS`
}

/** A cluster whose members change comes to an odd number of voters by itself. A founded one does not. */
export function foundersWarning({ founders, voters }: Glance): string | null {
  const { length } = voters
  const isAsFounded = length === founders.length && founders.every((id) => voters.includes(id))
  if (!isAsFounded || length % 2 === 1) return null
  return `${length} nodes survive no more crashes than ${length - 1}`
}
