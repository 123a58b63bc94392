// After each start, node A asks the other nodes what they remember about A:
//
//   A asks            Introduce ──▶
//   node B answers    ◀── Remembered { the id of A's data, A's highest term, A's last entry }
//
// So A notices if it has lost data. Then it may also have forgotten a vote, and must not vote.

import type { Parts } from './parts.ts'
import { OutdatedCopyError, type SoleVoter } from './sole-voter.ts'
import type { Identity, Index, NodeId, PeerMessage, Pin } from './types.ts'
import { clusterName, clusterNameOf, originOf, sameNames, storeIn } from './voters.ts'

type Invite = PeerMessage & { type: 'Invite' }

/** The part of an `Invite` that names the cluster. */
export function invitation(identity: Identity): Pick<Invite, 'type' | 'founders' | 'origin'> {
  return { type: 'Invite', founders: identity.members, origin: originOf(identity) }
}

export class Introductions {
  readonly #parts: Parts
  readonly #soleVoter: SoleVoter
  /** The nodes of this cluster that have a link to this one. */
  readonly linked = new Set<NodeId>()
  readonly #ofOtherCluster = new Set<NodeId>()
  ignoresMessages: boolean

  constructor(parts: Parts, soleVoter: SoleVoter, ignoresMessages: boolean) {
    this.#soleVoter = soleVoter
    this.#parts = parts
    this.ignoresMessages = ignoresMessages
  }

  saved(identity: Identity): void {
    const { store, members } = this.#parts.identities.current
    if (identity.store === store && identity.members === members) this.ignoresMessages = false
  }

  askPeers(): void {
    const { identities, log, outgoing } = this.#parts
    for (const peer of identities.peers) {
      if (!identities.isIntroducedTo(peer)) outgoing.send(peer, { type: 'Introduce' })
      // It may have lost its disk, and be about to found a cluster of its own.
      if (!this.linked.has(peer) && identities.mayInvite && log.last.index > 0) {
        const claim = { leads: false, store: null, configIndex: 0 }
        outgoing.send(peer, { ...invitation(identities.current), ...claim })
      }
    }
  }

  onInvite(invite: Invite, leaderId: NodeId | null, hasBegunSnapshot: boolean): void {
    const { identities } = this.#parts
    const { from, founders, origin, store, configIndex } = invite
    if (!sameNames(clusterName(founders, origin), clusterNameOf(identities.current)))
      return this.#onStrangersInvite(invite, hasBegunSnapshot)
    if (identities.isIntroducedTo(from) && identities.admitAhead(store, configIndex))
      this.#cleared(leaderId)
  }

  /** Only a leader proves that its cluster lives. Anybody else may be a survivor of an old one. */
  #onStrangersInvite({ from, founders, origin, leads }: Invite, hasBegunSnapshot: boolean): void {
    const { identities, outgoing, persistence } = this.#parts
    if (this.#soleVoter.contest(from, leads) || !leads) return
    if (!hasBegunSnapshot && identities.join(founders, origin)) {
      outgoing.note('invited', { by: from, founders: founders.join(' ') })
      // What it has said to the nodes with which it tried to found a cluster is void.
      outgoing.dropWaiting()
      persistence.dropUnsent()
      this.ignoresMessages = true
      return
    }
    this.#noteOtherCluster(from)
  }

  #noteOtherCluster(peer: NodeId): void {
    if (!this.#ofOtherCluster.has(peer)) this.#parts.outgoing.note('other cluster', { told: peer })
    this.#ofOtherCluster.add(peer)
  }

  /** A new voter votes before its entry is committed: the leader may die before it tells that. */
  appended(leaderId: NodeId): void {
    const { config, identities } = this.#parts
    const { change } = identities.configuration
    if (change !== null && identities.admit(storeIn(change.pins, config.id), change.index))
      this.#cleared(leaderId)
  }

  sendRemembered(peer: NodeId): void {
    const remembered = this.#parts.identities.remembered(peer)
    this.#parts.outgoing.sendWhenDurable(peer, { type: 'Remembered', ...remembered })
  }

  onRemembered(message: PeerMessage & { type: 'Remembered' }): boolean {
    const { identities, outgoing, persistence } = this.#parts
    // No quorum could clear a suspect that is the only voter.
    const sentTo = this.#soleVoter.unheard.since(message.from)
    if (this.#soleVoter.isThisNode && identities.isBehind(message, persistence.term, sentTo))
      throw new OutdatedCopyError(message.from)
    const outcome = identities.onRemembered(message.from, message, persistence.term)
    if (outcome === 'other cluster') this.#noteOtherCluster(message.from)
    if (outcome === 'nothing' || outcome === 'other cluster') return false
    outgoing.note(outcome, { told: message.from, store: identities.current.store })
    if (outcome !== 'lost') return false
    // One of the waiting messages may be a vote, but a node that has lost data must not vote.
    outgoing.dropWaiting()
    persistence.dropUnsent()
    this.ignoresMessages = true
    return true
  }

  /** An operator has asked for the founding, or a member has shown that it is over (rule 17). */
  founded(): void {
    this.#parts.identities.allowFounding()
    this.caughtUp()
  }

  caughtUp(): void {
    if (this.#parts.identities.becomesMember()) this.#parts.outgoing.note('became member')
  }

  adopt(pins: readonly Pin[], configIndex: Index, leaderId: NodeId | null): void {
    const { identities, outgoing } = this.#parts
    outgoing.note('pinned', { configIndex })
    if (identities.adopt(pins, configIndex)) this.#cleared(leaderId)
    this.caughtUp()
  }

  #cleared(leaderId: NodeId | null): void {
    const { config, identities, outgoing, persistence } = this.#parts
    // This node may have lost data, such as its vote in this term. So it saves a vote for the
    // leader (or for itself). Then no other candidate can get its vote.
    if (persistence.vote === null) persistence.voteFor(leaderId ?? config.id)
    outgoing.note('cleared', { store: identities.current.store })
  }
}
