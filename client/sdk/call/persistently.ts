// Repeats calls that have a deadline of their own, for work that has none.

import { SekaliError } from '../../errors.ts'
import type { Span } from './span.ts'

const AGAIN_MS = 1_000

/** Tries once, and again after each retryable error or fault of a node, until the span ends. */
export async function persistently<Result>(
  span: Span,
  work: () => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await work()
    } catch (error) {
      if (!(error instanceof SekaliError && (error.retryable || error.code === 'internal')))
        throw error
      span.onFailure?.(`${error.code}: ${error.message}`)
      await span.sleep(AGAIN_MS)
    }
  }
}
