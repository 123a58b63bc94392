// The filters that GET /events, /subscribe and /histogram share, and the contract of /histogram.

import { z } from 'zod'
import { writtenTimestampSchema } from './event.ts'
import { FILTER_LENGTH_MAX, FILTERS_MAX } from './limits.ts'
import { parseQuery } from './query.ts'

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
  q: z
    .string()
    .max(FILTER_LENGTH_MAX, `has more than ${FILTER_LENGTH_MAX} characters`)
    .superRefine((text, context) => {
      const terms = parseQuery(text)
      if (typeof terms === 'string') context.addIssue(`it ${terms}`)
    })
    .optional()
    .meta({
      description:
        'Only log records of a level or a host, however their sender spells and places these: level:error, level:>=warn, host:web-1. All terms must hold.',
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
  after: z.int().nonnegative().optional().meta({ description: '`next` of the last response.' }),
}

export const histogramSchema = z
  .object({
    since: z.string(),
    until: z.string(),
    step_ms: z.int().positive(),
    counts: z.array(z.int().nonnegative()).meta({
      description:
        'Matching events for each interval, among the positions that this response has searched.',
    }),
    next: z.string().min(1).nullable().meta({
      description:
        'The search goes from the newest position down, and has reached this one. Send it as `after`, and add the counts. Null at the end.',
    }),
    last_position: z.int().nonnegative().meta({ description: 'The newest event of this node.' }),
  })
  .meta({ id: 'Histogram' })

export type Histogram = z.infer<typeof histogramSchema>
