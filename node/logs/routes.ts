// The route of OTLP/HTTP for logs, and its description.

import { Hono } from 'hono'
import { z } from 'zod'
import {
  logsQuerySchema,
  logsRequestSchema,
  logsResponseSchema,
  rpcStatusSchema,
} from '../../client/contract/logs.ts'
import { CODINGS } from '../http/codings.ts'
import type { Env } from '../http/env.ts'
import { RETRY_AFTER } from '../http/openapi/document.ts'
import { type Answer, type Content, jsonOf } from '../http/openapi/operation.ts'
import { query, route } from '../http/route.ts'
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
const final = (description: string): Answer => ({
  description,
  content: inBoth(jsonOf(rpcStatusSchema)),
})
const passing = (description: string): Answer => ({
  ...final(description),
  headers: { 'retry-after': RETRY_AFTER },
})

export function logsRoutes(receiver: Receiver): Hono<Env> {
  return new Hono<Env>().post(
    '/v1/logs',
    errorsAsStatus,
    route('publish', {
      id: 'exportLogs',
      summary: 'Store log records from OpenTelemetry',
      description:
        'OTLP/HTTP in protobuf or JSON. Each record becomes an event, and a repeated request is stored once. ' +
        'Errors are a `google.rpc.Status` in the content type of the request.',
      headers: {
        schema: z.object({ 'content-encoding': z.enum([...CODINGS, 'identity']).optional() }),
      },
      // In protobuf: one record, whose body is "hello".
      body: inBoth(jsonOf(logsRequestSchema, example), '\n\r\x12\v\x12\t*\x07\n\x05hello'),
      answers: {
        200: {
          description: 'The records are stored, now or earlier.',
          content: inBoth(jsonOf(logsResponseSchema, {})),
        },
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
      },
      hasOwnErrors: true,
    }),
    query(logsQuerySchema),
    (c) => {
      const { topic = null, dedup } = c.req.valid('query')
      return receiver.receive(c, { topic, deduplicates: dedup !== 'off' })
    },
  )
}
