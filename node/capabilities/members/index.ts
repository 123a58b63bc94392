// Lets an operator add and remove nodes while the cluster runs.

import type { Capability } from '../../front/http/capability.ts'
import type { Replicated } from '../../machine/records/replicated-records.ts'
import { MembersMachine } from './members-machine.ts'
import { MembersService } from './members-service.ts'
import { metricsOfMembers } from './metrics.ts'
import { membersRoutes } from './routes.ts'

export { MembersMachine } from './members-machine.ts'
export { MEMBERS, type MembersOp } from './ops.ts'

/** Room for NODE_IDS_MAX ids of the greatest length. */
const BYTES_MAX = 256 * 1024

export const members: Capability & Replicated = {
  replicated: {
    create: (records) => new MembersMachine(records),
    bytesMax: BYTES_MAX,
  },
  tags: { members: 'Add and remove nodes while the cluster runs.' },
  open: (node) => ({
    routes: membersRoutes(node, new MembersService(node)),
    metrics: metricsOfMembers(node),
  }),
}
