// The HTTP route of erasures.

import { Hono } from 'hono'
import {
  type ForgetAnswer,
  forgetAnswerSchema,
  forgetRequestSchema,
} from '../../../client/contract/api/retention.ts'
import type { Node } from '../../front/api.ts'
import type { Env } from '../../front/http/env.ts'
import { WRITES } from '../../front/http/openapi/operation.ts'
import { json, route } from '../../front/http/route.ts'
import type { RetentionService } from './retention-service.ts'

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
      if (topic !== undefined) {
        c.get('caller').needShard(topic, 'topic')
        const to = await node.backend.witnessed(() => service.forgetTopic(topic, guard))
        await node.backend.events.flush()
        return c.json<ForgetAnswer>({ topic, forgotten_to: to })
      }
      for (const [index, id] of ids.entries()) {
        if ('topic' in id) c.get('caller').needShard(id.topic, 'topic', index)
      }
      const positions = await node.backend.witnessed(() => service.forgetEvents(ids, guard))
      await node.backend.events.flush()
      const results = ids.map((id, place) => ({ ...id, position: positions[place]! }))
      return c.json<ForgetAnswer>({ results })
    },
  )
}
