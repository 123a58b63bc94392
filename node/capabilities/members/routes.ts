// The HTTP routes that found a cluster, and add and remove nodes. members-machine.ts decides which wishes are stored.

import { type Context, Hono } from 'hono'
import { z } from 'zod'
import { foundingSchema, memberChangeSchema } from '../../../client/contract/api/members.ts'
import { isNodeId, NODE_ID_RULE } from '../../config/peers.ts'
import { Audit } from '../../front/access/audit.ts'
import type { Node } from '../../front/api.ts'
import type { Env } from '../../front/http/env.ts'
import { WRITES } from '../../front/http/openapi/operation.ts'
import { badParameter } from '../../front/http/query.ts'
import { route } from '../../front/http/route.ts'
import type { MembersService } from './members-service.ts'

const path = {
  schema: z.object({ id: z.string().meta({ description: 'The NODE_ID.' }) }),
  example: { id: 'n4' },
}

export function membersRoutes(node: Node, service: MembersService) {
  const change = async (c: Context<Env>, wish: 'add' | 'remove'): Promise<Response> => {
    const member = idOf(c)
    const audit = new Audit(node, c.get('caller'), `${wish}_member`, { member })
    return c.json(await audit.run(() => service[wish](member, c.get('guard'))))
  }
  return new Hono<Env>()
    .post(
      '/cluster',
      route('operate', {
        id: 'foundCluster',
        summary: 'Found a new cluster',
        description:
          'All nodes of PEERS must be connected and empty. The response comes when the cluster has a leader. ' +
          'You can safely repeat the request, also at another node.',
        answer: foundingSchema,
        problems: ['no_leader', 'not_connected', 'outcome_unknown'],
      }),
      async (c) => {
        const audit = new Audit(node, c.get('caller'), 'found_cluster', {})
        return c.json(await service.found(() => audit.done()))
      },
    )
    .put(
      '/members/:id',
      route('operate', {
        id: 'addMember',
        isFenced: true,
        summary: 'Add a node that waits',
        description:
          'The node must be connected: `GET /cluster` lists it as `waiting`. It becomes a learner, and the leader ' +
          'promotes learners that have caught up, so that the number of voters is odd. The response comes when the ' +
          'change is stored; `GET /cluster` shows its progress. You can safely repeat the request.',
        path,
        answer: memberChangeSchema,
        problems: [...WRITES, 'behind', 'not_connected', 'id_was_removed', 'limit_reached'],
      }),
      (c) => change(c, 'add'),
    )
    .delete(
      '/members/:id',
      route('operate', {
        id: 'removeMember',
        isFenced: true,
        summary: 'Remove a node for good',
        description:
          'The node is `leaving` until a learner has taken its place or the voters have shrunk. Then it exits, and its ' +
          'id can never be used again. It need not be running. You can safely repeat the request.',
        path,
        answer: memberChangeSchema,
        problems: [...WRITES, 'behind', 'not_found', 'would_lose_majority'],
      }),
      (c) => change(c, 'remove'),
    )
}

function idOf(c: Context<Env>): string {
  const id = c.req.param('id')!
  if (!isNodeId(id)) throw badParameter('id', NODE_ID_RULE)
  return id
}
