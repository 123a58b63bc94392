// Zoo: the interim leader, which has a log but no state machine.

import { core, type Plant } from './plant.ts'

const interim = (...plant: Parameters<typeof core>): Plant => ({
  ...core(...plant),
  scenario: 'interim-leader',
})

export const REMEDIES: readonly Plant[] = [
  interim(
    'roles.ts',
    'no interim leader is elected',
    '!this.#follower.rebuilding || this.#interim.isDue',
    '!this.#follower.rebuilding',
  ),
  interim(
    'roles.ts',
    'an interim leader never steps down',
    'leader.isInterim && !leader.replication.isVoterCatchingUp',
    'false',
  ),
]
