// Decides whether this node should get requests, and whether a supervisor may stop the next one.
//
// A follower's commit index never passes the end of its own log, so it does not show how far behind
// the follower is. A ReadIndex does, and proves that a majority follows that leader. A node needs
// one after a start, a rebuild, and any span in which it has not followed a leader.

import type { UnreadyReason } from '../../client/contract/state.ts'
import type { Replica } from '../../raft/replica.ts'

type Source = Pick<Replica<unknown>, 'readIndex' | 'whenApplied' | 'glance' | 'rebuilding'>

export interface ReadinessOptions {
  readonly monotonicMs: () => number
  readonly heartbeatMs?: number
  readonly readyGraceMs: number
  readonly readyLagEntriesMax: number
}

const OUTAGE_MS_MIN = 2_000
const NEVER = new AbortController().signal

export class Readiness {
  readonly #replica: Source
  readonly #options: ReadinessOptions
  #catchUp: 'due' | 'running' | 'done' = 'due'
  /** The last tick with a leader. There are no ticks while the process is suspended. */
  #ledMs: number
  /** Since when this node has led with uncommitted entries behind this commit index. */
  #stuck: { readonly commit: number; readonly sinceMs: number } | null = null

  constructor(replica: Source, options: ReadinessOptions) {
    this.#replica = replica
    this.#options = options
    this.#ledMs = options.monotonicMs()
  }

  tick(nowMs: number): void {
    const { leader, role, commit, last } = this.#replica.glance()
    if (this.#wasCutOff(nowMs)) this.#fallBehind()
    if (leader !== null) this.#ledMs = nowMs
    if (role !== 'leader' || last.index === commit) this.#stuck = null
    else if (this.#stuck?.commit !== commit) this.#stuck = { commit, sinceMs: nowMs }
  }

  /** The first call begins the catch-up. A node's own reports call it twice a second. */
  reasons(appliedIndex: number): UnreadyReason[] {
    const { monotonicMs, readyGraceMs, readyLagEntriesMax } = this.#options
    const nowMs = monotonicMs()
    const { leader, standing, commit, leaderCommit, diskLow, clusterFull, id, voters } =
      this.#replica.glance()
    const { rebuilding } = this.#replica
    const lags = Math.max(commit, leaderCommit) - appliedIndex > readyLagEntriesMax
    const isLeaderless = leader === null && nowMs - this.#ledMs >= readyGraceMs
    if (rebuilding || isLeaderless || this.#wasCutOff(nowMs)) this.#fallBehind()
    if (!rebuilding && this.#catchUp === 'due') this.#run().catch(() => {}) // fails only at a stop

    const isDone = this.#catchUp === 'done'
    const isStuck = this.#stuck !== null && this.#isLongAgo(this.#stuck.sinceMs, nowMs)
    const reasons: UnreadyReason[] = rebuilding ? ['rebuilding'] : []
    if (isStuck || (leader === null && !isDone)) reasons.push('no_leader')
    // A voter that does not count for the majority must not let a supervisor take the next one down.
    const hasJoined = isDone && (standing === 'member' || !voters.includes(id))
    const getsNoEntries = diskLow && !clusterFull
    if (lags || getsNoEntries || (!hasJoined && reasons.length === 0)) reasons.push('behind')
    return reasons
  }

  #wasCutOff(nowMs: number): boolean {
    return this.#isLongAgo(this.#ledMs, nowMs)
  }

  /** A calm node ticks once in a heartbeat, and that gap is no outage, however short the grace. */
  #isLongAgo(thenMs: number, nowMs: number): boolean {
    const { readyGraceMs, heartbeatMs = 0 } = this.#options
    return nowMs - thenMs >= Math.max(readyGraceMs, 2 * heartbeatMs, OUTAGE_MS_MIN)
  }

  #fallBehind(): void {
    if (this.#catchUp === 'done') this.#catchUp = 'due'
  }

  async #run(): Promise<void> {
    this.#catchUp = 'running'
    const index = await this.#replica.readIndex(NEVER)
    const lag = index - this.#replica.glance().applied
    await this.#replica.whenApplied(index, NEVER)
    // After a long way, the leader has moved on.
    this.#catchUp = lag > this.#options.readyLagEntriesMax ? 'due' : 'done'
    if (this.#replica.glance().leader !== null) this.#ledMs = this.#options.monotonicMs()
  }
}
