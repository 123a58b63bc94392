// The error that the SDK throws, and that a node sends in the format of RFC 9457.

import { ERROR_KINDS, type ErrorCode } from './contract/api/error-codes.ts'
import type { ProblemFacts } from './contract/api/problem.ts'

/** Facts about an error that a program can use, for example where the mistake is. */
export interface ErrorFacts extends ProblemFacts {
  /** An earlier retry does not help. */
  readonly retryAfterMs?: number
  /** @internal The last try got this status from something that is no node. `isAlways`: so did all others. */
  readonly proxy?: { readonly status: number; readonly isAlways: boolean }
}

/** An error of normal operation. Its `code` never changes. Its message is for people. */
export class SekaliError extends Error {
  override readonly name = 'SekaliError'
  readonly code: ErrorCode
  readonly status: number
  readonly retryable: boolean
  readonly facts: ErrorFacts

  constructor(code: ErrorCode, detail: string, facts: ErrorFacts = {}, options?: ErrorOptions) {
    super(detail, options)
    this.code = code
    this.status = ERROR_KINDS[code].status
    this.retryable = ERROR_KINDS[code].retryable
    this.facts = facts
  }
}
