// Compares this node's clients and hooks with those of the voters, through the gossip. It fetches the
// lists of clients that differ, so that access.ts can refuse what a majority refuses.
//
// Nothing is stored or passed on: each node speaks only for its own file. A voter that has told nothing
// may have refused before it went down, so it sides with those that refuse. One of a release without
// this annex refuses nothing.

import { z } from 'zod'
import type { Annex } from '../../peers/annex.ts'
import { REPORT_FRESH_MS } from '../../peers/gossip.ts'
import type { Access } from './access.ts'
import { ClientList, partsOf } from './client-list.ts'
import { ListDownload, ListSender, pieceSchema, requestSchema } from './list-transfer.ts'
import { Usage } from './usage.ts'

/** After this, a voter whose list has not arrived counts as unknown, to keep the promised minute. */
const DOWNLOAD_MS_MAX = 45_000
/** A voter that sends no piece for so long may not hear this node, so the next one is asked. */
const STALLED_MS_MAX = 3_000
/** A node that starts sends its first reports without this annex. */
export const STARTING_MS_MAX = 30_000
/** For the head of a piece, and for the annexes that are attached later. */
const SPARED_BYTES = 768

const messageSchema = z.object({
  /** The digest of its list. Null without CLIENTS_FILE. */
  clients: z.string().nullable(),
  /** Two nodes have the same hooks if they have a digest in common (hook-digests.ts). */
  hooks: z.array(z.string()),
  request: requestSchema.optional(),
  piece: pieceSchema.optional(),
})

type Message = z.infer<typeof messageSchema>

interface Peer extends Pick<Message, 'clients' | 'hooks'> {
  heardMs: number
  /** Its last known list, which stays in force until a newer one has arrived. */
  list: ClientList | null
  /** Since when `list` is not the one that `clients` names. */
  outdatedSinceMs: number | null
}

export interface VoterFilesOptions {
  readonly nodeId: string
  readonly access: Access
  readonly hookDigests: () => readonly string[]
  readonly voters: () => readonly string[]
  readonly monotonicMs: () => number
}

export class VoterFiles implements Annex {
  readonly #options: VoterFilesOptions
  readonly #peers = new Map<string, Peer>()
  /** For each peer whose reports come without this annex: since when. */
  readonly #muteSinceMs = new Map<string, number>()
  readonly #sender = new ListSender()
  /** Limits are each node's own affair, so nothing is counted for the clients of a peer. */
  readonly #unused: Usage
  readonly #empty: ClientList
  #download: ListDownload | null = null
  #progressMs = 0
  #told: { readonly list: ClientList | null; readonly download: ListDownload | null } | null = null

  constructor(options: VoterFilesOptions) {
    this.#options = options
    this.#unused = new Usage(options.monotonicMs)
    this.#empty = new ClientList(partsOf([]), () => this.#unused)
  }

  /** For each file: true if as many connected voters have another content as have this node's, or more. */
  differing(): { readonly CLIENTS_FILE: boolean; readonly HOOKS_FILE: boolean } {
    const { nodeId, access, hookDigests, voters } = this.#options
    const others = this.#voters().filter((peer) => this.#isFresh(peer))
    const count = others.length + Number(voters().includes(nodeId))
    const isOdd = (agrees: (peer: Peer) => boolean): boolean => {
      const against = others.filter((peer) => !agrees(peer)).length
      return against > 0 && 2 * against >= count
    }
    return {
      CLIENTS_FILE: isOdd(({ clients }) => clients === (access.list?.digest ?? null)),
      HOOKS_FILE: isOdd(({ hooks }) => hookDigests().some((digest) => hooks.includes(digest))),
    }
  }

  /** False while a voter that has not been heard, or a list that is on its way, could change a verdict. */
  isInformed(): boolean {
    const { access, voters } = this.#options
    const silent = this.#silent().length
    const differing = this.#voters().filter(
      ({ clients }) => clients !== null && clients !== access.list?.digest,
    )
    return differing.length + silent < majorityOf(voters()) || (silent === 0 && access.canJudge)
  }

  hasNews(): boolean {
    return this.#told?.list !== this.#options.access.list || this.#told.download !== this.#download
  }

  isUrgent(): boolean {
    return this.#sender.isSending
  }

  own(roomBytes: number): Message {
    const { access, hookDigests } = this.#options
    // An operator who changes the file of a lone survivor must not be outvoted by the dead.
    if (this.#told?.list !== access.list) {
      for (const [id, peer] of this.#peers) if (!this.#isFresh(peer)) this.#peers.delete(id)
    }
    this.#settle()
    this.#told = { list: access.list, download: this.#download }
    const head = {
      ...{ clients: access.list?.digest ?? null, hooks: [...hookDigests()] },
      request: this.#download?.request,
    }
    const piece = this.#sender.next(roomBytes - JSON.stringify(head).length - SPARED_BYTES)
    return { ...head, piece }
  }

  heard(id: string, given: unknown): void {
    const { nodeId, access, monotonicMs } = this.#options
    const nowMs = monotonicMs()
    const before = this.#peers.get(id)
    const message = messageSchema.safeParse(given).data
    if (message === undefined) {
      this.#muteSinceMs.getOrInsert(id, nowMs)
      if (this.#lacksAnnex(id)) this.#peers.delete(id)
      return
    }
    this.#muteSinceMs.delete(id)
    const { clients, hooks, request, piece } = message
    const peer: Peer = {
      // A first list has no time to arrive, because no earlier one stands in for it.
      ...{ list: null, outdatedSinceMs: Number.NEGATIVE_INFINITY, ...before },
      ...{ clients, hooks, heardMs: nowMs },
    }
    this.#peers.set(id, peer)
    if (request?.from === nodeId && access.list !== null) this.#sender.asked(request, access.list)
    if (piece !== undefined && this.#download?.from === id) {
      if (piece.at === this.#download.request.at) this.#progressMs = nowMs
      peer.list = this.#download.take(piece, this.#unused) ?? peer.list
    }
    this.#settle()
  }

  /** Gives each voter the list that it names, chooses the next download, and tells `access`. */
  #settle(): void {
    const { access, voters, monotonicMs } = this.#options
    const nowMs = monotonicMs()
    const peers = this.#voters()
    const known = [access.list, this.#told?.list, this.#empty, ...peers.map(({ list }) => list)]
    for (const peer of peers) {
      const list = peer.clients === null ? null : known.find((one) => one?.digest === peer.clients)
      const isAwaited = list === undefined && this.#isFresh(peer)
      peer.outdatedSinceMs = isAwaited ? (peer.outdatedSinceMs ?? nowMs) : null
      if (list !== undefined) peer.list = list
    }
    this.#download = this.#nextDownload(nowMs)
    const timely = peers.filter(
      (peer) => nowMs - (peer.outdatedSinceMs ?? nowMs) <= DOWNLOAD_MS_MAX,
    )
    access.heed({
      lists: timely.flatMap(({ list }) => list ?? []),
      unknown: peers.length - timely.length,
      majority: Math.max(1, majorityOf(voters()) - this.#silent().length),
    })
  }

  #nextDownload(nowMs: number): ListDownload | null {
    const awaited = this.#options.voters().flatMap((from) => {
      const peer = this.#peers.get(from)
      return peer?.clients && peer.outdatedSinceMs !== null ? [{ from, digest: peer.clients }] : []
    })
    const running = this.#download
    const place = awaited.findIndex(
      ({ from, digest }) => from === running?.from && digest === running.digest,
    )
    const isStalled = nowMs - this.#progressMs > STALLED_MS_MAX
    if (place !== -1 && (!isStalled || awaited.length === 1)) return running
    const next = awaited[place + 1] ?? awaited[0]
    if (next === undefined) return null
    this.#progressMs = nowMs
    const base = this.#options.access.list ?? this.#peers.get(next.from)?.list ?? this.#empty
    return new ListDownload(next.from, next.digest, base)
  }

  #voters(): Peer[] {
    return this.#options.voters().flatMap((id) => this.#peers.get(id) ?? [])
  }

  /** The other voters of whose file this node knows nothing, and is not about to. */
  #silent(): string[] {
    const { nodeId, voters } = this.#options
    return voters().filter((id) => {
      const peer = this.#peers.get(id)
      if (peer === undefined) return id !== nodeId && !this.#lacksAnnex(id)
      return peer.clients !== null && peer.list === null && peer.outdatedSinceMs === null
    })
  }

  #lacksAnnex(id: string): boolean {
    const nowMs = this.#options.monotonicMs()
    return nowMs - (this.#muteSinceMs.get(id) ?? nowMs) > STARTING_MS_MAX
  }

  #isFresh({ heardMs }: Peer): boolean {
    return this.#options.monotonicMs() - heardMs <= REPORT_FRESH_MS
  }
}

const majorityOf = (voters: readonly string[]): number => Math.floor(voters.length / 2) + 1
