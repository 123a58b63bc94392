// Decides when a node without its state machine stands for election. It needs a leader for its
// snapshot, but must refuse its vote to every shorter log. If that blocks all candidates, it leads
// for an interim, only to replicate its log (raft/README.md, "Snapshots").

import { compareLogs } from './log.ts'
import type { Parts } from './parts.ts'
import type { EntryId, NodeId } from './types.ts'

/** In so many election timeouts, each node that has its state stands at least twice. */
const WAIT_TIMEOUTS = 4

export class Interim {
  readonly #parts: Parts
  /** Null unless a voter that this log could help has stood since the last leader. */
  #blockedTicks: number | null = null

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Stays true until a leader is known, so it outlasts a candidacy. */
  get isDue(): boolean {
    return (this.#blockedTicks ?? 0) >= WAIT_TIMEOUTS * this.#parts.config.electionTicks
  }

  tick(): void {
    if (this.#blockedTicks !== null) this.#blockedTicks++
  }

  candidateSeen(candidate: NodeId, last: EntryId): void {
    const { log, identities } = this.#parts
    const canCatchUpHere = compareLogs(last, log.last) < 0 && compareLogs(last, log.base) >= 0
    if (canCatchUpHere && identities.voters.includes(candidate)) this.#blockedTicks ??= 0
  }

  leaderKnown(): void {
    this.#blockedTicks = null
  }
}
