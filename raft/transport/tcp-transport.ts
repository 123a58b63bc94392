// Sends messages between the nodes over TCP. Between two nodes there are two connections. Each node
// sends on the one that it has opened, and receives on the other one. Of a stranger (handshake.ts),
// Raft sees only `Invite`.

import type { Bytes, NodeId, StoreId, WireMessage } from '../core/types.ts'
import type { Transport, TransportEvents } from '../ports.ts'
import type { LinkSettings } from './connection.ts'
import { FRAME, FRAME_HEAD_BYTES, sealFrame } from './frame.ts'
import { ABOUT_LENGTH_MAX, clusterOf, type Formats } from './handshake.ts'
import { checkLimits, DEFAULT_LIMITS, REPORT_BYTES_MAX, type TransportLimits } from './limits.ts'
import { Notes, type TransportNote, type TransportNoteType } from './notes.ts'
import { PeerLink } from './peer-link.ts'
import { PeerServer } from './peer-server.ts'
import { type PeerKey, type PeerTls, peerKey, secretOn } from './peer-tls.ts'

export interface TcpTransportOptions {
  readonly id: NodeId
  /** Peer URLs, also the own: the founders until announce(), and who is dialled until dial(). */
  readonly peers: Readonly<Record<NodeId, string>>
  /** Neither dials nor admits any node. */
  readonly isClosed?: boolean
  readonly listenHost: string
  readonly listenPort?: number
  readonly secret: string
  /** A second secret that other nodes may use while you change `secret`. It needs TLS. */
  readonly alsoSecret?: string | null
  readonly tls?: PeerTls
  readonly store: StoreId
  readonly life: number
  readonly random: () => number
  /** Any text for the other nodes. In sekali, it is the URL of this node for clients. */
  readonly about?: string
  readonly onAbout?: (peer: NodeId, about: string) => void
  readonly onReport?: (peer: NodeId, report: Bytes) => void
  readonly onStrangerReport?: (peer: NodeId, report: Bytes) => void
  readonly isRemoved?: (peer: NodeId) => boolean
  /** This node was removed, says a peer at each refusal. Older releases do not name their store. */
  readonly onRemoved?: (by: NodeId, store: StoreId | null) => void
  /** Settings that peers compare in the handshake. They may change while the node runs. */
  readonly claim?: () => Bytes
  /** Why a node with this claim must share no log with this one. Null if it may. */
  readonly conflictWith?: (claim: Bytes) => string | null
  readonly formats?: () => Formats
  readonly limits?: Partial<TransportLimits>
  readonly onNote?: (note: TransportNote) => void
}

export interface PeerStats {
  readonly in: boolean
  readonly out: boolean
  readonly queuedBytes: number
  readonly dropped: number
}

export interface TransportStats {
  readonly peers: Readonly<Record<NodeId, PeerStats>>
  readonly pending: number
  readonly notes: { readonly [Type in TransportNoteType]?: number }
}

export class TcpTransport implements Transport {
  readonly #options: TcpTransportOptions
  readonly #settings: LinkSettings
  readonly #keys: readonly PeerKey[]
  readonly #links = new Map<NodeId, PeerLink>()
  #store: StoreId
  #founders: readonly NodeId[]
  #server: PeerServer | null = null
  #sweeper: NodeJS.Timeout | null = null
  #port = 0
  #closed = false

  constructor(options: TcpTransportOptions) {
    const { id, peers, secret, alsoSecret, life, about = '', tls = 'off' } = options
    if (peers[id] === undefined) throw new RangeError(`peers do not name ${id} itself`)
    if (about.length > ABOUT_LENGTH_MAX) {
      throw new RangeError(`about is longer than ${ABOUT_LENGTH_MAX}`)
    }
    if (secret === '' && (tls !== 'off' || alsoSecret)) throw new RangeError('there is no secret')
    this.#options = options
    this.#store = options.store
    this.#founders = Object.keys(peers)
    this.#keys = [secret, alsoSecret].flatMap((one) => (one ? [peerKey(one)] : []))
    const key = this.#keys[0] ?? null
    const limits = checkLimits({ ...DEFAULT_LIMITS, ...options.limits })
    const sweepsPerPeriod = Math.ceil(limits.noteEveryMs / limits.keepaliveMs)
    this.#settings = {
      id,
      self: (socket) => ({
        id,
        members: this.#founders,
        isClosed: options.isClosed === true,
        store: this.#store,
        life,
        secret: secretOn(socket, key),
        about,
        formats: options.formats?.() ?? { min: 1, max: 2, served: 2 },
        claim: options.claim?.(),
      }),
      limits,
      notes: new Notes(options.onNote ?? (() => {}), sweepsPerPeriod),
      onRemoved: (by, store) => options.onRemoved?.(by, store),
    }
    this.dial(new Map(Object.entries(peers)))
  }

  async start(events: TransportEvents): Promise<void> {
    if (this.#server !== null) throw new Error('the transport was started before')
    const { id, peers, listenHost, listenPort, tls, onAbout, isRemoved } = this.#options
    const { onReport, onStrangerReport, conflictWith } = this.#options
    this.#server = new PeerServer(this.#keys, tls === 'require', this.#settings, {
      isStranger: ({ cluster }) => cluster !== clusterOf(this.#founders),
      conflictWith: ({ claim }) => (claim && conflictWith?.(claim)) ?? null,
      isRemoved: (peer) => isRemoved?.(peer) ?? false,
      message: (message) => events.message(message),
      report: (peer, report, isStranger) =>
        (isStranger ? onStrangerReport : onReport)?.(peer, report),
      met: ({ peer, store, about }, isStranger) => {
        this.#links.get(peer)?.dial() // the peer is up, so do not wait for the next retry
        if (isStranger) return
        onAbout?.(peer, about)
        events.met(peer, store)
      },
      lost: (peer, isStranger) => {
        if (!isStranger) events.lost(peer)
      },
    })
    this.#port = await this.#server.listen(listenHost, listenPort ?? portOf(peers[id]!))
    if (this.#closed) return
    this.#sweeper = setInterval(() => this.#sweep(), this.#settings.limits.keepaliveMs)
    for (const link of this.#links.values()) link.dial()
  }

  /** From now on, this node has outbound links to exactly these peer URLs. */
  dial(peers: ReadonlyMap<NodeId, string>): void {
    const { id, isClosed, tls = 'off', random } = this.#options
    if (this.#closed || isClosed) return
    for (const [peer, link] of this.#links) {
      if (peers.get(peer) === link.url) continue
      this.#links.delete(peer)
      link.close()
    }
    const tlsKey = tls === 'off' ? null : this.#keys[0]!
    for (const [peer, url] of peers) {
      if (peer === id || this.#links.has(peer)) continue
      const link = new PeerLink(peer, url, tlsKey, this.#settings, random)
      this.#links.set(peer, link)
      if (this.#sweeper !== null) link.dial()
    }
  }

  /** The nodes of this cluster that have an inbound link. */
  callers(): NodeId[] {
    return [...(this.#server?.links.keys() ?? [])]
  }

  /** The strangers that have an inbound link, each with the newest log format that it can read. */
  strangers(): Map<NodeId, number> {
    const links = [...(this.#server?.strangers ?? [])]
    return new Map(links.map(([peer, link]) => [peer, link.identity!.newestFormat]))
  }

  /** The peer takes this node's messages. */
  reaches(peer: NodeId): boolean {
    const link = this.#links.get(peer)
    return link?.live === true && !link.isStranger
  }

  isCalledBy(peer: NodeId): boolean {
    return this.#server?.links.has(peer) ?? false
  }

  /** Call this when the claim has changed: a stranger may then be of this cluster. */
  meetStrangersAgain(): void {
    for (const link of [...(this.#server?.strangers.values() ?? [])])
      if (link.conflict !== null) link.connection.close('renewed')
    for (const link of this.#links.values()) if (link.isStranger) link.reconnect()
  }

  newestFormatOf(peer: NodeId): number | null {
    return this.#server?.links.get(peer)?.identity?.newestFormat ?? null
  }

  get port(): number {
    return this.#port
  }

  send(message: WireMessage): void {
    this.#links.get(message.to)?.send(message)
  }

  tell(report: Bytes): void {
    if (report.length > REPORT_BYTES_MAX) {
      const reason = 'oversized'
      const detail = `report of ${report.length} bytes`
      this.#settings.notes.add({ type: 'dropped', direction: 'out', peer: null, reason, detail })
      return
    }
    const frame = Buffer.alloc(FRAME_HEAD_BYTES + report.length)
    frame.set(report, FRAME_HEAD_BYTES)
    sealFrame(FRAME.report, frame)
    for (const link of this.#links.values()) link.sendReport(frame)
  }

  announce(store: StoreId, founders: readonly NodeId[]): void {
    const isOtherCluster = clusterOf(founders) !== clusterOf(this.#founders)
    if (store === this.#store && !isOtherCluster) return
    this.#store = store
    this.#founders = founders
    // Who was a stranger may now be of this cluster, and the other way round.
    if (isOtherCluster) this.#server?.closeLinks('renewed')
    if (this.#sweeper === null) return
    for (const link of this.#links.values()) link.reconnect()
  }

  async close(): Promise<void> {
    this.#closed = true
    if (this.#sweeper !== null) clearInterval(this.#sweeper)
    this.#sweeper = null
    for (const link of this.#links.values()) link.close()
    await this.#server?.close()
  }

  stats(): TransportStats {
    const peers: Record<NodeId, PeerStats> = {}
    for (const [peer, link] of this.#links) {
      const inbound = this.#server?.links.get(peer)
      peers[peer] = {
        in: inbound !== undefined,
        out: link.live,
        queuedBytes: link.queuedBytes,
        dropped: link.dropped,
      }
    }
    return { peers, pending: this.#server?.pendingCount ?? 0, notes: this.#settings.notes.counts() }
  }

  #sweep(): void {
    this.#server?.sweep()
    for (const link of this.#links.values()) link.sweep()
    this.#settings.notes.sweep()
  }
}

function portOf(url: string): number {
  const { port, protocol } = new URL(url)
  return port === '' ? (protocol === 'https:' ? 443 : 80) : Number(port)
}
