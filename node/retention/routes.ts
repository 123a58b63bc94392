// The HTTP routes of retention. retention-machine.ts decides what is forgotten.

import { Hono } from 'hono'
import {
  type ForgetAnswer,
  forgetAnswerSchema,
  forgetRequestSchema,
  type RetentionAnswer,
  retentionAnswerSchema,
  type SetRetentionRequest,
  setRetentionQuerySchema,
  setRetentionRequestSchema,
} from '../../client/contract/retention.ts'
import type { Node } from '../api.ts'
import type { Env } from '../http/env.ts'
import { WRITES } from '../http/openapi/operation.ts'
import { json, query, route } from '../http/route.ts'
import { waitUntilFresh } from '../http/wait.ts'
import { parseTopicPattern } from '../topic-pattern.ts'
import { expired } from './keeper.ts'
import type { Limits } from './ops.ts'
import type { StandingRule } from './retention-machine.ts'
import type { RetentionService } from './retention-service.ts'

type ShownRule = RetentionAnswer['rules'][number]

export function retentionRoutes(node: Node, service: RetentionService) {
  const { machine } = service
  const { events } = node.backend
  return new Hono<Env>()
    .put(
      '/retention',
      route('forget', {
        id: 'setRetention',
        summary: 'Say how long events are kept',
        description:
          'The list replaces the old one. Events that a rule no longer allows are forgotten: nobody can read them, ' +
          'but their ids stay, so publishing them again gives `duplicate`, unless the rule has `max_id_age_sec`. This ' +
          'cannot be undone. An age counts from ' +
          '`received_at`. Events go only when more than half of the nodes agree, so one wrong clock deletes nothing.',
        answer: retentionAnswerSchema,
        problems: [...WRITES, 'limit_reached', 'other_shard'],
      }),
      query(setRetentionQuerySchema, { dry_run: '1' }),
      json(setRetentionRequestSchema, { rules: [{ topic: 'logs.**', max_age_sec: 2_592_000 }] }),
      async (c) => {
        const { rules } = c.req.valid('json')
        for (const [index, { topic }] of rules.entries()) {
          c.get('caller').needShard(topic, 'topic', index)
        }
        if (c.req.valid('query').dry_run !== undefined) {
          const shown = await Promise.all(rules.map((rule) => whatWouldGo(node, service, rule)))
          return c.json<RetentionAnswer>({ rules: shown })
        }
        await service.set(rules)
        return c.json<RetentionAnswer>({ rules: machine.rules.map(shownRule) })
      },
    )
    .get(
      '/retention',
      route('observe', {
        id: 'getRetention',
        summary: 'How long events are kept',
        answer: retentionAnswerSchema,
        problems: ['rebuilding'],
      }),
      async (c) => {
        await waitUntilFresh(node, { consistency: 'local' })
        const rules = machine.rules.map(async (rule) => ({
          ...shownRule(rule),
          kept_bytes: await events.bytesAfter(parseTopicPattern(rule.topic), rule.cut),
          purged_to: events.purgedTo(rule.topic),
        }))
        return c.json<RetentionAnswer>({ rules: await Promise.all(rules) })
      },
    )
    .post(
      '/forget',
      route('forget', {
        id: 'forget',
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
        if (topic !== undefined) {
          c.get('caller').needShard(topic, 'topic')
          return c.json<ForgetAnswer>({ topic, forgotten_to: await service.forgetTopic(topic) })
        }
        for (const [index, id] of ids.entries()) {
          if ('topic' in id) c.get('caller').needShard(id.topic, 'topic', index)
        }
        const positions = await service.forgetEvents(ids)
        const results = ids.map((id, place) => ({ ...id, position: positions[place]! }))
        return c.json<ForgetAnswer>({ results })
      },
    )
}

function shownRule({
  topic,
  cut,
  idsCut,
  maxAgeSec,
  maxBytes,
  maxIdAgeSec,
}: Limits & Pick<StandingRule, 'topic' | 'cut' | 'idsCut'>): ShownRule {
  return {
    ...{ topic, max_age_sec: maxAgeSec, max_bytes: maxBytes, max_id_age_sec: maxIdAgeSec },
    forgotten_to: cut,
    ids_forgotten_to: maxIdAgeSec === undefined ? undefined : idsCut,
  }
}

async function whatWouldGo(
  node: Node,
  { machine }: RetentionService,
  rule: SetRetentionRequest['rules'][number],
): Promise<ShownRule> {
  const { topic, max_age_sec: maxAgeSec, max_bytes: maxBytes } = rule
  const limits = { maxAgeSec, maxBytes }
  const cut = machine.cuts.upToFor(parseTopicPattern(topic))
  const untilMs = node.monotonicMs() + node.publishDeadlineMs
  let found = { to: cut, events: 0, bytes: 0, more: true }
  while (found.more && node.monotonicMs() < untilMs) {
    const { to, events, bytes, isAll } = await expired(node, topic, limits, found.to)
    found = { to, events: found.events + events, bytes: found.bytes + bytes, more: !isAll }
  }
  return { ...rule, forgotten_to: cut, would_forget: found }
}
