// The error of a request that takes several log entries, and fails after one of them has had an effect.

import { SESSION } from '../../../client/contract/api/preconditions.ts'
import { SekaliError } from '../../../client/errors.ts'

/**
 * A refusal would say that the request had no effect. `done`: what has happened. The error does not name
 * the session, because clients repeat such a request as if nothing had happened.
 */
export function inPart(cause: unknown, done: string): unknown {
  if (!(cause instanceof SekaliError)) return cause
  // Any other call of the client can raise the epoch, so the client need not pause.
  const facts = isFenced(cause) ? { retryAfterMs: 0 } : {}
  return new SekaliError('outcome_unknown', `${done}; repeat the request`, facts, { cause })
}

export function isFenced(error: unknown): boolean {
  return error instanceof SekaliError && error.facts.field === SESSION
}
