// POST /publish takes one event, an array, {"events": […]}, or one event per line. The answer comes
// when the events are stored. It has a result for each event, in the same order.

import { z } from 'zod'
import { eventSchema, topicSchema } from './event.ts'

export const publishQuerySchema = z.object({
  topic: topicSchema.optional().meta({
    description: 'Only for CloudEvents: the topic, instead of their types.',
  }),
  access_token: z.string().optional().meta({
    description:
      'The token of a client, for senders of CloudEvents webhooks that cannot send it in a header.',
  }),
  if_held: z.int().positive().optional().meta({
    description:
      'The token of a lock. The events are stored only if this lock is still held. Otherwise, the answer is 409 not_held.',
  }),
})

export const publishRequestSchema = z
  .union([
    eventSchema,
    z.array(eventSchema).min(1),
    z.strictObject({ events: z.array(eventSchema).min(1) }),
  ])
  .meta({ id: 'PublishRequest' })

export const publishResultSchema = z
  .object({
    topic: z.string(),
    event_id: z.string(),
    source: z.string().optional().meta({
      description: 'Only for CloudEvents. Together with the id (event_id), it identifies them.',
    }),
    outcome: z.enum(['accepted', 'duplicate']),
    position: z.int().nonnegative().meta({
      description:
        'For a duplicate, the position of the first copy. It is 0 if this client may not read the topic.',
    }),
    conflict: z
      .literal(true)
      .optional()
      .meta({ description: 'True for a duplicate whose content differs from the stored event.' }),
    forgotten: z.literal(true).optional().meta({
      description: 'With `Prefer: tell-forgotten`: true for a duplicate of a forgotten event.',
    }),
  })
  .refine(({ outcome, position }) => outcome === 'duplicate' || position > 0, {
    path: ['position'],
    error: 'what was accepted has a position',
  })
  .meta({ id: 'PublishResult' })

export const publishAnswerSchema = z
  .object({
    status: z.literal('committed'),
    count: z.int().nonnegative(),
    accepted: z.int().nonnegative(),
    duplicates: z.int().nonnegative(),
    results: z.array(publishResultSchema),
  })
  .meta({ id: 'PublishAnswer' })

export type PublishResult = z.infer<typeof publishResultSchema>
export type PublishAnswer = z.infer<typeof publishAnswerSchema>
