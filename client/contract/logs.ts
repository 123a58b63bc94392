// POST /v1/logs is OTLP/HTTP, which OpenTelemetry specifies. These schemas only outline its JSON
// form for the API description; node/logs/ decodes the bodies.

import { z } from 'zod'
import { topicSchema } from './event.ts'

/** The default for the body of a request, unpacked. It is that of the Collector's receiver, too. */
export const LOGS_BODY_BYTES_DEFAULT = 20 * 1024 * 1024
/** All events of a request, each with its copy of the resource. It grows with the limit of a body. */
export const LOGS_UNFOLDED_BYTES_MAX = 64 * 1024 * 1024

export const logsQuerySchema = z.object({
  topic: topicSchema.optional().meta({
    description: 'The topic of all records, instead of `logs.` and their `service.name`.',
  }),
  dedup: z.enum(['on', 'off']).optional().meta({
    description:
      'With `off`, every record gets a random id, so a repeated request is stored again.',
  }),
})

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
