// A node that is the only voter needs nobody's consent to lead. But its disk may be empty or an old
// copy, while other nodes have the real log. So it listens first (raft/README.md, rule 14).

import type { Parts } from './parts.ts'
import type { NodeId } from './types.ts'
import { Unheard } from './unheard.ts'

/** Without an `Invite` for so many election timeouts, its sender is gone. */
const CONTESTED_TIMEOUTS = 4

/** A member has lost its data and founded a cluster of one, while its own cluster went on. */
export class FoundedAnewError extends Error {
  override name = 'FoundedAnewError'

  constructor(self: NodeId, peer: NodeId) {
    super(
      `${peer} leads a cluster that has ${self} as a member, but this DATA_DIR belongs to ` +
        `another one. To rejoin, move DATA_DIR aside and name ${peer} in PEERS. ` +
        'Otherwise, stop that cluster',
    )
  }
}

export class OutdatedCopyError extends Error {
  override name = 'OutdatedCopyError'

  constructor(peer: NodeId) {
    super(
      `this DATA_DIR is an old copy: ${peer} has log entries that it lacks. Start with the ` +
        `newest DATA_DIR. If that is lost and ${peer} has a leader, move DATA_DIR aside and name ` +
        `${peer} in PEERS. If it has none, run \`sekali backup --local\` at ${peer}, and ` +
        'restore. If this copy has taken events of its own, save them with RESCUE=on first',
    )
  }
}

export class SoleVoter {
  readonly unheard: Unheard
  readonly #parts: Parts
  #ticks = 0
  #contest: { readonly by: NodeId; readonly endsAt: number } | null = null

  constructor(parts: Parts) {
    this.#parts = parts
    this.unheard = new Unheard(parts)
  }

  tick(): void {
    if (++this.#ticks >= (this.#contest?.endsAt ?? 0)) this.#contest = null
  }

  get isThisNode(): boolean {
    const { config, identities } = this.#parts
    return identities.voters.length === 1 && identities.counts(config.id)
  }

  get mayStand(): boolean {
    const { config, identities } = this.#parts
    if (!this.isThisNode) return true
    if (identities.awaitsFounding) return false
    if (this.#contest !== null) return false
    const { peers } = identities
    const hasHeardAll = peers.length > 0 && peers.every((peer) => identities.isIntroducedTo(peer))
    return hasHeardAll || this.#ticks >= (config.listenTicks ?? 0)
  }

  /** The node of another cluster that has this founder as a member. No write may be taken. */
  get contestedBy(): NodeId | null {
    return this.#contest?.by ?? null
  }

  /** False if this node is no founder that has been alone ever since. */
  contest(by: NodeId, leads: boolean): boolean {
    const { config, identities, outgoing, persistence } = this.#parts
    const isAlone = identities.peers.length === 0 && identities.current.configIndex === 0
    if (!isAlone) return false
    if (leads) throw new FoundedAnewError(config.id, by)
    if (this.#contest === null) outgoing.note('contested', { by })
    // Before its first election it has promised nothing, so it can wait until an operator decides.
    const ticks = persistence.vote === null ? Infinity : CONTESTED_TIMEOUTS * config.electionTicks
    this.#contest = { by, endsAt: this.#ticks + ticks }
    return true
  }
}
