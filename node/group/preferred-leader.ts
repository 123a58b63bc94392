// Brings the leadership back to the node that should have it. Each shard prefers another machine, so
// that the leaders of all shards share the work.

import type { NodeId, Status } from '../../raft/core/types.ts'

/** A node that restarts again and again gets the leadership only when it has run for so long. */
const READY_FOR_MS = 60_000
/** More entries than a healthy follower ever lacks. While they are sent, nobody can publish. */
const LAG_ENTRIES_MAX = 32

export interface PreferredLeaderOptions {
  /** The number of the shard. Without it, every node may lead for good. */
  readonly shard?: number | null
  readonly nodeId: string
  /** The voters that are not leaving. */
  readonly staying: () => readonly string[]
  /** True if the peer has just said that it can serve requests, so that it is not stopping. */
  readonly isReady?: (peer: string) => boolean
  readonly readyForMs?: number
  readonly onHandOver?: (to: string) => void
  readonly monotonicMs: () => number
}

interface Leading {
  status(): Pick<Status, 'last' | 'peers' | 'clusterFull'>
  transferLeadership(to: NodeId): boolean
}

export class PreferredLeader {
  readonly #options: PreferredLeaderOptions
  readonly #replica: Leading
  #preferred: string | null = null
  #term = 0
  #readySinceMs = 0

  constructor(options: PreferredLeaderOptions, replica: Leading) {
    this.#options = options
    this.#replica = replica
  }

  /** Call this regularly while this node leads. */
  tick(term: number): void {
    const { nodeId, monotonicMs, readyForMs = READY_FOR_MS, onHandOver } = this.#options
    const { shard = null, staying } = this.#options
    const to = shard === null ? null : preferredOf(shard, staying())
    const isAnother = to !== this.#preferred
    this.#preferred = to
    if (to === null || to === nodeId) return
    const nowMs = monotonicMs()
    if (term !== this.#term || isAnother || !this.#canLead(to)) {
      this.#term = term
      this.#readySinceMs = nowMs
    }
    if (nowMs - this.#readySinceMs < readyForMs) return
    this.#readySinceMs = nowMs // If it does not take over, it gets the next chance after this time.
    if (this.#replica.transferLeadership(to)) onHandOver?.(to)
  }

  #canLead(peer: string): boolean {
    if (this.#options.isReady?.(peer) !== true) return false
    const { last, peers, clusterFull } = this.#replica.status()
    const { counts, match } = peers.find(({ node }) => node === peer)!
    return counts && !clusterFull && last.index - match <= LAG_ENTRIES_MAX
  }
}

function preferredOf(shard: number, members: readonly string[]): string | null {
  return members.toSorted()[shard % members.length] ?? null
}
