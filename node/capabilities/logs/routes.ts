// The routes for logs, and their descriptions.

import { type Context, Hono } from 'hono'
import { z } from 'zod'
import {
  linesQuerySchema,
  logsQuerySchema,
  logsRequestSchema,
  logsResponseSchema,
  lokiPushSchema,
  lokiQuerySchema,
  rpcStatusSchema,
} from '../../../client/contract/api/logs.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Node } from '../../front/api.ts'
import { CODINGS } from '../../front/http/codings.ts'
import type { Env } from '../../front/http/env.ts'
import { RETRY_AFTER } from '../../front/http/openapi/document.ts'
import { type Answer, type Content, jsonOf } from '../../front/http/openapi/operation.ts'
import { query, route } from '../../front/http/route.ts'
import { LINES, LOKI, OTLP } from './protocols.ts'
import type { Receiver } from './receiver.ts'
import { errorsAsStatus, PROTOBUF_MEDIA_TYPE } from './responses.ts'

const service = { key: 'service.name', value: { stringValue: 'checkout' } }
const record = {
  ...{ timeUnixNano: '1767225600000000000', severityNumber: 9 },
  body: { stringValue: 'order placed' },
}
const example = {
  resourceLogs: [{ resource: { attributes: [service] }, scopeLogs: [{ logRecords: [record] }] }],
}

const binary = z.string().meta({ description: 'The same message in protobuf.' })
const inBoth = (json: Content, example?: string): Content => ({
  ...json,
  [PROTOBUF_MEDIA_TYPE]: { schema: binary, ...(example !== undefined && { example }) },
})
const codings = (...more: string[]) => ({
  schema: z.object({ 'content-encoding': z.enum([...CODINGS, 'identity', ...more]).optional() }),
})

function refusals(content: Content): Record<number, Answer> {
  const final = (description: string): Answer => ({ description, content })
  const passing = (description: string): Answer => ({
    ...final(description),
    headers: { 'retry-after': RETRY_AFTER },
  })
  return {
    400: final('The body or a parameter cannot be decoded.'),
    401: final('There is no valid token.'),
    403: final('The client may not publish to one of the topics. Nothing is stored.'),
    413: final('The body, or all its events together, exceed a limit. Nothing is stored.'),
    415: final('The content type or encoding is not taken.'),
    421: final('A topic belongs to another shard. Nothing is stored.'),
    429: passing('Only from nodes of older releases, in place of 503.'),
    503: passing(
      'There is no leader or no room, the client is over its rate, the outcome is unknown, or the body was too slow.',
    ),
  }
}

const STORED = 'The records are stored, now or earlier.'

const exportLogs = route('publish', {
  id: 'exportLogs',
  summary: 'Store log records from OpenTelemetry',
  description:
    'OTLP/HTTP in protobuf or JSON. Each record becomes an event, and a repeated request is stored once. ' +
    'Errors are a `google.rpc.Status` in the content type of the request.',
  headers: codings(),
  // In protobuf: one record, whose body is "hello".
  body: inBoth(jsonOf(logsRequestSchema, example), '\n\r\x12\v\x12\t*\x07\n\x05hello'),
  answers: {
    200: { description: STORED, content: inBoth(jsonOf(logsResponseSchema, {})) },
    ...refusals(inBoth(jsonOf(rpcStatusSchema))),
  },
  hasOwnErrors: true,
})

const stream = { stream: { app: 'checkout' }, values: [['1767225600000000000', 'order placed']] }

const push = (id: string, summary: string, description: string) =>
  route('publish', {
    ...{ id, summary, description },
    headers: codings('snappy'),
    // In protobuf, as one literal of snappy: one entry, whose line is "hello".
    body: inBoth(jsonOf(lokiPushSchema, { streams: [stream] }), '\v(\n\t\x12\x07\x12\x05hello'),
    answers: { 204: { description: STORED }, ...refusals(jsonOf(rpcStatusSchema)) },
    hasOwnErrors: true,
  })

const pushLogs = push(
  'pushLogs',
  'Store log lines from a client of Loki',
  "Loki's push API, in JSON or in protobuf with snappy. Labels become the resource, and structured metadata attributes.",
)
const pushLogsByLine = push(
  'pushLogsByLine',
  'The same with dedup=line',
  'For a sender that regroups its retries, and whose URL cannot have a query, such as winston-loki.',
)

const line = { time: '2026-01-01T00:00:00Z', level: 'info', msg: 'order placed' }
const lines = {
  schema: z.string().meta({ description: 'JSON, logfmt or plain text in each line.' }),
}

const storeLines = route('publish', {
  id: 'storeLines',
  summary: 'Store log lines, or JSON objects',
  description:
    'Each line or object becomes an event with its own time, level and fields. A repeated request is stored once.',
  headers: codings(),
  body: {
    ...jsonOf(z.union([z.array(z.looseObject({})), z.looseObject({})]), [line]),
    'application/x-ndjson': { ...lines, example: `${JSON.stringify(line)}\n` },
    'text/plain': { ...lines, example: '2026-01-01T00:00:00Z INFO order placed\n' },
  },
  answers: {
    200: { description: STORED, content: jsonOf(logsResponseSchema, {}) },
    ...refusals(jsonOf(rpcStatusSchema)),
  },
  hasOwnErrors: true,
})

const ready = route('nothing', {
  id: 'getLokiReadiness',
  summary: 'The health check of shippers for Loki',
  description: '200 while the node is ready, as at `/readyz`.',
  answers: {
    200: { description: 'It is ready.', content: { 'text/plain': { schema: z.string() } } },
  },
  problems: ['no_leader', 'rebuilding', 'behind', 'stopping'],
})

export function logsRoutes({ backend }: Pick<Node, 'backend'>, receiver: Receiver): Hono<Env> {
  const settings = query(lokiQuerySchema)
  const tenantOf = (c: Context) => ({ tenant: c.req.header('x-scope-orgid') })
  return new Hono<Env>()
    .post('/v1/logs', errorsAsStatus, exportLogs, query(logsQuerySchema), (c) =>
      receiver.receive(c, OTLP, { ...c.req.valid('query'), ...tenantOf(c) }),
    )
    .post('/loki/api/v1/push', errorsAsStatus, pushLogs, settings, (c) =>
      receiver.receive(c, LOKI, { ...c.req.valid('query'), ...tenantOf(c) }),
    )
    .post('/dedup-line/loki/api/v1/push', errorsAsStatus, pushLogsByLine, settings, (c) =>
      receiver.receive(c, LOKI, { dedup: 'line', ...c.req.valid('query'), ...tenantOf(c) }),
    )
    .post('/v1/lines', errorsAsStatus, storeLines, query(linesQuerySchema), (c) =>
      receiver.receive(c, LINES, c.req.valid('query')),
    )
    .get('/ready', ready, (c) => {
      const [reason] = backend.unready()
      if (reason !== undefined) throw new SekaliError(reason, 'not ready; /readyz says why')
      return c.text('ready\n')
    })
}
