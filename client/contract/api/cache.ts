// The cache. Each key has a value that all nodes know.
//
// Each value has a version, which increases with every write. A write can name the version that it
// replaces. So a late write never replaces a newer one.

import { z } from 'zod'
import { WAIT_MS_MAX } from './limits.ts'
import { CONSISTENCIES } from './read.ts'
import { nameSchema } from './text.ts'

export const CACHE_STATES = ['M', 'E', 'S', 'I'] as const
export type CacheState = (typeof CACHE_STATES)[number]

/** The size of the JSON text of a value. */
export const CACHE_VALUE_BYTES_MAX = 64 * 1024
/** One year. */
export const CACHE_TTL_MS_MAX = 366 * 24 * 3_600_000
export const CACHE_FILL_MS_MAX = 60_000
/** The longest wait of one POST /cache/watch: a third of the lease. */
export const CACHE_WATCH_MS = 1_600
/** The most keys in one POST /cache/watch, and in its answer. */
export const CACHE_DROPS_MAX = 1_000

const key = nameSchema('Any name. Clients get rights to keys by patterns, as for topics.')
const client_id = nameSchema(
  'The name of the client that asks. Without it, the node itself counts as the client.',
)
const version = z.int().nonnegative()
const state = z.enum(CACHE_STATES).meta({
  description:
    'M: this client wrote the value, and nobody else has a copy. E: nobody else has a copy. S: others have a copy, too. I: this client has no copy.',
})

export const cacheSetRequestSchema = z
  .strictObject({
    key,
    value: z
      .unknown()
      .refine((value) => value !== undefined, 'is missing')
      .meta({
        description: 'Any JSON. It is returned with all its digits.',
      }),
    ttl_ms: z.int().min(1).max(CACHE_TTL_MS_MAX).optional().meta({
      description: 'After this time, the value ends. By default, it does not end.',
    }),
    if_version: version.optional().meta({
      description: 'Write only if the key has this version now. 0 means: only if it has no value.',
    }),
    attempt_id: nameSchema(
      'Use a new one for each write. If you repeat a write, send the same one again.',
    ).optional(),
    client_id: client_id.optional(),
  })
  .meta({ id: 'CacheSetRequest' })

export const cacheSetQuerySchema = z.object({
  if_held: z.int().positive().optional().meta({
    description: 'The token of a lock. The value is written only if that lock is still held.',
  }),
})

export const cacheSetAnswerSchema = z
  .object({ status: z.literal('ok'), key: z.string(), version, state })
  .meta({ id: 'CacheSetAnswer' })

export const cacheGetQuerySchema = z.object({
  key,
  client_id: client_id.optional(),
  fill_ms: z.int().min(1).max(CACHE_FILL_MS_MAX).optional().meta({
    description:
      'Needs client_id. If there is no value, the first client that asks gets the state E and this time to write one. The others wait for it.',
  }),
  wait_ms: z.int().min(0).max(WAIT_MS_MAX).optional().meta({
    description:
      'Needs fill_ms. The longest wait for the value of another client; by default fill_ms, but at most 30 s. After it, the response is a miss with the state I.',
  }),
  consistency: z.enum(CONSISTENCIES).default('linearizable').meta({
    description: 'local: what this node has applied, without asking the leader.',
  }),
})

export const cacheGetAnswerSchema = z
  .object({
    status: z.enum(['hit', 'miss']),
    key: z.string(),
    value: z.unknown().meta({ description: 'Of a miss: null.' }),
    version: version.meta({
      description:
        '0 if there is no value. With the state E, send it as if_version when you write the value.',
    }),
    state,
    expires_in_ms: z.int().nonnegative().nullable(),
  })
  .meta({ id: 'CacheGetAnswer' })

export const cacheInvalidateRequestSchema = z
  .strictObject({
    key,
    client_id: client_id.optional(),
    everywhere: z.boolean().default(false).meta({
      description:
        'Delete the value for everybody. By default, only the copy of this client, or of this node, is deleted.',
    }),
  })
  .meta({ id: 'CacheInvalidateRequest' })

export const cacheInvalidateAnswerSchema = z
  .object({ status: z.literal('ok'), key: z.string(), state: z.literal('I') })
  .meta({ id: 'CacheInvalidateAnswer' })

const dropSchema = z.strictObject({
  key,
  version: z
    .int()
    .positive()
    .meta({ description: 'The version of the write that waits for this.' }),
})

export const cacheWatchRequestSchema = z
  .strictObject({
    client_id,
    dropped: z.array(dropSchema).max(CACHE_DROPS_MAX).default([]).meta({
      description: 'The list `drop` of the last answer, after the client has deleted these copies.',
    }),
    wait_ms: z.int().min(0).max(WAIT_MS_MAX).default(0).meta({
      description: 'How long to wait for news, but never longer than a third of the lease.',
    }),
    leaves: z.boolean().default(false).meta({
      description:
        'The client has deleted all its copies. From now on, it must use another client_id.',
    }),
  })
  .meta({ id: 'CacheWatchRequest' })

export const cacheWatchAnswerSchema = z
  .object({
    drop: z.array(dropSchema).meta({
      description: 'Delete these copies, and confirm it in the next call. Writes wait for this.',
    }),
    lease_ms: z.int().nonnegative().meta({
      description: 'Counted from the moment at which the client sent this request.',
    }),
  })
  .meta({ id: 'CacheWatchAnswer' })

export type CacheWatchAnswer = z.infer<typeof cacheWatchAnswerSchema>
export type CacheSetAnswer = z.infer<typeof cacheSetAnswerSchema>
export type CacheGetAnswer = z.infer<typeof cacheGetAnswerSchema>
export type CacheInvalidateAnswer = z.infer<typeof cacheInvalidateAnswerSchema>
