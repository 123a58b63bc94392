// The queue. The workers of a group share the events of a topic. Each event is given to one worker
// at a time, until a worker says that it is done.
//
// Events are neither copied nor removed, so any number of groups and readers can use them. A
// message is an event as one group sees it. Within its cluster it is addressed by its `position`; its
// `key` names it everywhere else.

import { z } from 'zod'
import {
  eventIdSchema,
  eventSchema,
  payloadSchema,
  scheduleFields,
  storedRunAtSchema,
  timestampSchema,
  topicSchema,
  writtenTimestampSchema,
} from './event.ts'
import { PAGE_LIMIT_DEFAULT, PAGE_LIMIT_MAX } from './limits.ts'
import { publishResultSchema } from './publish.ts'
import { nameSchema, textSchema } from './text.ts'
import { patternFault } from './topic.ts'

export const WORK_ORDERS = ['none', 'topic', 'source'] as const
export type WorkOrder = (typeof WORK_ORDERS)[number]

export const DISCARDABLE_STATES = ['scheduled', 'waiting', 'retrying', 'dead'] as const
export type DiscardableState = (typeof DISCARDABLE_STATES)[number]

export const GROUP_DEFAULT = 'default'
/** The most messages in one answer. */
export const TAKE_MAX = 1_000
export const VISIBILITY_SECONDS_MAX = 43_200
export const VISIBILITY_SECONDS_DEFAULT = 30
export const WAIT_SECONDS_MAX = 30
export const DELIVERIES_MAX = 1_000
export const RETRIES_MAX = 20
export const PER_KEY_MAX = 1_000
export const REASON_LENGTH_MAX = 200
export const RATE_COUNT_MAX = 1_000_000
export const RATE_SECONDS_MAX = 86_400
export const REPLAY_NAME_LENGTH_MAX = 64

const topic = textSchema(
  patternFault,
  'A topic or a pattern. All matching events belong to the group.',
)
const groupName = nameSchema('Any name. Each group sees all events.')
const group = groupName.default(GROUP_DEFAULT)
const position = z.int().positive()
const token = z.int().positive().meta({
  description: 'Identifies the messages of one answer, while they are yours.',
})
const tokenOfLock = z.int().positive().meta({
  description: 'The token of a lock. The request is done only if that lock is still held.',
})
const seconds = (max: number) => z.int().min(1).max(max)
const visibility = seconds(VISIBILITY_SECONDS_MAX).meta({
  description: 'If you report nothing about a message for this time, another worker gets it.',
})
const ofGroup = { topic, group }

export const readOnlySchema = z.literal(true).optional().meta({
  description: 'You lack the right `work` for the topic of the group.',
})

const startSchema = z.union([
  z.enum(['first', 'now']),
  z.int().nonnegative(),
  z.strictObject({ since: writtenTimestampSchema }),
])

const rateSchema = z
  .strictObject({ count: z.int().min(1).max(RATE_COUNT_MAX), seconds: seconds(RATE_SECONDS_MAX) })
  .nullable()

export const groupSettingsSchema = z
  .strictObject({
    ...ofGroup,
    start: startSchema.optional().meta({
      description:
        'Where the group begins: with the oldest event, with the next new one, after a position, or with the first event whose timestamp is at `since` or later. By default first.',
    }),
    order: z.enum(WORK_ORDERS).optional().meta({
      description:
        'With topic or source, the events of one topic or source are worked on one after another. By default none.',
    }),
    per_key: z.int().min(1).max(PER_KEY_MAX).optional().meta({
      description:
        'With an order: how many events of one topic or source at the same time. By default 1.',
    }),
    fair: z.boolean().optional().meta({
      description:
        'A free slot goes to the source with the fewest held messages, and ties take turns. By default false.',
    }),
    max_deliveries: z.int().min(1).max(DELIVERIES_MAX).optional().meta({
      description:
        'After this many failures, a message is dead: it is kept, but no worker gets it. By default 10.',
    }),
    retry_seconds: z
      .array(seconds(VISIBILITY_SECONDS_MAX))
      .min(1)
      .max(RETRIES_MAX)
      .optional()
      .meta({
        description:
          'How long a message waits after its first failure, its second, and so on. By default 1, 5, 30, 120, 600.',
      }),
    paused: z.boolean().optional().meta({
      description: 'While it is true, no worker gets a message. Those that workers have go on.',
    }),
    rate: rateSchema.optional().meta({
      description:
        'At most `count` deliveries in any span of `seconds`, over all workers and nodes of a shard. Null removes the limit.',
    }),
    allow_overlap: z.boolean().optional().meta({
      description:
        'Create the group although one of this name has an overlapping topic in this shard. It repeats the jobs of that one.',
    }),
    exclusive: z.boolean().optional().meta({ deprecated: true, description: 'It has no effect.' }),
    change_order: z.boolean().optional().meta({
      description:
        'Allow `order` to differ from that of the existing group. It holds for events that the group has not read yet.',
    }),
    create_group: z.boolean().optional().meta({
      description: 'With false, a group that does not exist gives group_not_found.',
    }),
  })
  .meta({ id: 'GroupSettings' })

export const groupSchema = z
  .object({
    topic: z.string(),
    group: z.string(),
    start: startSchema,
    order: z.enum(WORK_ORDERS),
    per_key: z.int().positive(),
    max_deliveries: z.int().positive(),
    retry_seconds: z.array(z.int().positive()),
    fair: z.boolean().optional(),
    paused: z.boolean().optional(),
    rate: rateSchema.optional(),
    scheduled: z.int().nonnegative().meta({
      description: 'Messages whose run_at has not come.',
    }),
    waiting: z.int().nonnegative().meta({
      description: 'How many messages wait for a worker.',
    }),
    held: z.int().nonnegative().meta({ description: 'Messages that workers have.' }),
    retrying: z
      .int()
      .nonnegative()
      .meta({ description: 'Failed messages that wait to be tried again.' }),
    dead: z.int().nonnegative(),
    forgotten: z.int().nonnegative().meta({
      description: 'Messages whose events were forgotten before they were done.',
    }),
    oldest_seconds: z.number().nonnegative().nullable().meta({
      description:
        'Seconds since the oldest waiting message began to wait: when it was published, fell due, was redriven or replayed, or its backoff ended. Null if none waits.',
    }),
    oldest_unfinished_seconds: z.number().nonnegative().nullable().optional().meta({
      description:
        'The same for the oldest message that is waiting, held or retrying. A retry does not reset it.',
    }),
    done: z.int().nonnegative().optional().meta({
      description:
        'Messages that are finished or discarded. A replay lowers it until they are done again.',
    }),
    discarded: z.int().nonnegative().optional().meta({
      description: 'Those of `done` that are known to be discarded.',
    }),
    read_only: readOnlySchema,
    stalled: z.literal(true).optional().meta({
      description:
        'Nothing is running, although messages have waited for a minute, and no pause, rate or retry explains that.',
    }),
    counted_at: z.string().nullable().optional().meta({
      description:
        'Only for a group over many topics: when its events were counted. Later ones are missing in scheduled and waiting. Null in the response to a PUT, if they were not counted yet.',
    }),
  })
  .meta({ id: 'Group' })

export const groupQuerySchema = z.object({
  topic: topic.optional(),
  group: groupName.optional().meta({
    // Only a description: the list must know whether a group was named.
    default: GROUP_DEFAULT,
    description: 'The group to remove. The list has all groups if none is named.',
  }),
})
export const groupsQuerySchema = groupQuerySchema.extend({
  limit: z.int().min(1).max(PAGE_LIMIT_MAX).optional().meta({
    description:
      'Only so many groups, those with the most dead messages first. It spares counting the others.',
  }),
})
export const groupsAnswerSchema = z
  .object({
    groups: z.array(groupSchema),
    total: z
      .int()
      .nonnegative()
      .optional()
      .meta({ description: 'With limit: how many groups match.' }),
  })
  .meta({ id: 'Groups' })

const total = z.int().nonnegative()

export const queueStatsSchema = z
  .object({
    groups: total,
    ...{ scheduled: total, waiting: total, held: total, retrying: total },
    ...{ dead: total, done: total, discarded: total, forgotten: total },
    oldest_seconds: z.number().nonnegative().nullable().meta({
      description: 'The highest of the groups. Null if no message waits.',
    }),
  })
  .meta({ id: 'QueueStats', description: 'An event counts once in each group that has its topic.' })

export type QueueStats = z.infer<typeof queueStatsSchema>

export const groupRemovedSchema = z
  .object({
    status: z.literal('ok'),
    removed: z.boolean().meta({ description: 'False if there was no such group.' }),
  })
  .meta({ id: 'GroupRemoved' })

export const queuePublishRequestSchema = z
  .strictObject({
    topic: topicSchema,
    payload: payloadSchema.optional(),
    id: eventIdSchema.optional().meta({
      description:
        'With an id, you can repeat the call as often as you like. Without it, the node creates one.',
    }),
    if_held: tokenOfLock.optional(),
    ...scheduleFields,
  })
  .meta({ id: 'QueuePublishRequest' })

export const queuePublishAnswerSchema = z
  .object({
    status: z.literal('queued'),
    id: z.string(),
    topic: z.string(),
    shard: z.string(),
    position: z.int().nonnegative(),
    outcome: z.enum(['accepted', 'duplicate']),
    conflict: publishResultSchema.shape.conflict,
  })
  .meta({ id: 'QueuePublishAnswer' })

export const messageSchema = z
  .object({
    id: z.string(),
    topic: z.string(),
    source: z.string(),
    timestamp: z.string(),
    payload: payloadSchema,
    position: position.meta({
      description:
        'For ack and nack. Other events have the same position in other shards, and after a restore.',
    }),
    key: z.string().meta({
      description:
        'The idempotency key for other systems: the same in each delivery, and different for each event.',
    }),
    received_at: z.string().meta({
      description: 'When a node received the event.',
    }),
    run_at: storedRunAtSchema,
    replay: z
      .string()
      .optional()
      .meta({ description: 'The name of the replay that delivers it again.' }),
    new_results: z.literal(true).optional().meta({
      description: 'With replay: the default ids of its results end in @ and that name.',
    }),
    suspect: z.literal(true).optional().meta({
      description:
        'Its earlier workers have vanished, so it may be what kills them. A process should hold one suspect at a time.',
    }),
    deliveries: z.int().positive().meta({ description: 'This one included.' }),
  })
  .meta({ id: 'Message' })

const wanted = {
  visibility_timeout_sec: visibility.default(VISIBILITY_SECONDS_DEFAULT),
  max: z.int().min(0).max(TAKE_MAX).optional().meta({
    description:
      'Messages. Default 1. With 0, the wait ends when one may be available, but none is taken.',
  }),
  wait_sec: z.int().min(0).max(WAIT_SECONDS_MAX).default(0).meta({
    description: 'How long to wait for the first message.',
  }),
  attempt_id: nameSchema(
    'If you repeat a call with the same attempt_id, you get the same messages.',
  ).optional(),
  skip_suspects: z.boolean().optional().meta({
    description: 'Get no message with `suspect`. Set it while your process has one.',
  }),
}

export const consumeRequestSchema = z
  .strictObject({
    ...ofGroup,
    ...wanted,
    create_group: z.boolean().optional().meta({
      description:
        'With false, a group that does not exist gives group_not_found, and is not created with the default settings.',
    }),
  })
  .meta({ id: 'ConsumeRequest' })

const messages = z.array(messageSchema)

export const consumeAnswerSchema = z
  .object({
    messages,
    token: token.optional().meta({ description: 'Absent if there is no message.' }),
    ...messageSchema.partial().shape,
  })
  .meta({
    id: 'ConsumeAnswer',
    description:
      'If the call had no `max`, the fields of its only message are also at the top of the answer.',
  })

const positions = z.array(position).min(1).max(TAKE_MAX)
const whichMessages = {
  id: eventIdSchema.optional().meta({
    description: 'The id of one message. Only if the group has a single topic, not a pattern.',
  }),
  key: z.string().optional().meta({
    description: 'With id: the key of the message, in case another event has the same id.',
  }),
  positions: positions.optional().meta({
    description: 'Without positions and id, the call is about all messages of the token.',
  }),
}

export const ackRequestSchema = z
  .strictObject({
    ...ofGroup,
    ...whichMessages,
    token: token.optional(),
    publish: z.array(eventSchema).min(1).optional().meta({
      description:
        'Results. They are stored only if the messages are done in the same step. Needs `token`.',
    }),
    consume: z.strictObject(wanted).optional().meta({
      description: 'Take the next messages in the same log entry.',
    }),
    if_held: tokenOfLock.optional(),
  })
  .meta({ id: 'AckRequest' })

export const ackAnswerSchema = z
  .object({
    status: z.literal('acked'),
    id: z.string().optional(),
    acked: z.array(position).meta({ description: 'The messages that this call has ended.' }),
    repeated: z
      .literal(true)
      .optional()
      .meta({
        description:
          'True if nothing was left to end. All of them were done before. If the request named only ' +
          'the token, another worker may have them now.',
      }),
    results: z.array(publishResultSchema).optional(),
    messages: messages.optional(),
    token: token.optional(),
  })
  .meta({ id: 'AckAnswer' })

export const nackRequestSchema = z
  .strictObject({
    ...ofGroup,
    ...whichMessages,
    token,
    mode: z.enum(['retry', 'release', 'dead', 'later']).default('retry').meta({
      description:
        'retry: it failed and comes back later. release: it was not tried and comes back at once. dead: no worker gets it again. later: as retry, but no failure is counted.',
    }),
    delay_sec: seconds(VISIBILITY_SECONDS_MAX).optional().meta({
      description: 'Only with retry and later: replaces retry_seconds of the group.',
    }),
    reason: z.string().max(REASON_LENGTH_MAX).optional(),
  })
  .meta({ id: 'NackRequest' })

export const nackAnswerSchema = z
  .object({
    status: z.literal('ok'),
    returned: z.array(position),
    dead: z.array(position).meta({ description: 'Messages that failed too often.' }),
    repeated: z.literal(true).optional(),
  })
  .meta({ id: 'NackAnswer' })

export const extendRequestSchema = z
  .strictObject({ token, visibility_timeout_sec: visibility })
  .meta({ id: 'ExtendRequest' })

export const extendAnswerSchema = z
  .object({ status: z.literal('ok'), positions: z.array(position) })
  .meta({ id: 'ExtendAnswer' })

export const LEGACY_RESULTS_MAX = 1_000

const legacyResultSchema = z.strictObject({
  topic: topicSchema,
  event_id: eventIdSchema,
  received_at: timestampSchema.meta({ description: 'That of the message.' }),
  has_timestamp: z.boolean().default(false).meta({
    description: 'True if the worker sets the timestamp of this result itself.',
  }),
})

export const legacyResultsRequestSchema = z
  .strictObject({ results: z.array(legacyResultSchema).min(1).max(LEGACY_RESULTS_MAX) })
  .meta({ id: 'LegacyResultsRequest' })

export const legacyResultsAnswerSchema = z
  .object({ stored: z.array(z.boolean().nullable()) })
  .meta({ id: 'LegacyResultsAnswer' })

export const deadQuerySchema = z.object({
  topic,
  group: group.optional(),
  after: z.int().nonnegative().optional().meta({ description: 'A position, or `next` of a page.' }),
  limit: z.int().min(1).max(PAGE_LIMIT_MAX).default(PAGE_LIMIT_DEFAULT),
})

export const deadAnswerSchema = z
  .object({
    messages: z.array(messageSchema.extend({ reason: z.string() })),
    next: position.nullable(),
  })
  .meta({ id: 'DeadMessages' })

const discardable = z.enum(DISCARDABLE_STATES)

export const discardRequestSchema = z
  .strictObject({
    ...ofGroup,
    id: whichMessages.id,
    positions: positions.optional(),
    state: z
      .union(
        [discardable, z.array(discardable).min(1).max(DISCARDABLE_STATES.length)],
        `must be one of ${DISCARDABLE_STATES.join(', ')}, or a list of them`,
      )
      .optional()
      .meta({
        description:
          'Only the named messages that are in this state, or in one of these. The others stay as they are.',
      }),
  })
  .meta({ id: 'DiscardRequest' })

export const discardAnswerSchema = z
  .object({
    status: z.literal('ok'),
    discarded: z.array(position).meta({
      description:
        'The messages that this call has ended. The others were done, discarded or forgotten before, or are not in `state`.',
    }),
  })
  .meta({ id: 'DiscardAnswer' })

export const replayRequestSchema = z
  .strictObject({
    ...ofGroup,
    name: nameSchema('A replay delivers each position once, however often it is requested.').max(
      REPLAY_NAME_LENGTH_MAX,
    ),
    positions: positions.meta({ description: 'Of events that are kept, and done in this group.' }),
    new_results: z.boolean().optional().meta({
      description:
        'The default ids of results end in @ and the name, so that they are stored beside the old ones.',
    }),
  })
  .meta({ id: 'ReplayRequest' })

export const replayAnswerSchema = z
  .object({
    status: z.literal('ok'),
    replayed: z
      .int()
      .nonnegative()
      .meta({ description: 'Without those that this name has replayed before.' }),
  })
  .meta({ id: 'ReplayAnswer' })

export const redriveRequestSchema = z
  .strictObject({
    ...ofGroup,
    id: whichMessages.id,
    positions: positions.optional(),
    state: z.enum(['dead', 'retrying', 'scheduled']).default('dead').meta({
      description: 'The messages in this state run now: all, or those that id or positions name.',
    }),
  })
  .meta({ id: 'RedriveRequest' })

export const redriveAnswerSchema = z
  .object({
    status: z.literal('ok'),
    redriven: z.int().nonnegative(),
    stopped_early: z.literal(true).optional().meta({
      description:
        'The group had no room for the other messages. Repeat the request when its workers have caught up.',
    }),
  })
  .meta({ id: 'RedriveAnswer' })

export const requeueRequestSchema = z.strictObject(ofGroup).meta({ id: 'RequeueRequest' })

export const requeueAnswerSchema = z
  .object({
    status: z.literal('ok'),
    requeued: z.int().nonnegative().meta({
      description: 'Messages that wait again because the time of their worker is over.',
    }),
  })
  .meta({ id: 'RequeueAnswer' })

export type GroupSettings = z.input<typeof groupSettingsSchema>
export type Group = z.infer<typeof groupSchema>
export type GroupsAnswer = z.infer<typeof groupsAnswerSchema>
export type Message = z.infer<typeof messageSchema>
export type ConsumeRequest = z.input<typeof consumeRequestSchema>
export type ConsumeAnswer = z.infer<typeof consumeAnswerSchema>
export type AckRequest = z.input<typeof ackRequestSchema>
export type AckAnswer = z.infer<typeof ackAnswerSchema>
export type NackRequest = z.input<typeof nackRequestSchema>
export type NackAnswer = z.infer<typeof nackAnswerSchema>
export type Rate = NonNullable<z.infer<typeof rateSchema>>
export type DeadAnswer = z.infer<typeof deadAnswerSchema>
