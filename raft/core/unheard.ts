// The learners that the only voter has not heard since an election, each with the end of the log at
// that time (raft/README.md, rule 14). They get no entries until they have been heard. So one that
// has committed more has followed another copy of this disk. Terms cannot show that, because both
// copies count them alike.

import type { Parts } from './parts.ts'
import type { Identity, Index, NodeId, PeerMessage, Term } from './types.ts'

export class Unheard {
  readonly #parts: Parts
  readonly #since: Map<NodeId, Index>
  #onDisk: Identity['unheard']
  #term: Term

  constructor(parts: Parts) {
    const { unheard } = parts.identities.current
    this.#parts = parts
    this.#term = parts.persistence.term
    // A release that does not know this list keeps it unchanged, but enters a new term.
    this.#onDisk = unheard?.term === this.#term ? unheard : undefined
    this.#since = new Map(this.#onDisk?.since)
  }

  since(peer: NodeId): Index {
    return this.#since.get(peer) ?? Number.POSITIVE_INFINITY
  }

  /** Call this before each write, so that the list reaches the disk together with a new term. */
  update(isOnlyVoter: boolean): void {
    const { identities, log, persistence } = this.#parts
    const { size } = this.#since
    const isNewTerm = this.#term !== persistence.term
    if (size === 0 && !isNewTerm) return
    this.#term = persistence.term
    for (const { node } of identities.current.pins) {
      if (!isOnlyVoter || identities.isIntroducedTo(node)) this.#since.delete(node)
      else if (isNewTerm && !this.#since.has(node)) this.#since.set(node, log.last.index)
    }
    if (isNewTerm || size !== this.#since.size) identities.noteUnheard(this.#term, [...this.#since])
  }

  saved({ unheard }: Identity): void {
    this.#onDisk = unheard?.term === this.#term ? unheard : undefined
  }

  /** The disk decides, or a crash would bring back an index that the learner has rightly passed. */
  withholdFrom(messages: readonly PeerMessage[]): readonly PeerMessage[] {
    const since = this.#onDisk?.since
    if (since === undefined) return messages
    return messages.filter(
      ({ type, to }) =>
        (type !== 'Append' && type !== 'SnapshotOffer') || since.every(([node]) => node !== to),
    )
  }
}
