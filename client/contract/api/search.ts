// The filters that all searches share, and the contracts of GET /histogram and /fields.

import { z } from 'zod'
import { LEVELS } from '../logs/log-record.mjs'
import { fieldAtStartOf, queryFault } from '../query/query.mjs'
import { writtenTimestampSchema } from './event.ts'
import { FIELD_VALUES_DEFAULT, FIELD_VALUES_MAX, FILTER_LENGTH_MAX, FILTERS_MAX } from './limits.ts'

function repeatable(isValid: (text: string) => boolean, fault: string, example: string) {
  const filter = z
    .string()
    .max(FILTER_LENGTH_MAX, `has more than ${FILTER_LENGTH_MAX} characters; try ${example}`)
    .refine(isValid, `${fault}, such as ${example}`)
  const tooMany = `is given more than ${FILTERS_MAX} times; keep the rarest, such as ${example}`
  return z.array(filter).max(FILTERS_MAX, tooMany).optional()
}

export const filterShape = {
  topic: z.string().optional().meta({
    description:
      'A topic or a pattern. * stands for one level. At the end, ** stands for any number of levels, and > for at least one. Without it, all topics.',
  }),
  source: z.string().optional().meta({ description: 'Only events of exactly this source.' }),
  since: writtenTimestampSchema
    .optional()
    .meta({ description: 'Only events whose timestamp is at this time or later.' }),
  until: writtenTimestampSchema
    .optional()
    .meta({ description: 'Only events whose timestamp is before this time.' }),
  contains: repeatable((text) => text !== '', 'needs a text', 'contains=timeout').meta({
    description:
      'Only events whose payload has this text in a key or value, however JSON escaped it. ASCII letters match in any case. Repeatable: all must hold.',
  }),
  where: repeatable((text) => text.indexOf(':') > 0, 'needs PATH:VALUE', 'where=level:error').meta({
    description:
      'PATH:VALUE, split at the first colon. The field of the payload equals the value as a string, or as the number, true, false or null that it spells. A dot steps into an object, or is part of a key. Repeatable: all must hold.',
  }),
  pattern: z
    .string()
    .max(FILTER_LENGTH_MAX, `has more than ${FILTER_LENGTH_MAX} characters`)
    .refine(
      (text) => fieldAtStartOf(text)?.rest.startsWith(':'),
      'needs FIELD:PATTERN, such as pattern=path:/orders/<*>',
    )
    .optional()
    .meta({
      description:
        'FIELD:PATTERN. Only the events that GET /histogram counts under this value with by=FIELD and mask=true.',
    }),
  q: z
    .string()
    .superRefine((text, context) => {
      const fault = queryFault(text)
      if (fault !== null) context.addIssue(`it ${fault.message}`)
    })
    .optional()
    .meta({
      description:
        'A query: words and "phrases" in values, field:value, field:prefix*, field:*, field:>=500, level:>=warn, host:web-1, with OR, NOT or -, and parentheses.',
    }),
}

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}

/** `30s`, `5m`, `1h`, `1d`, or milliseconds. Null for any other text. */
export function stepMsOf(text: string): number | null {
  const [, count, unit = 'ms'] = /^([1-9]\d{0,15})(ms|[smhd])?$/.exec(text) ?? []
  const stepMs = Number(count) * UNIT_MS[unit]!
  return Number.isSafeInteger(stepMs) ? stepMs : null
}

const after = z.int().nonnegative().optional().meta({ description: '`next` of the last response.' })

const next = z.string().min(1).nullable().meta({
  description:
    'The search goes from the newest position down, and has reached this one. Send it as `after`, and add the counts. Null at the end.',
})

function fieldName(example: string) {
  return z
    .string()
    .refine(
      (text) => text.length <= FILTER_LENGTH_MAX,
      `has more than ${FILTER_LENGTH_MAX} characters`,
    )
    .refine(
      (text) => fieldAtStartOf(text)?.rest === '',
      `needs one field as a query names it, such as ${example}`,
    )
    .optional()
}

export const aggregationShape = {
  by: fieldName('by=status or by="user name"').meta({
    description:
      'Also counts each value of this field by itself. `level`, `host` and `message` are those of a log record.',
  }),
  of: fieldName('of=ms').meta({
    description: 'Adds the sum, the extremes and percentiles of this numeric field to each group.',
  }),
  mask: z.boolean().optional().meta({
    description: 'Groups by the pattern of the value: words with digits, and ids, become <*>.',
  }),
}

export const histogramFilterShape = {
  ...filterShape,
  since: writtenTimestampSchema.meta({
    description: 'The start of the first interval.',
    examples: ['2026-01-01T00:00:00Z'],
  }),
  until: writtenTimestampSchema.meta({
    description: 'The end of the last interval, exclusive.',
    examples: ['2026-01-02T00:00:00Z'],
  }),
  step: z
    .string()
    .refine((text) => stepMsOf(text) !== null, 'needs a whole duration, such as step=5m')
    .optional()
    .meta({
      description:
        'The length of an interval: milliseconds, or 30s, 5m, 1h, 1d. By default a sixtieth of the range.',
    }),
  ...aggregationShape,
  after,
}

const count = z.int().nonnegative()
const counts = z.array(count)
const statistic = z.number().nullable().optional()

const sketchSchema = z
  .object({
    sum: z.number(),
    min: z.number(),
    max: z.number(),
    keys: z.array(z.int()),
    counts,
    events: count
      .optional()
      .meta({ description: 'The events that have these numbers, if some have several.' }),
  })
  .meta({
    id: 'Sketch',
    description:
      'A DDSketch. The key of x is sign(x) × (40000 + ceil(log |x| / log 1.02)). To merge sketches, add the counts of equal keys.',
  })

export type SketchJson = z.infer<typeof sketchSchema>

export const STATISTICS = ['sum', 'min', 'max', 'p50', 'p95', 'p99'] as const

const seriesSchema = z.object({
  count,
  without_number: count
    .optional()
    .meta({ description: 'With `of`: events that have no number there.' }),
  ...{ sum: z.number().optional(), min: statistic, max: statistic },
  ...{ p50: statistic, p95: statistic, p99: statistic },
  counts,
  sketches: z
    .array(sketchSchema.nullable())
    .optional()
    .meta({ description: 'With `of`: the numbers of each interval.' }),
})

export type Series = z.infer<typeof seriesSchema>

const groupSchema = z.object({
  value: z.string().nullable().meta({ description: 'Null for the events without the field.' }),
  example: z
    .string()
    .optional()
    .meta({ description: 'With `mask`: a value that has this pattern.' }),
  ...seriesSchema.shape,
  count_max: count
    .optional()
    .meta({ description: 'If `count` may be too low: the most events that can have this value.' }),
})

export const histogramSchema = z
  .object({
    since: z.string(),
    until: z.string(),
    step_ms: z.int().positive(),
    counts: counts.meta({
      description:
        'Matching events for each interval, among the positions that this response has searched.',
    }),
    by_level: z
      .partialRecord(z.enum([...LEVELS, 'none']), counts)
      .optional()
      .meta({
        description: 'With by=level: the same counts for each level that occurs.',
      }),
    groups: z
      .array(groupSchema)
      .optional()
      .meta({ description: 'With `of`, or any `by` but `level`. The largest group comes first.' }),
    cut: z
      .boolean()
      .optional()
      .meta({ description: 'If true, there were too many values, and `other` has the rest.' }),
    other: seriesSchema.optional(),
    unlisted_max: count
      .optional()
      .meta({ description: 'With `cut`: the most events that a value without a group can have.' }),
    next,
    last_position: z.int().nonnegative().meta({ description: 'The newest event of this node.' }),
  })
  .meta({ id: 'Histogram' })

export type Histogram = z.infer<typeof histogramSchema>

export const fieldsFilterShape = {
  ...filterShape,
  limit: z.int().min(1).max(FIELD_VALUES_MAX).default(FIELD_VALUES_DEFAULT).meta({
    description: 'The most values of one field.',
  }),
  after,
}

export const fieldsSchema = z
  .object({
    matches: count.meta({
      description: 'Matching events, among the positions that this response has searched.',
    }),
    sampled: z.boolean().meta({
      description: 'If true, the counts are estimates, and rare fields and values may be missing.',
    }),
    fields: z
      .array(
        z.object({
          name: z.string().meta({ description: 'As a query names it.' }),
          count: count.meta({ description: 'Matching events that have the field.' }),
          values: z.array(z.object({ value: z.string(), count })),
        }),
      )
      .meta({ description: 'The commonest first, and so are the values of each.' }),
    next,
  })
  .meta({ id: 'Fields' })

export type Fields = z.infer<typeof fieldsSchema>
