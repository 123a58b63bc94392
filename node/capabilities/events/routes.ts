// The HTTP routes of events. The files in handlers/ answer the larger ones.

import { Hono } from 'hono'
import { z } from 'zod'
import {
  CLOUD_EVENT_MEDIA_TYPE,
  CLOUD_EVENTS_MEDIA_TYPE,
  cloudEventHeadersSchema,
  cloudEventSchema,
  cloudEventsSchema,
} from '../../../client/contract/api/cloud-event.ts'
import { storedEventSchema } from '../../../client/contract/api/event.ts'
import { FORGOTTEN_HEADER, HEADERS, NEXT_HEADER } from '../../../client/contract/api/headers.ts'
import {
  type PublishAnswer,
  publishAnswerSchema,
  publishQuerySchema,
  publishRequestSchema,
} from '../../../client/contract/api/publish.ts'
import {
  eventsPageSchema,
  eventsQuerySchema,
  freshnessQuerySchema,
  seenAnswerSchema,
  seenRequestSchema,
  type TopicsPage,
  topicsPageSchema,
  topicsQuerySchema,
} from '../../../client/contract/api/read.ts'
import {
  STREAM_MEDIA_TYPE,
  subscribeHeadersSchema,
  subscribeQuerySchema,
} from '../../../client/contract/api/subscribe.ts'
import { CODINGS } from '../../front/http/codings.ts'
import type { Env } from '../../front/http/env.ts'
import { hot } from '../../front/http/hot.ts'
import { jsonOf, type Operation, READS_JSON, WRITES } from '../../front/http/openapi/operation.ts'
import { json, query, route } from '../../front/http/route.ts'
import { waitUntilFresh } from '../../front/http/wait.ts'
import { answerPermission, tokenInQuery } from './handlers/cloud-events.ts'
import { answerEvent, answerEvents } from './handlers/events.ts'
import { asksForForgotten, preferHeader } from './handlers/forgotten.ts'
import { publish } from './handlers/publish.ts'
import { answerSeen } from './handlers/seen.ts'
import { subscribe } from './handlers/subscribe.ts'
import type { EventsApi } from './needs.ts'
import { SEEN_READER } from './read-seen.ts'

const NOT_FRESH = ['no_leader', 'behind', 'rebuilding', 'position_ahead'] as const

const order = { topic: 'orders', event_id: 'o-1', payload: { total: 42 } }
const committed: PublishAnswer = {
  ...{ status: 'committed', count: 1, accepted: 1, duplicates: 0 },
  results: [{ topic: 'orders', event_id: 'o-1', outcome: 'accepted', position: 1 }],
}

const placed = {
  ...{ specversion: '1.0', id: 'o-1', source: '/shops/7', type: 'com.example.order.placed' },
  ...{ time: '2026-01-01T00:00:00Z', data: { total: 42 } },
}

const encodingHeader = { 'content-encoding': z.enum([...CODINGS, 'identity']).optional() }

/** What POST /publish also takes. */
const formats: Partial<Operation> = {
  id: 'publishFormats',
  summary: 'Publish CloudEvents, or one event per line',
  description:
    'A CloudEvent is identified by its source and its id. So it is never a duplicate of an event in another format.',
  headers: {
    schema: z.object({ ...encodingHeader, ...cloudEventHeadersSchema.shape }),
    example: {
      ...{ 'ce-specversion': '1.0', 'ce-id': 'n-1', 'ce-source': '/shops/7' },
      ...{ 'ce-type': 'com.example.note', 'ce-subject': 'opening%20hours' },
    },
  },
  body: {
    'application/x-ndjson': {
      schema: z.string().meta({
        description: 'One event per line, each in JSON. Empty lines are skipped.',
      }),
      example: '{"topic":"logs/app","event_id":"1"}\n{"topic":"logs/app","event_id":"2"}\n',
    },
    [CLOUD_EVENT_MEDIA_TYPE]: { schema: cloudEventSchema, example: placed },
    [CLOUD_EVENTS_MEDIA_TYPE]: {
      schema: cloudEventsSchema,
      example: [placed, { ...placed, id: 'o-2' }],
    },
    'text/plain': {
      schema: z.string().meta({
        description: 'The data of a CloudEvent in binary mode, of this or any other media type.',
      }),
      example: 'closed on Sunday',
    },
  },
}

export function eventsRoutes(api: EventsApi) {
  return new Hono<Env>()
    .post(
      '/publish',
      tokenInQuery,
      route('publish', {
        id: 'publish',
        tag: 'publish',
        summary: 'Publish one event, or many',
        isFenced: true,
        description:
          'The answer comes when more than half of the nodes have the events on disk. Either all events of a request are stored ' +
          'or none. If no answer comes, send the same events again: each is stored once. This call also takes CloudEvents and ' +
          'one event per line (NDJSON), which [/openapi-formats.json](./openapi-formats.json) describes.',
        headers: {
          schema: z.object({ ...encodingHeader, ...preferHeader }),
        },
        body: jsonOf(publishRequestSchema, order),
        answers: {
          200: {
            description:
              'All events are stored, now or earlier. The results are in the order of the events.',
            content: jsonOf(publishAnswerSchema, committed),
            headers: {
              [HEADERS.outcome]: 'accepted, duplicate or mixed; none for an empty batch.',
            },
          },
        },
        problems: [
          ...READS_JSON,
          ...(['batch_too_large', 'event_too_large', 'invalid_event', 'empty_batch'] as const),
          ...(['overloaded', 'client_limit', 'disk_full', 'not_held'] as const),
          ...WRITES,
        ],
        formats,
      }),
      query(publishQuerySchema),
      hot(publish(api)),
    )
    .options(
      '/publish',
      route('nothing', {
        id: 'askToPublish',
        summary: 'May webhooks be delivered here?',
        description:
          'Senders of CloudEvents webhooks ask this before they deliver. Every origin may deliver, as fast as it ' +
          'likes. Without the header, the answer lists the methods of this path, as OPTIONS does for every path.',
        headers: {
          schema: z.object({ 'webhook-request-origin': z.string().optional() }),
          example: { 'webhook-request-origin': 'events.example.com' },
        },
        answers: {
          204: {
            description: 'Yes.',
            headers: {
              allow: 'The methods of this path.',
              'webhook-allowed-origin': 'The origin from the request.',
              'webhook-allowed-rate': 'Any.',
            },
          },
        },
      }),
      query(publishQuerySchema),
      answerPermission,
    )
    .get(
      '/events',
      route('read', {
        id: 'listEvents',
        tag: 'read',
        summary: 'Stored events, page by page',
        description:
          'The events are in the order of their positions. If `next` is set, there may be more events, even after a ' +
          'short or empty page: a page ends after about a second. To get them, send the value of `next` as `after`, to this node or another.',
        answers: {
          200: {
            description: 'A page of events. They are CloudEvents if Accept asks for them.',
            content: {
              ...jsonOf(eventsPageSchema),
              [CLOUD_EVENTS_MEDIA_TYPE]: { schema: cloudEventsSchema },
            },
            headers: {
              [NEXT_HEADER]:
                'For pages of CloudEvents: the value of `after` for the next page. Absent on the last page.',
              [FORGOTTEN_HEADER]:
                'For pages of CloudEvents: the value of `forgotten_to`, if there is one.',
            },
          },
        },
        problems: [...NOT_FRESH, 'history_changed', 'overloaded', 'client_limit'],
      }),
      query(eventsQuerySchema, { topic: 'orders.**', order: 'desc', limit: 1 }),
      (c) => answerEvents(api, c, c.req.valid('query')),
    )
    .get(
      '/events/:topic/:event_id',
      route('read', {
        id: 'getEvent',
        tag: 'read',
        summary: 'One event by its topic and id',
        path: {
          schema: z.object({
            topic: z
              .string()
              .min(1)
              .meta({ description: 'Percent-encoded; a slash in it is %2F.' }),
            event_id: z.string().min(1).meta({ description: 'Percent-encoded.' }),
          }),
          example: { topic: 'orders', event_id: 'o-1' },
        },
        answers: {
          200: {
            description: 'The event as it is stored, or as a CloudEvent if Accept asks for one.',
            content: {
              ...jsonOf(storedEventSchema),
              [CLOUD_EVENT_MEDIA_TYPE]: { schema: cloudEventSchema },
            },
          },
        },
        problems: ['event_not_found', 'event_forgotten', ...NOT_FRESH],
      }),
      query(freshnessQuerySchema),
      (c) => answerEvent(api, c, c.req.valid('query')),
    )
    .get(
      '/subscribe',
      route('read', {
        id: 'subscribe',
        tag: 'read',
        summary: 'New events at once, as Server-Sent Events',
        description:
          'Each `data:` line is one event, as GET /events shows it. Its `id:` is its position, which is the same on ' +
          'every node. So if the connection breaks, you can continue at another node without a gap or a repeat. ' +
          'An idle stream has a comment every 2 s. A node that has no leader, or is far behind, sends what it has ' +
          'stored and ends the stream. A position that the cluster has never given out is refused. Without a ' +
          'position in the request, the stream begins with an event called `start`; its `id:` is the position where ' +
          'the stream begins. `start` also comes, at any time, when events were forgotten before the stream could send ' +
          'them: its data then has `forgotten_to`. If Accept also names application/cloudevents+json, each event is a CloudEvent.',
        headers: { schema: subscribeHeadersSchema },
        answers: {
          200: {
            description: 'A stream that does not end.',
            content: { [STREAM_MEDIA_TYPE]: { schema: z.string() } },
          },
        },
        problems: [
          'position_ahead',
          'history_changed',
          'overloaded',
          'client_limit',
          'no_leader',
          'rebuilding',
        ],
      }),
      query(subscribeQuerySchema, { topic: 'orders.**', after: 0 }),
      (c) => subscribe(api, c, c.req.valid('query')),
    )
    .post(
      '/seen',
      route('read', {
        id: 'seen',
        tag: 'read',
        summary: 'Which of these ids are stored, and at which position',
        description: 'Writes nothing. For an id that is not valid, the position is null.',
        headers: { schema: z.object(preferHeader) },
        answer: seenAnswerSchema,
        problems: ['batch_too_large', 'empty_batch', ...NOT_FRESH],
      }),
      query(freshnessQuerySchema),
      json(seenRequestSchema, { ids: [{ topic: 'orders', event_id: 'o-1' }] }, SEEN_READER),
      (c) => {
        const tellsForgotten = asksForForgotten(c.env.incoming.headers)
        return answerSeen(
          api,
          c.get('caller'),
          c.req.valid('json'),
          c.req.valid('query'),
          tellsForgotten,
        )
      },
    )
    .get(
      '/topics',
      route('read', {
        id: 'listTopics',
        tag: 'read',
        summary: 'All topics by name, with the number of events',
        answer: topicsPageSchema,
        problems: NOT_FRESH,
      }),
      query(topicsQuerySchema, { after: 'logs', limit: 2 }),
      async (c) => {
        const { after, limit, ...freshness } = c.req.valid('query')
        c.get('caller').need('read', '**', 'topic')
        await waitUntilFresh(api, freshness)
        return c.json<TopicsPage>(await api.backend.events.topics(after ?? null, limit))
      },
    )
}
