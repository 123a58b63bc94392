// Who votes, and who else gets the log (raft/README.md, "Members"). The voters are the names of the
// last config entry in the log, committed or not (thesis §4.1).

import type { RaftLog } from './log.ts'
import type { Entry, Identity, Index, NodeId, Pin, StoreId } from './types.ts'

export interface Configuration {
  readonly voters: readonly NodeId[]
  /** The other voters and learners. */
  readonly peers: readonly NodeId[]
  /** The last config entry, if it is not applied yet. */
  readonly open: readonly Pin[] | null
  /**
   * The last unapplied entry that changes the voters. Its leader had applied all earlier config
   * entries, so its stores are committed ones, except that of a name which it adds.
   */
  readonly change: { readonly index: Index; readonly pins: readonly Pin[] } | null
}

export class Voters {
  /** Null until the driver says that all nodes understand changes of members. */
  learners: readonly NodeId[] | null = null
  readonly #self: NodeId
  readonly #log: RaftLog
  #cached: {
    readonly identity: Identity
    readonly configs: readonly Entry[]
    readonly learners: readonly NodeId[] | null
    readonly configuration: Configuration
  } | null = null

  constructor(self: NodeId, log: RaftLog) {
    this.#self = self
    this.#log = log
  }

  at(identity: Identity): Configuration {
    const { learners } = this
    const { configs } = this.#log
    const cached = this.#cached
    if (cached?.identity === identity && cached.configs === configs && cached.learners === learners)
      return cached.configuration
    const { voters, open, change } = configOf(identity, configs)
    // A node gets no entries while its removal is open. With that entry it could not stand for
    // election, and would still refuse its vote to every candidate that lacks the entry.
    const served = (learners ?? []).filter((node) => !appliedVoters(identity).includes(node))
    const peers = [...new Set([...voters, ...served])].filter((node) => node !== this.#self)
    const configuration = { voters, peers, open, change }
    this.#cached = { identity, configs, learners, configuration }
    return configuration
  }
}

export function foundingIdentity(store: StoreId, founders: readonly NodeId[]): Identity {
  const members = [...founders].sort()
  return { store, members, pins: [], member: members.length === 1, configIndex: 0 }
}

/** For an empty log: until the node belongs to a cluster, its settings may name another one. */
export function identityFor(found: Identity, members: readonly NodeId[]): Identity {
  // A single founder without an entry has promised nothing to anybody.
  const mayHaveVoted = found.member && found.members.length > 1
  const isSettled = mayHaveVoted || found.invited || sameNames(members, found.members)
  return isSettled ? found : foundingIdentity(found.store, members)
}

/**
 * The first store of a single founder. It is part of the cluster's name, because an empty disk is
 * all that such a node needs to found another cluster.
 */
export function originOf({ members, origin, store }: Identity): StoreId | null {
  return members.length === 1 ? (origin ?? store) : null
}

/** Nodes belong to one cluster if these are equal. */
export function clusterName(
  founders: readonly NodeId[],
  origin: StoreId | null,
): readonly string[] {
  return origin === null ? founders : founders.map((node) => `${node} ${origin}`)
}

export function clusterNameOf(identity: Identity): readonly string[] {
  return clusterName(identity.members, originOf(identity))
}

export function appliedVoters({ voters, members }: Identity): readonly NodeId[] {
  return voters ?? members
}

/** `entries`: at least all config entries behind `identity.configIndex`. */
export function configOf(
  identity: Identity,
  entries: readonly Entry[],
): Omit<Configuration, 'peers'> {
  let voters = appliedVoters(identity)
  let open: Configuration['open'] = null
  let change: Configuration['change'] = null
  for (const { type, index, data } of entries) {
    if (type !== 'config' || index <= identity.configIndex) continue
    open = decodePins(data)
    const names = namesOf(open)
    if (!sameNames(names, voters)) change = { index, pins: open }
    voters = names
  }
  return { voters, open, change }
}

/** Without it, the log may end under an old config that names an earlier store of this node. */
export function hasOwnConfig(
  { awaitedConfig, store }: Identity,
  open: Configuration['open'],
  self: NodeId,
): boolean {
  return awaitedConfig === undefined || storeIn(open ?? [], self) === store
}

export function namesOf(pins: readonly Pin[]): NodeId[] {
  return pins.map(({ node }) => node).sort()
}

export function sameNames(some: readonly NodeId[], others: readonly NodeId[]): boolean {
  return some.length === others.length && some.every((node) => others.includes(node))
}

export function storeIn(pins: readonly Pin[], node: NodeId): StoreId | null {
  return pins.find((pin) => pin.node === node)?.store ?? null
}

export function encodePins(pins: Iterable<Pin>): Uint8Array {
  return new TextEncoder().encode([...pins].map(({ node, store }) => `${node} ${store}`).join(' '))
}

export function decodePins(data: Uint8Array): readonly Pin[] {
  const pins: Pin[] = []
  const words = new TextDecoder().decode(data).split(' ')
  for (let i = 0; i + 1 < words.length; i += 2) pins.push({ node: words[i]!, store: words[i + 1]! })
  return pins
}
