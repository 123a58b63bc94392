// Reads events, ids and topics, page by page. To get the next page, a client sends `next` back
// unchanged, to any node. A page can be short or empty although there are more pages. Only `next:
// null` is the end.

import { z } from 'zod'
import { TIME_CURSOR } from '../query/time-cursor.mjs'
import { storedEventSchema } from './event.ts'
import { PAGE_LIMIT_DEFAULT, PAGE_LIMIT_MAX, SEEN_IDS_MAX, WAIT_MS_MAX } from './limits.ts'
import { fieldsFilterShape, filterShape, histogramFilterShape } from './search.ts'

export const CONSISTENCIES = ['local', 'linearizable'] as const
export type Consistency = (typeof CONSISTENCIES)[number]

export const ORDERS = ['asc', 'desc'] as const
export type Order = (typeof ORDERS)[number]

export const SORTS = ['position', 'time'] as const
export type Sort = (typeof SORTS)[number]

/** Says how new the data must be. Every read of data accepts these parameters. */
export const freshnessQuerySchema = z.object({
  consistency: z.enum(CONSISTENCIES).default('local').meta({
    description:
      'With linearizable, this node first makes sure that it has everything that was acknowledged.',
  }),
  min_position: z.int().nonnegative().optional().meta({
    description:
      'Wait until this node has applied this position. Use it to read what you have published at another node.',
  }),
})

/** Says which cluster the position in `after` comes from. */
export const historySchema = z.string().optional().meta({
  description:
    'The header sekali-history of the answer that had the position in `after`, or `first` if it had none. If the cluster was restored since and has other events at that position, the answer is 409.',
})

const readableSchema = z.boolean().optional().meta({
  description:
    'Leaves out the topics that you may not read. Without it, a search that includes one is refused.',
})

const limitSchema = z.int().min(1).max(PAGE_LIMIT_MAX).default(PAGE_LIMIT_DEFAULT)

export const eventsQuerySchema = z.object({
  ...filterShape,
  event_id: z.string().optional().meta({
    description:
      'With an exact topic: this one event. With a source and no topic: the CloudEvent with this source and id.',
  }),
  after: z
    .union(
      [
        z.int().nonnegative(),
        z.string().regex(TIME_CURSOR, 'is no position, and no `next` of a page'),
      ],
      'is no position, and no `next` of a page',
    )
    .optional()
    .meta({
      description:
        'A position, or `next` of the last page. With order=desc, the page has the events before this position.',
    }),
  limit: limitSchema,
  order: z.enum(ORDERS).default('asc'),
  sort: z.enum(SORTS).default('position').meta({
    description:
      'With time, events are in the order of their timestamps, and then of their positions. `next` is then an opaque cursor.',
  }),
  wait: z.int().nonnegative().max(WAIT_MS_MAX).optional().meta({
    description:
      'If there is no event yet, wait up to this many milliseconds for one. `next` is then always set. Only with order=asc.',
  }),
  readable: readableSchema,
  history: historySchema,
  ...freshnessQuerySchema.shape,
})

export const histogramQuerySchema = z.object({
  ...histogramFilterShape,
  readable: readableSchema,
  history: historySchema,
  ...freshnessQuerySchema.shape,
})

export const fieldsQuerySchema = z.object({
  ...fieldsFilterShape,
  readable: readableSchema,
  history: historySchema,
  ...freshnessQuerySchema.shape,
})

export const topicsQuerySchema = z.object({
  after: z.string().optional().meta({ description: 'A topic, or `next` of the last page.' }),
  limit: limitSchema,
  ...freshnessQuerySchema.shape,
})

const cursorSchema = z.string().min(1).nullable()

export const eventsPageSchema = z
  .object({
    events: z.array(storedEventSchema),
    next: cursorSchema,
    forgotten_to: z.int().positive().optional().meta({
      description:
        'Only with `after`: events between `after` and this position were forgotten, so this reader may have missed some.',
    }),
  })
  .meta({ id: 'EventsPage' })

const eventIdentitySchema = z.strictObject({ topic: z.string(), event_id: z.string() })
const cloudEventIdentitySchema = z.strictObject({ source: z.string(), id: z.string() })

/** Any string is allowed. If no event can have such an id, the answer is "never accepted". */
export const seenRequestSchema = z
  .strictObject({
    ids: z
      .array(z.union([eventIdentitySchema, cloudEventIdentitySchema]))
      .min(1)
      .max(SEEN_IDS_MAX),
  })
  .meta({ id: 'SeenRequest' })

const found = {
  position: z.int().positive().nullable(),
  forgotten: z.literal(true).optional().meta({
    description: 'With `Prefer: tell-forgotten`: true if only the id of the event is left.',
  }),
}
const seenEventSchema = z.object({ topic: z.string(), event_id: z.string(), ...found })
const seenCloudEventSchema = z.object({ source: z.string(), id: z.string(), ...found })

export const seenAnswerSchema = z
  .object({ results: z.array(z.union([seenEventSchema, seenCloudEventSchema])) })
  .meta({ id: 'SeenAnswer' })

/** The answer in our own format, not as CloudEvents. */
export const seenEventsAnswerSchema = z.object({ results: z.array(seenEventSchema) })

export const topicsPageSchema = z
  .object({
    topics: z.array(
      z.object({
        topic: z.string(),
        events: z.int().positive(),
        last_position: z.int().positive(),
      }),
    ),
    next: cursorSchema,
  })
  .meta({ id: 'TopicsPage' })

export type EventsPage = z.infer<typeof eventsPageSchema>
export type SeenRequest = z.infer<typeof seenRequestSchema>
export type SeenEventsAnswer = z.infer<typeof seenEventsAnswerSchema>
export type TopicsPage = z.infer<typeof topicsPageSchema>
