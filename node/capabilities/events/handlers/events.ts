// GET /events and GET /events/:topic/:event_id: return stored events. Each payload is copied as
// text, so that long numbers keep all their digits.

import type { Context } from 'hono'
import type { z } from 'zod'
import {
  CLOUD_EVENT_MEDIA_TYPE,
  CLOUD_EVENTS_MEDIA_TYPE,
} from '../../../../client/contract/api/cloud-event.ts'
import { FORGOTTEN_HEADER, NEXT_HEADER } from '../../../../client/contract/api/headers.ts'
import type { eventsQuerySchema } from '../../../../client/contract/api/read.ts'
import { isPattern } from '../../../../client/contract/api/topic.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { OnGone } from '../../../front/api.ts'
import { answerJson, JSON_MEDIA_TYPE } from '../../../front/http/answer.ts'
import { type Env, onGone } from '../../../front/http/env.ts'
import { badParameter } from '../../../front/http/query.ts'
import {
  type Freshness,
  refuseIfAhead,
  refuseIfStalled,
  waitUntilFresh,
} from '../../../front/http/wait.ts'
import { cloudEventJson, eventJson } from '../../../machine/formats/event-json.ts'
import type { Page, PageQuery } from '../../../machine/queries/types.ts'
import { refuseOtherHistory } from '../../backup/index.ts'
import { firstEvent } from '../follow/first-event.ts'
import type { EventsApi } from '../needs.ts'
import { lastPositionIn, timeCursorOf } from '../search/time-cursor.ts'
import { TimePage, type TimePageResult, type TimeQuery } from '../search/time-page.ts'
import { wantsCloudEvents } from './cloud-events.ts'
import { filtersOf } from './filters.ts'

type EventsQuery = z.infer<typeof eventsQuerySchema>

export async function answerEvents(
  api: EventsApi,
  c: Context<Env>,
  query: EventsQuery,
): Promise<Response> {
  const caller = c.get('caller')
  const wanted = { ...pageQuery(query), within: caller.needToSearch(query) }
  const asCloudEvents = wantsCloudEvents(c)
  const render = asCloudEvents ? cloudEventJson : eventJson
  const asPage = asCloudEvents ? cloudEventsPage : eventsPage
  if (query.sort === 'time') {
    const { events, next } = await pageByTime(api, c, query, { ...wanted, render })
    return asPage(events, next, null)
  }
  await refuseOtherHistory(api, query.history, wanted.after ?? 0)
  const rendered = { ...wanted, render, endsWhenFull: !caller.may('read', '**') }
  const page = async (events: readonly Uint8Array[], next: number | null) => {
    const { topic = null, after = 0, order } = wanted
    const forgottenTo = order === 'asc' ? await api.losses.forgottenAfter(topic, after) : null
    return asPage(events, next, forgottenTo)
  }
  if (query.wait === undefined) {
    await waitUntilFresh(api, query, wanted.after)
    const { events, next } = await api.pages.read(rendered, () => c.env.outgoing.closed)
    return page(events, next)
  }
  if (wanted.order === 'desc') throw badParameter('wait', 'is for order=asc')
  await waitUntilFresh(api, query)
  await refuseIfAhead(api, 'after', wanted.after ?? 0)
  const closeStream = caller.openStream()
  try {
    const { events, reached } = await longPoll(api, rendered, query.wait, c)
    for (const topic of wanted.within ?? [wanted.topic ?? '**'])
      caller.needStill('read', topic, 'topic')
    return await page(events, reached)
  } finally {
    closeStream()
  }
}

async function pageByTime(
  api: EventsApi,
  c: Context<Env>,
  query: EventsQuery,
  wanted: Omit<TimeQuery, 'cursor'>,
): Promise<TimePageResult> {
  if (query.wait !== undefined) throw badParameter('wait', 'is for sort=position')
  const cursor = timeCursorOf(query.after)
  await refuseOtherHistory(api, query.history, lastPositionIn(cursor))
  await waitUntilFresh(api, query, lastPositionIn(cursor))
  const isGone = () => c.env.outgoing.closed
  return api.pages.run((reader) => new TimePage(reader, { ...wanted, cursor }), isGone)
}

function eventsPage(
  events: readonly Uint8Array[],
  next: number | string | null,
  forgottenTo: number | null,
): Response {
  const cursor = next === null ? null : `"${next}"`
  const told = forgottenTo === null ? '' : `,"forgotten_to":${forgottenTo}`
  return answerJson(splice('{"events":[', events, `],"next":${cursor}${told}}`), VARY)
}

function cloudEventsPage(
  events: readonly Uint8Array[],
  next: number | string | null,
  forgottenTo: number | null,
): Response {
  return answerJson(splice('[', events, ']'), {
    'content-type': CLOUD_EVENTS_MEDIA_TYPE,
    ...VARY,
    ...(next !== null && { [NEXT_HEADER]: String(next) }),
    ...(forgottenTo !== null && { [FORGOTTEN_HEADER]: String(forgottenTo) }),
  })
}

async function longPoll(
  api: EventsApi,
  query: PageQuery,
  waitMs: number,
  c: Context<Env>,
): Promise<Page> {
  const gone = untilGone(c)
  const isGone = () => c.env.outgoing.closed
  const deadlineMs = api.monotonicMs() + waitMs
  for (let { topic = null, after = 0 } = query; ;) {
    const page = await api.pages.read({ ...query, after }, isGone)
    after = page.reached
    if (page.events.length > 0 || isGone() || api.monotonicMs() >= deadlineMs) return page
    if (page.next !== null) continue
    refuseIfStale(api)
    if (await firstEvent(api.subscribers, { topic, after, deadlineMs }, gone)) continue
    refuseIfStale(api)
    return page
  }
}

/** An empty page would say that there is no new event. */
function refuseIfStale({ backend, subscribers }: EventsApi): void {
  refuseIfStalled(backend)
  if (!subscribers.isStale) return
  throw new SekaliError('behind', 'this node reaches no leader, or is far behind; ask another')
}

/** The listener can change, because a long poll waits several times. */
function untilGone(c: Context<Env>): OnGone {
  let isGone = false
  let endCurrentWait = (): void => {}
  onGone(c)(() => {
    isGone = true
    endCurrentWait()
  })
  return (endWait) => {
    endCurrentWait = endWait
    if (isGone) endWait()
  }
}

export async function answerEvent(
  api: EventsApi,
  c: Context<Env>,
  freshness: Freshness,
): Promise<Response> {
  const [, , topic = '', eventId = ''] = c.req.path.split('/')
  const id = { topic: decodeSegment(topic, 'topic'), event_id: decodeSegment(eventId, 'event_id') }
  c.get('caller').need('read', id.topic, 'topic')
  await waitUntilFresh(api, freshness)
  const asCloudEvents = wantsCloudEvents(c)
  const render = asCloudEvents ? cloudEventJson : eventJson
  const { events } = api.backend
  const [position = null] = await events.positionsOf([id])
  const [event] = position === null ? [] : await events.at([position], render)
  if (event === undefined) {
    throw new SekaliError('event_not_found', 'no event with this topic and event_id was accepted')
  }
  if (event.length === 0) {
    throw new SekaliError('event_forgotten', 'the event was accepted and is forgotten now')
  }
  return answerJson(event, {
    'content-type': asCloudEvents ? CLOUD_EVENT_MEDIA_TYPE : JSON_MEDIA_TYPE,
    ...VARY,
  })
}

function pageQuery(query: EventsQuery): PageQuery {
  const { topic, event_id: eventId, source, after, limit, order } = query
  if (eventId !== undefined && (topic === undefined ? source === undefined : isPattern(topic))) {
    throw badParameter('event_id', 'needs an exact topic beside it, or the source of a CloudEvent')
  }
  if (typeof after === 'string' && query.sort !== 'time') {
    throw badParameter(
      'after',
      'is no position; the `next` of a page with sort=time needs sort=time again',
    )
  }
  const position = typeof after === 'number' ? after : undefined
  return { ...filtersOf(query), eventId, after: position, limit, order }
}

/** Hono would leave a wrong code such as `%ff` as it is. */
function decodeSegment(segment: string, name: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    throw badParameter(name, 'is not percent-encoded UTF-8')
  }
}

const VARY = { vary: 'accept, origin' }

const COMMA = Buffer.from(',')

function splice(head: string, events: readonly Uint8Array[], end: string): Uint8Array {
  const parts: Uint8Array[] = [Buffer.from(head)]
  for (const [place, event] of events.entries()) {
    if (place > 0) parts.push(COMMA)
    parts.push(event)
  }
  parts.push(Buffer.from(end))
  return Buffer.concat(parts)
}
