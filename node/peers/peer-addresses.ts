// The annex by which nodes learn each other's peer URLs, and who waits to be added. A node tells its
// own URL, and those of the nodes that have dialled it. It never passes on what it was told by a third
// node, so an entry disappears with its link.

import { z } from 'zod'
import { isNodeId, isPeerUrl } from '../config/peers.ts'
import type { Annex } from './annex.ts'

/** Half of a report. What does not fit is left out, members' URLs first. */
const ANNEX_BYTES_MAX = 2_048

const nodeId = z.string().refine(isNodeId)
const peerUrl = z.string().refine(isPeerUrl)
const shard = z.string().max(32).optional()
const schema = z.object({
  url: peerUrl,
  isEmpty: z.boolean(),
  shard,
  newcomers: z.array(
    z.object({ node_id: nodeId, peer_url: peerUrl, newest_log_format: z.int(), shard }),
  ),
  peers: z.array(z.tuple([nodeId, peerUrl])),
})
type Told = z.infer<typeof schema>

/** A node without a log that is connected to some member, and is no member itself. */
export interface WaitingNode {
  readonly node_id: string
  readonly peer_url: string
  readonly newest_log_format: number
  /** From shardMark(). */
  readonly shard?: string | undefined
}

export interface PeerAddressesOptions {
  readonly ownUrl: string
  /** From shardMark(). */
  readonly shard?: string | undefined
  /** This node has no log, so a cluster may add it. */
  readonly isEmpty: () => boolean
  /** The nodes of this cluster that have an inbound link. */
  readonly callers: () => readonly string[]
  /** The same for nodes with other founders, each with its newest log format. */
  readonly strangers: () => ReadonlyMap<string, number>
  /** A node has told its URL for the first time, or another one. */
  readonly onUrl: (peer: string, url: string, isStranger: boolean) => void
}

export class PeerAddresses implements Annex {
  readonly #options: PeerAddressesOptions
  readonly #ofPeers = new Map<string, Told>()
  readonly #ofStrangers = new Map<string, Told>()

  constructor(options: PeerAddressesOptions) {
    this.#options = options
  }

  own(roomBytes = ANNEX_BYTES_MAX): Told {
    const { ownUrl, shard, isEmpty, callers } = this.#options
    const peers = callers().flatMap((id): Told['peers'] => {
      const url = this.#ofPeers.get(id)?.url
      return url === undefined ? [] : [[id, url]]
    })
    const told = { url: ownUrl, isEmpty: isEmpty(), shard, newcomers: this.#ownNewcomers(), peers }
    while (Buffer.byteLength(JSON.stringify(told)) > Math.min(roomBytes, ANNEX_BYTES_MAX)) {
      if ((told.peers.pop() ?? told.newcomers.pop()) === undefined) break
    }
    return told
  }

  heard(peer: string, message: unknown, isStranger = false): void {
    const told = schema.safeParse(message).data
    if (told === undefined || !isNodeId(peer)) return
    const heard = isStranger ? this.#ofStrangers : this.#ofPeers
    const before = heard.get(peer)
    heard.set(peer, told)
    if (before?.url !== told.url) this.#options.onUrl(peer, told.url, isStranger)
  }

  /** The nodes without a log that have dialled this node or one of its peers, by id. */
  newcomers(): WaitingNode[] {
    const all = [...this.#ofCallers().flatMap((told) => told.newcomers), ...this.#ownNewcomers()]
    const byId = new Map(all.map((node) => [node.node_id, node]))
    return [...byId.values()].sort((one, other) => (one.node_id < other.node_id ? -1 : 1))
  }

  /** Cheaper than newcomers(). */
  get hasNewcomers(): boolean {
    for (const [peer, { newcomers }] of this.#ofPeers) {
      if (newcomers.length > 0 && this.#options.callers().includes(peer)) return true
    }
    return this.#ofStrangers.size > 0 && this.#ownNewcomers().length > 0
  }

  /** Never that of a newcomer: it may have a member's id by mistake, and an `Invite` would admit it. */
  urlOf(id: string): string | null {
    const own = this.#options.callers().includes(id) ? this.#ofPeers.get(id)?.url : undefined
    const passedOn = () => this.#ofCallers().flatMap((told) => told.peers)
    return own ?? passedOn().find(([peer]) => peer === id)?.[1] ?? null
  }

  /** Forgets every node that is neither a member nor connected. */
  keep(members: readonly string[]): void {
    const kept = [...members, ...this.#options.callers()]
    const strangers = this.#options.strangers()
    for (const id of this.#ofPeers.keys()) if (!kept.includes(id)) this.#ofPeers.delete(id)
    for (const id of this.#ofStrangers.keys()) if (!strangers.has(id)) this.#ofStrangers.delete(id)
  }

  #ofCallers(): Told[] {
    return this.#options.callers().flatMap((id) => this.#ofPeers.get(id) ?? [])
  }

  #ownNewcomers(): WaitingNode[] {
    return [...this.#options.strangers()].flatMap(([node_id, newest_log_format]) => {
      const told = this.#ofStrangers.get(node_id)
      if (!told?.isEmpty) return []
      return [{ node_id, peer_url: told.url, newest_log_format, shard: told.shard }]
    })
  }
}
