// What a handler throws, and the nack that follows from it.

import { type NackRequest, VISIBILITY_SECONDS_MAX } from '../../contract/api/queue.ts'
import { cutReason, reasonOf, textOf } from './reason.ts'
import { ResultError } from './results.ts'

export type HowBack = Pick<NackRequest, 'mode' | 'delay_sec' | 'reason'>

/** Marks GiveUp and RetryLater, because `instanceof` fails for those of another copy of this package. */
const MODE = Symbol.for('sekali.nackMode')

/** Throw it from a handler to get the message again later. It counts as no failure. */
export class RetryLater extends Error {
  override readonly name = 'RetryLater'
  /** The wait, rounded up and kept between a second and 12 hours. */
  readonly seconds: number

  constructor(seconds: number, reason = 'put off by its handler') {
    super(reason)
    Object.defineProperty(this, MODE, { value: 'later' })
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
    Object.defineProperty(this, MODE, { value: 'dead' })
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

/** `cause` is what the program is told. Never throws, whatever the getters of `thrown` do. */
export function howBack(thrown: unknown): { readonly how: HowBack; readonly cause: unknown } {
  try {
    if (thrown instanceof Nack)
      return { how: { reason: cutReason(thrown.message), ...thrown.how }, cause: thrown.cause }
    const how = requestedBy(thrown)
    if (how !== null) return { how, cause: thrown }
  } catch {
    // It is an ordinary failure.
  }
  return { how: { mode: 'retry', reason: reasonOf(thrown) }, cause: thrown }
}

/** In an AggregateError, an ordinary error outranks GiveUp, which outranks the longest RetryLater. */
function requestedBy(thrown: unknown): HowBack | null {
  const { [MODE]: mode, name, message, seconds, errors } = Object(thrown)
  if (mode === 'later') return { mode, delay_sec: seconds, reason: cutReason(message) }
  if (mode === 'dead' || thrown instanceof ResultError)
    return { mode: 'dead', reason: cutReason(textOf({ message })) }
  if (name !== 'AggregateError') return null
  const all = (errors as unknown[]).map(requestedBy)
  if (!all.every((how) => how !== null)) return null
  const delayOf = ({ delay_sec = Number.MAX_VALUE }: HowBack): number => delay_sec
  return all.sort((one, other) => delayOf(other) - delayOf(one))[0] ?? null
}
