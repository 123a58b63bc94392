// Decides whether this node takes a write, serves a read, and is ready. The three follow from one
// state, so a node that refuses a write which others can take is never ready.
//
// A follower's commit index never passes the end of its own log, so it does not show how far behind
// the follower is. A ReadIndex does, and proves that a majority follows that leader. A node needs
// one after a start, a rebuild, and any span in which it has not followed a leader.

import type { UnreadyReason } from '../../client/contract/api/state.ts'
import { SekaliError } from '../../client/errors.ts'
import type { Glance } from '../../raft/core/types.ts'
import type { Replica } from '../../raft/replica.ts'
import { ENTRY } from '../data-dir/entries.ts'
import type { Dispute } from '../peers/dispute.ts'
import { awaitsFoundingText } from './membership/founding.ts'

type Source = Pick<
  Replica<unknown>,
  'readIndex' | 'whenApplied' | 'glance' | 'rebuilding' | 'divergedFrom'
>

export interface ReadinessOptions {
  readonly monotonicMs: () => number
  readonly heartbeatMs?: number
  readonly readyGraceMs: number
  readonly readyLagEntriesMax: number
  /** This node has an outbound link to the peer. */
  readonly reaches: (peer: string) => boolean
  readonly dispute?: Pick<Dispute, 'isInDoubt' | 'isContested' | 'isOutnumbered' | 'divergedFrom'>
  readonly isRescue?: boolean
  /** As in FoundingOptions. */
  readonly traces?: () => readonly string[]
  /** Given if the node began with an empty disk and has never caught up. Called when it has. */
  readonly onFirstCatchUp?: (() => void) | undefined
}

const OUTAGE_MS_MIN = 2_000
/** Short, because each request that a slow node gets may miss its deadline. One slow write is no outage. */
const OUTPACED_MS_MAX = 1_000
const NEVER = new AbortController().signal

interface Obstacle {
  readonly reason: UnreadyReason
  readonly error: () => SekaliError
}

export class Readiness {
  /** `draining`: not ready, so that load balancers turn away, but it still takes requests. */
  phase: 'serving' | 'draining' | 'stopping' = 'serving'
  readonly #replica: Source
  readonly #options: ReadinessOptions
  #catchUp: 'due' | 'running' | 'done' = 'due'
  #hasEverCaughtUp: boolean
  /** The last tick with a leader. There are no ticks while the process is suspended. */
  #ledMs: number
  /** Since when entries have waited behind this index: for their commit at a leader, or for apply. */
  #stuck: { readonly index: number; readonly sinceMs: number } | null = null
  #tickMs: number
  /** From this time on, being outpaced counts. */
  #patientUntilMs = 0
  #stoodStillMs = Number.NEGATIVE_INFINITY
  #slowMs = Number.NEGATIVE_INFINITY
  /** The peer that has called this node removed, until a leader shows otherwise. */
  #removedBy: string | null = null

  constructor(replica: Source, options: ReadinessOptions) {
    this.#replica = replica
    this.#options = options
    this.#ledMs = this.#tickMs = options.monotonicMs()
    this.#hasEverCaughtUp = options.onFirstCatchUp === undefined
  }

  tick(nowMs: number): void {
    const glance = this.#replica.glance()
    const { role, commit, last, applied } = glance
    if (this.#wasCutOff(nowMs)) this.#fallBehind()
    if (this.#isLed(glance)) [this.#ledMs, this.#removedBy] = [nowMs, null]
    if (applied >= (role === 'leader' ? last.index : commit)) this.#stuck = null
    else if (this.#stuck?.index !== applied) this.#stuck = { index: applied, sinceMs: nowMs }
    this.#comparePace(glance, nowMs)
    if (!this.#hasEverCaughtUp) this.#catchUpIfDue()
  }

  /** False from a start with an empty disk until the node has caught up. */
  get hasEverCaughtUp(): boolean {
    return this.#hasEverCaughtUp
  }

  /** A peer that may belong to another cluster says that this node was removed. */
  doubtMembership(by: string): void {
    if (!this.#isLed(this.#replica.glance())) this.#removedBy = by
  }

  /** Null if a write may be proposed. A slow node still takes it: it may commit in time. */
  writeRefusal(storesEvents: boolean): SekaliError | null {
    const glance = this.#replica.glance()
    const [obstacle] = this.#obstacles(glance)
    if (obstacle !== undefined) return obstacle.error()
    // No node takes these. Locks, the queue and the cache need little space, and go on.
    return storesEvents && glance.clusterFull ? new SekaliError('disk_full', CLUSTER_FULL) : null
  }

  /** Null if what this node has applied may be shown. A first replay passes erased content. */
  readRefusal(): SekaliError | null {
    if (this.#replica.rebuilding) return this.#rebuilding().error()
    const disputed = this.#disputed()
    if (disputed !== null) return disputed.error()
    const { contestedBy, awaitsFounding, id } = this.#replica.glance()
    if (contestedBy !== null) return contested(contestedBy).error()
    if (awaitsFounding) return this.#unfounded(id).error()
    if (this.#removedBy !== null) return new SekaliError('no_leader', removedText(this.#removedBy))
    return this.#hasEverCaughtUp ? null : new SekaliError('rebuilding', NEW_NODE)
  }

  /** Null if this node's positions may decide for others: in an op, or in a backup. */
  doubtRefusal(): SekaliError | null {
    return this.#options.dispute?.isInDoubt ? IN_DOUBT.error() : null
  }

  /** The first call begins the catch-up. A node's own reports call it twice a second. */
  reasons(appliedIndex: number): UnreadyReason[] {
    const { monotonicMs, readyGraceMs, readyLagEntriesMax } = this.#options
    const nowMs = monotonicMs()
    const glance = this.#replica.glance()
    const { standing, commit, leaderCommit, id, voters, role, applied } = glance
    const isLed = this.#isLed(glance)
    const isLeaderless = !isLed && nowMs - this.#ledMs >= readyGraceMs
    if (this.#replica.rebuilding || isLeaderless || this.#wasCutOff(nowMs)) this.#fallBehind()
    this.#catchUpIfDue()

    const reasons = new Set(this.#obstacles(glance).map(({ reason }) => reason))
    const isDone = this.#catchUp === 'done'
    const isStuck = this.#stuck !== null && this.#isLongAgo(this.#stuck.sinceMs, nowMs)
    const cannotCommit = isStuck && role === 'leader' && applied === commit
    if (cannotCommit || (!isLed && !isDone)) reasons.add('no_leader')
    const lags = Math.max(commit, leaderCommit) - appliedIndex > readyLagEntriesMax
    const isSlow = (isStuck && !cannotCommit) || !this.#isLongAgo(this.#slowMs, nowMs)
    // A voter that does not count for the majority must not let a supervisor take the next one down.
    const hasJoined = isDone && (standing === 'member' || !voters.includes(id))
    const isExplained = reasons.has('rebuilding') || reasons.has('no_leader')
    if (lags || isSlow || (!hasJoined && !isExplained)) reasons.add('behind')
    if (this.phase === 'draining') reasons.add('stopping')
    return BY_WEIGHT.filter((reason) => reasons.has(reason))
  }

  /** A small write that is slow blocks the process, so a gap between two ticks uses up the patience. */
  #comparePace({ isOutpaced, role }: Glance, nowMs: number): void {
    if (nowMs - this.#tickMs >= OUTPACED_MS_MAX) this.#stoodStillMs = nowMs
    this.#tickMs = nowMs
    // A node that catches up is behind by design, and is ready as soon as it is done.
    if (isOutpaced && this.#catchUp === 'done') {
      if (nowMs >= this.#patientUntilMs) this.#slowMs = nowMs
      return
    }
    const hasJustStoodStill = nowMs - this.#stoodStillMs < OUTPACED_MS_MAX
    this.#patientUntilMs = hasJustStoodStill ? nowMs : nowMs + OUTPACED_MS_MAX
    // If all disks stall in turn, one node is still ready.
    if (role === 'leader') this.#slowMs = Number.NEGATIVE_INFINITY
  }

  /** Why this node refuses writes that other nodes could take. */
  #obstacles({ diskLow, clusterFull, contestedBy, awaitsFounding, id }: Glance): Obstacle[] {
    const obstacles: Obstacle[] = []
    if (this.#options.isRescue) obstacles.push(RESCUE)
    if (this.#replica.rebuilding) obstacles.push(this.#rebuilding())
    const disputed = this.#disputed()
    if (disputed !== null) obstacles.push(disputed)
    if (contestedBy !== null) obstacles.push(contested(contestedBy))
    if (awaitsFounding) obstacles.push(this.#unfounded(id))
    if (diskLow && !clusterFull) obstacles.push(DISK_LOW)
    if (this.phase === 'stopping') obstacles.push(STOPPING)
    return obstacles
  }

  #unfounded(id: string): Obstacle {
    const text = (): string => awaitsFoundingText(id, this.#options.traces?.()[0])
    return { reason: 'no_leader', error: () => new SekaliError('no_leader', text()) }
  }

  /** A node that refuses the leader gets no snapshot, so its rebuild does not end. */
  #rebuilding(): Obstacle {
    const { divergedFrom } = this.#replica
    return divergedFrom
      ? obstacle('rebuilding', divergedWithoutStoreText(divergedFrom))
      : REBUILDING
  }

  #disputed(): Obstacle | null {
    const { divergedFrom, isOutnumbered } = this.#options.dispute ?? {}
    if (divergedFrom) return obstacle('behind', divergedText(divergedFrom), 'rebuilding')
    return isOutnumbered ? IN_DOUBT : null
  }

  /** A leader that this node hears, but cannot reach, gets none of its proposals. */
  #isLed({ id, leader }: Glance): boolean {
    return leader !== null && (leader === id || this.#options.reaches(leader))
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

  #catchUpIfDue(): void {
    if (this.#replica.rebuilding || this.#catchUp !== 'due') return
    this.#run().catch(() => {}) // It fails only at a stop.
  }

  async #run(): Promise<void> {
    this.#catchUp = 'running'
    const index = await this.#replica.readIndex(NEVER)
    const lag = index - this.#replica.glance().applied
    await this.#replica.whenApplied(index, NEVER)
    // After a long way, the leader has moved on.
    this.#catchUp = lag > this.#options.readyLagEntriesMax ? 'due' : 'done'
    if (this.#isLed(this.#replica.glance())) this.#ledMs = this.#options.monotonicMs()
    if (this.#catchUp !== 'done' || this.#hasEverCaughtUp) return
    this.#hasEverCaughtUp = true
    this.#options.onFirstCatchUp?.()
  }
}

/** `/readyz` gives the first one. */
const BY_WEIGHT: readonly UnreadyReason[] = ['stopping', 'rebuilding', 'no_leader', 'behind']

const CLUSTER_FULL = 'too many nodes have too little room on their disks; reading still works'
const NEW_NODE = 'this node began with an empty disk, and has not caught up yet; ask another'

function obstacle(
  reason: UnreadyReason,
  detail: string,
  code: SekaliError['code'] = reason,
): Obstacle {
  return { reason, error: () => new SekaliError(code, detail) }
}

const RESCUE = obstacle('stopping', 'this node runs with RESCUE=on, and only reads')
const STOPPING = obstacle('stopping', 'this node is stopping')
const REBUILDING = obstacle('rebuilding', 'this node is building its store again; ask another')
const IN_DOUBT = obstacle(
  'behind',
  'the digests of this node and a peer differ, and they are checking their stores; try again',
  'rebuilding',
)
const DISK_LOW = obstacle(
  'behind',
  'the disk of this node has too little room; ask another node',
  'disk_full',
)
const contested = (by: string): Obstacle => obstacle('no_leader', contestedText(by))

const removedText = (by: string): string =>
  `${by} says that this node was removed from the cluster, and it has no leader, so it serves nothing`

export const divergedText = (peer: string): string =>
  `this node and ${peer} have different histories, so this node keeps its store and serves nothing. ` +
  'If another node was started on an old copy of its disk, this one may have the last copy of acknowledged events. ' +
  'Keep the DATA_DIR of this node, and save it with `sekali backup --local`. ' +
  'Then follow "When the history has forked" in docs/operations/repair.md'

const divergedWithoutStoreText = (peer: string): string =>
  `this node and ${peer} have different histories, so this node cannot copy the store that it lacks. ` +
  `Its log and ${ENTRY.damaged} may have the last copy of acknowledged events. ` +
  'Keep its DATA_DIR, and follow "When the history has forked" in docs/operations/repair.md'

export const contestedText = (by: string): string =>
  `${by} has this node as a member of a cluster that this DATA_DIR does not belong to, so this node serves nothing. ` +
  `To rejoin, move DATA_DIR aside, name ${by} in PEERS, and restart. If that cluster was replaced, stop ${by}, and restart this node`
