// What a failed attempt means. The Python client follows the same table, and the tests of both read
// tests/client/failure-cases.json.
//
//   wrong     The request is wrong. That is final, and nothing else may discard an event.
//   refused   The client is refused: its token, its rights or the host name. That is final only if
//             the other nodes agree (retry.ts).
//   outage    Everything else, also each response that is not sekali's. The call tries elsewhere.

import { z } from 'zod'
import { ERROR_KINDS, type ErrorCode } from '../../contract/api/error-codes.ts'
import { HEADERS } from '../../contract/api/headers.ts'
import { PROBLEM_MEDIA_TYPE, problemFactsSchema } from '../../contract/api/problem.ts'
import { STREAM_MEDIA_TYPE } from '../../contract/api/subscribe.ts'
import { SekaliError } from '../../errors.ts'
import type { HttpAnswer } from '../platform/transport.ts'

const REFUSALS: ReadonlySet<ErrorCode> = new Set(['unauthenticated', 'forbidden', 'wrong_host'])
/** They say nothing about the node that sends them, so other calls go on using it. */
const LIMITS: ReadonlySet<ErrorCode> = new Set(['limit_reached', 'client_limit', 'upgrading'])
const OPEN: ReadonlySet<ErrorCode> = new Set(['outcome_unknown', 'internal'])

/** The wrong requests that are due to an event, and not to a setting such as the path of a URL. */
const EVENT_FAULTS: ReadonlySet<ErrorCode> = new Set([
  'invalid_event',
  'event_too_large',
  'body_too_large',
  'batch_too_large',
  'malformed_json',
  'invalid_request',
])

/** `error` is null if the response is not sekali's. */
export function meaningOf(error: SekaliError | null): 'wrong' | 'refused' | 'outage' {
  if (error === null) return 'outage'
  if (REFUSALS.has(error.code)) return 'refused'
  return error.status === 408 || error.status === 429 || error.status >= 500 ? 'outage' : 'wrong'
}

/** A proxy may have passed the request on before it responded. */
export function mayHaveEffect(error: SekaliError | null): boolean {
  return error === null || OPEN.has(error.code)
}

export function isFaultOfEvent(error: unknown): boolean {
  return error instanceof SekaliError && EVENT_FAULTS.has(error.code)
}

export function isElsewhere(error: unknown): boolean {
  return error instanceof SekaliError && error.code === 'other_shard'
}

export function isFaultOfNode(cause: unknown): boolean {
  return !(cause instanceof SekaliError && LIMITS.has(cause.code))
}

/** Judges the head alone. A node does not name itself to a client that it refuses. */
export function mayBeFromNode({ status, header }: Omit<HttpAnswer, 'text'>): boolean {
  if (header(HEADERS.node) !== null) return true
  const types = status === 200 ? ['application/json', STREAM_MEDIA_TYPE] : [PROBLEM_MEDIA_TYPE]
  return types.some((type) => header('content-type')?.startsWith(type))
}

/** The fields of every problem. A newer node may send more fields and unknown codes. A gateway lacks `retryable`. */
const anyProblemSchema = problemFactsSchema.extend({
  code: z.string(),
  detail: z.string(),
  retryable: z.boolean(),
})

/** Returns null if the response is not sekali's. */
export function errorOf(status: number, body: unknown): SekaliError | null {
  const problem = anyProblemSchema.safeParse(body)
  if (!problem.success) {
    // The proxy has a lower limit for bodies, and it has not sent this one to a node.
    return status === 413
      ? new SekaliError('body_too_large', 'a proxy refused the size of the body')
      : null
  }
  const { code, detail, retryable: _, ...facts } = problem.data
  return new SekaliError(knownCode(code, status), detail, facts)
}

/** A known code with the same status. For an unknown 503, `outcome_unknown` is safe. */
function knownCode(code: string, status: number): ErrorCode {
  if (Object.hasOwn(ERROR_KINDS, code)) return code as ErrorCode
  if (status === 503) return 'outcome_unknown'
  if (status === 401) return 'unauthenticated'
  const codes = Object.keys(ERROR_KINDS) as ErrorCode[]
  return codes.find((known) => ERROR_KINDS[known].status === status) ?? 'internal'
}

export function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
