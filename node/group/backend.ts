// Everything that the HTTP routes need from the node, in one object.

import { FIRST_HISTORY } from '../../client/contract/api/headers.ts'
import type { Member, UnreadyReason } from '../../client/contract/api/state.ts'
import { SekaliError } from '../../client/errors.ts'
import type { Replica } from '../../raft/replica.ts'
import { HistoryMachine } from '../capabilities/backup/index.ts'
import { MEMBERS, MembersMachine, type MembersOp } from '../capabilities/members/index.ts'
import type {
  Backend as Api,
  ProcessFacts,
  Quorum,
  Reached,
  Snapshot,
  Standing,
} from '../front/api.ts'
import { withFirstFingerprints } from '../legacy/first-fingerprints.ts'
import type { EncodedEvents } from '../machine/formats/command.ts'
import { KEYS_LOG_FORMAT, OLDEST_SERVED_LOG_FORMAT } from '../machine/formats/log-format.ts'
import type { EntryOutcome, EntryResult } from '../machine/formats/results.ts'
import type { EventReader, StoreStats } from '../machine/queries/types.ts'
import type { AddressedOp } from '../machine/records/contract.ts'
import type { ReplicatedRecords } from '../machine/records/replicated-records.ts'
import { WITNESS_WAIT_MS, type Witnesses } from '../peers/witness.ts'
import { ClusterClock } from './cluster-clock.ts'
import { FormatUpgrade, type FormatUpgradeOptions } from './format-upgrade.ts'
import { AddressBook } from './membership/address-book.ts'
import { Founding, type FoundingOptions } from './membership/founding.ts'
import { Health, type HealthOptions } from './membership/health.ts'
import { membersOf } from './membership/members.ts'
import { Reconciler, type ReconcilerOptions } from './membership/reconciler.ts'
import { Roll, type RollOptions } from './membership/roll.ts'
import { PreferredLeader, type PreferredLeaderOptions } from './preferred-leader.ts'
import { QuickDuplicates } from './quick-duplicates.ts'
import { QuorumClock, type QuorumClockOptions } from './quorum-clock.ts'
import { Readiness, type ReadinessOptions } from './readiness.ts'
import { type Done, RequestQueue, type RequestQueueOptions } from './request-queue.ts'
import { RoundTrips } from './round-trips.ts'
import { clocksDisagree, hasDelay, stampRunTimes } from './run-times.ts'
import { mayBeScattered, ScatteredDuplicates } from './scattered-duplicates.ts'
import { snapshotOf } from './snapshot.ts'
import { Throttle, type ThrottleOptions } from './throttle.ts'
import { Waiters } from './waiters.ts'

export type Consensus = Pick<
  Replica<EntryResult>,
  | 'propose'
  | 'abandon'
  | 'wake'
  | 'readIndex'
  | 'whenApplied'
  | 'status'
  | 'glance'
  | 'rebuilding'
  | 'divergedFrom'
  | 'offer'
  | 'readChunk'
  | 'transferLeadership'
  | 'found'
  | 'changeVoters'
  | 'setLearners'
  | 'checkpointSoon'
  | 'discardDownload'
>

const OWN_REQUEST_MS = 5_000

export interface BackendOptions
  extends Omit<
      RequestQueueOptions,
      'proposer' | 'waiters' | 'clock' | 'isServed' | 'hasOldKeys' | 'obstacle'
    >,
    Omit<QuorumClockOptions, 'voters'>,
    Omit<FormatUpgradeOptions, 'propose' | 'members' | 'isJustRestored'>,
    Omit<PreferredLeaderOptions, 'staying'>,
    RollOptions,
    FoundingOptions,
    HealthOptions,
    ThrottleOptions,
    ReconcilerOptions,
    ReadinessOptions {
  readonly replica: Consensus
  readonly events: EventReader
  readonly records: ReplicatedRecords
  readonly clientUrl: (nodeId: string) => string | null
  readonly witnesses?: Pick<Witnesses, 'confirm'>
  readonly fsync: boolean
  readonly quickDuplicates?: boolean | undefined
  readonly onLeader?: () => void
}

export class Backend implements Api {
  readonly events: EventReader
  readonly formats: FormatUpgrade
  readonly quorumClock: QuorumClock
  readonly roundTrips: RoundTrips
  readonly roll: Roll
  readonly founding: Founding
  readonly health: Health
  readonly throttle: Throttle
  readonly quickDuplicates: QuickDuplicates | null
  readonly #options: BackendOptions
  readonly #replica: Consensus
  readonly #waiters = new Waiters()
  readonly #requests: RequestQueue
  readonly #scattered: ScatteredDuplicates
  readonly #readiness: Readiness
  #canJudgeClients = (): boolean => true
  readonly #clock: ClusterClock
  readonly #history: HistoryMachine
  readonly #preferredLeader: PreferredLeader
  readonly #reconciler: Reconciler
  readonly #addressBook: AddressBook
  readonly #startedMs: number
  readonly #listeners: (() => void)[] = []
  readonly #otherWaiters: (() => number)[] = []
  #newestLeaderTerm = 0
  #forwarded = 0
  #wasServed = false
  #cachedStanding: Standing | null = null
  #cachedFor: StoreStats | null = null

  constructor(options: BackendOptions) {
    this.#options = options
    this.#replica = options.replica
    this.events = options.events
    this.#scattered = new ScatteredDuplicates(options, this.#waiters)
    this.#history = options.records.machine(HistoryMachine)
    this.#startedMs = options.monotonicMs()
    const { replica } = options
    const proposer = {
      propose: (data: Uint8Array) => {
        if (this.standing().role !== 'leader') this.#forwarded++
        return replica.propose(data)
      },
      abandon: replica.abandon.bind(replica),
      wake: replica.wake.bind(replica),
    }
    const wishes = options.records.machine(MembersMachine)
    const roll = new Roll(options, replica, wishes)
    this.roll = roll
    this.founding = new Founding(options, replica)
    this.throttle = new Throttle(options, () => roll.voters)
    this.roundTrips = new RoundTrips(options.nodeId, options.monotonicMs, () => roll.members)
    const roundTripMs = (peer: string): number | null => this.roundTrips.msOf(peer)
    const clock = new QuorumClock({ ...options, roundTripMs, voters: () => roll.voters })
    this.quorumClock = clock
    this.#requests = new RequestQueue({
      ...{ ...options, proposer, clock, waiters: this.#waiters },
      isServed: () => this.formats.isServed,
      hasOldKeys: () => this.#hasOldKeys,
      obstacle: () => this.#oldFormatRefusal(),
    })
    const propose = (data: Uint8Array) => replica.propose(data).done
    this.#readiness = new Readiness(replica, options)
    this.#clock = new ClusterClock({ ...options, propose })
    this.formats = new FormatUpgrade({
      ...{ ...options, propose, members: () => roll.members },
      isJustRestored: () => this.#history.current === '',
    })
    const staying = () => roll.staying
    this.#preferredLeader = new PreferredLeader({ ...options, staying }, replica)
    const wish = (op: MembersOp) =>
      this.request([[MEMBERS, op]], options.monotonicMs() + OWN_REQUEST_MS)
    const health = new Health(options, {
      replica,
      roll,
      isStopping: () => this.#readiness.phase !== 'serving',
    })
    this.health = health
    this.#reconciler = new Reconciler(options, { replica, roll, health, propose: wish })
    this.#addressBook = new AddressBook(options, { wishes, roll, propose: wish })
    const mayAnswer = () => this.#mayAnswerAlone
    const quick = { backend: this, waiters: this.#waiters, mayAnswer, propose, wake: proposer.wake }
    this.quickDuplicates = options.quickDuplicates
      ? new QuickDuplicates({ ...options, ...quick })
      : null
  }

  tick(): void {
    const nowMs = this.#options.monotonicMs()
    const { leader, role, term } = this.standing()
    if (this.#leads) {
      this.#clock.tick(term)
      this.formats.tick(term)
      this.#preferredLeader.tick(term)
    }
    if (this.formats.isServed) this.#followWishes(role === 'leader')
    this.#readiness.tick(nowMs)
    if (leader !== null) {
      const isNewLeader = term > this.#newestLeaderTerm
      if (isNewLeader) this.#options.onLeader?.()
      this.#newestLeaderTerm = term
    }
    this.#requests.tick(nowMs)
    this.#waiters.expire(nowMs)
    for (const listener of this.#listeners) listener()
  }

  get #stopping(): boolean {
    return this.#readiness.phase === 'stopping' || this.#options.isRescue === true
  }

  get #leads(): boolean {
    return this.standing().role === 'leader' && !this.#stopping && !this.#replica.rebuilding
  }

  /** An urgent raise does not wait for a tick. */
  #leaveOldFormat(): void {
    const { isServed, isUrgent } = this.formats
    if (isUrgent && this.#leads) this.formats.tick(this.standing().term)
    if (isServed && !this.#wasServed) this.#replica.wake()
    this.#wasServed = isServed
  }

  /** A new cluster, which has no events, only lacks a leader that commits. */
  #oldFormatRefusal(): SekaliError | null {
    const { leader, lastPosition } = this.standing()
    return leader && lastPosition > 0 ? this.formats.refusal([], OLDEST_SERVED_LOG_FORMAT) : null
  }

  #followWishes(leads: boolean): void {
    if (this.#options.isRescue || this.#replica.rebuilding) return
    this.roll.tick()
    if (leads) this.#reconciler.tick()
    if (leads && !this.#stopping) this.#addressBook.tick()
    if (!this.#stopping && this.roll.isRetired(this.#options.nodeId)) this.stopTaking()
  }

  gather(): void {
    const hasProposed = this.#requests.gather()
    if (!this.#replica.rebuilding) this.quickDuplicates?.gather(hasProposed)
  }

  moved(): void {
    this.#cachedStanding = null
    this.#leaveOldFormat()
    this.#clock.follow(() => this.standing())
    if (this.#waiters.size > 0) this.#waiters.check()
    for (const listener of this.#listeners) listener()
  }

  onMoved(listener: () => void): void {
    this.#listeners.push(listener)
  }

  standing(): Standing {
    const stats = this.events.stats()
    if (this.#cachedStanding === null || this.#cachedFor !== stats) {
      this.#cachedStanding = this.#readStanding(stats)
      this.#cachedFor = stats
    }
    return this.#cachedStanding
  }

  #readStanding({ appliedIndex, lastPosition }: StoreStats): Standing {
    const { nodeId, clientUrl } = this.#options
    const { role, term, leader, commit } = this.#replica.glance()
    return {
      nodeId,
      role,
      term,
      leader: leader === null ? null : { node_id: leader, url: clientUrl(leader) },
      commitIndex: Math.max(commit, appliedIndex),
      appliedIndex,
      lastPosition,
      history: this.#history.current,
      identity: this.#history.identity,
    }
  }

  async publish(
    batch: EncodedEvents,
    deadlineMs: number,
    ops: readonly AddressedOp[] = [],
  ): Promise<{ answers: readonly unknown[]; outcome: EntryOutcome }> {
    const quick = ops.length > 0 ? null : this.quickDuplicates?.answer(batch, deadlineMs)
    const known = quick instanceof Promise ? await quick : quick
    if (known) return { answers: [], outcome: known }
    // Ops may name a lease, which must not run out meanwhile.
    const turnMs = ops.length > 0 ? null : this.throttle.turnOf(batch.count, deadlineMs)
    if (turnMs !== null) await this.#waiters.until(turnMs, () => this.#stopping)
    if (batch.hasTimes) await this.#stampRunTimes(batch, deadlineMs)
    if (this.#hasOldKeys && !this.#readiness.hasEverCaughtUp) await this.#learnFormat(deadlineMs)
    // An import would lose its keys.
    if (this.#hasOldKeys && batch.hasKeyFrom)
      throw this.#readiness.writeRefusal(true) ?? this.formats.refusal([], KEYS_LOG_FORMAT)
    const needsLook = batch.rounded !== undefined && !this.#replica.rebuilding
    const events = needsLook ? await withFirstFingerprints(batch, this.events) : batch
    const { answers, outcome } = await (mayBeScattered(events)
      ? this.#scattered.publish(events, {
          first: (part) => this.#ask(ops, part, deadlineMs),
          later: (part) => this.#ask([], part, this.#options.monotonicMs() + OWN_REQUEST_MS),
        })
      : this.#ask(ops, events, deadlineMs))
    return { answers, outcome: outcome! }
  }

  get #hasOldKeys(): boolean {
    return this.#options.records.format < KEYS_LOG_FORMAT
  }

  /** A node with an empty disk begins at the first log format, whichever its cluster has. */
  async #learnFormat(deadlineMs: number): Promise<void> {
    if (this.#readiness.writeRefusal(true) === null && (await this.linearize(deadlineMs))) return
    const detail = 'this node is new, and has not caught up with a leader; nothing is stored'
    throw this.#readiness.writeRefusal(true) ?? new SekaliError('no_leader', detail)
  }

  get #mayAnswerAlone(): boolean {
    const refusal = this.#readiness.writeRefusal(true) ?? this.#readiness.doubtRefusal()
    return refusal === null && this.unready().length === 0
  }

  async #stampRunTimes(batch: EncodedEvents, deadlineMs: number): Promise<void> {
    const refusal = this.#readiness.writeRefusal(true)
    if (refusal !== null) throw refusal
    if (!(await this.#waiters.until(deadlineMs, () => this.quorumClock.majorityMs > 0)))
      throw new SekaliError('no_leader', 'this node has heard no majority; nothing is stored')
    const mayStamp = (): boolean => this.quorumClock.hasMedian || !hasDelay(batch)
    if (!(await this.#waiters.until(deadlineMs, mayStamp))) throw clocksDisagree()
    await stampRunTimes(batch, this, this.quorumClock, deadlineMs)
  }

  majorityAtMostMs(): number {
    return this.quorumClock.majorityAtMostMs
  }

  majorityMs(): number {
    return this.quorumClock.majorityMs
  }

  async request(ops: readonly AddressedOp[], deadlineMs: number): Promise<readonly unknown[]> {
    return (await this.#ask(ops, null, deadlineMs)).answers
  }

  #ask(
    ops: readonly AddressedOp[],
    events: EncodedEvents | null,
    deadlineMs: number,
  ): Promise<Done> {
    const positional = ops.findIndex((op) => this.#options.records.namesPositions(op))
    const refusal =
      this.#readiness.writeRefusal(events !== null) ??
      (positional === -1 ? null : this.#readiness.doubtRefusal()) ??
      (ops.length === 0 ? null : this.formats.refusal(ops))
    if (refusal !== null) return Promise.reject(refusal)
    return this.#requests.request(this.#withBasis(ops, positional), events, deadlineMs)
  }

  /** The ops of a request are atomic, so one basis is enough (machine/basis.ts). */
  #withBasis(ops: readonly AddressedOp[], place: number): readonly AddressedOp[] {
    if (place === -1) return ops
    const { appliedIndex, lastPosition, digest } = this.events.stats()
    const [capability, op] = ops[place]!
    return ops.with(place, [capability, op, [appliedIndex, lastPosition, digest]])
  }

  async witnessed<Result>(work: () => Promise<Result>): Promise<Result> {
    const { dispute, witnesses, monotonicMs } = this.#options
    const { generation } = this.events
    const result = await work()
    const { appliedIndex } = this.events.stats()
    const isVoid = (): boolean =>
      this.events.generation !== generation ||
      this.#replica.rebuilding ||
      dispute?.isContested() === true
    const isSettled = (): boolean => isVoid() || (witnesses?.confirm(appliedIndex) ?? true)
    const hasSettled = await this.#waiters.until(monotonicMs() + WITNESS_WAIT_MS, isSettled)
    if (!isVoid() && (hasSettled || !this.#stopping)) return result
    const detail =
      'no peer has confirmed the events of this node, so they may have refused the request; repeat it'
    throw new SekaliError('outcome_unknown', detail)
  }

  sharedMs(): number {
    return this.#clock.sharedMs
  }

  machine<Kind extends object>(kind: new (...parts: never) => Kind): Kind {
    return this.#options.records.machine(kind)
  }

  waitFor<Found>(
    capability: string,
    key: string,
    deadlineMs: number,
    look: () => Found | null,
  ): Promise<Found | null> {
    return new Promise((resolve) => {
      const end = (found: Found | null) => {
        unwatch()
        cancel()
        resolve(found)
      }
      const lookAgain = () => {
        const found = look()
        if (found !== null) end(found)
      }
      const unwatch = this.#options.records.store.of(capability).watch(key, lookAgain)
      const cancel = this.#waiters.at(deadlineMs, () => end(look()))
      lookAgain()
    })
  }

  get pending(): number {
    return this.#requests.pending + (this.quickDuplicates?.unlogged ? 1 : 0)
  }

  /** From now on it is not ready, but still takes requests. Another node must pass `/readyz?leader=1`. */
  drain(): void {
    if (this.#readiness.phase === 'serving') this.#readiness.phase = 'draining'
    this.#replica.transferLeadership()
  }

  doubtMembership(by: string): void {
    this.#readiness.doubtMembership(by)
  }

  stopTaking(): void {
    this.#readiness.phase = 'stopping'
  }

  get waiting(): number {
    return this.#waiters.size
  }

  /** If so, the leader holds nothing back from this node, and it applies each entry at once. */
  get clientsWait(): boolean {
    return this.waiting > 0 || this.#otherWaiters.some((count) => count() > 0)
  }

  countAsWaiting(count: () => number): void {
    this.#otherWaiters.push(count)
  }

  giveUp(): void {
    this.#waiters.giveUp()
  }

  async linearize(deadlineMs: number): Promise<boolean> {
    const controller = new AbortController()
    const cancel = this.#waiters.at(deadlineMs, () => controller.abort())
    try {
      const index = await this.#replica.readIndex(controller.signal)
      if (this.isStalled && index > this.standing().appliedIndex) return false
      await this.#replica.whenApplied(index, controller.signal)
      return true
    } catch {
      return false // The deadline has come, or the node is stopping.
    } finally {
      cancel()
    }
  }

  async waitForPosition(position: number, deadlineMs: number): Promise<Reached> {
    const isReached = () => this.events.stats().lastPosition >= position
    if (isReached()) return 'reached'
    if (this.isStalled) return 'late'
    // Whoever knows a position has it from a node that had applied it. So this node is up to date
    // only after that position, and if it is still missing, no node has ever given it out.
    let isUpToDate = false
    void this.linearize(deadlineMs).then((done) => {
      isUpToDate = done && !this.#replica.rebuilding
      this.#waiters.check()
    })
    await this.#waiters.until(deadlineMs, () => isUpToDate || isReached())
    if (isReached()) return 'reached'
    return isUpToDate ? 'ahead' : 'late'
  }

  at(deadlineMs: number, listener: () => void): () => void {
    return this.#waiters.at(deadlineMs, listener)
  }

  waitForApplied(index: number, deadlineMs: number): Promise<boolean> {
    return this.#waiters.until(deadlineMs, () => this.events.stats().appliedIndex >= index)
  }

  get divergedFrom(): string | null {
    // A verdict on digests leaves with the store, but the log can still contradict a leader.
    const witness = this.#replica.rebuilding ? this.#replica : this.#options.dispute
    return witness?.divergedFrom ?? null
  }

  discardDownload(): void {
    this.#replica.discardDownload()
  }

  async snapshot(isLastCopy = false): Promise<Snapshot> {
    this.#refuseIfUnreadable(isLastCopy)
    const { current, clusterId } = this.#history
    const snapshot = await snapshotOf(this.#replica, this.events)
    // The store may have been emptied while the offer waited for its turn.
    this.#refuseIfUnreadable(isLastCopy)
    return { ...snapshot, history: current ?? FIRST_HISTORY, cluster: clusterId }
  }

  #refuseIfUnreadable(isLastCopy: boolean): void {
    if (isLastCopy && this.divergedFrom !== null && !this.#replica.rebuilding) return
    const refusal = this.readRefusal() ?? this.#readiness.doubtRefusal()
    if (refusal !== null) throw refusal
  }

  readRefusal(): SekaliError | null {
    return this.#readiness.readRefusal()
  }

  process(): ProcessFacts {
    const { monotonicMs, fsync } = this.#options
    const { standing, diskLow, firstIndex, last } = this.#replica.status()
    return {
      uptimeSeconds: (monotonicMs() - this.#startedMs) / 1_000,
      fsync,
      forwarded: this.#forwarded,
      standing,
      diskLow,
      firstIndex,
      lastIndex: last.index,
      lastTerm: last.term,
      log_format: this.formats.own.min,
      clockOffsetMs: this.quorumClock.offsetMs,
    }
  }

  members(): readonly Member[] {
    return membersOf(
      this.#replica.status(),
      this.#options,
      this.roll,
      this.formats,
      this.health.troubles(),
    )
  }

  quorum(without?: string): Quorum {
    return this.health.quorum(without)
  }

  rollVersion(): object {
    return this.roll.version
  }

  voters(): readonly string[] {
    return this.roll.voters
  }

  unready(): readonly UnreadyReason[] {
    const reasons = this.#readiness.reasons(this.standing().appliedIndex)
    const isFit = this.formats.isServed && this.#canJudgeClients()
    return reasons.length > 0 || isFit ? reasons : ['behind']
  }

  /** The front, which is opened later, knows whether it can tell who may do what. */
  readyOnlyIf(canJudgeClients: () => boolean): void {
    this.#canJudgeClients = canJudgeClients
  }

  get awaitsFounding(): boolean {
    return this.#replica.glance().awaitsFounding
  }

  get isStalled(): boolean {
    const { diskLow, leader, role } = this.#replica.glance()
    return diskLow && leader !== null && role !== 'leader' && this.unready().includes('behind')
  }
}
