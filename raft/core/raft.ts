// The Raft algorithm for one node, without disk, network and clock. The method `ready()` returns
// what the node must do next: write, send, apply (raft/README.md, "The loop").

import { faultOf } from './check.ts'
import type { RaftConfig, RaftStart } from './config.ts'
import { Follower } from './follower.ts'
import { Identities } from './identity.ts'
import { Introductions } from './introductions.ts'
import { invariant } from './invariant.ts'
import { Lags } from './lag.ts'
import type { Leader } from './leader.ts'
import { RaftLog } from './log.ts'
import { Outgoing } from './outgoing.ts'
import { Persistence } from './persistence.ts'
import { reachedByMajority } from './quorum.ts'
import { OwnRequests } from './requests.ts'
import { Roles } from './roles.ts'
import { SoleVoter } from './sole-voter.ts'
import {
  type ApplyTask,
  type Bytes,
  type Checkpoint,
  type Glance,
  type Index,
  type LocalMessage,
  type NodeId,
  ORIGIN,
  type PeerMessage,
  type ProposalId,
  type Ready,
  type Status,
  type StoreId,
  type Term,
} from './types.ts'
import { decodePins } from './voters.ts'

/**
 * When a node sends one of these messages, its term is already on its disk. If the node has a lower
 * term later, its disk has lost data.
 */
const TERM_IS_DURABLE: ReadonlySet<PeerMessage['type']> = new Set([
  'Vote',
  'VoteResp',
  'Append',
  'AppendOk',
  'AppendConflict',
  'Heartbeat',
])

/** Only members send these, and again and again, so they tell that the cluster is founded. */
const SENDER_IS_MEMBER: ReadonlySet<PeerMessage['type']> = new Set(['PreVote', 'Heartbeat'])

export class Raft {
  readonly #config: RaftConfig
  readonly #log: RaftLog
  readonly #outgoing: Outgoing
  readonly #persistence: Persistence
  readonly #identities: Identities
  readonly #follower: Follower
  readonly #requests: OwnRequests

  readonly #introductions: Introductions
  readonly #roles: Roles
  readonly #soleVoter: SoleVoter
  readonly #lags: Lags
  /** Leaders whose log contradicts committed entries. Each is ignored until it connects again. */
  readonly #forked = new Set<NodeId>()

  #ticks = 0
  #applying: { seq: number; upTo: Index } | null = null
  #applySeq = 0

  #restore: Checkpoint | null = null
  #removeBefore: Index | null = null
  readonly #unknownProposals: ProposalId[] = []

  constructor(config: RaftConfig, start: RaftStart) {
    const { id, electionTicks, heartbeatTicks } = config
    invariant(electionTicks > heartbeatTicks, 'heartbeats come more often than elections')
    const applied = start.checkpoint?.index ?? start.base.index
    const log = new RaftLog({ ...start, applied })
    log.commitTo(start.commit)
    const persistence = new Persistence(config, start)
    const outgoing = new Outgoing(id, () => persistence.term)
    const identities = new Identities(config, start, log)
    this.#lags = new Lags(config.diskStallTicks)
    const parts = { config, log, identities, lags: this.#lags, outgoing, persistence }
    this.#soleVoter = new SoleVoter(parts)
    this.#config = config
    this.#log = log
    this.#persistence = persistence
    this.#outgoing = outgoing
    this.#identities = identities
    this.#introductions = new Introductions(parts, this.#soleVoter, start.lostEnd)
    this.#follower = new Follower(parts, start.rebuilding)
    this.#requests = new OwnRequests(config, outgoing, log.term(applied) ?? 0)
    this.#roles = new Roles(parts, this.#follower, this.#requests, this.#soleVoter)
  }

  tick(): void {
    this.#ticks++
    this.#persistence.tick()
    this.#requests.tick()
    this.#soleVoter.tick()
    const { commit, last } = this.#log
    // The log counts a snapshot as stable before its write has ended.
    const stable = this.#follower.restoring ? 0 : this.#log.stable
    const { leaderCommit, quorumMatch } = this.#follower
    this.#lags.tick(stable, Math.max(commit, leaderCommit, quorumMatch), last.index)
    const { heartbeatTicks, electionTicks } = this.#config
    if (this.#ticks % (2 * heartbeatTicks) === 0) this.#introductions.askPeers()
    if (this.#ticks % electionTicks === 0) this.#askForSnapshot()
    this.#roles.tick()
  }

  step(message: PeerMessage | LocalMessage): void {
    if ('from' in message && 'to' in message) this.#fromPeer(message)
    else this.#fromReplica(message)
  }

  propose(data: Bytes): ProposalId {
    return this.#requests.proposals.add(data)
  }

  abandon(id: ProposalId): boolean {
    return this.#requests.proposals.abandon(id)
  }

  /** Begins a linearizable read. Returns its id, which comes back in `readStates` of `ready()`. */
  readIndex(): number {
    return this.#requests.reads.add()
  }

  cancelRead(readId: number): void {
    this.#requests.reads.remove(readId)
  }

  transferLeadership(to?: NodeId): boolean {
    return this.#leader?.transfer(to) ?? false
  }

  /** False, and without effect, unless this node awaits that and all founders have pinned it. */
  found(): boolean {
    if (!this.#identities.canFound || this.#soleVoter.contestedBy !== null) return false
    this.#introductions.founded()
    return true
  }

  /** False if this node may not do that now. A removed voter can stay as a learner. */
  changeVoters(change: 'add' | 'remove', node: NodeId): boolean {
    return this.#leader?.changeVoters(change, node) ?? false
  }

  ready(): Ready {
    const restore = this.#restore
    this.#restore = null
    if (restore !== null) this.#follower.restored()
    // First, because these entries may show that a proposal of this node was lost with an old
    // leader. Then send() below passes it to the new one at once.
    const apply = this.#takeApply()
    if (this.#leaderId !== null) this.#requests.send(this.#leaderId, this.#leader, this.#term)
    if (this.#leader !== null) {
      this.#leader.replicate()
      for (const state of this.#leader.answerReads()) this.#requests.readAnswered(state)
    }
    const { unheard } = this.#soleVoter
    unheard.update(this.#soleVoter.isThisNode)
    const append = this.#persistence.take(this.#log, this.#identities.current, this.#outgoing)
    this.#log.release(this.#config.memoryBytesMax)
    const ready: Ready = {
      role: this.#roles.role,
      leader: this.#leaderId,
      messages: unheard.withholdFrom(this.#outgoing.takeMessages()),
      append,
      restore,
      apply,
      reads: this.#leader?.replication.takeReadTasks() ?? [],
      offers: this.#leader?.replication.takeOffers() ?? [],
      install: this.#follower.takeInstall(),
      removeBefore: this.#removeBefore,
      readStates: this.#requests.takeReadStates(),
      unknownProposals: this.#unknownProposals.splice(0),
      trace: this.#outgoing.takeTrace(),
    }
    this.#removeBefore = null
    return ready
  }

  status(applied = this.#log.done): Status {
    const peers =
      this.#leader?.replication.status() ??
      this.#identities.peers.map((node) => this.#identities.statusOf(node))
    return { ...this.glance(applied), peers }
  }

  glance(applied = this.#log.done): Glance {
    return {
      id: this.#config.id,
      role: this.#roles.role,
      term: this.#term,
      leader: this.#leaderId,
      vote: this.#persistence.vote,
      standing: this.#identities.standing,
      store: this.#identities.current.store,
      last: this.#log.last,
      firstIndex: this.#log.firstIndex,
      commit: this.#log.commit,
      leaderCommit: this.#follower.leaderCommit,
      applied,
      pendingProposals: this.#requests.proposals.size,
      transferringTo: this.#leader?.transferringTo ?? null,
      founders: this.#identities.current.members,
      pins: this.#identities.current.pins,
      configIndex: this.#identities.current.configIndex,
      voters: this.#identities.voters,
      mayChangeVoters: this.#leader?.mayChangeVoters ?? false,
      diskLow: this.#persistence.diskLow,
      isOutpaced: this.#lags.isOutpaced,
      contestedBy: this.#soleVoter.contestedBy,
      awaitsFounding: this.#identities.awaitsFounding,
      clusterFull: this.#leader?.replication.clusterFull ?? this.#follower.clusterFull,
    }
  }

  /** A leader that this node ignores, while it has no other. */
  get forkedLeader(): NodeId | null {
    return this.#leaderId === null ? ([...this.#forked].at(-1) ?? null) : null
  }

  get #awaitsMember(): boolean {
    return this.#config.awaitsFounding === true && !this.#identities.mayVote
  }

  get #term(): Term {
    return this.#persistence.term
  }

  get #leader(): Leader | null {
    return this.#roles.leader
  }

  get #leaderId(): NodeId | null {
    return this.#roles.leaderId
  }

  #takeApply(): ApplyTask | null {
    if (this.#applying !== null || this.#follower.rebuilding) return null
    const entries = this.#log.takeApplicable(this.#config.applyBytesMax)
    if (entries.length === 0) return null
    for (const entry of entries) {
      this.#requests.proposals.committed(entry)
      if (entry.type === 'config')
        this.#introductions.adopt(decodePins(entry.data), entry.index, this.#leaderId)
    }
    this.#introductions.caughtUp()
    // One of these entries may let another node count for majorities, and so commit later entries.
    this.#leader?.maybeCommit()
    this.#applying = { seq: ++this.#applySeq, upTo: entries.at(-1)!.index }
    return { seq: this.#applySeq, entries }
  }

  #askForSnapshot(): void {
    if (this.#follower.wantsOffer && this.#leaderId !== null)
      this.#outgoing.send(this.#leaderId, { type: 'NeedSnapshot' })
  }

  #fromReplica(message: LocalMessage): void {
    switch (message.type) {
      case 'AppendDone':
        return this.#appendDone(message.seq)
      case 'ApplyDone':
        invariant(this.#applying?.seq === message.seq, 'applies complete one at a time')
        this.#log.markDone(this.#applying.upTo)
        this.#applying = null
        return
      case 'ReadDone':
        return this.#leader?.replication.readDone(message)
      case 'PeerMet':
        return this.#peerMet(message.peer, message.store)
      case 'PeerLost':
        this.#introductions.linked.delete(message.peer)
        return this.#roles.lost(message.peer)
      case 'Learners':
        this.#identities.learners = message.nodes
        return
      case 'CheckpointTaken':
        if (message.checkpoint.index > this.#log.base.index)
          this.#persistence.save(message.checkpoint, false)
        return
      case 'StateLost':
        invariant(this.#leader === null, 'a leader keeps its state')
        this.#follower.stateLost()
        // A node that has its state makes a better leader, so those get their chance first.
        if (this.#roles.role !== 'follower') this.#roles.becomeFollower(null)
        return
      case 'DiskSpace':
        this.#persistence.diskLow = message.low
        return
      case 'ClientsWait':
        this.#follower.clientsWait = message.clientsWait
        return
      case 'LogTrimmed':
        return this.#log.trimmedTo(message.first)
      case 'OfferReady':
        return this.#leader?.replication.offerReady(message)
      case 'SnapshotVerified':
        // A leader has all committed entries, and its followers need the log that it would give up.
        if (message.checkpoint === null || this.#leader !== null)
          return this.#follower.installFailed()
        return this.#snapshotVerified(message.checkpoint)
      default:
        message satisfies never
    }
  }

  #appendDone(seq: number): void {
    const task = this.#persistence.done(seq, this.#log)
    if (task.identity !== null) {
      this.#introductions.saved(task.identity)
      this.#soleVoter.unheard.saved(task.identity)
    }
    if (task.checkpoint !== null) {
      if (task.base) this.#restore = task.checkpoint
      // An offer pins nothing: a follower that ends behind the log gets a second snapshot.
      this.#removeBefore = task.checkpoint.index + 1
    }
    this.#roles.countOwnVote()
    this.#leader?.maybeCommit()
  }

  #peerMet(peer: NodeId, store: StoreId): void {
    this.#identities.meet(peer, store)
    this.#introductions.linked.add(peer)
    this.#forked.delete(peer)
    if (this.#identities.voters.includes(peer) && !this.#identities.counts(peer))
      this.#outgoing.note('peer is suspect', { peer, store })
    this.#introductions.sendRemembered(peer)
    this.#leader?.met(peer)
    this.#roles.met(peer)
    if (peer !== this.#leaderId) return
    this.#requests.sendAgain()
  }

  /** The sender need not be a peer: it may have been added in this node's absence (thesis §4.2). */
  #fromPeer(message: PeerMessage): void {
    const fault = faultOf(message, this.#config.id, this.#term)
    if (fault !== null) return this.#outgoing.note('refused', { from: message.from, fault })
    if (this.#introductions.ignoresMessages) return
    if (message.type === 'Introduce') return this.#introductions.sendRemembered(message.from)
    if (message.type === 'Invite') return this.#onInvite(message)
    if (message.type === 'Remembered') {
      if (this.#introductions.onRemembered(message)) this.#roles.becomeFollower(null)
      return
    }
    if (!this.#identities.isIntroducedTo(message.from))
      return this.#outgoing.send(message.from, { type: 'Introduce' })
    if (this.#forked.has(message.from)) return
    if (this.#awaitsMember && SENDER_IS_MEMBER.has(message.type)) this.#introductions.founded()
    if (message.type === 'PreVote') return this.#roles.onPreVote(message)
    if (message.type === 'PreVoteResp' && message.granted)
      return this.#roles.onPreVoteGranted(message)
    if (message.term > this.#term && !this.#roles.adoptTerm(message)) return
    if (message.term < this.#term) return this.#answerStale(message)
    if (TERM_IS_DURABLE.has(message.type))
      this.#identities.observe(message.from, { term: message.term, match: ORIGIN })
    this.#leader?.announceNewStore(message.from)
    if (message.type === 'ReadIndex' || message.type === 'Propose')
      this.#leader?.replication.clientsWaitAt(message.from)
    this.#dispatch(message)
  }

  #onInvite(message: PeerMessage & { type: 'Invite' }): void {
    const wasInvited = this.#identities.current.invited
    this.#introductions.onInvite(message, this.#leaderId, this.#follower.hasBegunSnapshot)
    if (!wasInvited && this.#identities.current.invited) this.#follower.joinedCluster()
  }

  #dispatch(message: PeerMessage): void {
    const { from } = message
    switch (message.type) {
      case 'Vote':
        return this.#roles.onVote(message)
      case 'VoteResp':
        return this.#roles.onVoteResp(message)
      case 'Append':
        return this.#onAppend(message)
      case 'Commit':
        this.#roles.followLeader(from)
        return this.#follower.commitUpTo(message.commit)
      case 'Heartbeat':
        return this.#onHeartbeat(message)
      case 'SnapshotOffer':
        if (this.#follower.contradicts(message)) return this.#ignoreForked(from)
        this.#roles.followLeader(from)
        return this.#follower.offered(message)
      case 'AppendOk':
        return this.#leader?.acknowledged(message)
      case 'AppendConflict':
        return this.#leader?.replication.conflicted(message)
      case 'HeartbeatResp':
        return this.#leader?.heartbeatAnswered(message)
      case 'NeedSnapshot':
        return this.#leader?.replication.snapshotWanted(from)
      case 'TimeoutNow':
        return this.#roles.onTimeoutNow(from)
      case 'ReadIndex':
        if (this.#leader !== null) return this.#leader.read(from, message.readId)
        return this.#refuseRead(message)
      case 'ReadIndexResp':
        return this.#onReadIndexResp(message)
      case 'Propose':
        return this.#onPropose(message)
      case 'ProposeRefused':
        return this.#requests.proposalRefused(message.id, message.reason, false)
      case 'PreVote':
      case 'PreVoteResp':
      case 'StaleTerm':
      case 'Introduce':
      case 'Invite':
      case 'Remembered':
        return
      default:
        message satisfies never
    }
  }

  #answerStale(message: PeerMessage): void {
    const { from } = message
    switch (message.type) {
      case 'Append':
      case 'Heartbeat':
      case 'Commit':
      case 'SnapshotOffer':
      case 'Vote':
        return this.#outgoing.send(from, { type: 'StaleTerm' })
      case 'Propose':
        return this.#outgoing.send(from, {
          type: 'ProposeRefused',
          id: message.id,
          reason: 'otherTerm',
        })
      case 'ReadIndex':
        return this.#refuseRead(message)
    }
  }

  #refuseRead({ from, readId }: PeerMessage & { type: 'ReadIndex' }): void {
    this.#outgoing.send(from, { type: 'ReadIndexResp', readId, index: null })
  }

  #onReadIndexResp({ from, readId, index }: PeerMessage & { type: 'ReadIndexResp' }): void {
    if (index === null || !this.#requests.reads.has(readId)) return
    // A read index covers all earlier commits. This shows a fork even if its terms are the same.
    if (index < this.#follower.commitAtStart) return this.#ignoreForked(from)
    this.#requests.readAnswered({ readId, index })
  }

  #onPropose(message: PeerMessage & { type: 'Propose' }): void {
    const { from, id, oldestPending, data } = message
    const reason =
      this.#leader === null ? 'noLeader' : this.#leader.propose(id, oldestPending, data)
    if (reason !== null) this.#outgoing.send(from, { type: 'ProposeRefused', id, reason })
  }

  #onAppend(message: PeerMessage & { type: 'Append' }): void {
    const { from } = message
    if (this.#follower.contradicts(message)) return this.#ignoreForked(from)
    this.#roles.followLeader(from)
    this.#follower.append(message)
    this.#introductions.appended(from)
  }

  #ignoreForked(leader: NodeId): void {
    this.#forked.add(leader)
    this.#outgoing.note('forked leader', { by: leader })
  }

  #onHeartbeat(message: PeerMessage & { type: 'Heartbeat' }): void {
    const { from, session, readSequence } = message
    this.#roles.followLeader(from)
    this.#follower.commitUpTo(message.commit)
    this.#follower.clusterFull = message.clusterFull
    const matches = message.matches.map(({ index }) => index)
    this.#follower.quorumMatch = reachedByMajority(matches, this.#identities.voters.length)
    // A late heartbeat may speak of a store that a config entry has replaced since.
    const isCurrent = message.commit >= this.#identities.current.configIndex
    for (const { node, index, term } of message.matches)
      if (isCurrent && node !== this.#config.id)
        this.#identities.observe(node, { term: message.term, match: { index, term } })
    const { diskLow } = this.#persistence
    const { clientsWait } = this.#follower
    const content = { session, readSequence, diskLow, clientsWait }
    this.#outgoing.send(from, { type: 'HeartbeatResp', ...content })
  }

  #snapshotVerified(checkpoint: Checkpoint): void {
    const taken = this.#follower.snapshotVerified(checkpoint)
    if (taken === null) return
    this.#roles.snapshotTaken()
    this.#unknownProposals.push(...this.#requests.proposals.skippedBySnapshot(checkpoint.term))
    if (taken.keepsLog) this.#restore = checkpoint
    const { offer } = taken
    this.#introductions.adopt(offer.pins, offer.configIndex, this.#leaderId)
    if (offer.from === this.#leaderId)
      this.#follower.acknowledge(offer.from, offer.session, checkpoint.index)
  }
}
