// Decides whether this node is follower, candidate or leader, and when it votes.
//
//                   ┌────────────────── higher term, or another leader ───────────────────┐
//                   ▼                                                                     │
//   ──start──▶  follower ──timeout──▶ preCandidate ──majority──▶ candidate ──majority──▶ leader
//                                          (thesis §9.6)         (§5.2)
//
// A preCandidate asks the other nodes whether they would vote for it. Only if a majority says yes,
// it becomes a candidate and begins a new term. So a node that cannot win does not end the term of
// a working leader.

import { Candidacy } from './candidacy.ts'
import type { RaftConfig } from './config.ts'
import type { Follower } from './follower.ts'
import type { Identities } from './identity.ts'
import { Interim } from './interim.ts'
import { invitation } from './introductions.ts'
import { invariant } from './invariant.ts'
import { Leader } from './leader.ts'
import { compareLogs, type RaftLog } from './log.ts'
import type { Outgoing } from './outgoing.ts'
import type { Parts } from './parts.ts'
import type { Persistence } from './persistence.ts'
import { majority } from './quorum.ts'
import { Random } from './random.ts'
import type { OwnRequests } from './requests.ts'
import type { SoleVoter } from './sole-voter.ts'
import type { NodeId, PeerMessage, Role, Term } from './types.ts'

export class Roles {
  readonly #parts: Parts
  readonly #config: RaftConfig
  readonly #random: Random
  readonly #log: RaftLog
  readonly #outgoing: Outgoing
  readonly #persistence: Persistence
  readonly #identities: Identities
  readonly #follower: Follower
  readonly #requests: OwnRequests
  readonly #soleVoter: SoleVoter
  readonly #interim: Interim

  leaderId: NodeId | null = null
  leader: Leader | null = null
  #candidacy: Candidacy | null = null
  /**
   * The votes that this node has got in the present term. With a slow disk, they arrive after the
   * election timeout. This node is a pre-candidate by then, but still in the same term, so a late
   * majority may make it the leader.
   */
  #candidacyOfTerm: Candidacy | null = null
  #electionTimer = 0
  #electionTimeout = 0
  /**
   * Who has connected since the start, until this node knows a leader. When they are a majority,
   * the whole cluster has probably just started, and nobody needs to wait for a full election
   * timeout.
   */
  #metAtStart: Set<NodeId> | null = new Set()
  #ticksSinceHeartbeat = 0
  #outpacedTicks = 0
  /**
   * The rival for which this node gave up its own pre-vote, so that they do not split the votes. It
   * does so once in a term: a rival that asks again has not won.
   */
  #steppedBackFor: { rival: NodeId; term: Term } | null = null

  constructor(parts: Parts, follower: Follower, requests: OwnRequests, soleVoter: SoleVoter) {
    this.#soleVoter = soleVoter
    this.#interim = new Interim(parts)
    this.#parts = parts
    this.#config = parts.config
    this.#random = new Random(parts.config.seed)
    this.#log = parts.log
    this.#outgoing = parts.outgoing
    this.#persistence = parts.persistence
    this.#identities = parts.identities
    this.#follower = follower
    this.#requests = requests
    this.#resetElectionTimer()
  }

  get role(): Role {
    return this.leader !== null ? 'leader' : (this.#candidacy?.role ?? 'follower')
  }

  tick(): void {
    this.#electionTimer++
    this.#interim.tick()
    if (this.leader !== null) this.#leaderTick(this.leader)
    else if (this.#candidacy !== null) this.#candidacyTick(this.#candidacy)
    else if (this.#electionTimer >= this.#electionTimeout && this.#soleVoter.mayStand)
      this.#becomePreCandidate('timeout')
  }

  adoptTerm(message: PeerMessage): boolean {
    if (message.type === 'Vote') {
      // A candidate must not replace a working leader (Ongaro's thesis about Raft, §4.2.3).
      const leaderWantsElection = message.force
      if (this.#hearsLeader && !leaderWantsElection) return false
      if (!this.#identities.mayVote) return false
    }
    this.#persistence.enterTerm(message.term, null)
    this.#termBegins()
    this.becomeFollower(null)
    return true
  }

  #termBegins(): void {
    this.#candidacyOfTerm = null
    this.#outgoing.dropOfOldTerm()
    this.#follower.newTerm()
  }

  followLeader(from: NodeId): void {
    invariant(this.leader === null, 'election safety: one leader in a term')
    if (this.#candidacy !== null || this.leaderId !== from) this.becomeFollower(from)
    this.#electionTimer = 0
  }

  met(peer: NodeId): void {
    const { voters } = this.#identities
    if (!voters.includes(peer)) return
    const othersInMajority = majority(voters.length) - 1
    const justReachesMajority = this.#metAtStart?.add(peer).size === othersInMajority
    if (!justReachesMajority) return
    const soon = this.#electionTimer + this.#config.startTicks
    this.#electionTimeout = Math.min(this.#electionTimeout, soon)
  }

  lost(peer: NodeId): void {
    this.leader?.replication.disconnected(peer)
    if (peer !== this.leaderId) return
    this.leaderId = null
    this.#becomePreCandidate('link closed')
  }

  onTimeoutNow(from: NodeId): void {
    if (from === this.leaderId && this.#mayBeCandidate) this.#becomeCandidate(true)
  }

  /** A candidacy counts among the voters with which it began, and a snapshot may bring others. */
  snapshotTaken(): void {
    this.#candidacyOfTerm = null
    if (this.#candidacy !== null) this.becomeFollower(null)
  }

  countOwnVote(): void {
    if (this.#candidacyOfTerm !== null && this.#persistence.isDurable)
      this.#countVote(this.#candidacyOfTerm, this.#config.id, true)
  }

  get #hearsLeader(): boolean {
    if (this.leader !== null) return true
    return this.leaderId !== null && this.#electionTimer < this.#config.electionTicks
  }

  get #mayLead(): boolean {
    const isOfUse = !this.#follower.rebuilding || this.#interim.isDue
    return this.#identities.counts(this.#config.id) && isOfUse
  }

  get #mayBeCandidate(): boolean {
    return this.#mayLead && this.#diskResponds
  }

  get #diskResponds(): boolean {
    const { isDurable, unfinishedTicks } = this.#persistence
    return isDurable && unfinishedTicks < this.#config.diskStallTicks
  }

  becomeFollower(leader: NodeId | null): void {
    if (this.role !== 'follower') this.#outgoing.note('follower', { leader })
    this.leader = null
    this.#candidacy = null
    this.leaderId = leader
    this.#resetElectionTimer()
    if (leader === null) return
    this.#interim.leaderKnown()
    this.#metAtStart = null
    this.#candidacyOfTerm = null
    // This node may have forgotten a vote of this term. A vote for the leader binds it until the
    // next term, so that it cannot elect a second leader when it may vote again.
    if (!this.#identities.mayVote && this.#persistence.vote === null)
      this.#persistence.voteFor(leader)
    this.#requests.reads.askAgain()
  }

  #becomePreCandidate(why: string): void {
    // It must still forget the old leader, or it would refuse its vote to everybody else.
    if (!this.#mayBeCandidate) return this.becomeFollower(null)
    this.#resetElectionTimer()
    this.leaderId = null
    this.#candidacy = new Candidacy('preCandidate', this.#identities.voters)
    this.#candidacy.count(this.#config.id, true)
    this.#outgoing.note('preCandidate', { why })
    if (this.#candidacy.won) this.#becomeCandidate(false)
    else this.#askFor(this.#candidacy)
  }

  onPreVote(message: PeerMessage & { type: 'PreVote' }): void {
    if (this.#follower.rebuilding && this.leaderId === null)
      this.#interim.candidateSeen(message.from, message.last)
    const granted = this.#grantsPreVote(message)
    // A refusal contains the term of this node, because the other node may not know this term yet.
    const term = granted ? message.term : this.#persistence.term
    this.#outgoing.send(message.from, { type: 'PreVoteResp', granted }, term)
    if (!granted || this.#candidacy?.role !== 'preCandidate') return
    const { from: rival, term: asked } = message
    const rivalHadItsChance =
      this.#steppedBackFor?.rival === rival && this.#steppedBackFor.term === asked
    if (rivalHadItsChance) return
    this.#steppedBackFor = { rival, term: asked }
    this.becomeFollower(null)
  }

  #grantsPreVote(message: PeerMessage & { type: 'PreVote' }): boolean {
    // A node whose disk hangs could not save its vote. If it promised one all the same, the other
    // node would begin one election after the other.
    if (!this.#identities.mayVote || !this.#diskResponds || this.#hearsLeader) return false
    if (message.term <= this.#persistence.term) return false
    const order = compareLogs(message.last, this.#log.last)
    if (order < 0) return false
    // Of two pre-candidates, only one should go on, or they split the votes. A rival whose vote
    // does not count here cannot help this node to win, so the rival goes on.
    const thisNodeMayWin =
      this.#candidacy?.role === 'preCandidate' && this.#identities.counts(message.from)
    const rivalHasBetterLog = order > 0
    const rivalHasLowerId = message.from < this.#config.id
    return !thisNodeMayWin || rivalHasBetterLog || rivalHasLowerId
  }

  onPreVoteGranted(message: PeerMessage & { type: 'PreVoteResp' }): void {
    const candidacy = this.#candidacy
    if (candidacy?.role !== 'preCandidate' || message.term !== this.#persistence.term + 1) return
    this.#identities.voted(message.from)
    if (!this.#identities.counts(message.from)) return
    candidacy.count(message.from, true)
    if (candidacy.won) this.#becomeCandidate(false)
  }

  #becomeCandidate(force: boolean): void {
    invariant(this.#mayLead && this.leader === null, 'only members that follow stand for election')
    this.leaderId = null
    this.#persistence.enterTerm(this.#persistence.term + 1, this.#config.id)
    this.#termBegins()
    this.#resetElectionTimer()
    this.#outgoing.note('candidate', { force })
    this.#candidacy = new Candidacy('candidate', this.#identities.voters, force)
    this.#candidacyOfTerm = this.#candidacy
    // The request also tells the vote of this node for itself, which must be durable first.
    for (const peer of this.#identities.voters)
      if (peer !== this.#config.id)
        this.#outgoing.sendWhenDurable(peer, { type: 'Vote', last: this.#log.last, force })
  }

  #candidacyTick(candidacy: Candidacy): void {
    if (this.#electionTimer >= this.#electionTimeout)
      return this.#becomePreCandidate('election without a winner')
    if (candidacy.role === 'preCandidate') return this.#askFor(candidacy)
    const durable = candidacy.has(this.#config.id)
    if (durable && this.#electionTimer % this.#config.heartbeatTicks === 0) this.#askFor(candidacy)
  }

  #askFor(candidacy: Candidacy): void {
    const { role, force } = candidacy
    const type = role === 'preCandidate' ? 'PreVote' : 'Vote'
    const term = role === 'preCandidate' ? this.#persistence.term + 1 : this.#persistence.term
    for (const peer of candidacy.nodesWithoutAnswer()) {
      this.#invite(peer)
      this.#outgoing.send(peer, { type, last: this.#log.last, force }, term)
    }
  }

  /** A new voter may lack the entry that adds it, and without a leader it cannot get that entry. */
  #invite(voter: NodeId): void {
    const identities = this.#identities
    if (!identities.mayInvite) return
    const { change } = identities.configuration
    // The voter relies on this entry, so it must survive a crash here (I8).
    if (change !== null && change.index > this.#log.stable) return
    const configIndex = change?.index ?? identities.current.configIndex
    // Before the first config entry, only the pins of all founders may admit a store (rule 4).
    const store = configIndex === 0 ? null : identities.trusted(voter)
    this.#outgoing.send(voter, {
      ...invitation(identities.current),
      leads: false,
      store,
      configIndex,
    })
  }

  onVote(message: PeerMessage & { type: 'Vote' }): void {
    if (!this.#identities.mayVote) return
    const { vote } = this.#persistence
    // If this node knows a leader, the term has had its election. Another vote could only help to
    // elect a second leader.
    const free = vote === message.from || (vote === null && this.leaderId === null)
    const granted = free && compareLogs(message.last, this.#log.last) >= 0
    if (granted) {
      this.#persistence.voteFor(message.from)
      this.#resetElectionTimer()
    }
    this.#outgoing.note('vote', { for: message.from, granted })
    this.#outgoing.sendWhenDurable(message.from, { type: 'VoteResp', granted })
  }

  onVoteResp({ from, granted }: PeerMessage & { type: 'VoteResp' }): void {
    if (granted) this.#identities.voted(from)
    if (this.#candidacyOfTerm !== null && this.#identities.counts(from))
      this.#countVote(this.#candidacyOfTerm, from, granted)
  }

  #countVote(candidacy: Candidacy, from: NodeId, granted: boolean): void {
    candidacy.count(from, granted)
    if (candidacy.won && this.#mayLead) this.#becomeLeader(candidacy)
    else if (candidacy.lost && candidacy === this.#candidacy) this.becomeFollower(null)
  }

  #becomeLeader(candidacy: Candidacy): void {
    const { id } = this.#config
    invariant(candidacy.has(id), 'a leader has its own term durable')
    this.#candidacy = null
    this.#candidacyOfTerm = null
    this.#metAtStart = null
    this.leaderId = id
    this.#ticksSinceHeartbeat = 0
    this.#outpacedTicks = 0
    this.#outgoing.note('leader', { last: this.#log.last.index })
    this.leader = new Leader(this.#parts, this.#follower.rebuilding)
    this.#interim.leaderKnown()
    this.#requests.reads.askAgain()
  }

  #leaderTick(leader: Leader): void {
    leader.tick()
    if (!leader.replication.hearsMajority()) {
      this.#outgoing.note('hears no majority')
      return this.becomeFollower(null)
    }
    if (leader.isInterim && !leader.replication.isVoterCatchingUp) {
      // It does not know which voters have their state, so an election finds the successor.
      this.#outgoing.note('interim ends')
      return this.becomeFollower(null)
    }
    if (++this.#ticksSinceHeartbeat >= this.#config.heartbeatTicks) {
      this.#ticksSinceHeartbeat = 0
      leader.heartbeat()
    }
    this.#stopLeadingIfDiskHangs(leader)
    if (this.#persistence.diskLow && leader.replication.othersHaveDiskSpace) this.#handOver(leader)
  }

  /**
   * A leader that its followers outpace hands over. If nobody takes over in time, it falls silent,
   * so that the others elect a leader (raft/README.md, rule 7).
   */
  #stopLeadingIfDiskHangs(leader: Leader): void {
    this.#outpacedTicks = this.#parts.lags.isOutpaced ? this.#outpacedTicks + 1 : 0
    if (this.#outpacedTicks === 0) return
    if (this.#outpacedTicks > this.#config.electionTicks) {
      this.#outgoing.note('disk stalled, silent')
      return this.becomeFollower(null)
    }
    this.#handOver(leader)
  }

  #handOver(leader: Leader): void {
    if (leader.transferringTo === null) leader.transfer()
  }

  #resetElectionTimer(): void {
    const { electionTicks } = this.#config
    this.#electionTimer = 0
    this.#electionTimeout = electionTicks + this.#random.below(electionTicks)
  }
}
