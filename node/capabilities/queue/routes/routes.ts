// The HTTP routes that workers call. They only read requests and write answers. queue-service.ts
// does the work.

import { type Context, Hono } from 'hono'
import {
  ackAnswerSchema,
  ackRequestSchema,
  consumeAnswerSchema,
  consumeRequestSchema,
  extendAnswerSchema,
  extendRequestSchema,
  legacyResultsAnswerSchema,
  legacyResultsRequestSchema,
  nackAnswerSchema,
  nackRequestSchema,
  queuePublishAnswerSchema,
  queuePublishRequestSchema,
  requeueAnswerSchema,
  requeueRequestSchema,
} from '../../../../client/contract/api/queue.ts'
import { freshnessQuerySchema } from '../../../../client/contract/api/read.ts'
import { SekaliError } from '../../../../client/errors.ts'
import { Audit } from '../../../front/access/audit.ts'
import type { Answer } from '../../../front/http/answer.ts'
import { readJsonBody } from '../../../front/http/body.ts'
import type { Env } from '../../../front/http/env.ts'
import { type HotRequest, hot } from '../../../front/http/hot.ts'
import { inPart, isFenced } from '../../../front/http/in-part.ts'
import { jsonOf, READS_JSON, WRITES } from '../../../front/http/openapi/operation.ts'
import { json, jsonBody, query, route } from '../../../front/http/route.ts'
import { ingest } from '../../../front/ingest/ingest.ts'
import { needRights, resultsText } from '../../../front/ingest/published.ts'
import type { AddressedOp } from '../../../machine/records/contract.ts'
import { mustHold } from '../../locks/index.ts'
import type { AckExtras, Asked, QueueApi } from '../local/queue-service.ts'
import type { Group } from '../replicated/group.ts'
import { isExpiry } from '../replicated/queue-machine.ts'
import { ACK_READER, CONSUME_READER, PUBLISH_READER } from './bodies.ts'
import { type Named, positionsOf } from './named-messages.ts'
import { createGroup } from './set-up.ts'

/** Beyond its wait, a poll skips forgotten messages for so long. Clients give up a try a second later. */
export const SKIPPING_MS_MAX = 2_000

const BRINGS_EVENTS = [
  ...(['invalid_event', 'event_too_large', 'overloaded', 'client_limit', 'disk_full'] as const),
]

export function workerRoutes(api: QueueApi) {
  const { service } = api
  return new Hono<Env>()
    .post(
      '/queue/publish',
      route('publish', {
        id: 'publishToQueue',
        summary: 'Publish one event',
        description:
          'The same as POST /publish with one event, for clients that know only the queue.',
        body: jsonOf(queuePublishRequestSchema, {
          ...{ topic: 'orders', id: 'order-1', payload: { number: 1 } },
        }),
        answer: queuePublishAnswerSchema,
        problems: [...READS_JSON, 'invalid_request', ...WRITES, ...BRINGS_EVENTS, 'not_held'],
      }),
      (c) => publish(api, c),
    )
    .post(
      '/queue/consume',
      route('work', {
        id: 'consume',
        isFenced: true,
        summary: 'Get the next messages',
        description:
          'Each message is given to one worker of the group at a time. If the worker does not say in ' +
          'time that it is done, another one gets it.',
        body: jsonOf(consumeRequestSchema, { topic: 'orders', visibility_timeout_sec: 10 }),
        answer: consumeAnswerSchema,
        problems: [
          ...READS_JSON,
          'invalid_request',
          ...WRITES,
          'overloaded',
          'limit_reached',
          'group_not_found',
          'group_overlaps',
        ],
      }),
      hot((request) => consume(api, request)),
    )
    .post(
      '/queue/extend',
      route('work', {
        id: 'extendMessages',
        summary: 'Ask for more time',
        description: 'Never shortens the time that is left.',
        answer: extendAnswerSchema,
        problems: [...WRITES, 'not_held'],
      }),
      json(extendRequestSchema, { token: 6, visibility_timeout_sec: 60 }),
      async (c) => {
        const { token, visibility_timeout_sec: seconds } = c.req.valid('json')
        const bundle = service.machine.bundles.get(token)
        const group = bundle && service.machine.groupAt(bundle.group)
        if (group !== undefined) c.get('caller').needByToken('work', group.record.topic, 'token')
        return c.json({ status: 'ok', ...(await service.extend(token, seconds * 1_000)) })
      },
    )
    .post(
      '/queue/nack',
      route('work', {
        id: 'nack',
        summary: 'Give messages back',
        answer: nackAnswerSchema,
        problems: [...WRITES, 'not_held'],
      }),
      json(nackRequestSchema, { topic: 'orders', token: 6, mode: 'release' }),
      async (c) => {
        const asked = c.req.valid('json')
        const { token, mode, delay_sec, reason } = asked
        c.get('caller').need('work', asked.topic, 'topic')
        const positions = await positionsOf(api, asked)
        const group = await groupOf(api, asked)
        const delayMs = delay_sec === undefined ? undefined : delay_sec * 1_000
        const done = await service.nack(group, { positions, token, mode, delayMs, reason })
        const isRepeated = done.returned.length + done.dead.length === 0
        return c.json({ status: 'ok', ...done, ...(isRepeated && { repeated: true }) })
      },
    )
    .post(
      '/queue/ack',
      route('work', {
        id: 'ack',
        isFenced: true,
        summary: 'Report that messages are done',
        description:
          'In one step, the messages are done, their results are stored, and you get the next ' +
          'messages. If another worker has one of the messages now, nothing of this happens.',
        body: jsonOf(ackRequestSchema, { topic: 'orders', id: 'o-1' }),
        answer: ackAnswerSchema,
        problems: [
          ...READS_JSON,
          'invalid_request',
          ...WRITES,
          ...BRINGS_EVENTS,
          'not_held',
          'limit_reached',
        ],
      }),
      hot((request) => ack(api, request)),
    )
    .post(
      // After a 404, a worker of 0.8 would name its results after positions, and so store them twice.
      '/queue/legacy_results',
      route('publish', {
        id: 'findLegacyResults',
        summary: 'Only for TypeScript workers of 0.8',
        description: 'Says of each result that it is not stored. Reads and writes nothing.',
        answer: legacyResultsAnswerSchema,
        problems: [],
      }),
      query(freshnessQuerySchema),
      json(legacyResultsRequestSchema, {
        results: [
          { topic: 'invoices', event_id: 'default/7/0', received_at: '2026-01-01T00:00:00Z' },
        ],
      }),
      (c) => c.json({ stored: c.req.valid('json').results.map(() => false) }),
    )
    .post(
      '/queue/requeue_expired',
      route('work', {
        id: 'requeueExpired',
        summary: 'How many messages wait again because their lease expired',
        description: 'They come back by themselves. This call changes nothing.',
        answer: requeueAnswerSchema,
        problems: WRITES,
      }),
      json(requeueRequestSchema, { topic: 'orders' }),
      async (c) => {
        const { topic, group: name } = c.req.valid('json')
        c.get('caller').need('work', topic, 'topic')
        await service.catchUp()
        const group = service.machine.group(topic, name)
        const isLate = (bundle: number) => isExpiry(service.machine.bundles.get(bundle)!.reason)
        const back = group?.in('back').filter(({ bundle }) => isLate(bundle)) ?? []
        return c.json({ status: 'ok', requeued: back.length })
      },
    )
}

async function publish(api: QueueApi, c: Context<Env>): Promise<Response> {
  const caller = c.get('caller')
  const conditions: AddressedOp[] = []
  const read = async () => {
    const receivedAtMs = api.wallMs()
    const defaultId = `${receivedAtMs}-${api.random().toString().slice(2)}`
    const asked = await jsonBody(c, PUBLISH_READER, { limits: api.limits, receivedAtMs, defaultId })
    conditions.push(...mustHold(asked.ifHeld, caller))
    return [asked.events]
  }
  const [ingested] = await ingest(api, caller, { read, conditions })
  const [result] = JSON.parse(await resultsText(caller, ingested!.batch, ingested!.outcome))
  const { event_id: id, topic, position, outcome, conflict } = result
  return c.json({
    status: 'queued',
    id,
    topic,
    shard: `shard:${api.shard?.number ?? 0}`,
    position,
    outcome,
    conflict,
  })
}

async function consume(api: QueueApi, request: HotRequest): Promise<Answer> {
  const asked = await readJsonBody(api, request, CONSUME_READER, undefined)
  request.caller.need('work', asked.topic, 'topic')
  const known = await api.service.find(asked.topic, asked.group)
  const group = known ?? (await createGroup(api, asked, request))
  try {
    return await deliver(api, group, askedBy(request, asked.topic, asked), asked.max)
  } catch (error) {
    throw known === null && isFenced(error) ? inPart(error, 'the group is created') : error
  }
}

async function deliver(api: QueueApi, group: Group, wish: Asked, max?: number): Promise<Answer> {
  const { service, messages, monotonicMs } = api
  const startMs = monotonicMs()
  let taken = await service.take(group, wish)
  let texts = await messages.read(service, group, taken)
  while (taken.token !== 0 && texts.length === 0) {
    // All of these events are forgotten, or the node had no memory for them.
    api.memory.refuseIfFull()
    const spentMs = monotonicMs() - startMs
    if (spentMs >= wish.waitMs + SKIPPING_MS_MAX) break
    taken = await service.take(group, { ...wish, waitMs: Math.max(0, wish.waitMs - spentMs) })
    texts = await messages.read(service, group, taken)
  }
  if (texts.length === 0) return { body: '{"messages":[]}' }
  // Without `max`, there is only one message. Clients can read it as
  // `answer.messages[0].payload` or simply as `answer.payload`.
  const end = max === undefined ? `,${texts[0]!.slice(1)}` : '}'
  return { body: `{"messages":[${texts}],"token":${taken.token}${end}` }
}

async function ack(api: QueueApi, request: HotRequest): Promise<Answer> {
  const { service, messages, limits } = api
  const { caller } = request
  const options = { limits, receivedAtMs: api.wallMs() }
  const asked = await readJsonBody(api, request, ACK_READER, options)
  const { topic, token, results, consume } = asked
  caller.need('work', topic, 'topic')
  if (results !== null) await needRights(caller, results)
  caller.countEvents(results?.count ?? 0)
  const conditions = [...request.guard, ...mustHold(asked.if_held, caller)]
  const next = consume === undefined ? null : askedBy(request, topic, consume)
  const extras: AckExtras = { conditions, results, next }
  const positions = await positionsOf(api, asked)
  const group = service.machine.group(topic, asked.group) ?? (await groupOf(api, asked))
  // An ack of a dead message discards it.
  const audit = (dead: readonly number[]) =>
    new Audit(api, caller, 'discard', { topic, group: asked.group, positions: dead })
  const dead = positions?.filter((position) => group.deadLetters.get(position) !== undefined) ?? []
  const done = await service.ack(group, { positions, token }, extras).catch((error: unknown) => {
    if (dead.length > 0) audit(dead).failed(error)
    throw error
  })
  const { acked, discarded } = done.ended
  if (discarded !== undefined) audit(discarded).done()
  const parts = [`"status":"acked"`]
  if (asked.id !== undefined) parts.push(`"id":${JSON.stringify(asked.id)}`)
  parts.push(`"acked":[${acked}]`)
  if (acked.length === 0) parts.push('"repeated":true')
  if (results !== null && done.outcome !== null) {
    parts.push(`"results":${await resultsText(caller, results, done.outcome)}`)
  }
  if (done.taken === null) return { body: `{${parts.join()}}` }
  const texts = await messages.read(service, group, done.taken).catch((error: unknown) => {
    throw inPart(error, 'the messages are done, but the next ones could not be read')
  })
  const end = texts.length === 0 ? '}' : `,"token":${done.taken.token}}`
  return { body: `{${parts.join()},"messages":[${texts}]${end}` }
}

function askedBy(
  { caller, guard, onGone }: HotRequest,
  topic: string,
  asked: {
    readonly max?: number | undefined
    readonly visibility_timeout_sec: number
    readonly wait_sec: number
    readonly attempt_id?: string | undefined
    readonly skip_suspects?: boolean | undefined
  },
): Asked {
  return {
    max: asked.max ?? 1,
    ttlMs: asked.visibility_timeout_sec * 1_000,
    waitMs: asked.wait_sec * 1_000,
    attempt: asked.attempt_id,
    skipsSuspects: asked.skip_suspects,
    guard,
    onGone,
    authorize: () => caller.needStill('work', topic, 'topic'),
  }
}

async function groupOf({ service }: QueueApi, { topic, group }: Named): Promise<Group> {
  const found = await service.find(topic, group)
  if (found !== null) return found
  throw new SekaliError('not_held', `no worker has taken a message of ${group} yet`)
}
