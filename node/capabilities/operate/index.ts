// Shows the state of this node and of the cluster, to people and to monitoring programs.

import type { Capability } from '../../front/http/capability.ts'
import { metricsOfNode } from './metrics/families.ts'
import { operateRoutes } from './routes.ts'

export const operate: Capability = {
  tags: { operate: 'Information about this node and the cluster.' },
  open: (node) => ({ routes: operateRoutes(node), metrics: metricsOfNode(node) }),
}
