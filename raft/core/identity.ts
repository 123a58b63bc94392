// Decides which nodes may vote. A node that has lost data must not vote, because it could vote
// twice in one term (raft/README.md, rule 4).

import type { RaftConfig, RaftStart } from './config.ts'
import { checkChange, type IdentityState, stateAtStart } from './identity-states.ts'
import type { RaftLog } from './log.ts'
import { majority } from './quorum.ts'
import {
  type EntryId,
  type Glance,
  type Identity,
  type Index,
  type NodeId,
  ORIGIN,
  type PeerStatus,
  type Pin,
  type Seen,
  type StoreId,
  type Term,
} from './types.ts'
import {
  appliedVoters,
  type Configuration,
  hasOwnConfig,
  namesOf,
  originOf,
  sameNames,
  storeIn,
  Voters,
} from './voters.ts'

/** What a peer remembers of this node. `commit`: how much that peer has applied. */
interface Remembered {
  readonly pinned: StoreId | null
  readonly seen: Seen | null
  readonly commit: Index
}

export class Identities {
  #identity: Identity
  #state: IdentityState
  readonly #self: NodeId
  readonly #spareStore: StoreId
  readonly #log: RaftLog
  readonly #shownStores = new Map<NodeId, StoreId>()
  readonly #appliedAtAnswer = new Map<NodeId, Index>()
  /** Stores that have voted, each with the config entry that names it and was not applied then. */
  readonly #storesOfVoters = new Map<NodeId, { store: StoreId; config: EntryId }>()
  readonly #seen = new Map<NodeId, Seen>()
  readonly #voters: Voters
  /** Who pins another store for this node, and how much it has applied. No such entry clears it. */
  readonly #outdatedUpTo = new Map<NodeId, Index>()
  /** Never saved: what a founding leaves on the disk is a membership, which ends with that disk. */
  #mayFound: boolean

  constructor({ id, spareStore, awaitsFounding }: RaftConfig, start: RaftStart, log: RaftLog) {
    this.#self = id
    this.#identity = start.identity
    this.#state = stateAtStart(start.identity)
    this.#spareStore = spareStore
    this.#log = log
    this.#voters = new Voters(id, log)
    this.#mayFound = awaitsFounding !== true || this.#hasBegunWithBackup
    // This node voted for `candidate` in `term`, so the candidate had saved this term on its disk.
    // If the candidate has a lower term now, it has lost data.
    const { term, vote: candidate } = start.hardState
    if (candidate !== null && candidate !== id) this.#seen.set(candidate, { term, match: ORIGIN })
    if (start.lostEnd) this.becomeSuspect()
  }

  get current(): Identity {
    return this.#identity
  }

  get mayVote(): boolean {
    return this.#identity.member
  }

  get configuration(): Configuration {
    return this.#voters.at(this.#identity)
  }

  get voters(): readonly NodeId[] {
    return this.configuration.voters
  }

  get peers(): readonly NodeId[] {
    return this.configuration.peers
  }

  set learners(nodes: readonly NodeId[]) {
    this.#voters.learners = nodes
  }

  /** Releases that cannot change members cannot read `Invite` either. */
  get mayInvite(): boolean {
    const hasChanged = this.#identity.voters !== undefined || this.configuration.change !== null
    return hasChanged || this.#voters.learners !== null
  }

  get standing(): Glance['standing'] {
    if (this.#identity.member) return 'member'
    return this.#state === 'suspect' && this.voters.includes(this.#self) ? 'suspect' : 'forming'
  }

  counts(node: NodeId): boolean {
    if (!this.voters.includes(node)) return false
    if (node === this.#self) return this.#identity.member && this.#hasOwnConfig
    const shown = this.#shownStores.get(node)
    if (shown === undefined) return false
    return shown === this.trusted(node) || shown === this.#storeThatVoted(node)
  }

  /** A vote only stands in for applying its entry. A later entry may retire the store for good. */
  #storeThatVoted(node: NodeId): StoreId | null {
    const voted = this.#storesOfVoters.get(node)
    if (voted === undefined || voted.config.index <= this.#identity.configIndex) return null
    return this.#log.matches(voted.config) ? voted.store : null
  }

  get #hasOwnConfig(): boolean {
    return hasOwnConfig(this.#identity, this.configuration.open, this.#self)
  }

  /** A former suspect votes only after the entry that names its store is committed. */
  voted(peer: NodeId): void {
    const store = this.#shownStores.get(peer)
    if (store !== storeIn(this.configuration.open ?? [], peer)) return
    const { index, term } = this.#log.configs.at(-1)!
    this.#storesOfVoters.set(peer, { store, config: { index, term } })
  }

  pinned(node: NodeId): StoreId | null {
    return storeIn(this.#identity.pins, node)
  }

  /** A new voter counts before its entry is committed, because that commit may need it. */
  trusted(voter: NodeId): StoreId | null {
    const { change } = this.configuration
    return change === null ? this.pinned(voter) : storeIn(change.pins, voter)
  }

  shown(peer: NodeId): StoreId | null {
    return this.#shownStores.get(peer) ?? null
  }

  /** The new store of a voter that has lost its data. */
  unpinned(peer: NodeId): StoreId | null {
    const shown = this.shown(peer)
    return shown === this.trusted(peer) || !this.voters.includes(peer) ? null : shown
  }

  isIntroducedTo(peer: NodeId): boolean {
    return this.#appliedAtAnswer.has(peer)
  }

  meet(peer: NodeId, store: StoreId): void {
    this.#shownStores.set(peer, store)
    const pinned = this.pinned(peer)
    // Nobody relies on the promises of a learner, so any store of it will do.
    const isLearner = !appliedVoters(this.#identity).includes(peer)
    if (pinned === null || (isLearner && pinned !== store))
      this.#pin([...this.#identity.pins, { node: peer, store }])
    if (this.pinned(peer) !== store) this.#seen.delete(peer)
  }

  observe(peer: NodeId, seen: Seen): void {
    if (!this.counts(peer)) return
    const known = this.#seen.get(peer)
    const newer =
      known === undefined ||
      seen.term > known.term ||
      (seen.term === known.term && seen.match.index > known.match.index)
    if (newer) this.#seen.set(peer, seen)
  }

  statusOf(node: NodeId): PeerStatus {
    return {
      node,
      state: 'unknown',
      match: this.#seen.get(node)?.match.index ?? 0,
      counts: this.counts(node),
      recentlyActive: this.#shownStores.has(node),
      stores: false,
      seen: this.seen(node),
    }
  }

  seen(node: NodeId): Seen | null {
    return this.#seen.get(node) ?? null
  }

  remembered(peer: NodeId): Remembered {
    const { voters, open } = this.configuration
    // The only voter needs to know all that is committed, also while a restart applies it again.
    const isOnlyVoter = open === null && sameNames(voters, [peer])
    const { commit: committed, applied } = this.#log
    const commit = Math.max(isOnlyVoter ? committed : applied, this.#identity.configIndex)
    return { pinned: this.pinned(peer), seen: this.seen(peer), commit }
  }

  onRemembered(
    peer: NodeId,
    said: Remembered,
    term: Term,
  ): 'nothing' | 'became member' | 'lost' | 'other cluster' {
    if (said.pinned === null) return 'nothing'
    if (said.pinned !== this.#identity.store) {
      const peerIsBehind = said.commit <= this.#knownConfigIndex
      if (!peerIsBehind && !this.#knows(peer) && this.#hasOwnHistory) return 'other cluster'
      if (this.#identity.member && !peerIsBehind) {
        this.becomeSuspect()
        return 'lost'
      }
      if (!this.#identity.member) {
        this.#change('suspect', this.#identity)
        this.#outdatedUpTo.set(peer, Math.max(this.#outdatedUpTo.get(peer) ?? 0, said.commit))
      }
      this.#appliedAtAnswer.set(peer, said.commit)
      return 'nothing'
    }
    const isNewStore = this.#identity.store === this.#spareStore
    if (said.seen !== null && !isNewStore && this.#lacks(said.seen, term)) {
      this.becomeSuspect()
      return 'lost'
    }
    this.#appliedAtAnswer.set(peer, said.commit)
    return this.becomesMember() ? 'became member' : 'nothing'
  }

  /** A survivor of an old cluster has another name than any peer, or another store. */
  #knows(peer: NodeId): boolean {
    return this.peers.includes(peer) && this.unpinned(peer) === null
  }

  /** For the only voter, whose disk takes part in every commit, and has sent up to `sentTo`. */
  isBehind({ pinned, seen, commit }: Remembered, term: Term, sentTo: Index): boolean {
    if (pinned !== this.#identity.store) return false
    const commitMax = Math.min(sentTo, this.#log.last.index)
    return commit > commitMax || (seen !== null && this.#lacks(seen, term))
  }

  noteUnheard(term: Term, since: readonly (readonly [NodeId, Index])[]): void {
    const { unheard, ...rest } = this.#identity
    if (since.length > 0) this.#change(this.#state, { ...rest, unheard: { term, since } })
    else if (unheard !== undefined) this.#change(this.#state, rest)
  }

  /**
   * It votes, or has begun with a backup. A new cluster may have the founders of an old one, whose
   * surviving nodes must neither make it a suspect nor lead it.
   */
  get #hasOwnHistory(): boolean {
    return this.#identity.member || this.#hasBegunWithBackup
  }

  get #hasBegunWithBackup(): boolean {
    const { configIndex, invited } = this.#identity
    return this.#log.base.index > 0 && configIndex === 0 && !invited
  }

  get #knownConfigIndex(): Index {
    return Math.max(this.#identity.configIndex, this.#identity.awaitedConfig ?? 0)
  }

  /** An empty node gives up founding a cluster, and belongs to that of these founders. */
  join(founders: readonly NodeId[], origin: StoreId | null): boolean {
    const { member, invited } = this.#identity
    if (member || invited || this.#log.last.index > 0) return false
    const cluster = { members: founders, ...(origin !== null && { origin }) }
    const state = this.#state === 'suspect' ? 'suspect' : 'invited'
    this.#change(state, { ...this.#identity, ...cluster, pins: [], invited: true })
    for (const known of [this.#shownStores, this.#appliedAtAnswer, this.#seen]) known.clear()
    return true
  }

  get awaitsFounding(): boolean {
    if (this.#mayFound || this.#log.last.index > 0) return false
    const { members, member, invited } = this.#identity
    // A single founder is a member from its start, so only its first entry shows the founding.
    return this.#state === 'founding' || (member && !invited && members.length === 1)
  }

  /** A refused founding leaves no permission behind that could take effect later. */
  get canFound(): boolean {
    const { members } = this.#identity
    // A founder whose empty disk was replaced is a suspect, which only a quorum can clear.
    const known = members.filter((node) => node === this.#self || this.counts(node))
    const hasQuorum = known.length >= majority(members.length)
    return this.awaitsFounding && hasQuorum && this.#hasCaughtUpWithFounders
  }

  allowFounding(): void {
    this.#mayFound = true
  }

  becomesMember(): boolean {
    if (this.#state !== 'founding') return false
    if (!this.#mayFound || !this.#hasCaughtUpWithFounders) return false
    this.#change('member', { ...this.#identity, member: true })
    return true
  }

  /** A founder must first hear from all other nodes and catch up with them. Then it may vote. */
  get #hasCaughtUpWithFounders(): boolean {
    return this.#identity.members.every(
      (node) =>
        node === this.#self || (this.#appliedAtAnswer.get(node) ?? Infinity) <= this.#log.applied,
    )
  }

  #lacks(seen: Seen, term: Term): boolean {
    if (term !== seen.term) return term < seen.term
    const wasDeletedAsOld = seen.match.index <= this.#log.base.index
    // Another node remembers that this node had the entry `seen.match` in this term. If the entry
    // is missing now, this node has lost data.
    return !wasDeletedAsOld && !this.#log.matches(seen.match)
  }

  becomeSuspect(): void {
    this.#appliedAtAnswer.clear()
    this.#outdatedUpTo.clear()
    const origin = originOf(this.#identity)
    const kept = { ...this.#identity, ...(origin !== null && { origin }) }
    // With its compacted log, it would pass for a node that founds a cluster from a backup.
    const invited = this.#log.base.index > 0 && { invited: true as const }
    this.#change('suspect', { ...kept, store: this.#spareStore, member: false, ...invited })
  }

  /** Takes over a committed config. Returns true if this node may vote because of it. */
  adopt(pins: readonly Pin[], configIndex: Index): boolean {
    if (configIndex <= this.#identity.configIndex) return false
    const voters = namesOf(pins)
    const learners = Array.from(this.#shownStores, ([node, store]) => ({ node, store }))
    this.#pin([...learners, ...pins.filter((pin) => pin.node !== this.#self)])
    const hasChanged = !sameNames(voters, appliedVoters(this.#identity))
    this.#change(this.#state, { ...this.#identity, configIndex, ...(hasChanged && { voters }) })
    const own = storeIn(pins, this.#self)
    const { awaitedConfig, ...confirmed } = this.#identity
    if (awaitedConfig !== undefined && own === confirmed.store) this.#change(this.#state, confirmed)
    return this.admit(own, configIndex)
  }

  /** Like admit(), for an entry that only a candidate has. */
  admitAhead(store: StoreId | null, index: Index): boolean {
    if (!this.admit(store, index)) return false
    this.#change('member', { ...this.#identity, awaitedConfig: index })
    return true
  }

  /** The config entry at `index` makes `store` a voter. True if that is this node. */
  admit(store: StoreId | null, index: Index): boolean {
    if (this.#identity.member || store !== this.#identity.store) return false
    // Any other node may count the entries of another cluster.
    if (this.peers.some((peer) => index <= (this.#outdatedUpTo.get(peer) ?? -1))) return false
    this.#change('member', { ...this.#identity, member: true })
    return true
  }

  pinsAtEnd(): Map<NodeId, Pin> {
    const pins = this.configuration.open ?? this.pinsAndOwn
    return new Map(pins.map((pin) => [pin.node, pin]))
  }

  /** The applied config. */
  get pinsAndOwn(): readonly Pin[] {
    const { pins, store } = this.#identity
    const voters = appliedVoters(this.#identity)
    return [...pins, { node: this.#self, store }].filter(({ node }) => voters.includes(node))
  }

  /** Of two pins of a node, the later one holds. */
  #pin(pins: readonly Pin[]): void {
    const merged = new Map(pins.map((pin) => [pin.node, pin.store]))
    for (const [node, store] of merged) if (this.pinned(node) !== store) this.#seen.delete(node)
    const sorted = [...merged].map(([node, store]) => ({ node, store }))
    sorted.sort((a, b) => (a.node < b.node ? -1 : 1))
    this.#change(this.#state, { ...this.#identity, pins: sorted })
  }

  #change(state: IdentityState, identity: Identity): void {
    checkChange(this.#self, { state: this.#state, identity: this.#identity }, { state, identity })
    this.#state = state
    this.#identity = identity
  }
}
