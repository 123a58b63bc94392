// Locks. A resource is only a name, and one client at a time, or several readers, can lock it.
//
// Each lock has a lease. It ends by itself if its holder no longer renews it. Each new lock has a
// higher token. So another system can refuse late requests of an earlier holder.

import { z } from 'zod'
import { PAGE_LIMIT_DEFAULT, PAGE_LIMIT_MAX } from './limits.ts'
import { CONSISTENCIES } from './read.ts'
import { nameSchema } from './text.ts'

export const LOCK_MODES = ['exclusive', 'shared'] as const
export type LockMode = (typeof LOCK_MODES)[number]

export const LOCK_TTL_MS_MIN = 1_000
export const LOCK_TTL_MS_MAX = 3_600_000
export const LOCK_TTL_MS_DEFAULT = 60_000
export const LOCK_WAIT_MS_MAX = 30_000

/** The most tokens in one POST /locks/renew. */
export const LOCK_TOKENS_MAX = 1_000
/** How many names each list in an answer shows. */
export const LOCK_NAMES_SHOWN_MAX = 100

const resource = nameSchema('The name of what you lock. You can choose any name.')
const client_id = nameSchema(
  'The name of one worker. Two workers need two names, even in one process.',
)
const token = z.int().positive().meta({
  description: 'Higher than the token of every earlier lock, of any resource.',
})
const mode = z.enum(LOCK_MODES)

export const acquireRequestSchema = z
  .strictObject({
    resource,
    client_id,
    mode: mode
      .default('exclusive')
      .meta({ description: 'With shared, several clients can have the lock at the same time.' }),
    ttl_ms: z.int().min(LOCK_TTL_MS_MIN).max(LOCK_TTL_MS_MAX).default(LOCK_TTL_MS_DEFAULT).meta({
      description: 'The lock ends this long after it was given or last renewed, or a little later.',
    }),
    wait_ms: z.int().min(0).max(LOCK_WAIT_MS_MAX).default(0).meta({
      description: 'How long to wait for the lock. With 0, the answer comes at once.',
    }),
  })
  .meta({ id: 'AcquireRequest' })

const lockSchema = z
  .object({
    mode: mode.meta({ description: 'For a free resource, this is shared.' }),
    holders: z.array(z.string()).meta({ description: 'The first 100.' }),
  })
  .meta({ id: 'LockState' })

const lock_table = z.record(z.string(), lockSchema).meta({ description: 'This resource alone.' })

export const acquireAnswerSchema = z
  .object({
    status: z.literal('ok'),
    resource: z.string(),
    client_id: z.string(),
    mode: mode.meta({
      description:
        'If the client has an exclusive lock and asks for a shared one, it keeps the exclusive one.',
    }),
    token,
    ttl_ms: z.int().positive(),
    deadlocks: z.array(z.array(z.string())).length(0),
    lock_table,
  })
  .meta({ id: 'AcquireAnswer' })

export const releaseRequestSchema = z
  .strictObject({
    resource,
    client_id,
    token: token.optional().meta({
      description:
        'Releases only the lock with this token. Without it, a late copy of the request can release a lock that the same client has taken again.',
    }),
  })
  .meta({ id: 'ReleaseRequest' })

export const releaseAnswerSchema = z
  .object({
    status: z.literal('ok'),
    released: z.boolean().meta({ description: 'False if this client did not have the lock.' }),
    lock_table,
  })
  .meta({ id: 'ReleaseAnswer' })

export const renewRequestSchema = z
  .strictObject({ tokens: z.array(token).min(1).max(LOCK_TOKENS_MAX) })
  .meta({ id: 'RenewRequest' })

export const renewAnswerSchema = z
  .object({
    renewed: z.array(token).meta({ description: 'These locks last for their ttl_ms again.' }),
    gone: z.array(token).meta({ description: 'These locks have ended.' }),
  })
  .meta({ id: 'RenewAnswer' })

export const locksQuerySchema = z.object({
  resource: resource.optional().meta({ description: 'This one alone.' }),
  after: z.string().optional().meta({ description: 'A resource, or `next` of the last page.' }),
  limit: z.int().min(1).max(PAGE_LIMIT_MAX).default(PAGE_LIMIT_DEFAULT),
  consistency: z.enum(CONSISTENCIES).default('linearizable').meta({
    description: 'local: what this node has applied, without asking the leader.',
  }),
})

export const locksAnswerSchema = z
  .object({
    locks: z.record(z.string(), lockSchema),
    wait_for: z.record(z.string(), z.array(z.string())).meta({
      description: 'The clients that wait for one of these locks, and for whom each of them waits.',
    }),
    next: z.string().nullable(),
  })
  .meta({ id: 'Locks' })

export type AcquireRequest = z.infer<typeof acquireRequestSchema>
export type AcquireAnswer = z.infer<typeof acquireAnswerSchema>
export type ReleaseRequest = z.infer<typeof releaseRequestSchema>
export type ReleaseAnswer = z.infer<typeof releaseAnswerSchema>
export type RenewRequest = z.infer<typeof renewRequestSchema>
export type RenewAnswer = z.infer<typeof renewAnswerSchema>
export type LockState = z.infer<typeof lockSchema>
export type LocksAnswer = z.infer<typeof locksAnswerSchema>
