// The nodes that a client knows, and which of them it prefers. This file sends nothing.
//
// A client begins with a random node, so that many clients use all nodes equally. It stays there
// while the node answers. So it can read at once what it has published. If the node fails, the
// client moves to the node whose last failure is the oldest. If several are equal, the nodes from
// the user come first, because addresses from /cluster may not work from here. After them comes the
// leader.
//
// Publishes, work and locks need the leader, so they go straight there as soon as the client knows
// it. Another node would have to pass them on. This needs an address from the user: with only one,
// perhaps that of a load balancer, the client stays there.

import type { Member } from '../../contract/api/state.ts'

export interface KnownNode {
  /** Has no slash at the end. */
  readonly url: string
  /** The user has named this node, so it is never forgotten. */
  readonly given: boolean
  /** Null until this node or another one has said it. */
  id: string | null
  /** The number of its last failure, counted over all nodes. 0 if it has answered since. */
  failure: number
  hasAnswered: boolean
}

/** A client keeps at most this many nodes that it has learned. A real cluster has fewer. */
const LEARNED_MAX = 32

export class Roster {
  readonly nodes: KnownNode[]
  /** The nodes from the user. */
  readonly named: readonly KnownNode[]
  /** Null if the client does not know it, or has no other address than that of one node. */
  leader: KnownNode | null = null
  memberCount: number | null = null
  readonly #learnsHttpsOnly: boolean
  #current: KnownNode
  #leaderId: string | null = null
  #term = 0
  #failures = 0
  /** The highest applied index of a node whose list of members the client has seen. */
  #listedAt = 0

  /** With `learnsHttpsOnly`, new nodes need https: a token must not reach an unknown program. */
  constructor(urls: readonly string[], random: () => number, learnsHttpsOnly = false) {
    if (urls.length === 0) throw new TypeError('nodes: at least one URL is needed')
    this.#learnsHttpsOnly = learnsHttpsOnly
    this.nodes = [...new Set(urls.map(nodeUrl))].map((url) => newNode(url, true, null))
    this.named = [...this.nodes]
    this.#current = this.nodes[Math.floor(random() * this.nodes.length)]!
  }

  /** True if the user has named one address, behind which there may be several nodes. */
  get mayBeBalanced(): boolean {
    return this.named.length === 1 && this.memberCount !== 1
  }

  /** The node to ask first. `needsLeader`: the request is for the leader, if that is known and well. */
  pick(needsLeader = false): KnownNode {
    return needsLeader && this.leader?.failure === 0 ? this.leader : this.#current
  }

  /** All nodes, in the order in which a call asks them. */
  ranked(needsLeader = false): KnownNode[] {
    const first = this.pick(needsLeader)
    return [first, ...this.#sorted().filter((node) => node !== first)]
  }

  /** Finds a node by its id or URL. Returns null for an id that no node has told yet. */
  find(name: string): KnownNode | null {
    const found = this.nodes.find((node) => node.id === name)
    if (found !== undefined) return found
    if (!URL.canParse(name)) return null
    const url = nodeUrl(name)
    return this.nodes.find((node) => node.url === url) ?? newNode(url, false, null)
  }

  answered(node: KnownNode, id: string | null): void {
    node.failure = 0
    node.hasAnswered = true
    const { failure, given, hasAnswered } = this.#current
    const isDoubtful = failure > 0 || !(given || hasAnswered)
    if (isDoubtful && this.nodes.includes(node)) this.#current = node
    if (id === null || node.id === id) return
    node.id = id
    this.#findLeader()
    if (node.given) this.#forget((other) => other !== node && !other.given && other.id === id)
  }

  failed(node: KnownNode): void {
    this.#failures += 1
    node.failure = this.#failures
    // Another call may already have chosen another node.
    if (this.#current === node) this.#current = this.#sorted()[0]!
  }

  /** The client has moved to another cluster. */
  forgetCluster(): void {
    this.#leaderId = null
    this.leader = null
    this.#term = 0
    this.#listedAt = 0
    this.memberCount = null
    for (const node of this.named) node.id = null
    this.#forget((node) => !node.given)
  }

  /** `id`: from the headers of an answer. It is empty or null if no leader is known. */
  leads(id: string | null, term = 0): void {
    // A node that lags names the leader of an older term.
    if (term < this.#term || id === this.#leaderId) return
    this.#term = term
    this.#leaderId = id === '' ? null : id
    this.#findLeader()
    // It was elected, so it is well again.
    if (this.leader !== null) this.leader.failure = 0
  }

  /**
   * `members`: all that a node knows at `appliedIndex`. Returns false if that node lags: it may lack
   * the newest members, so nobody is dropped for it.
   */
  update(members: readonly Pick<Member, 'node_id' | 'url'>[], appliedIndex: number): boolean {
    const isCurrent = appliedIndex >= this.#listedAt
    if (isCurrent) {
      this.#listedAt = appliedIndex
      this.memberCount = members.length
    }
    // After a restore, the index may stay lower for good. Nodes that fail are dropped even then.
    const isGone = ({ id, given, failure }: KnownNode) =>
      !given && (isCurrent || failure > 0) && !members.some(({ node_id }) => node_id === id)
    this.learn(members)
    this.#forget(isGone)
    return isCurrent
  }

  learn(members: readonly Pick<Member, 'node_id' | 'url'>[]): void {
    for (const { node_id: id, url: text } of members) {
      if (text === null || !URL.canParse(text) || !isHttp(text)) continue
      const url = nodeUrl(text)
      const sameUrl = this.nodes.find((node) => node.url === url)
      if (sameUrl !== undefined) {
        sameUrl.id = id
        this.#findLeader()
        continue
      }
      if (this.#learnsHttpsOnly && !url.startsWith('https:')) continue
      if (this.nodes.some((node) => node.given && node.id === id)) continue
      this.#forget((node) => !node.given && node.id === id) // the node has a new address
      if (this.nodes.filter((node) => !node.given).length >= LEARNED_MAX) return
      this.nodes.push(newNode(url, false, id))
    }
  }

  /** True if another node is known to lead. */
  isReplaced(node: KnownNode): boolean {
    return this.#leaderId !== null && node.id !== this.#leaderId
  }

  /** The nodes from the user, without the leader. */
  get followers(): readonly KnownNode[] {
    return this.named.filter((node) => node !== this.leader)
  }

  /** Nodes that may lead: the address that the user has given is not the one that they tell. */
  get unnamed(): readonly KnownNode[] {
    if (this.leader !== null || this.#leaderId === null) return []
    return this.named.filter(({ id, failure }) => id === null && failure === 0)
  }

  #findLeader(): void {
    const leader = this.named.find(({ id }) => id !== null && id === this.#leaderId)
    this.leader = this.named.length > 1 ? (leader ?? null) : null
  }

  #sorted(): KnownNode[] {
    const leads = ({ id }: KnownNode): number => Number(id !== null && id === this.#leaderId)
    return this.nodes.toSorted(
      (one, other) =>
        one.failure - other.failure ||
        Number(other.given) - Number(one.given) ||
        leads(other) - leads(one),
    )
  }

  #forget(which: (node: KnownNode) => boolean): void {
    for (const node of this.nodes.filter(which)) {
      this.nodes.splice(this.nodes.indexOf(node), 1)
      if (this.#current === node) this.#current = this.#sorted()[0]!
    }
  }
}

function newNode(url: string, given: boolean, id: string | null): KnownNode {
  return { url, given, id, failure: 0, hasAnswered: false }
}

/**
 * Writes a URL always in the same form, so that a node is not counted twice. Throws a TypeError if
 * it cannot be the URL of a node.
 */
function nodeUrl(text: string): string {
  if (!URL.canParse(text) || !isHttp(text))
    throw new TypeError(`nodes: ${text} is not an http(s) URL`)
  const { origin, pathname } = new URL(text)
  return origin + pathname.replace(/(?<!\/)\/+$/, '')
}

function isHttp(url: string): boolean {
  return /^https?:$/.test(new URL(url).protocol)
}
