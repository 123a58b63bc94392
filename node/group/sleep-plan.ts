// For how many ticks a node may sleep (ticker.ts).
//
//   busy   one tick: it has requests, has just committed an entry as the leader, or knows no leader
//   calm   one heartbeat interval, but ten ticks at most
//   idle   after a second without entries. A leader sleeps for two intervals, if they are short.
//          A follower lets the heartbeats wake it, and is calm when one is late.

import type { RaftConfig } from '../../raft/core/config.ts'
import type { Glance } from '../../raft/core/types.ts'

const IDLE_AFTER_MS = 1_000
const HEARTBEATS_PER_TIMEOUT_MIN = 5
/** A longer sleep saves little, and readiness, the peers' reports and the clock of locks need ticks. */
const SLEEP_TICKS_MAX = 10

type View = Pick<Glance, 'role' | 'leader' | 'commit' | 'last' | 'term' | 'transferringTo'>

export class SleepPlan {
  readonly calmTicks: number
  readonly #idleTicks: number
  #seen = { commit: 0, last: 0, term: 0, sinceMs: 0 }
  #isIdle = false
  #hasJustCommitted = false
  /** Whether a message has arrived before the last ticks, and after them. */
  #heard = { before: false, after: false }

  constructor({
    heartbeatTicks,
    electionTicks,
  }: Pick<RaftConfig, 'heartbeatTicks' | 'electionTicks'>) {
    this.calmTicks = Math.min(heartbeatTicks, SLEEP_TICKS_MAX)
    const ticksMax = Math.min(SLEEP_TICKS_MAX, electionTicks / HEARTBEATS_PER_TIMEOUT_MIN)
    this.#idleTicks = 2 * heartbeatTicks <= ticksMax ? 2 * heartbeatTicks : this.calmTicks
  }

  ticked(view: View, nowMs: number): void {
    const { commit, last, term } = view
    this.#hasJustCommitted = commit !== this.#seen.commit
    if (this.#hasMoved(view)) this.#seen = { commit, last: last.index, term, sinceMs: nowMs }
    this.#isIdle = nowMs - this.#seen.sinceMs >= IDLE_AFTER_MS && commit === last.index
    this.#heard = { before: this.#heard.after, after: false }
  }

  heard(): void {
    this.#heard.after = true
  }

  ticks(view: View, hasRequests: boolean): number {
    const { role, leader, commit, transferringTo } = view
    if (hasRequests || leader === null) return 1
    const isIdle = this.#isIdle && !this.#hasMoved(view) && transferringTo === null
    if (role !== 'leader') {
      const sleepsLong = isIdle && this.#heard.before && this.#idleTicks > this.calmTicks
      return sleepsLong ? this.#idleTicks + this.calmTicks : this.calmTicks
    }
    // A leader that has committed something tells it to its followers within two ticks.
    if (commit !== this.#seen.commit || this.#hasJustCommitted) return 1
    return isIdle ? this.#idleTicks : this.calmTicks
  }

  #hasMoved({ commit, last, term }: View): boolean {
    const seen = this.#seen
    return commit !== seen.commit || last.index !== seen.last || term !== seen.term
  }
}
