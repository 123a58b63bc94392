// Handles the messages of the leader. The last entries in the log of this follower may come from an
// old leader. The follower commits only entries that the present leader has, too.

import type { Identities } from './identity.ts'
import type { RaftLog } from './log.ts'
import type { Outgoing } from './outgoing.ts'
import type { Parts } from './parts.ts'
import type { Persistence } from './persistence.ts'
import type { Checkpoint, EntryId, Index, NodeId, PeerMessage, Ready, Session } from './types.ts'

type Offer = PeerMessage & { readonly type: 'SnapshotOffer' }

export class Follower {
  readonly #log: RaftLog
  readonly #outgoing: Outgoing
  readonly #persistence: Persistence
  clusterFull = false
  clientsWait = true
  leaderCommit: Index = 0
  /** What a quorum has stored, by the last heartbeat. A heartbeat's `commit` ends at this log. */
  quorumMatch: Index = 0
  /**
   * Up to here, this log is known to equal that of the present leader. Nothing behind it may be
   * committed, because it may come from an old leader.
   */
  #matchesLeaderTo: Index
  #offer: Offer | null = null
  /** The new leader may not know that this node needs a snapshot, so the node asks again. */
  #offerIsFromOldLeader = false
  #install: Ready['install'] = null
  /**
   * The state machine has lost its data, and applies nothing until it has a snapshot. The leader
   * cannot notice this, because the log is complete.
   */
  #rebuilding: boolean
  restoring = false
  /** Since the start. The state machine may hold that snapshot, even if it was never used. */
  hasBegunSnapshot = false

  readonly #waitingBytesMax: number
  readonly #identities: Identities
  readonly commitAtStart: Index

  constructor({ log, identities, outgoing, persistence, config }: Parts, rebuilding: boolean) {
    this.#identities = identities
    this.commitAtStart = log.commit
    this.#log = log
    this.#outgoing = outgoing
    this.#persistence = persistence
    this.#waitingBytesMax = config.uncommittedBytesMax
    this.#matchesLeaderTo = log.commit
    this.#rebuilding = rebuilding
  }

  stateLost(): void {
    this.#rebuilding = true
    this.#offer = null
    this.#install = null
  }

  /** The log is empty, but the leader of another cluster may have told its indexes. */
  joinedCluster(): void {
    this.leaderCommit = 0
    this.quorumMatch = 0
  }

  get rebuilding(): boolean {
    return this.#rebuilding
  }

  get wantsOffer(): boolean {
    return this.#rebuilding && (this.#offer === null || this.#offerIsFromOldLeader)
  }

  newTerm(): void {
    this.#matchesLeaderTo = this.#log.commit
    this.#offerIsFromOldLeader = true
    this.quorumMatch = 0
  }

  /** No leader has another entry at a committed index, unless its disk is an old copy. */
  contradicts(message: (PeerMessage & { type: 'Append' }) | Offer): boolean {
    if (message.type === 'SnapshotOffer') return this.#isOfOtherHistory(message.checkpoint)
    const { prev, entries } = message
    const shared = Math.min(prev.index + entries.length, this.#log.commit)
    return this.#isOfOtherHistory(entries[shared - prev.index - 1] ?? prev)
  }

  /** Terms never fall along a log, which also bounds those of compacted and of later entries. */
  #isOfOtherHistory({ index, term }: EntryId): boolean {
    const { commit, base } = this.#log
    if (index > commit) return term < this.#log.term(commit)!
    return index < base.index ? term > base.term : term !== this.#log.term(index)
  }

  append(message: PeerMessage & { type: 'Append' }): void {
    const { from, session, prev, entries } = message
    this.leaderCommit = Math.max(this.leaderCommit, message.commit)
    const memoryIsFull = this.#log.waitingBytes > this.#waitingBytesMax
    // Only a snapshot frees this memory, and such a leader has none of use until it commits.
    const leaderMustCommit = this.#rebuilding && message.commit < this.#log.applied
    // If the memory is full, ignore new entries. The leader sends them again later.
    if (memoryIsFull && !leaderMustCommit && entries.length > 0) return
    if (prev.index < this.#log.commit) return this.acknowledge(from, session, this.#log.commit)
    if (!this.#log.matches(prev)) {
      const hint = this.#lastPossibleMatch(prev)
      this.#outgoing.note('append refused', { prev: prev.index, hint: hint.index })
      return this.#outgoing.sendWhenDurable(from, { type: 'AppendConflict', session, prev, hint })
    }
    if (this.#awaitsFirstSnapshot) return
    const cutBehind = this.#log.merge(entries)
    if (cutBehind !== null) {
      this.#outgoing.note('suffix overwritten', { behind: cutBehind })
      this.#persistence.cutOff(cutBehind)
    }
    const match = prev.index + entries.length
    this.#matchesLeaderTo = Math.max(this.#matchesLeaderTo, match)
    this.commitUpTo(message.commit)
    this.acknowledge(from, session, match)
  }

  /**
   * An empty node cannot tell two clusters with the same names apart. If it took entries during a
   * transfer, the snapshot of one could replace what it has acknowledged to the other.
   */
  get #awaitsFirstSnapshot(): boolean {
    return this.#offer !== null && this.#log.last.index === 0 && !this.#identities.mayVote
  }

  commitUpTo(commit: Index): void {
    if (this.#log.commitTo(Math.min(commit, this.#matchesLeaderTo)))
      this.#outgoing.note('commit', { index: this.#log.commit })
  }

  acknowledge(to: NodeId, session: Session, match: Index): void {
    this.#outgoing.sendWhenDurable(to, { type: 'AppendOk', session, match })
  }

  #lastPossibleMatch(prev: EntryId): EntryId {
    let index = Math.min(prev.index, this.#log.last.index)
    while (index > this.#log.commit && (this.#log.term(index) ?? 0) > prev.term) index--
    return { index, term: this.#log.term(index) ?? 0 }
  }

  offered(message: Offer): void {
    this.leaderCommit = Math.max(this.leaderCommit, message.checkpoint.index)
    // One snapshot must be in force before the next one may come. The leader repeats its offer.
    if (this.restoring) return
    if (this.#persistence.diskLow) return
    const { from, session, checkpoint } = message
    if (!this.#isOfUse(checkpoint)) return this.acknowledge(from, session, this.#log.commit)
    // Only applied events can show that a snapshot is of another history, so the replay goes first.
    if (!this.#rebuilding && this.#log.applied < this.commitAtStart) return
    const known = this.#offerIsFromOldLeader ? null : this.#offer
    this.#offer = message
    this.#offerIsFromOldLeader = false
    const same = known?.from === from && known.session === session
    if (same && known.checkpoint.index === checkpoint.index) return
    this.#outgoing.note('snapshot offered', { from, index: checkpoint.index })
    this.#install = { from, session, checkpoint }
    this.hasBegunSnapshot = true
  }

  takeInstall(): Ready['install'] {
    const install = this.#install
    this.#install = null
    return install
  }

  #isOfUse({ index }: Checkpoint): boolean {
    const replacesLostState = index >= this.#log.applied
    return this.#rebuilding ? replacesLostState : index > this.#log.commit
  }

  snapshotVerified(checkpoint: Checkpoint): { offer: Offer; keepsLog: boolean } | null {
    const offer = this.#offer
    // The leader has offered another snapshot since, and `offer` is that one.
    if (offer?.checkpoint.index !== checkpoint.index || this.#install !== null) return null
    this.#offer = null
    if (!this.#isOfUse(checkpoint)) return null
    const isOnDisk = checkpoint.index <= this.#log.stable && this.#log.matches(checkpoint)
    const keepsLog = this.#rebuilding && isOnDisk
    // The state machine must never be ahead of the log on this disk. The next offer will do.
    const mustWaitForDisk = !keepsLog && checkpoint.index <= this.#log.commit
    if (mustWaitForDisk) return null
    this.#outgoing.note('snapshot in force', { index: checkpoint.index })
    this.#rebuilding = false
    this.restoring = true
    if (keepsLog) this.#log.skipTo(checkpoint.index)
    else {
      this.#log.restore(checkpoint)
      this.#persistence.cutOff(0)
    }
    this.#persistence.save(checkpoint, !keepsLog)
    this.#matchesLeaderTo = Math.max(this.#matchesLeaderTo, checkpoint.index)
    return { offer, keepsLog }
  }

  restored(): void {
    this.restoring = false
  }

  installFailed(): void {
    this.#offer = null
  }
}
