// What has become of an event in each consumer group.

import { z } from 'zod'
import { eventIdSchema, sourceSchema, topicSchema, writtenTimestampSchema } from './event.ts'
import { PAGE_LIMIT_DEFAULT } from './limits.ts'
import { GROUP_DEFAULT, readOnlySchema, TAKE_MAX } from './queue.ts'
import { nameSchema, textSchema } from './text.ts'
import { patternFault } from './topic.ts'

export const MESSAGE_STATES = [
  'scheduled',
  'waiting',
  'held',
  'retrying',
  'dead',
  'done',
  'skipped',
  'unknown',
] as const
export type MessageState = (typeof MESSAGE_STATES)[number]

export const REASON_PATTERNS_MAX = 100
export const SOURCES_LIMIT_DEFAULT = 20
export const PREVIEW_BYTES_MAX = 200

const group = nameSchema('The name of a consumer group.')
const position = z.int().positive()

export const messagesQuerySchema = z.object({
  topic: textSchema(
    patternFault,
    'With id or position, that of the event, or a pattern. With state, that of the group.',
  ),
  id: eventIdSchema.optional(),
  position: position.optional().meta({ description: 'In place of id, as for a CloudEvent.' }),
  group: group.optional(),
  state: z
    .enum(MESSAGE_STATES)
    .optional()
    .meta({ description: 'In place of id: lists the messages of one group.' }),
  reason: z
    .string()
    .optional()
    .meta({ description: 'Only with the state dead: a pattern from /queue/reasons.' }),
  source: sourceSchema.optional().meta({
    description: 'Only with state: lists the messages of this source, which may be empty.',
  }),
  due_since: writtenTimestampSchema.optional().meta({
    description:
      'Only with the state done: lists the scheduled messages that fell due at this time or later, by their due_at.',
  }),
  discarded: z.boolean().optional().meta({
    description:
      'Only with the state done: lists the messages with `discarded`, or those without it.',
  }),
  preview: z.boolean().optional().meta({ description: 'Adds source and payload_start.' }),
  after: z
    .string()
    .regex(/^(\d{1,15}-)?\d{1,14}$/)
    .optional()
    .meta({
      description:
        'Only with state: `next` of a page. Except for scheduled messages, a position works too.',
    }),
  limit: z
    .int()
    .min(1)
    .max(TAKE_MAX)
    .optional()
    .meta({ description: `Only with state. ${PAGE_LIMIT_DEFAULT} by default.` }),
})

export const messageStatusSchema = z
  .object({
    group,
    group_topic: z.string().meta({ description: 'The topic or pattern of the group.' }),
    state: z.enum(MESSAGE_STATES).meta({
      description:
        'done: acknowledged, or with `discarded`, cancelled. skipped: it is before the start of the group. unknown: the group will not run it, and no longer knows why.',
    }),
    position,
    topic: topicSchema,
    id: eventIdSchema,
    key: z
      .string()
      .meta({ description: 'As a worker gets it. The default ids of results contain it.' }),
    received_at: z.string(),
    failures: z.int().positive().optional(),
    reason: z
      .string()
      .optional()
      .meta({ description: 'Of the last failure. It needs the right work or observe.' }),
    due_at: z.string().optional().meta({
      description:
        'When a scheduled or retrying message runs, or the visibility timeout of a held one ends.',
    }),
    replay: z.string().optional(),
    discarded: z.literal(true).optional().meta({
      description: 'It was discarded, and no worker has finished it.',
    }),
    maybe_discarded: z.literal(true).optional().meta({
      description: 'The group does not know whether it was acknowledged or discarded.',
    }),
    read_only: readOnlySchema,
    source: z.string().optional(),
    payload_start: z
      .string()
      .optional()
      .meta({
        description: `The payload as JSON text, cut after ${PREVIEW_BYTES_MAX} bytes.`,
      }),
  })
  .meta({ id: 'MessageStatus' })

export const messagesAnswerSchema = z
  .object({
    messages: z.array(messageStatusSchema),
    next: z
      .string()
      .nullable()
      .meta({ description: 'Null at the end. A page before the end can be short or empty.' }),
  })
  .meta({ id: 'MessageStatuses' })

export const reasonsQuerySchema = z.object({
  topic: textSchema(patternFault, 'The topic or pattern of the group.'),
  group: group.default(GROUP_DEFAULT),
})

export const reasonsAnswerSchema = z
  .object({
    reasons: z.array(
      z.object({ pattern: z.string(), count: z.int().positive(), example: z.string() }),
    ),
    others: z
      .int()
      .nonnegative()
      .meta({ description: 'Dead messages with a rarer pattern than these.' }),
  })
  .meta({ id: 'DeadReasons' })

export const sourcesQuerySchema = reasonsQuerySchema.extend({
  limit: z.int().min(1).max(TAKE_MAX).default(SOURCES_LIMIT_DEFAULT),
})

const count = z.int().nonnegative()

export const sourcesAnswerSchema = z
  .object({
    sources: z.array(
      z.object({ source: z.string(), waiting: count, held: count, retrying: count }),
    ),
    others: count.meta({ description: 'Unfinished messages of sources with a smaller backlog.' }),
    uncounted: count.meta({
      description:
        'Unfinished messages whose source was not read. A fair group has some only while it catches up.',
    }),
  })
  .meta({ id: 'Sources' })

export type SourcesAnswer = z.infer<typeof sourcesAnswerSchema>
export type MessagesQuery = z.infer<typeof messagesQuerySchema>
export type MessageStatus = z.infer<typeof messageStatusSchema>
export type MessagesAnswer = z.infer<typeof messagesAnswerSchema>
export type ReasonsAnswer = z.infer<typeof reasonsAnswerSchema>
