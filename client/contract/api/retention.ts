// Retention: the cluster forgets events that are too old or too many, or that a client no longer
// wants. A forgotten event cannot be read any more, but its id is still known. So if it is published
// again, it is a duplicate.

import { z } from 'zod'
import { checkedText } from './text.ts'
import { patternFault } from './topic.ts'

export const RETENTION_RULES_MAX = 1_000
export const RULE_EXCEPTIONS_MAX = 32
/** The most ids in one POST /forget. */
export const FORGET_IDS_MAX = 1_000
export const MAX_AGE_SEC_MIN = 60
export const MAX_BYTES_MIN = 1024 * 1024

const topic = checkedText(patternFault).meta({ description: 'A topic or a pattern.' })

const limits = {
  max_age_sec: z.int().min(MAX_AGE_SEC_MIN).optional().meta({
    description: 'Events that the cluster received longer ago are forgotten.',
  }),
  max_bytes: z.int().min(MAX_BYTES_MIN).optional().meta({
    description: 'If all matching events together have more bytes, the oldest are forgotten.',
  }),
  max_id_age_sec: z
    .int()
    .min(MAX_AGE_SEC_MIN)
    .optional()
    .meta({
      description:
        'The ids of forgotten events stay known for so long. If such an event is published again later, it is new. ' +
        'Without this limit, ids stay for good.',
    }),
}

const patterns = z.array(topic).max(RULE_EXCEPTIONS_MAX).optional()

const except = patterns.meta({
  description:
    'Topics or patterns that this rule leaves alone. If it is absent, a rule keeps the exceptions that it has; `[]` removes them.',
})

const also_unfinished = z.boolean().optional().meta({
  description:
    'The rule also deletes jobs that a consumer group has yet to run, as for a legal deadline. If it is absent, a rule stays as it is.',
})

const ruleSchema = z
  .strictObject({ topic, ...limits, except, also_unfinished })
  .refine(
    ({ max_age_sec, max_bytes }) => max_age_sec !== undefined || max_bytes !== undefined,
    'needs max_age_sec or max_bytes',
  )
  .refine(({ max_age_sec = 0, max_id_age_sec = max_age_sec }) => max_id_age_sec >= max_age_sec, {
    path: ['max_id_age_sec'],
    message: 'must not be less than max_age_sec',
  })

export const setRetentionRequestSchema = z
  .strictObject({
    rules: z
      .array(ruleSchema)
      .max(RETENTION_RULES_MAX)
      .superRefine((rules, context) => {
        const known = new Set<string>()
        for (const [place, { topic }] of rules.entries()) {
          const message = 'stands there twice'
          if (known.has(topic))
            context.addIssue({ code: 'custom', path: [place, 'topic'], message })
          known.add(topic)
        }
      }),
  })
  .meta({ id: 'SetRetentionRequest' })

export const changeRuleRequestSchema = z
  .strictObject({
    topic,
    max_age_sec: limits.max_age_sec.nullable(),
    max_bytes: limits.max_bytes.nullable(),
    max_id_age_sec: limits.max_id_age_sec.nullable(),
    add_except: patterns.meta({
      description: 'More topics or patterns that the rule leaves alone.',
    }),
    remove_except: patterns.meta({ description: 'Exceptions that the rule no longer has.' }),
    also_unfinished,
    remove: z.boolean().optional().meta({
      description: 'Removes the rule. What it has forgotten stays forgotten.',
    }),
  })
  .refine(({ topic: _, remove, ...terms }) => !remove || Object.keys(terms).length === 0, {
    path: ['remove'],
    message: 'cannot stand beside limits or exceptions',
  })
  .meta({ id: 'ChangeRuleRequest' })

export const setRetentionQuerySchema = z.object({
  dry_run: z.enum(['1', 'true']).optional().meta({
    description: 'Changes nothing. `would_forget` says what each rule would forget now.',
  }),
})

const position = z.int().nonnegative()

const standingRuleSchema = z.object({
  topic: z.string(),
  ...limits,
  except: z.array(z.string()).optional(),
  also_unfinished: z.boolean().optional(),
  waits_for: z
    .array(z.object({ topic: z.string(), group: z.string(), position }))
    .optional()
    .meta({
      description:
        'The consumer groups in whose topics the rule keeps events beyond its limits, each with the position of its oldest unfinished job or dead letter. At most 20, those with the oldest first.',
    }),
  due_to: position.optional().meta({
    description:
      'While the rule waits: up to this position, it has forgotten the topics of all other groups, and those without one.',
  }),
  spared_bytes: z.int().nonnegative().optional().meta({
    description: 'With waits_for: the part of kept_bytes that is kept only for these groups.',
  }),
  overrides: z.array(z.string()).optional().meta({
    description:
      'The topics of other rules. This one may forget events or ids that they would keep.',
  }),
  overridden_by: z.array(z.string()).optional().meta({
    description: 'The topics of the rules that override this one.',
  }),
  paused: z.boolean().optional().meta({
    description:
      'After a restore with RESTORE_FORGOTTEN, the rule forgets nothing until it is changed.',
  }),
  forgotten_to: position.meta({
    description: 'Matching events up to this position are forgotten. With 0, none is.',
  }),
  ids_forgotten_to: position.optional().meta({
    description: 'With max_id_age_sec: up to this position, their ids are forgotten, too.',
  }),
  kept_bytes: z.int().nonnegative().optional().meta({
    description: 'The bytes of all matching events that are not forgotten.',
  }),
  purged_to: position.optional().meta({
    description:
      'Up to this position, the node that answers has taken their content out of its database.',
  }),
  would_forget: z
    .object({
      to: position,
      events: z.int().nonnegative(),
      bytes: z.int().nonnegative(),
      freed_bytes: z
        .int()
        .nonnegative()
        .optional()
        .meta({ description: 'An estimate of the disk that their content frees on each node.' }),
      id_bytes: z.int().nonnegative().optional().meta({
        description: 'An estimate of the disk that their ids keep on each node, until they expire.',
      }),
      dead: z.int().positive().optional().meta({
        description: 'The dead letters among them, of all consumer groups.',
      }),
      unfinished: z.int().positive().optional().meta({
        description: 'With also_unfinished: the jobs among them that groups have yet to run.',
      }),
      scheduled: z.int().positive().optional().meta({
        description: 'Scheduled events that it would forget before their run_at, now or later.',
      }),
      more: z.boolean().meta({ description: 'True if there was no time to count all of them.' }),
    })
    .optional(),
})

export const retentionAnswerSchema = z
  .object({ rules: z.array(standingRuleSchema) })
  .meta({ id: 'RetentionAnswer' })

export const changeRuleResponseSchema = z
  .object({ before: standingRuleSchema.nullable(), after: standingRuleSchema.nullable() })
  .meta({ id: 'ChangeRuleResponse' })

const eventIdSchema = z.strictObject({
  topic: z.string(),
  event_id: z.string(),
  position: z.int().positive().optional().meta({
    description:
      'Only the event at this position, as a read has returned it, and no later one with the same id. It may be a CloudEvent.',
  }),
})
const cloudEventIdSchema = z.strictObject({ source: z.string(), id: z.string() })

export const forgetRequestSchema = z
  .strictObject({
    ids: z
      .array(z.union([eventIdSchema, cloudEventIdSchema]))
      .min(1)
      .max(FORGET_IDS_MAX)
      .optional(),
    topic: topic.optional().meta({
      description: 'A topic or a pattern. All its events up to now are forgotten.',
    }),
  })
  .refine(({ ids, topic }) => (ids === undefined) !== (topic === undefined), {
    path: ['ids'],
    message: 'give either ids or a topic',
  })
  .meta({ id: 'ForgetRequest' })

const found = { position: z.int().positive().nullable() }

export const forgetAnswerSchema = z
  .object({
    results: z
      .array(
        z.union([
          z.object({ topic: z.string(), event_id: z.string(), ...found }),
          z.object({ source: z.string(), id: z.string(), ...found }),
        ]),
      )
      .optional()
      .meta({ description: 'For ids. The position is null if the event was never accepted.' }),
    topic: z.string().optional(),
    forgotten_to: position.optional(),
  })
  .meta({ id: 'ForgetAnswer' })

export const forgetPreviewQuerySchema = z.object({
  topic,
  after: z.string().optional().meta({ description: '`next` of the last page.' }),
})

const keptTopicSchema = z.object({
  topic: z.string(),
  events: z.int().nonnegative().meta({ description: 'The events that are not forgotten.' }),
})

export const forgetPreviewSchema = z
  .object({
    topics: z.array(keptTopicSchema).meta({
      description: 'The topics that the erasure covers, if they have ever had an event.',
    }),
    below: z.array(keptTopicSchema).meta({
      description: 'The topics below those, which it does not cover, if they have events.',
    }),
    next: z.string().nullable(),
  })
  .meta({ id: 'ForgetPreviewPage' })

export type ForgetPreviewPage = z.infer<typeof forgetPreviewSchema>
export type KeptTopic = z.infer<typeof keptTopicSchema>
export type SetRetentionRequest = z.infer<typeof setRetentionRequestSchema>
export type RetentionAnswer = z.infer<typeof retentionAnswerSchema>
export type ShownRule = z.infer<typeof standingRuleSchema>
export type ChangeRuleRequest = z.infer<typeof changeRuleRequestSchema>
export type ChangeRuleResponse = z.infer<typeof changeRuleResponseSchema>
export type ForgetRequest = z.infer<typeof forgetRequestSchema>
export type ForgetAnswer = z.infer<typeof forgetAnswerSchema>
