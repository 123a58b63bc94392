// Zoo: who has forgotten its promises, and who notices.

import { core, type Plant } from './plant.ts'

export const STORE_IDS: readonly Plant[] = [
  core(
    'identity.ts',
    'a wiped node votes as if nothing had happened',
    'get mayVote(): boolean {\n    return this.#identity.member',
    'get mayVote(): boolean {\n    return true',
  ),
  core(
    'roles.ts',
    'a node that may not vote is asked, and votes',
    "onVote(message: PeerMessage & { type: 'Vote' }): void {\n    if (!this.#identities.mayVote) return",
    "onVote(message: PeerMessage & { type: 'Vote' }): void {",
  ),
  {
    ...core(
      'identity.ts',
      'every store counts, pinned or not',
      'return shown === this.trusted(node) || ',
      'return true || ',
    ),
    scenario: 'forgotten-vote',
  },
  {
    ...core(
      'identity.ts',
      'a store that has once voted counts for ever',
      'if (store !== storeIn(this.configuration.open ?? [], peer)) return',
      'if (store === this.pinned(peer)) this.#storesOfVoters.set(peer, { store, config: ORIGIN })\n' +
        '    if (store !== storeIn(this.configuration.open ?? [], peer)) return',
      {
        file: 'raft/core/identity.ts',
        find: 'voted === undefined || voted.config.index <= this.#identity.configIndex) return null',
        put: 'voted !== undefined) return voted.store\n    if (voted === undefined) return null',
      },
    ),
    scenario: 'retired-store',
  },
  {
    ...core(
      'identity.ts',
      'a directory set back to an older copy is not noticed',
      'this.#lacks(said.seen, term)) {',
      'this.#lacks(said.seen, term) === null) {',
    ),
    scenario: 'cut-off-witness',
  },
  {
    ...core(
      'raft.ts',
      'a node promises before it is told what others remember of it',
      'if (!this.#identities.isIntroducedTo(message.from))',
      "if (!this.#identities.isIntroducedTo(message.from) && message.type === 'Propose')",
    ),
    scenario: 'only-a-witness',
  },
  // No harm comes of it while pins come by the log: no rival in that term holds the entry that clears, and the vote goes to
  // none whose log is older. A snapshot may bring the pins without the entry. So the vote on the disk is what is judged.
  core(
    'introductions.ts',
    'a cleared node votes again in the same term',
    'if (persistence.vote === null) persistence.voteFor(leaderId ?? config.id)',
    'void leaderId',
    {
      file: 'raft/core/roles.ts',
      find: 'if (!this.#identities.mayVote && this.#persistence.vote === null)',
      put: 'if (this.#identities.standing === null && this.#persistence.vote === null)',
    },
  ),
  {
    ...core(
      'leader.ts',
      'a new leader vouches for a store that it has not heard of in its term',
      "this.#append({ type: 'noop', proposal: null, data: new Uint8Array(0) })",
      "this.#append({ type: 'noop', proposal: null, data: new Uint8Array(0) })\n" +
        '    for (const peer of parts.identities.voters) this.announceNewStore(peer)',
    ),
    scenario: 'replaced-store',
  },
  {
    ...core(
      'identity.ts',
      'a suspect is cleared by whom it meets',
      "if (this.#state !== 'founding') return false",
      'if (this.#identity.member || this.#identity.invited) return false',
    ),
    scenario: 'forgotten-vote',
  },
]
