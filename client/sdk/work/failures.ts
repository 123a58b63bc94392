// What a handler throws, and the nack that follows from it.

import { type NackRequest, VISIBILITY_SECONDS_MAX } from '../../contract/api/queue.ts'
import { cutReason, reasonOf } from './reason.ts'
import { ResultError } from './results.ts'

export type HowBack = Pick<NackRequest, 'mode' | 'delay_sec' | 'reason'>

/** Throw it from a handler to get the message again later. It counts as no failure. */
export class RetryLater extends Error {
  override readonly name = 'RetryLater'
  /** The wait, rounded up and kept between a second and 12 hours. */
  readonly seconds: number

  constructor(seconds: number, reason = 'put off by its handler') {
    super(reason)
    if (typeof seconds !== 'number' || Number.isNaN(seconds))
      throw new TypeError(
        `RetryLater needs a number of seconds, not the ${typeof seconds} ${seconds}`,
      )
    this.seconds = Math.min(Math.max(1, Math.ceil(seconds)), VISIBILITY_SECONDS_MAX)
  }
}

/** Throw it from a handler if no retry can help. The message is dead at once. */
export class GiveUp extends Error {
  override readonly name = 'GiveUp'

  constructor(reason: string, options?: ErrorOptions) {
    super(reason || 'its handler gave up', options)
  }
}

/** A handler of the SDK's own throws it to say how its message goes back. `cause` is the failure, if any. */
export class Nack extends Error {
  readonly how: HowBack

  constructor(how: HowBack, cause?: Error) {
    super(cause?.message, { cause })
    this.how = how
  }
}

export function howBack(error: unknown): HowBack {
  if (error instanceof Nack) return { reason: cutReason(error.message), ...error.how }
  if (error instanceof RetryLater)
    return { mode: 'later', delay_sec: error.seconds, reason: cutReason(error.message) }
  if (error instanceof ResultError || error instanceof GiveUp)
    return { mode: 'dead', reason: cutReason(error.message) }
  return { mode: 'retry', reason: reasonOf(error) }
}
