// The links of a node to its peers, and what the peers tell over them beside Raft's messages.
//
// A node dials the members that it knows, and every node of its cluster that has dialled it: after an
// absence, it may not know the leader. While its log is empty, it also dials all of PEERS.

import type { Formats } from '../../raft/transport/handshake.ts'
import type { TransportNote } from '../../raft/transport/notes.ts'
import { TcpTransport } from '../../raft/transport/tcp-transport.ts'
import type { ClusterView } from '../capabilities/operate/overview/cluster-view.ts'
import { linkLimits } from '../config/limits.ts'
import { admitsPeers } from '../config/relations.ts'
import {
  decodeClaim,
  encodeClaim,
  type ShardClaim,
  shardConflict,
  shardMark,
} from '../config/shard.ts'
import type { Links as AgreementLinks, OnReport } from '../data-dir/restore/agreement.ts'
import type { Group } from '../group/group.ts'
import { FIRST_LOG_FORMAT } from '../legacy/log-formats.ts'
import { NEWEST_LOG_FORMAT, OLDEST_SERVED_LOG_FORMAT } from '../machine/formats/log-format.ts'
import { PeerAddresses } from '../peers/peer-addresses.ts'
import { decodeReport, encodeReport } from '../peers/report.ts'
import type { Assembly } from './assembly.ts'
import {
  addressWarning,
  foundersWarning,
  logNote,
  movedWarning,
  peersWarning,
} from './link-advice.ts'
import { type Removal, removalBy } from './removal.ts'

const ANNEX = 'addresses'
/** A new link, and a change of the members or of an address, is followed by the next tick. */
const FOLLOW_EVERY_MS = 500

export class Links {
  /** The incarnation of this process. */
  readonly life: number
  readonly addresses: PeerAddresses
  /** Null until the node is a member of the Raft group. */
  view: ClusterView | null = null
  readonly #assembly: Assembly
  readonly #clientUrls = new Map<string, string>()
  readonly #removed = Promise.withResolvers<Removal>()
  #transport: TcpTransport | null = null
  #group: Group | null = null
  #followed = { atMs: Number.NEGATIVE_INFINITY, version: {} }
  #hadLog = false

  constructor(assembly: Assembly) {
    const { nodeId, advertiseUrl, certificates, host, port, self } = assembly.config
    const scheme = certificates === null ? 'http' : 'https'
    this.#assembly = assembly
    this.#clientUrls.set(nodeId, advertiseUrl ?? `${scheme}://${host}:${port}`)
    this.life = assembly.around.drawLife()
    this.addresses = new PeerAddresses({
      ownUrl: self.url,
      shard: shardMark(assembly.config.shard),
      isEmpty: () => this.#isEmpty,
      callers: () => this.#transport?.callers() ?? [],
      strangers: () => this.#transport?.strangers() ?? new Map(),
      onUrl: (peer, url, isStranger) => this.#onUrl(peer, url, isStranger),
    })
  }

  /** Resolves when a peer has refused this node because it was removed. */
  get removed(): Promise<Removal> {
    return this.#removed.promise
  }

  clientUrl(node: string): string | null {
    return this.#clientUrls.get(node) ?? null
  }

  /**
   * A cluster that runs may have other founders than PEERS says, and may not have added this node
   * yet. So the node shows itself as a newcomer, and a stranger's word counts if it has a leader.
   */
  forRestore(store: string, onReport: OnReport): AgreementLinks {
    const transport = new TcpTransport({
      ...{ ...this.#options(), store, onReport },
      formats: () => ({
        min: FIRST_LOG_FORMAT,
        max: NEWEST_LOG_FORMAT,
        served: OLDEST_SERVED_LOG_FORMAT,
      }),
      onStrangerReport: (peer, report) => {
        if (decodeReport(report)?.leader_id) onReport(peer, report)
      },
    })
    const annexes = { [ANNEX]: this.addresses.own() }
    return {
      start: (events) => transport.start(events),
      tell: (report) => transport.tell(encodeReport({ ...decodeReport(report)!, annexes })),
      close: () => transport.close(),
    }
  }

  forRaft(formats: () => Formats): TcpTransport {
    this.#transport = new TcpTransport({
      ...this.#options(),
      store: '',
      formats,
      isRemoved: (peer) => this.#group?.backend.roll.isRemoved(peer) ?? false,
      onAbout: (peer, about) => this.#clientUrls.set(peer, about),
      onReport: (peer, report) => this.view?.gossip.hear(peer, report),
      onStrangerReport: (peer, report) =>
        this.addresses.heard(peer, decodeReport(report)?.annexes?.[ANNEX], true),
    })
    return this.#transport
  }

  serve(group: Group, view: ClusterView): void {
    this.#group = group
    this.view = view
    view.gossip.attach(ANNEX, this.addresses)
    this.#follow()
  }

  /** Call this when the log is applied again, as far as before the start. */
  checkPeers(): void {
    if (this.#isEmpty) return
    const { roll } = this.#group!.backend
    this.#warn(peersWarning(this.#assembly.config, roll.members))
    this.#warn(movedWarning(roll))
  }

  tick(nowMs: number): void {
    if (this.#group === null) return
    const { version } = this.#group.backend.roll
    const isDue = !this.#hadLog || nowMs - this.#followed.atMs >= FOLLOW_EVERY_MS
    if (!isDue && version === this.#followed.version) return
    this.#followed = { atMs: nowMs, version }
    this.#follow()
    if (this.#hadLog || this.#isEmpty) return
    this.#hadLog = true
    this.#transport?.meetStrangersAgain()
    this.#warn(foundersWarning(this.#group.replica.glance()))
  }

  get #isEmpty(): boolean {
    const glance = this.#group?.replica.glance()
    return glance === undefined || glance.last.index === 0
  }

  get #claim(): ShardClaim {
    return { mark: shardMark(this.#assembly.config.shard), isEmpty: this.#isEmpty }
  }

  #follow(): void {
    if (this.#group === null || this.#transport === null) return
    const { roll } = this.#group.backend
    const { peers, nodeId } = this.#assembly.config
    const ids = new Set([...roll.members, ...this.#transport.callers(), nodeId])
    if (this.#isEmpty) for (const { id } of peers) ids.add(id)
    const urls = new Map<string, string>()
    for (const id of ids) {
      const url = roll.isRemoved(id) ? null : roll.peerUrlOf(id)
      if (url !== null) urls.set(id, url)
    }
    this.#transport.dial(urls)
    this.addresses.keep(roll.members)
    for (const id of this.#clientUrls.keys()) if (!ids.has(id)) this.#clientUrls.delete(id)
  }

  #onUrl(peer: string, url: string, isStranger: boolean): void {
    const { config } = this.#assembly
    const isUsed = isStranger || config.peers.every(({ id }) => id !== peer)
    if (isUsed) this.#warn(addressWarning(config, peer, url))
    this.view?.gossip.reportSoon()
    this.#follow()
  }

  #warn(warning: string | null): void {
    if (warning !== null) this.#assembly.around.log.warn('configuration', { warning })
  }

  #options() {
    const { config, around } = this.#assembly
    return {
      id: config.nodeId,
      peers: Object.fromEntries(config.peers.map((peer) => [peer.id, peer.url])),
      // A rescue leads on a disposable copy, whose entries no learner may get.
      isClosed: config.isRescue || !admitsPeers(config),
      listenHost: config.peerHost,
      listenPort: config.peerPort,
      secret: config.clusterSecret ?? '',
      alsoSecret: config.clusterSecretAlso,
      tls: config.peerTls,
      life: this.life,
      random: around.random,
      about: this.clientUrl(config.nodeId)!,
      limits: linkLimits(config.limits),
      claim: () => encodeClaim(this.#claim),
      conflictWith: (claim: Uint8Array) =>
        shardConflict(this.#claim, decodeClaim(claim))?.text ?? null,
      onRemoved: (by: string, store: string | null) => {
        const removal = removalBy(by, store, this.#group)
        if (removal === null) this.#group?.backend.doubtMembership(by)
        else this.#removed.resolve(removal)
      },
      onNote: (note: TransportNote) => {
        logNote(around.log, config, note, this.#isEmpty)
        if (note.type !== 'linkUp') return
        this.view?.gossip.reportSoon()
        this.#followed.atMs = Number.NEGATIVE_INFINITY
      },
    }
  }
}
