// GET /subscribe: its parameters, and the form of its stream of Server-Sent Events. Each `data:` is
// a stored event, in the same form as in GET /events. Each `id:` is the event's position.

import { z } from 'zod'
import { historySchema } from './read.ts'
import { filterShape } from './search.ts'

export const STREAM_MEDIA_TYPE = 'text/event-stream'

/**
 * A stream without a position begins with this item. Its `id:` says where the stream begins. It also
 * comes, at any time, when events after its `id:` were forgotten unsent, up to `forgotten_to`.
 */
export const START_EVENT = 'start'

export const startSchema = z.object({ forgotten_to: z.int().positive().optional() })

export const subscribeQuerySchema = z.object({
  ...z.object(filterShape).omit({ until: true }).shape,
  after: z.int().nonnegative().optional().meta({
    description:
      'The stream begins after this position. 0 means that it begins with the first event. Without it, the stream has only new events, or with `since` all from that time.',
  }),
  history: historySchema,
})

export const subscribeHeadersSchema = z.object({
  'last-event-id': z.int().nonnegative().optional().meta({
    description: 'Replaces `after`. An EventSource sends this header by itself when it reconnects.',
  }),
})
