// An event in the form in which it is published and read. Values are never converted. Unknown
// fields are refused, because otherwise they would be lost silently.
//
// A node checks events by the same rules while it reads the bytes of a body (node/front/ingest). The
// SDK and the API description use these schemas.

import { z } from 'zod'
import { asInstant, INSTANT_FAULT, INSTANT_LENGTH_MAX, isInstant } from '../instant.ts'
import { isObject } from '../is-object.ts'
import { nameSchema, textSchema } from './text.ts'
import { textFault, topicFault } from './topic.ts'

export const topicSchema = textSchema(topicFault, "Levels separated by '.' or '/'.")
export const eventIdSchema = nameSchema('Together with the topic, it identifies the event.')
export const sourceSchema = textSchema(textFault, 'Who sent it.', 0)

const instantSchema = (isValid: (text: string) => boolean) =>
  z
    .string()
    .refine(isValid, INSTANT_FAULT)
    .meta({ format: 'date-time', maxLength: INSTANT_LENGTH_MAX })

export const timestampSchema = instantSchema(isInstant)

/** Also in the other spellings that `asInstant` reads. */
export const writtenTimestampSchema = instantSchema((text) => asInstant(text) !== null)

/** Unlike z.record, it neither copies the object nor drops the key `__proto__`. */
export const payloadSchema = z
  .unknown()
  .refine(isObject, 'must be an object')
  .meta({
    description: 'Any JSON object. It is returned exactly as it was sent.',
    ...{ type: 'object', propertyNames: { type: 'string' }, additionalProperties: {} },
  }) as unknown as z.ZodType<Record<string, unknown>, Record<string, unknown>>

/** Ten years. A larger number is usually a time, or in milliseconds. */
export const DELAY_SECONDS_MAX = 315_360_000

/** An event has at most one of them. Neither is part of its content, so the first copy decides. */
export const scheduleFields = {
  run_at: writtenTimestampSchema.optional().meta({
    description: 'No consumer group gets the event before this time. A time in the past means now.',
  }),
  delay_sec: z.number().min(0).max(DELAY_SECONDS_MAX).optional().meta({
    description: 'In place of run_at: so many seconds from now.',
  }),
}

export const storedRunAtSchema = z.string().optional().meta({
  description: 'In UTC. Only if the event was published with run_at or delay_sec.',
})

export const KEY_FROM = /^(?:content|run_at|id|[0-9a-f]{32})$/
export const KEY_FROM_FAULT =
  'is not "content", "run_at", "id" or the 32 hexadecimal digits of an export'

const keyFromSchema = z.string().regex(KEY_FROM, KEY_FROM_FAULT).optional()

/** One event as POST /publish accepts it. */
export const eventSchema = z
  .strictObject({
    topic: topicSchema,
    event_id: eventIdSchema,
    timestamp: writtenTimestampSchema.optional(),
    source: sourceSchema.optional(),
    payload: payloadSchema.optional(),
    ...scheduleFields,
    key_from: keyFromSchema.meta({
      description: 'For an import: that of the stored event, so that its message keeps its `key`.',
    }),
  })
  .meta({ id: 'Event' })

/** An event as it is stored and read back. */
export const storedEventSchema = z
  .object({
    position: z
      .int()
      .positive()
      .meta({ description: 'The number of the event. It is the same on all nodes.' }),
    topic: z.string(),
    event_id: z.string(),
    timestamp: z.string(),
    source: z.string(),
    received_at: z
      .string()
      .meta({ description: 'When a node received it, in the format of RFC 3339.' }),
    run_at: storedRunAtSchema,
    key_from: z.string().optional().meta({
      description: 'Only if the `key` of its message omits the timestamp. An import passes it on.',
    }),
    payload: payloadSchema,
    cloudevent: z.literal(true).optional().meta({
      description:
        'True for a CloudEvent. Then `payload` is the whole CloudEvent, and source and event_id identify it.',
    }),
  })
  .meta({ id: 'StoredEvent' })

export type Event = z.infer<typeof eventSchema>
export type StoredEvent = z.infer<typeof storedEventSchema>
