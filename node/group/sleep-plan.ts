// For how many ticks a node may sleep (ticker.ts).
//
//   busy   one tick: it has requests, or knows no leader. A leader is busy only if it had requests
//          at its last tick, too: most of a few requests a second end between two calm ticks.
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
  #hadRequests = false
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

  ticked(view: View, nowMs: number, hasRequests: boolean): void {
    const { commit, last, term } = view
    this.#hadRequests = hasRequests
    if (this.#hasMoved(view)) this.#seen = { commit, last: last.index, term, sinceMs: nowMs }
    this.#isIdle = nowMs - this.#seen.sinceMs >= IDLE_AFTER_MS && commit === last.index
    this.#heard = { before: this.#heard.after, after: false }
  }

  heard(): void {
    this.#heard.after = true
  }

  ticks(view: View, hasRequests: boolean): number {
    const { role, leader, transferringTo } = view
    if (leader === null) return 1
    if (hasRequests) return role === 'leader' && !this.#hadRequests ? this.calmTicks : 1
    const isIdle = this.#isIdle && !this.#hasMoved(view) && transferringTo === null
    if (role !== 'leader') {
      const sleepsLong = isIdle && this.#heard.before && this.#idleTicks > this.calmTicks
      return sleepsLong ? this.#idleTicks + this.calmTicks : this.calmTicks
    }
    return isIdle ? this.#idleTicks : this.calmTicks
  }

  #hasMoved({ commit, last, term }: View): boolean {
    const seen = this.#seen
    return commit !== seen.commit || last.index !== seen.last || term !== seen.term
  }
}
