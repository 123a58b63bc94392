// What a node does while it is the leader: it appends entries, decides which entries are committed,
// and answers linearizable reads. replication.ts sends the entries to the followers.

import type { Parts } from './parts.ts'
import { AppendedProposals } from './proposals.ts'
import { reachedByMajority } from './quorum.ts'
import { LeaderReads } from './reads.ts'
import { Replication } from './replication.ts'
import type {
  Bytes,
  Entry,
  Index,
  NodeId,
  PeerMessage,
  ProposalId,
  ReadState,
  Refusal,
  StoreId,
} from './types.ts'
import { encodePins } from './voters.ts'

export class Leader {
  readonly replication: Replication
  /** It has no state machine, and only replicates the log that it has (interim.ts). */
  readonly isInterim: boolean
  readonly #parts: Parts
  readonly #appended = new AppendedProposals()
  readonly #reads = new LeaderReads()
  readonly #firstIndexOfTerm: Index
  readonly #announcedStores = new Map<NodeId, StoreId>()
  #transfer: { to: NodeId; ticks: number; electionRequested: boolean } | null = null

  constructor(parts: Parts, isInterim: boolean) {
    this.isInterim = isInterim
    this.#parts = parts
    this.replication = new Replication(parts, !isInterim)
    this.#firstIndexOfTerm = parts.log.last.index + 1
    // When this empty entry is committed, all entries before it are committed, too (§5.4.2).
    this.#append({ type: 'noop', proposal: null, data: new Uint8Array(0) })
  }

  get transferringTo(): NodeId | null {
    return this.#transfer?.to ?? null
  }

  get #commitsOwnTerm(): boolean {
    return this.#parts.log.commit >= this.#firstIndexOfTerm
  }

  propose(id: ProposalId, oldestPending: number, data: Bytes): Refusal | null {
    if (!this.#appended.isNew(id, oldestPending)) return null
    if (this.isInterim) return 'noLeader'
    if (this.#transfer !== null) return 'transferring'
    const { log, config } = this.#parts
    // If all earlier entries are committed, the next entry may be larger than the limit.
    const bytes = log.uncommittedBytes === 0 ? 0 : log.uncommittedBytes + data.length
    if (Math.max(bytes, log.waitingBytes) > config.uncommittedBytesMax) return 'uncommittedLimit'
    this.#appended.add(id)
    this.#append({ type: 'normal', proposal: id, data })
    return null
  }

  #append(content: Pick<Entry, 'type' | 'proposal' | 'data'>): void {
    const { log, persistence } = this.#parts
    log.append({ ...content, index: log.last.index + 1, term: persistence.term })
  }

  maybeCommit(): void {
    const { config, log, identities, persistence } = this.#parts
    const { voters } = identities
    const matches = voters
      .filter((node) => identities.counts(node))
      .map((node) => (node === config.id ? log.stable : this.replication.matchOf(node)))
    const index = reachedByMajority(matches, voters.length)
    // Do not commit an entry of an earlier term yet: a new leader could still replace it (§5.4.2).
    if (index <= log.commit || log.term(index) !== persistence.term) return
    const first = !this.#commitsOwnTerm
    log.commitTo(index)
    this.replication.committed(index)
    if (first) this.#reads.releaseDeferred(log.commit)
    this.#parts.outgoing.note('commit', { index })
  }

  replicate(): void {
    this.replication.replicate(this.transferringTo)
    if (this.#reads.roundDue) this.heartbeat()
  }

  /** What the peer has answered on its earlier link may have come from another store. */
  met(peer: NodeId): void {
    this.replication.renew(peer)
    this.#reads.forget(peer)
  }

  acknowledged(message: PeerMessage & { type: 'AppendOk' }): void {
    this.replication.acknowledged(message)
    this.maybeCommit()
    this.#advanceTransfer()
  }

  heartbeat(): void {
    this.#reads.roundDue = false
    this.replication.heartbeat(this.#reads.round)
  }

  heartbeatAnswered(answer: PeerMessage & { type: 'HeartbeatResp' }): void {
    if (this.replication.heartbeatAnswered(answer))
      this.#reads.acknowledged(answer.from, answer.readSequence)
  }

  read(from: NodeId, readId: number): void {
    // Reads wait for a new leader's first commit. Until then, `commit` may be old (thesis §6.4).
    this.#reads.add(from, readId, this.#commitsOwnTerm ? this.#parts.log.commit : null)
  }

  answerReads(): readonly ReadState[] {
    const own: ReadState[] = []
    const { identities, outgoing, config } = this.#parts
    const counts = (node: NodeId) => identities.counts(node)
    const confirmed = this.#reads.takeConfirmed(counts, config.id, identities.voters.length)
    for (const { from, readId, index } of confirmed) {
      if (from === config.id) own.push({ readId, index })
      else outgoing.send(from, { type: 'ReadIndexResp', readId, index })
    }
    return own
  }

  /**
   * A node that has lost its data may not vote. After the entry below is committed, the node may
   * vote again (raft/README.md, rule 4).
   */
  announceNewStore(peer: NodeId): void {
    const { identities, outgoing } = this.#parts
    const store = identities.unpinned(peer)
    if (store === null || this.#announcedStores.get(peer) === store) return
    this.#announcedStores.set(peer, store)
    outgoing.note('vouch', { peer, store })
    const pins = identities.pinsAtEnd().set(peer, { node: peer, store })
    this.#append({ type: 'config', proposal: null, data: encodePins(pins.values()) })
  }

  /**
   * Two leaders may each begin a change from the same config, and the majorities of the two results
   * need not overlap. A committed entry of this term rules out the change of every earlier leader.
   */
  get mayChangeVoters(): boolean {
    const { log, identities } = this.#parts
    const hasAppliedOwnTerm = log.done >= this.#firstIndexOfTerm
    return hasAppliedOwnTerm && identities.configuration.open === null && this.#transfer === null
  }

  /** One name at a time, so that each majority of the old voters overlaps each of the new ones. */
  changeVoters(change: 'add' | 'remove', node: NodeId): boolean {
    const { config, identities, outgoing } = this.#parts
    if (!this.mayChangeVoters || node === config.id) return false
    const pins = identities.pinsAtEnd()
    if (change === 'add') {
      const store = identities.shown(node)
      if (store === null || pins.has(node) || !identities.peers.includes(node)) return false
      pins.set(node, { node, store })
    } else if (!pins.delete(node)) return false
    this.#announcedStores.delete(node)
    outgoing.note('voters change', { change, peer: node })
    this.#append({ type: 'config', proposal: null, data: encodePins(pins.values()) })
    this.replication.followPeers()
    return true
  }

  tick(): void {
    this.replication.tick()
    const { config, outgoing } = this.#parts
    if (this.#transfer === null || ++this.#transfer.ticks < config.electionTicks) return
    outgoing.note('transfer given up', { to: this.#transfer.to })
    this.#transfer = null
  }

  transfer(to = this.replication.bestSuccessor()): boolean {
    const { identities } = this.#parts
    if (to === null || !identities.peers.includes(to) || !identities.counts(to)) return false
    if (this.#transfer?.to === to) return true
    this.#parts.outgoing.note('transfer', { to })
    this.#transfer = { to, ticks: 0, electionRequested: false }
    this.#advanceTransfer()
    return true
  }

  #advanceTransfer(): void {
    const transfer = this.#transfer
    if (transfer === null || transfer.electionRequested) return
    if (this.replication.matchOf(transfer.to) < this.#parts.log.last.index) return
    transfer.electionRequested = true
    this.#parts.outgoing.send(transfer.to, { type: 'TimeoutNow' })
  }
}
