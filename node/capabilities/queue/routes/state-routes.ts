// The HTTP routes that show what has become of messages. They write nothing.

import { Hono } from 'hono'
import { PAGE_LIMIT_DEFAULT } from '../../../../client/contract/api/limits.ts'
import { GROUP_DEFAULT, TAKE_MAX } from '../../../../client/contract/api/queue.ts'
import {
  type MessageState,
  type MessageStatus,
  type MessagesAnswer,
  type MessagesQuery,
  messagesAnswerSchema,
  messagesQuerySchema,
  reasonsAnswerSchema,
  reasonsQuerySchema,
  sourcesAnswerSchema,
  sourcesQuerySchema,
} from '../../../../client/contract/api/queue-states.ts'
import { isPattern } from '../../../../client/contract/api/topic.ts'
import { instantOfText } from '../../../../client/contract/instant.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Caller } from '../../../front/access/caller.ts'
import type { Env } from '../../../front/http/env.ts'
import { badParameter } from '../../../front/http/query.ts'
import { query, route } from '../../../front/http/route.ts'
import { parseTopicPattern } from '../../../util/topic-pattern.ts'
import { matchOf, readEach, sourceOf } from '../local/due-events.ts'
import type { QueueApi } from '../local/queue-service.ts'
import { reasonsOf } from '../local/reasons.ts'
import { previewOf, progressOf, statusOf, subjectOf } from '../local/statuses.ts'
import type { Group } from '../replicated/group.ts'
import { eventsNamed } from './named-events.ts'
import { sourcesOf } from './sources.ts'
import { candidatesOf, type Listing } from './state-list.ts'

const PROBLEMS = [
  'no_leader',
  'behind',
  'rebuilding',
  'forbidden',
  'other_shard',
  'group_not_found',
] as const

const MESSAGES = route('token', {
  id: 'listMessages',
  summary: 'The state of an event in each group, or the messages of a group in one state',
  description: 'It needs the right `read` or `work` for the topic.',
  answer: messagesAnswerSchema,
  problems: [...PROBLEMS, 'event_not_found', 'event_forgotten'],
})

const REASONS = route('token', {
  id: 'countDeadReasons',
  summary: 'The dead messages of a group, counted by the patterns of their reasons',
  description:
    'The commonest come first. It needs the right `work` for the topic, or `read` and `observe`.',
  answer: reasonsAnswerSchema,
  problems: PROBLEMS,
})

const SOURCES = route('token', {
  id: 'countSources',
  summary: 'The unfinished messages of a group, counted by source',
  description:
    'The largest backlogs come first. It needs the right `read` or `work` for the topic.',
  answer: sourcesAnswerSchema,
  problems: PROBLEMS,
})

/** A filtered list reads so many pages of candidates before it responds with a short page. */
const FILTERED_PAGES_MAX = 20

export function stateRoutes(api: QueueApi): Hono<Env> {
  return new Hono<Env>()
    .get(
      '/queue/messages',
      MESSAGES,
      query(messagesQuerySchema, { topic: 'orders', id: 'o-1' }),
      async (c) => {
        const asked = c.req.valid('query')
        const caller = c.get('caller')
        const searchesTopics = asked.id !== undefined && isPattern(asked.topic)
        if (searchesTopics) caller.needShard(asked.topic, 'topic')
        else authorize(caller, asked.topic, asked.reason !== undefined)
        refuseUnclear(asked)
        await api.service.catchUp()
        const answer = await (asked.state === undefined
          ? ofEvents(api, asked, caller)
          : inState(api, asked, asked.state))
        for (const message of answer.messages) {
          if (!caller.has('observe') && !caller.may('work', message.topic)) delete message.reason
          if (!caller.may('work', message.group_topic)) message.read_only = true
        }
        return c.json(answer)
      },
    )
    .get('/queue/reasons', REASONS, query(reasonsQuerySchema, { topic: 'orders' }), async (c) => {
      const asked = c.req.valid('query')
      authorize(c.get('caller'), asked.topic, true)
      await api.service.catchUp()
      // A reason can quote an event, and must not outlast its erasure.
      await api.sweep.catchUp(groupOf(api, asked))
      return c.json(await reasonsOf(groupOf(api, asked), api.service.machine.bundles))
    })
    .get('/queue/sources', SOURCES, query(sourcesQuerySchema, { topic: 'orders' }), async (c) => {
      const asked = c.req.valid('query')
      authorize(c.get('caller'), asked.topic, false)
      await api.service.catchUp()
      await api.sweep.catchUp(groupOf(api, asked))
      return c.json(await sourcesOf(api, groupOf(api, asked), asked.limit))
    })
}

/** A reason can quote what a worker knows beyond the event, so `read` alone does not show it. */
function authorize(caller: Caller, topic: string, needsReasons: boolean): void {
  const asWorker = caller.may('work', topic) || (needsReasons && !caller.has('observe'))
  caller.need(asWorker ? 'work' : 'read', topic, 'topic')
}

function refuseUnclear(asked: MessagesQuery): void {
  const [first, second] = (['id', 'position', 'state'] as const).filter(
    (name) => asked[name] !== undefined,
  )
  if (first === undefined) throw badParameter('id', 'is missing; give id, position or state')
  if (second !== undefined) throw badParameter(second, `cannot be combined with ${first}`)
  if (asked.reason !== undefined && asked.state !== 'dead')
    throw badParameter('reason', 'needs state=dead')
  for (const name of ['after', 'limit', 'source'] as const)
    if (first !== 'state' && asked[name] !== undefined) throw badParameter(name, 'needs state')
  for (const name of ['due_since', 'discarded'] as const)
    if (asked[name] !== undefined && asked.state !== 'done')
      throw badParameter(name, 'needs state=done')
  const isByTime = asked.state === 'scheduled' || asked.due_since !== undefined
  const fitsState = asked.state === 'waiting' || asked.after?.includes('-') === isByTime
  if (asked.after !== undefined && !fitsState)
    throw badParameter('after', 'must be `next` of a page of this state')
}

async function ofEvents(
  api: QueueApi,
  asked: MessagesQuery,
  caller: Caller,
): Promise<MessagesAnswer> {
  const { topic, group: name } = asked
  const events = await eventsNamed(api.backend.events, asked, caller)
  const messages = [...api.service.machine.groups]
    .filter(({ record }) => (name ?? record.group) === record.group)
    .sort((one, other) => one.number - other.number)
    .flatMap((group) => {
      const pattern = parseTopicPattern(group.record.topic)
      return events
        .filter((event) => pattern.matches(event.topic))
        .map((event) => statusOf(event, group, api))
    })
  if (name !== undefined && messages.length === 0) throw noGroup(topic, name)
  return { messages, next: null }
}

async function inState(
  api: QueueApi,
  asked: MessagesQuery,
  state: MessageState,
): Promise<MessagesAnswer> {
  const { reason, limit = PAGE_LIMIT_DEFAULT } = asked
  const [position = 0, ms = 0] = asked.after?.split('-').map(Number).reverse() ?? []
  const listing = {
    group: groupOf(api, asked),
    state,
    reason,
    source: asked.source,
    discarded: asked.discarded,
    limit,
    after: [ms, position],
    dueSinceMs: asked.due_since === undefined ? undefined : instantOfText(asked.due_since),
  } as const
  const { positions, next } = await filtered(api, asked, listing)
  const events = await readEach(
    api.backend.events,
    positions,
    asked.preview ? previewOf : subjectOf,
  )
  // A snapshot may have replaced the group during the reads.
  const group = groupOf(api, asked)
  const messages = positions
    .flatMap((at) => events.get(at) ?? [])
    .map((event) => {
      const status = statusOf(event, group, api)
      return asked.due_since
        ? { ...status, due_at: new Date(event.match[2]!).toISOString() }
        : status
    })
    .filter((message) => isListed(message, listing))
  return { messages, next: next && (next[0] === 0 ? String(next[1]) : next.join('-')) }
}

function isListed(
  { state, discarded }: Pick<MessageStatus, 'state' | 'discarded'>,
  listing: Listing,
): boolean {
  return state === listing.state && listing.discarded !== !discarded
}

/** A filter may leave few of the candidates, so this reads on until the page is full. */
async function filtered(
  api: QueueApi,
  asked: MessagesQuery,
  listing: Listing,
): ReturnType<typeof candidatesOf> {
  const { source, discarded } = listing
  if (source === undefined && discarded === undefined) return candidatesOf(api, listing)
  const found: number[] = []
  for (let { after, limit } = listing, pages = 1; ;) {
    const { positions, next } = await candidatesOf(api, { ...listing, after, limit })
    const matches = await readEach(api.backend.events, positions, (event, position) =>
      source === undefined || source === sourceOf(event) ? matchOf(event, position, 'none') : null,
    )
    const group = groupOf(api, asked)
    const own = positions.filter((position) => {
      const match = matches.get(position)
      return match && isListed(progressOf(match, group, api), listing)
    })
    const room = listing.limit - found.length
    if (own.length > room) {
      // Only a page that ends at the last fitting message has the right `next`.
      limit = Math.min(limit - 1, positions.indexOf(own[room]!))
      continue
    }
    found.push(...own)
    if (own.length === room || next === null || pages === FILTERED_PAGES_MAX)
      return { positions: found, next }
    after = next
    limit = TAKE_MAX
    pages += 1
  }
}

function groupOf({ service }: QueueApi, { topic, group = GROUP_DEFAULT }: MessagesQuery): Group {
  const found = service.machine.group(topic, group)
  if (found === undefined) throw noGroup(topic, group)
  return found
}

function noGroup(topic: string, name: string): SekaliError {
  return new SekaliError('group_not_found', `${topic} has no group ${name}`, { field: 'group' })
}
