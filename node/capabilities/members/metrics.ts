// The metrics about voters and learners.

import { membershipSchema } from '../../../client/contract/api/state.ts'
import type { Node } from '../../front/api.ts'
import { by, gauge, type Metrics } from '../../front/metrics/family.ts'

export function metricsOfMembers(node: Node): Metrics {
  const { backend, view } = node
  return {
    sekali_raft_voters: gauge('Voters, as this node knows them.', () => backend.voters().length),
    sekali_raft_may_fail: gauge(
      'How many more voters may fail now: the healthy ones beyond a majority.',
      () => backend.quorum().mayFail,
    ),
    sekali_members: gauge('Nodes by membership, as in GET /cluster.', () => {
      const waiting = view.waiting().map(() => 'waiting')
      const all = [...backend.members().map(({ membership }) => membership), ...waiting]
      return by('membership', membershipSchema.options, (kind) => [
        kind,
        all.filter((one) => one === kind).length,
      ])
    }),
  }
}
