// The body of an error (problem+json, RFC 9457). Programs should use `code`, which never changes.
// `type` is the address of a page about the error. The title and the detail are for people.

import { z } from 'zod'
import { ERROR_KINDS, type ErrorCode } from './error-codes.ts'

export const PROBLEM_MEDIA_TYPE = 'application/problem+json'

/** The `type` of an error. Every node has a page at this path. */
export const problemType = (code: ErrorCode): string => `/problems/${code.replaceAll('_', '-')}`

const CODES = Object.keys(ERROR_KINDS) as [ErrorCode, ...ErrorCode[]]

export const problemFactsSchema = z.object({
  /** The place of the wrong event in the batch, from 0. */
  index: z.int().nonnegative().optional(),
  /** The name of the wrong field, parameter or header. Names of nested fields have dots. */
  field: z.string().optional(),
  /** The position of the wrong byte in the body, from 0. */
  offset: z.int().nonnegative().optional(),
  /** The limit that was exceeded. */
  limit: z.object({ name: z.string(), value: z.number() }).optional(),
  leader: z.object({ node_id: z.string(), url: z.string().nullable() }).optional(),
  /** The first 100 clients that have the lock. */
  holders: z.array(z.string()).optional(),
  /** Messages that another worker has, or that are done. */
  positions: z.array(z.int()).optional(),
  /** Clients that wait for each other: each for the next one, and the last for the first. */
  deadlocks: z.array(z.array(z.string())).optional(),
  /** The present version of the key in the cache. 0 if it has no value. */
  version: z.int().nonnegative().optional(),
  /** The last position of the cluster, if the request names one that is ahead of it. */
  last_position: z.int().nonnegative().optional(),
  /** The last position that has the same event before and after a restore. */
  shared_position: z.int().nonnegative().optional(),
  /** The number of the shard to which the name belongs. */
  shard: z.int().nonnegative().optional(),
  /** Nodes with an older release, or nodes that are not connected. */
  behind: z.array(z.string()).optional(),
  /** Voters that are down, cut off or rebuilding, and so are missing from a majority. */
  away: z.array(z.string()).optional(),
  /** The generation that the parameter `session` must have now. */
  generation: z.int().nonnegative().optional(),
})

export const problemSchema = z
  .object({
    type: z.string(),
    title: z.string(),
    status: z.int(),
    detail: z.string(),
    /** The path of the request. */
    instance: z.string(),
    code: z.enum(CODES),
    retryable: z.boolean(),
    ...problemFactsSchema.shape,
  })
  .meta({ id: 'Problem' })

export type ProblemFacts = z.infer<typeof problemFactsSchema>
export type Problem = z.infer<typeof problemSchema>
