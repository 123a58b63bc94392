// Zoo: changes of members.

import { core, type Edit, node, type Plant } from './plant.ts'

const SENDS_ALL: Edit = {
  file: 'raft/core/replication.ts',
  find: 'identities.voters.includes(peer) ? log.last.index : log.commit',
  put: 'log.last.index',
}

const PLANTS: readonly Plant[] = [
  core(
    'voters.ts',
    'a config is in force only when it is committed',
    'const configuration = { voters, peers, open, change }',
    'const configuration = { voters: appliedVoters(identity), peers, open, change }',
  ),
  {
    ...core(
      'leader.ts',
      'voters change before an entry of the term has committed',
      'return hasAppliedOwnTerm && ',
      'return ',
    ),
    scenario: 'rival-changes',
  },
  core(
    'leader.ts',
    'two changes of voters are open at once',
    'identities.configuration.open === null && ',
    '',
  ),
  core(
    'log.ts',
    'a truncation keeps the new voters',
    'this.#configs = this.#configs.filter((entry) => entry.index < index)',
    '',
  ),
  core(
    'raft.ts',
    'a snapshot loses the voters',
    'this.#introductions.adopt(offer.pins, offer.configIndex, this.#leaderId)',
    'if (offer.pins.length === this.#identities.voters.length)\n' +
      '      this.#introductions.adopt(offer.pins, offer.configIndex, this.#leaderId)',
  ),
  core(
    'leader.ts',
    'a learner counts for a commit',
    'const index = reachedByMajority(matches, voters.length)',
    // It is sent only committed entries, so it must be taken to have the rest.
    'for (const node of identities.peers) if (!voters.includes(node)) matches.push(log.stable)\n' +
      '    const index = reachedByMajority(matches, voters.length)',
  ),
  core(
    'roles.ts',
    'the vote of a removed node counts',
    'if (this.#candidacyOfTerm !== null && this.#identities.counts(from))',
    'if (this.#candidacyOfTerm !== null && (this.#identities.counts(from) || !this.#identities.voters.includes(from)))',
    {
      file: 'raft/core/roles.ts',
      find: 'for (const peer of this.#identities.voters)\n',
      put: 'for (const peer of new Set([...this.#identities.voters, ...this.#identities.current.pins.map(({ node }) => node)]))\n',
    },
  ),
  node(
    'group/membership/reconciler.ts',
    'a lagging node is promoted',
    'const isSound = !troubles.has(id) && isCaughtUp && isReady',
    'const isSound = isVoter ? !troubles.has(id) && isCaughtUp : troubles.get(id)?.health !== "away"',
  ),
  {
    ...node(
      'group/membership/next-step.ts',
      'a leader removes itself without handing over',
      "{ type: 'handOver', node: successor.id }",
      "{ type: 'remove', node: leader }",
    ),
    also: {
      file: 'raft/core/leader.ts',
      find: ' || node === config.id) return false',
      put: ') return false',
    },
  },
  {
    ...core(
      'identity.ts',
      'a new store under an old id counts like a new name',
      'const { change } = this.configuration\n    return change === null ? this.pinned(voter) : storeIn(change.pins, voter)',
      'const { open } = this.configuration\n    return open === null ? this.pinned(voter) : storeIn(open, voter)',
    ),
    scenario: 'eager-suspect',
  },
  core(
    'roles.ts',
    'a pre-candidate does not tell a new voter of its promotion',
    'configIndex === 0 ? null : identities.trusted(voter)',
    'null',
  ),
  core(
    'identity.ts',
    'an invited node takes part in the founding',
    "if (this.#state !== 'founding') return false",
    "if (this.#state !== 'founding' && this.#state !== 'invited') return false",
  ),
  core(
    'voters.ts',
    'a node gets the entry that removes it before that is committed',
    '.filter((node) => !appliedVoters(identity).includes(node))',
    '',
    {
      ...SENDS_ALL,
      put: `identities.pinsAndOwn.some((pin) => pin.node === peer) || ${SENDS_ALL.find}`,
    },
  ),
  { ...SENDS_ALL, bug: 'a learner gets entries that are not committed' },
  {
    ...core(
      'identity.ts',
      'a node that an Invite has cleared stands for election under an old config',
      'this.#identity.member && this.#hasOwnConfig',
      'this.#identity.member',
    ),
    scenario: 'early-voucher',
  },
  {
    ...core(
      'identity.ts',
      'a node that an Invite has cleared believes a removed node that pins its old store',
      'Math.max(this.#identity.configIndex, this.#identity.awaitedConfig ?? 0)',
      'this.#identity.configIndex',
    ),
    scenario: 'early-voucher',
  },
]

export const MEMBERS: readonly Plant[] = PLANTS.map((plant) => ({ scenario: 'members', ...plant }))
