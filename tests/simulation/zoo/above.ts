// Zoo: the node above the replica: whose outcome it is.

import type { Plant } from './plant.ts'

export const ABOVE: readonly Plant[] = [
  {
    bug: 'publishes are taken although no disk has room',
    file: 'node/group/readiness.ts',
    find: 'storesEvents && glance.clusterFull',
    put: 'false',
    scenario: 'long-full-disk',
  },
  {
    bug: 'the outcome of one request is given to the next',
    file: 'node/group/request-queue.ts',
    find: 'const end = start + count',
    put: 'const end = start + count\n    start = 0',
  },
  {
    bug: 'a publish without an outcome is called "not stored"',
    file: 'node/group/request-queue.ts',
    find: 'const errorOf = proposer.abandon(proposal.id) ? noLeader : unknown',
    put: 'proposer.abandon(proposal.id)\n      const errorOf = noLeader',
  },
]
