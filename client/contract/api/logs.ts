// The routes for logs. OpenTelemetry and Loki specify their bodies, so these schemas only outline the
// JSON forms for the API description; node/capabilities/logs/ decodes them.

import { z } from 'zod'
import { isTimeZone, ZONE_FAULT } from '../logs/time-zone.ts'
import { topicSchema } from './event.ts'
import { NAME_CODE_POINTS_MAX } from './limits.ts'

/** The default for the body of a request, unpacked. It is that of the Collector's receiver, too. */
export const LOGS_BODY_BYTES_DEFAULT = 20 * 1024 * 1024
/** Unless EVENT_BYTES_MAX is set. A record is parsed, so it takes many times the memory of another event. */
export const LOG_RECORD_BYTES_DEFAULT = 1024 * 1024
/** All events of a request, each with its copy of the resource. It grows with the limit of a body. */
export const LOGS_UNFOLDED_BYTES_MAX = 64 * 1024 * 1024

const dedupSchema = z.enum(['on', 'line', 'off'])
export type Dedup = z.infer<typeof dedupSchema>

export const logsQuerySchema = z.object({
  topic: topicSchema.optional().meta({
    description: 'The topic of all records, instead of `logs.` and their service.',
  }),
  dedup: dedupSchema.optional().meta({
    description:
      'With `on`, a repeated request is stored once. With `line`, so is a repeated record in any request. With `off`, every record gets a random id.',
  }),
})

const field = (description: string) =>
  z.string().min(1).max(NAME_CODE_POINTS_MAX).optional().meta({ description })

export const lokiQuerySchema = logsQuerySchema.extend({
  service: field('The label that names the service, and so the topic, such as `container_name`.'),
})

export const linesQuerySchema = logsQuerySchema.extend({
  time: field(
    'The field with the time. By default `time`, `timestamp`, `ts`, `date` and the like.',
  ),
  message: field('The field that becomes `body`. By default `message`, `msg`, `log` and the like.'),
  id: field('A field that is unique in the topic. It becomes the id of the event.'),
  // In a query string, the + of an offset arrives as a space.
  zone: z
    .string()
    .overwrite((zone) => zone.replace(/^ /, '+'))
    .refine(isTimeZone, `it ${ZONE_FAULT}`)
    .optional()
    .meta({
      description: 'The zone of times without an offset, such as Asia/Jakarta. By default UTC.',
    }),
})

export const lokiPushSchema = z
  .looseObject({
    streams: z.array(
      z.object({
        stream: z.record(z.string(), z.string()).optional(),
        values: z.array(z.array(z.unknown())).meta({
          description:
            'Each has the time in nanoseconds, the line, and perhaps an object of metadata.',
        }),
      }),
    ),
  })
  .meta({ id: 'LokiPushRequest' })

export const logsRequestSchema = z
  .looseObject({ resourceLogs: z.array(z.looseObject({})).optional() })
  .meta({ id: 'ExportLogsServiceRequest' })

export const logsResponseSchema = z
  .object({
    partialSuccess: z
      .object({ rejectedLogRecords: z.string(), errorMessage: z.string() })
      .optional()
      .meta({ description: 'Only if records were too large or too deep. The others are stored.' }),
  })
  .meta({ id: 'ExportLogsServiceResponse' })

export const rpcStatusSchema = z
  .object({
    code: z.int().meta({ description: 'A status code of gRPC.' }),
    message: z.string().meta({ description: 'The code of one of our problems, and its detail.' }),
  })
  .meta({ id: 'RpcStatus' })
