// The HTTP routes with which an operator runs messages now, discards them, or replays them.

import { type Context, Hono } from 'hono'
import {
  discardAnswerSchema,
  discardRequestSchema,
  redriveAnswerSchema,
  redriveRequestSchema,
  replayAnswerSchema,
  replayRequestSchema,
} from '../../../../client/contract/api/queue.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { Audit } from '../../../front/access/audit.ts'
import type { Env } from '../../../front/http/env.ts'
import { WRITES } from '../../../front/http/openapi/operation.ts'
import { json, route } from '../../../front/http/route.ts'
import type { QueueApi } from '../local/queue-service.ts'
import type { Group } from '../replicated/group.ts'
import { type Named, refuseUnclear } from './named-messages.ts'

const PROBLEMS = [...WRITES, 'limit_reached'] as const

const REDRIVE = route('work', {
  id: 'redrive',
  isFenced: true,
  summary: 'Run dead, retrying or scheduled messages now',
  description: 'Messages in another state stay as they are.',
  answer: redriveAnswerSchema,
  problems: [...PROBLEMS, 'not_held', 'group_not_found', 'event_not_found'],
})

const DISCARD = route('work', {
  id: 'discardMessages',
  isFenced: true,
  summary: 'Cancel scheduled, waiting, retrying or dead messages',
  description: 'They are then done in this group, with `discarded`. The events and their ids stay.',
  answer: discardAnswerSchema,
  problems: [...PROBLEMS, 'group_not_found', 'event_not_found'],
})

const REPLAY = route('work', {
  id: 'replayMessages',
  isFenced: true,
  summary: 'Deliver messages again that are done',
  description: 'Each keeps its `key`, and has the name in `replay`.',
  answer: replayAnswerSchema,
  problems: [...PROBLEMS, 'group_not_found'],
})

export function steeringRoutes(api: QueueApi): Hono<Env> {
  const steering = (c: Context<Env>) => api.service.steering(c.get('guard'))
  return new Hono<Env>()
    .post('/queue/redrive', REDRIVE, json(redriveRequestSchema, { topic: 'orders' }), async (c) => {
      const asked = c.req.valid('json')
      const group = await steered(api, c, asked, 'not_held')
      const positions = asked.id === undefined ? asked.positions : await positionsIn(api, asked)
      const run = {
        dead: () => steering(c).redrive(group, positions),
        retrying: () => steering(c).retryNow(group, positions),
        scheduled: () => steering(c).runNow(group, positions),
      }
      const { count, stoppedEarly } = await run[asked.state]()
      return c.json({ status: 'ok', redriven: count, ...(stoppedEarly && { stopped_early: true }) })
    })
    .post(
      '/queue/discard',
      DISCARD,
      json(discardRequestSchema, { topic: 'orders', id: 'order-1' }),
      async (c) => {
        const asked = c.req.valid('json')
        const group = await steered(api, c, asked)
        const positions = await positionsIn(api, asked)
        const states = asked.state && [asked.state].flat()
        const facts = { topic: asked.topic, group: asked.group, positions }
        const discarded = await new Audit(api, c.get('caller'), 'discard', facts).run(
          () => steering(c).discard(group, positions, states),
          (ended) => ({ positions: ended }),
        )
        return c.json({ status: 'ok', discarded })
      },
    )
    .post(
      '/queue/replay',
      REPLAY,
      json(replayRequestSchema, { topic: 'orders', name: 'fix-vat', positions: [1] }),
      async (c) => {
        const asked = c.req.valid('json')
        const group = await steered(api, c, asked)
        const replay = { name: asked.name, hasNewResults: asked.new_results === true }
        return c.json({
          status: 'ok',
          replayed: await steering(c).replay(group, asked.positions, replay),
        })
      },
    )
}

async function steered(
  { service }: QueueApi,
  c: Context<Env>,
  { topic, group: name }: Named,
  ifMissing: SekaliError['code'] = 'group_not_found',
): Promise<Group> {
  c.get('caller').need('work', topic, 'topic')
  await service.catchUp()
  const group = service.machine.group(topic, name)
  if (group !== undefined) return group
  const detail = `${topic} has no group ${name}; its first worker, or PUT /queue/groups, creates it`
  throw new SekaliError(ifMissing, detail, { field: 'group' })
}

async function positionsIn({ backend }: QueueApi, named: Named): Promise<readonly number[]> {
  const { topic, id, positions } = named
  if (id === undefined) {
    if (positions !== undefined) return positions
    throw new SekaliError('invalid_request', 'say which messages: id or positions', { field: 'id' })
  }
  refuseUnclear(named)
  const [position] = await backend.events.positionsOf([{ topic, event_id: id }])
  if (position) return [position]
  const detail = `${topic} has no event with this id; for a CloudEvent, use positions`
  throw new SekaliError('event_not_found', detail, { field: 'id' })
}
