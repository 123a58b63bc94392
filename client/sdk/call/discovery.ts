// Keeps the roster current while members come and go. No call waits for any of this.
//
// For MEMBER_NEWS_MS after a change, responses and streams carry the members. A client that has not
// asked for longer asks GET /cluster. So every response after a change leads to the new list.

import { z } from 'zod'
import { HEADERS, MEMBERS_HEADER } from '../../contract/api/headers.ts'
import { MEMBER_NEWS_MS, parseMemberList } from '../../contract/api/members.ts'
import { shardSchema, UNSHARDED } from '../../contract/api/shards.ts'
import { memberSchema } from '../../contract/api/state.ts'
import type { HttpAnswer } from '../platform/transport.ts'
import { jsonOf } from './failures.ts'
import type { Ports } from './ports.ts'
import type { KnownNode, Roster } from './roster.ts'
import type { ShardCheck } from './shard-check.ts'

/** The part of GET /cluster that the client needs. So it can read the answers of every release. */
export const rosterSchema = z.object({
  members: z.array(memberSchema.pick({ node_id: true, url: true })),
  shard: shardSchema.default(UNSHARDED),
})

/** Sends GET /cluster. Resolves with null unless a node of this cluster responds in time. */
type AskCluster = (node: KnownNode) => Promise<HttpAnswer | null>

/** A question that may have vanished with its request is repeated after this time. */
const ASK_AGAIN_MS = 1_000

export class Discovery {
  readonly #roster: Roster
  readonly #ports: Ports
  readonly #shardCheck: ShardCheck
  readonly #askCluster: AskCluster
  /** When the client last asked for the members; -∞ if they may have changed since. */
  #askedMs = Number.NEGATIVE_INFINITY
  #news: string | null = null
  #cancelIdle: (() => void) | undefined
  #isClosed = false

  constructor(roster: Roster, ports: Ports, shardCheck: ShardCheck, askCluster: AskCluster) {
    this.#roster = roster
    this.#ports = ports
    this.#shardCheck = shardCheck
    this.#askCluster = askCluster
  }

  /** The next node that responds is asked. */
  suspectChange(): void {
    this.#askedMs = Number.NEGATIVE_INFINITY
  }

  /** For every response, also a refusal: that of a stopping node may be its last word. */
  readNews({ header }: HttpAnswer): void {
    const news = header(MEMBERS_HEADER)
    if (news !== null) this.told(news, Number(header(HEADERS.applied)))
  }

  told(news: string, appliedIndex: number): void {
    if (news === this.#news) return
    if (this.#roster.update(parseMemberList(news), appliedIndex)) this.#news = news
  }

  answered(node: KnownNode): void {
    if (this.#ports.monotonicMs() - this.#askedMs >= MEMBER_NEWS_MS) void this.#ask(node)
  }

  /** A program or request may end with its last call, and a question after that would never be answered. */
  beforeTry(node: KnownNode): void {
    if (node.hasAnswered && node.failure === 0) this.answered(node)
  }

  close(): void {
    this.#isClosed = true
    this.#cancelIdle?.()
  }

  /** Resolves with false if the node does not respond. */
  async #ask(node: KnownNode): Promise<boolean> {
    const askedMs = this.#ports.monotonicMs()
    const pendingMs = askedMs - MEMBER_NEWS_MS + ASK_AGAIN_MS
    this.#askedMs = pendingMs
    this.#askAgainWhenIdle()
    const answer = await this.#askCluster(node)
    if (answer === null) {
      this.suspectChange()
      return false
    }
    if (this.#askedMs === pendingMs) this.#askedMs = askedMs
    const cluster = rosterSchema.safeParse(jsonOf(answer.text))
    if (!cluster.success) return false
    this.#roster.answered(node, answer.header(HEADERS.node))
    this.#roster.update(cluster.data.members, Number(answer.header(HEADERS.applied)))
    this.#news = null
    this.#shardCheck.note(node.url, cluster.data.shard)
    const [unnamed] = this.#roster.unnamed
    if (unnamed !== undefined) await this.#ask(unnamed)
    return true
  }

  #askAgainWhenIdle(): void {
    this.#cancelIdle?.()
    if (this.#isClosed) return
    this.#cancelIdle = this.#ports.whenIdle?.(MEMBER_NEWS_MS, Discovery.#idleOf(new WeakRef(this)))
  }

  /** Static, so that the timer does not keep a client that was dropped without close(). */
  static #idleOf(weak: WeakRef<Discovery>): () => void {
    return () => {
      const discovery = weak.deref()
      if (discovery !== undefined) void discovery.#askAny()
    }
  }

  async #askAny(): Promise<void> {
    for (let left = this.#roster.nodes.length; left > 0 && !this.#isClosed; left -= 1) {
      const node = this.#roster.pick()
      if (await this.#ask(node)) return
      this.#roster.failed(node)
    }
  }
}
