// The HTTP route of erasures.

import { Hono } from 'hono'
import {
  type ForgetAnswer,
  type ForgetRequest,
  forgetAnswerSchema,
  forgetRequestSchema,
} from '../../../client/contract/api/retention.ts'
import { Audit } from '../../front/access/audit.ts'
import type { Node } from '../../front/api.ts'
import type { Env } from '../../front/http/env.ts'
import { WRITES } from '../../front/http/openapi/operation.ts'
import { json, route } from '../../front/http/route.ts'
import type { RetentionService } from './retention-service.ts'
import { needToErase } from './rights.ts'

export function forgetRoutes(node: Node, service: RetentionService): Hono<Env> {
  return new Hono<Env>().post(
    '/forget',
    route('forget', {
      id: 'forget',
      isFenced: true,
      summary: 'Forget single events, or all events of a topic',
      description:
        'From now on, nobody can read these events. Their ids stay, so publishing them again gives `duplicate`. ' +
        'This cannot be undone. You can safely repeat the request.',
      answer: forgetAnswerSchema,
      problems: [...WRITES, 'limit_reached', 'other_shard'],
    }),
    json(forgetRequestSchema, { topic: 'customers.4711' }),
    async (c) => {
      const { ids = [], topic } = c.req.valid('json')
      const guard = c.get('guard')
      const caller = c.get('caller')
      if (topic !== undefined) {
        caller.need('forget', topic, 'topic')
        const to = await new Audit(node, caller, 'erase', { topic }).run(
          () => node.backend.witnessed(() => service.forgetTopic(topic, guard)),
          (forgotten_to) => ({ forgotten_to }),
        )
        await node.backend.events.flush()
        return c.json<ForgetAnswer>({ topic, forgotten_to: to })
      }
      const wanted = needToErase(caller, ids)
      const asked = { ids: ids.length, topics: topicsIn(ids) }
      const positions = await new Audit(node, caller, 'erase', asked).run(
        () => node.backend.witnessed(() => service.forgetEvents(wanted, guard)),
        (found) => ({
          topics: topicsIn(ids.filter((_, place) => found[place] !== null)),
          positions: found.filter((position) => position !== null),
        }),
      )
      await node.backend.events.flush()
      const results = ids.map((id, place) => ({ ...id, position: positions[place]! }))
      return c.json<ForgetAnswer>({ results })
    },
  )
}

function topicsIn(ids: NonNullable<ForgetRequest['ids']>): string[] {
  return [...new Set(ids.flatMap((id) => ('topic' in id ? id.topic : [])))]
}
