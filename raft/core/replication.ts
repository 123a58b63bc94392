// Sends the leader's entries, heartbeats and offers of snapshots to the followers. leader.ts
// decides which entries are committed.

import { invitation } from './introductions.ts'
import { invariant } from './invariant.ts'
import { entryBytes } from './log.ts'
import type { Parts } from './parts.ts'
import { Progress } from './progress.ts'
import { majority } from './quorum.ts'
import type {
  Entry,
  Index,
  LocalMessage,
  NodeId,
  PeerMessage,
  PeerStatus,
  ReadTask,
  Session,
  Term,
} from './types.ts'

/**
 * The leader gives each connection to a follower a number, the session. Each term has its own
 * numbers, so that two leaders never use the same one.
 */
const SESSIONS_PER_TERM = 2 ** 20

/** So the news of a commit waits for the next entry for at least one whole tick. */
const COMMIT_WAITS_TICKS = 2
/** If the quickest follower stops without a word, clients wait at most so long for another one. */
const ENTRIES_WAIT_TICKS = 2
/** A follower that has stored nothing for so many election timeouts is not catching up. */
const STALLED_TIMEOUTS = 4
/**
 * On a slow link, heartbeats wait behind the snapshot, and a new offer would discard the chunk on
 * its way.
 */
const OFFER_SILENT_TIMEOUTS_MAX = 10

export class Replication {
  readonly #parts: Parts
  readonly #hasState: boolean
  readonly #progress = new Map<NodeId, Progress>()
  #peers: readonly NodeId[] = []
  #newestSession: number
  #ticks = 0
  readonly #readTasks: ReadTask[] = []
  readonly #offers: { peer: NodeId; session: Session }[] = []

  constructor(parts: Parts, hasState: boolean) {
    this.#hasState = hasState
    this.#parts = parts
    this.#newestSession = parts.persistence.term * SESSIONS_PER_TERM
    this.followPeers()
  }

  followPeers(): void {
    const { peers } = this.#parts.identities
    if (peers === this.#peers) return
    this.#peers = peers
    for (const peer of this.#progress.keys()) if (!peers.includes(peer)) this.#progress.delete(peer)
    for (const peer of peers) if (!this.#progress.has(peer)) this.renew(peer)
  }

  takeReadTasks(): readonly ReadTask[] {
    return this.#readTasks.splice(0)
  }

  takeOffers(): readonly { peer: NodeId; session: Session }[] {
    return this.#offers.splice(0)
  }

  /** `successor`: the node that shall take over. It needs all entries for that. */
  replicate(successor: NodeId | null): void {
    this.followPeers()
    for (const [peer, progress] of this.#progress) {
      if (peer !== successor && this.#mayWait(progress)) continue
      if (this.#getsNoEntries(progress)) {
        // In the state `probe`, the leader does not know which entries the follower has. It asks
        // with an empty message.
        if (progress.state === 'probe' && progress.maySend) this.#sendEmptyAppend(peer, progress)
      } else {
        let more = true
        while (more && progress.maySend) more = this.#sendAppend(peer, progress)
      }
      this.#sendCommit(peer, progress)
    }
  }

  /**
   * A small entry costs a follower as much as twenty: a message, a sync and an answer. So only the
   * quickest majority gets each one at once (raft/README.md, "Who gets an entry at once").
   */
  #mayWait(progress: Progress): boolean {
    const { isNeeded, clientsWait, ticksSinceEntriesSent, state, next } = progress
    if (isNeeded || clientsWait || state !== 'replicate') return false
    if (ticksSinceEntriesSent >= ENTRIES_WAIT_TICKS) return false
    const { log, config } = this.#parts
    return log.isInMemory(next) && log.bytesFrom(next) < config.heldBackBytesMax
  }

  committed(index: Index): void {
    const { voters } = this.#parts.identities
    for (const [peer, progress] of this.#progress)
      progress.isNeeded = progress.match >= index && voters.includes(peer)
  }

  #sendAppend(peer: NodeId, progress: Progress): boolean {
    const { log, config } = this.#parts
    if (progress.next < log.firstIndex) {
      if (this.#isActive(progress)) this.#needsSnapshot(peer, progress)
      return false
    }
    const end = this.#lastIndexFor(peer)
    if (progress.next > end && progress.state !== 'probe') return false
    const prevTerm = log.term(progress.next - 1)
    invariant(prevTerm !== null, 'the entry before the next one is known')
    const entries = progress.next > end ? [] : log.slice(progress.next, end, config.messageBytesMax)
    if (entries === null) {
      this.#readFromDisk(peer, progress)
      return false
    }
    this.#sendEntries(peer, progress, prevTerm, entries)
    return entries.length > 0
  }

  /**
   * A learner gets only committed entries. A voter may still hold a promotion of it that was never
   * committed, and then needs its vote, which a learner with a newer log would refuse.
   */
  #lastIndexFor(peer: NodeId): Index {
    const { log, identities } = this.#parts
    return identities.voters.includes(peer) ? log.last.index : log.commit
  }

  #sendEntries(peer: NodeId, progress: Progress, prevTerm: Term, entries: readonly Entry[]): void {
    const { session } = progress
    const { commit } = this.#parts.log
    const prev = { index: progress.next - 1, term: prevTerm }
    const last = prev.index + entries.length
    this.#parts.outgoing.send(peer, { type: 'Append', session, prev, entries, commit })
    // The follower commits nothing behind the entries of this message.
    if (Math.min(commit, last) > progress.sentCommit) {
      progress.sentCommit = Math.min(commit, last)
      progress.ticksSinceCommitSent = 0
    }
    if (entries.length === 0 && progress.state !== 'probe') return
    let bytes = 0
    for (const entry of entries) bytes += entryBytes(entry)
    progress.sent(last, bytes)
  }

  #readFromDisk(peer: NodeId, progress: Progress): void {
    progress.readingFromDisk = true
    this.#readTasks.push({
      peer,
      session: progress.session,
      from: progress.next,
      to: Math.min(this.#parts.log.stable, this.#lastIndexFor(peer)),
      bytesMax: this.#parts.config.messageBytesMax,
    })
  }

  readDone({ peer, session, from, entries }: LocalMessage & { type: 'ReadDone' }): void {
    const progress = this.#progressOf(peer, session)
    if (progress === null) return
    progress.readingFromDisk = false
    if (progress.state === 'snapshot' || progress.next !== from) return
    if (entries === 'compacted') return this.#needsSnapshot(peer, progress)
    const prevTerm = this.#parts.log.term(from - 1)
    // The log may have changed while the entries were read.
    if (prevTerm === null || entries[0]?.index !== from) return
    if (!progress.maySend) return
    this.#sendEntries(peer, progress, prevTerm, entries)
  }

  #sendCommit(peer: NodeId, progress: Progress): void {
    if (progress.state !== 'replicate') return
    const commit = Math.min(this.#parts.log.commit, progress.match)
    if (commit <= progress.sentCommit) return
    // Where nobody waits for a result, the next entry can tell it. This saves messages.
    if (progress.ticksSinceCommitSent < COMMIT_WAITS_TICKS && !progress.clientsWait) return
    progress.ticksSinceCommitSent = 0
    progress.sentCommit = commit
    this.#parts.outgoing.send(peer, { type: 'Commit', session: progress.session, commit })
  }

  heartbeat(readSequence: number): void {
    const { config, log, identities, outgoing } = this.#parts
    // What each node has on its disk. If it ever has less, the others notice that it has lost data.
    const matches = identities.voters.flatMap((node) => {
      const index = node === config.id ? log.stable : this.matchOf(node)
      const term = log.term(index)
      return identities.counts(node) && index > 0 && term !== null ? [{ node, index, term }] : []
    })
    const { clusterFull } = this
    for (const [peer, progress] of this.#progress) {
      const { session, match } = progress
      // An empty node hears nothing else of this cluster, unless its PEERS are the founders.
      const isSilent = progress.diskLow === null || !this.#isActive(progress)
      if (isSilent && identities.mayInvite)
        outgoing.send(peer, {
          ...invitation(identities.current),
          leads: true,
          store: null,
          configIndex: 0,
        })
      const commit = Math.min(log.commit, match)
      const content = { session, commit, readSequence, matches, clusterFull }
      outgoing.send(peer, { type: 'Heartbeat', ...content })
    }
  }

  heartbeatAnswered(answer: PeerMessage & { type: 'HeartbeatResp' }): boolean {
    const { from: peer, session, diskLow, clientsWait } = answer
    const progress = this.#progressOf(peer, session)
    if (progress === null) return false
    progress.heard()
    progress.resume()
    progress.diskLow = diskLow
    progress.clientsWait = clientsWait
    // It cannot store the snapshot, and gets a newer offer when it has room.
    if (diskLow && progress.state === 'snapshot') progress.becomeProbe()
    if (this.#getsNoEntries(progress)) return true
    // Entries may be lost on the way. The answer to an empty message shows which ones are missing.
    const stalled = progress.state === 'replicate' && progress.match < this.#lastIndexFor(peer)
    if (stalled && progress.ticksSinceAdvance > this.#parts.config.electionTicks / 5)
      this.#sendEmptyAppend(peer, progress)
    return true
  }

  #sendEmptyAppend(peer: NodeId, progress: Progress): void {
    const prevTerm = this.#parts.log.term(progress.next - 1)
    if (prevTerm === null) this.#needsSnapshot(peer, progress)
    else this.#sendEntries(peer, progress, prevTerm, [])
  }

  acknowledged({ from: peer, session, match }: PeerMessage & { type: 'AppendOk' }): void {
    const progress = this.#progressOf(peer, session)
    if (progress === null) return
    progress.heard()
    const { log, identities, persistence } = this.#parts
    if (match > log.last.index) return
    if (!progress.acknowledged(match)) return
    const term = log.term(match)
    if (term !== null)
      identities.observe(peer, { term: persistence.term, match: { index: match, term } })
  }

  conflicted({ from: peer, session, prev, hint }: PeerMessage & { type: 'AppendConflict' }): void {
    const progress = this.#progressOf(peer, session)
    if (progress === null) return
    progress.heard()
    // The two logs differ. Skip entries whose term is later than `hint.term`, because the follower
    // does not have them (§5.3).
    const { log, outgoing } = this.#parts
    let agrees = Math.min(hint.index, log.last.index)
    while (agrees > log.base.index && (log.term(agrees) ?? 0) > hint.term) agrees--
    if (progress.refused(prev, agrees)) outgoing.note('conflict', { peer, agreesUpTo: agrees })
  }

  #progressOf(peer: NodeId, session: Session): Progress | null {
    const progress = this.#progress.get(peer)
    return progress?.session === session ? progress : null
  }

  renew(peer: NodeId): void {
    if (!this.#peers.includes(peer)) return
    const { log, config } = this.#parts
    const window = { messagesMax: config.inflightMessagesMax, bytesMax: config.inflightBytesMax }
    this.#progress.set(
      peer,
      new Progress(++this.#newestSession, log.last.index + 1, window, log.commit),
    )
  }

  #needsSnapshot(peer: NodeId, progress: Progress): void {
    const { commit, stable } = this.#parts.log
    // An empty offer would be refused, and hold back the entry that this leader must commit first.
    if (!this.#hasState || Math.min(commit, stable) === 0) return
    if (progress.diskLow) return
    progress.becomeSnapshot()
    this.#parts.outgoing.note('snapshot needed', { peer, next: progress.next })
    this.#offers.push({ peer, session: progress.session })
  }

  snapshotWanted(peer: NodeId): void {
    const progress = this.#progress.get(peer)
    if (progress === undefined) return
    progress.heard()
    if (progress.state !== 'snapshot') this.#needsSnapshot(peer, progress)
  }

  offerReady({ peer, session, checkpoint }: LocalMessage & { type: 'OfferReady' }): void {
    const progress = this.#progressOf(peer, session)
    if (progress === null || progress.state !== 'snapshot') return
    progress.offeredSnapshot = checkpoint
    this.#sendOffer(peer, progress)
  }

  #sendOffer(peer: NodeId, progress: Progress): void {
    const { session, offeredSnapshot: checkpoint } = progress
    if (checkpoint === null) return
    const { pinsAndOwn: pins, current } = this.#parts.identities
    const { configIndex } = current
    const content = { session, checkpoint, pins, configIndex }
    this.#parts.outgoing.send(peer, { type: 'SnapshotOffer', ...content })
  }

  tick(): void {
    const { electionTicks } = this.#parts.config
    this.#ticks++
    for (const [peer, progress] of this.#progress) {
      progress.tick()
      progress.lag.tick(progress.match, this.#parts.log.commit)
      if (progress.state !== 'snapshot') continue
      // A silent follower gets a newer offer when it is back. For others, an offer may be lost.
      if (progress.ticksSinceHeard >= OFFER_SILENT_TIMEOUTS_MAX * electionTicks)
        progress.becomeProbe()
      else if (this.#ticks % electionTicks === 0) this.#sendOffer(peer, progress)
    }
  }

  get isVoterCatchingUp(): boolean {
    const { config, identities, log } = this.#parts
    return identities.voters.some((voter) => {
      const progress = this.#progress.get(voter)
      if (progress === undefined || progress.match === log.last.index) return false
      const advances = progress.ticksSinceAdvance < STALLED_TIMEOUTS * config.electionTicks
      return advances && this.#isActive(progress)
    })
  }

  hearsMajority(): boolean {
    return this.#isMajority(true, () => true)
  }

  get majorityHasDiskSpace(): boolean {
    return this.#isMajority(!this.#parts.persistence.diskLow, ({ diskLow }) => !diskLow)
  }

  get othersHaveDiskSpace(): boolean {
    return this.#isMajority(false, ({ diskLow }) => diskLow === false)
  }

  get clusterFull(): boolean {
    let someAreLow = this.#parts.persistence.diskLow
    for (const { diskLow } of this.#progress.values()) someAreLow ||= diskLow === true
    return someAreLow && !this.majorityHasDiskSpace && this.hearsMajority()
  }

  /**
   * A follower with a nearly full disk gets no entries. But if too few other nodes have space,
   * it gets the newest entries, which are still in the memory of the leader.
   */
  #getsNoEntries(progress: Progress): boolean {
    if (!progress.diskLow) return false
    return !this.clusterFull || !this.#parts.log.isInMemory(progress.next)
  }

  #isMajority(self: boolean, holds: (progress: Progress) => boolean): boolean {
    const { identities, config } = this.#parts
    let count = self && identities.counts(config.id) ? 1 : 0
    for (const [peer, progress] of this.#progress)
      if (this.#isActive(progress) && identities.counts(peer) && holds(progress)) count++
    return count >= majority(identities.voters.length)
  }

  #isActive(progress: Progress): boolean {
    return progress.ticksSinceHeard < this.#parts.config.electionTicks
  }

  #stores(progress: Progress): boolean {
    const takesEntries = progress.state === 'replicate' && !this.#getsNoEntries(progress)
    const { lags, log } = this.#parts
    const holdsUpAll = lags.isQuorumStalled && progress.match <= log.commit
    return takesEntries && this.#isActive(progress) && !lags.isSlow(progress.lag) && !holdsUpAll
  }

  bestSuccessor(): NodeId | null {
    const able = [...this.#progress].filter(
      ([peer, progress]) =>
        this.#parts.identities.counts(peer) &&
        progress.state !== 'snapshot' &&
        this.#isActive(progress),
    )
    able.sort(([, a], [, b]) => Number(a.diskLow) - Number(b.diskLow) || b.match - a.match)
    return able[0]?.[0] ?? null
  }

  matchOf(peer: NodeId): Index {
    return this.#progress.get(peer)?.match ?? 0
  }

  disconnected(peer: NodeId): void {
    this.#progress.get(peer)?.disconnected()
    for (const progress of this.#progress.values()) progress.isNeeded = true
  }

  /** The follower has asked for something. Its next answer to a heartbeat would say so, too. */
  clientsWaitAt(peer: NodeId): void {
    const progress = this.#progress.get(peer)
    if (progress !== undefined) progress.clientsWait = true
  }

  status(): readonly PeerStatus[] {
    return [...this.#progress].map(([node, progress]) => ({
      node,
      state: progress.state,
      match: progress.match,
      counts: this.#parts.identities.counts(node),
      recentlyActive: this.#isActive(progress),
      stores: this.#stores(progress),
      seen: this.#parts.identities.seen(node),
    }))
  }
}
