// The failed attempts of one call, and the error that follows from them. Only caller.ts adds to them.
//
// The client says "certainly not stored" only if that is true for every attempt.

import { SekaliError } from '../../errors.ts'
import { failureText } from '../platform/transport.ts'
import type { KnownNode } from './roster.ts'

/** A call without a deadline may fail for days. Beyond this, it forgets the older half. */
const ATTEMPTS_MAX = 256

/** A try that failed and will be repeated. */
export interface Retry {
  readonly url: string
  /** For people. */
  readonly reason: string
  /** True if this try may have had an effect. For reads, it is always false. */
  readonly open: boolean
  /** How long the client waits before the next try. */
  readonly pauseMs: number
  /** @internal The answer of the node, or the reason why none came. */
  readonly cause?: unknown
}

export interface Attempt {
  readonly node: KnownNode
  /**
   * `lost`: no response, and no timeout. `proxy`: a response that is not sekali's. `foreign`: one of another
   * cluster. `outdated`: only the identity or session was refused. For the others, see failures.ts.
   */
  readonly outcome: 'timeout' | 'lost' | 'proxy' | 'foreign' | 'outdated' | 'refused' | 'outage'
  readonly cause: unknown
  /** True if it may have had an effect. */
  readonly open: boolean
  readonly length: 'short' | 'full' | 'cut'
  readonly bodyLength: number
  readonly token: string | undefined
  /** A Retry-After holds only for its node and its call. */
  readonly barredUntilMs?: number
  /** Of a proxy. */
  readonly status?: number
  /** Of the other cluster. */
  readonly identity?: string | null
  /** `awaitsToken`: a new token may be on its way. `agreed`: the nodes have just agreed on the same refusal. */
  readonly refusal?: 'awaitsToken' | 'agreed' | 'new'
}

export class Tries {
  /** The oldest first. A stream that works again empties them. */
  attempts: readonly Attempt[] = []
  /** The node that was asked last. */
  node: KnownNode | null = null
  /** True from when a request that writes is sent until its answer comes. */
  isWriting = false

  /** True if a failed attempt may have had an effect. */
  get open(): boolean {
    return this.attempts.some(({ open }) => open)
  }

  get last(): Attempt | null {
    return this.attempts.at(-1) ?? null
  }

  add(attempt: Attempt): void {
    this.attempts = [...this.attempts, attempt]
    if (this.attempts.length <= ATTEMPTS_MAX) return
    const open = this.attempts.find((one) => one.open)
    this.attempts = this.attempts.filter((one, at) => one === open || at > ATTEMPTS_MAX / 2)
  }
}

export function count(attempts: readonly Attempt[], outcome: Attempt['outcome']): number {
  return attempts.filter((attempt) => attempt.outcome === outcome).length
}

/** The last attempt at each node, the latest last. */
export function latestByNode(attempts: readonly Attempt[]): Map<KnownNode, Attempt> {
  const latest = new Map<KnownNode, Attempt>()
  for (const attempt of attempts) {
    latest.delete(attempt.node)
    latest.set(attempt.node, attempt)
  }
  return latest
}

export function givenUp(attempts: readonly Attempt[]): SekaliError {
  const last = attempts.at(-1)
  if (attempts.some(({ open }) => open))
    return outcomeUnknown(last!.cause, 'the call may or may not have taken effect, so repeat it')
  const wasAdmitted = count([...latestByNode(attempts).values()], 'outage') > 0
  const refused = attempts.findLast((one) => one.outcome === 'refused' && one.token === last!.token)
  return refused && !wasAdmitted ? (refused.cause as SekaliError) : notStored(attempts)
}

/** The error for a call without any effect. The attempts may be those of another call, for which it has waited. */
export function notStored(attempts: readonly Attempt[]): SekaliError {
  // The status of a proxy says more than an attempt that the deadline has cut short.
  const telling = attempts.filter(({ outcome, length }, at) =>
    outcome === 'timeout' && length === 'cut'
      ? attempts[at - 1]?.outcome !== 'proxy'
      : outcome !== 'outdated',
  )
  const last = telling.at(-1)
  if (last === undefined || last.open) {
    return new SekaliError('unreachable', 'no node could be asked in time')
  }
  const { cause, status } = last
  if (cause instanceof SekaliError) return cause
  const text = `no node answered; last ${textOf(last)}`
  if (status === undefined) return new SekaliError('unreachable', text, {}, { cause })
  // A wrong address among the nodes would otherwise hide why the right ones have failed.
  const other = telling.findLast((attempt) => attempt.status !== status)
  const proxy = { status, isAlways: other === undefined }
  const earlier = other === undefined ? '' : `; before, ${textOf(other)}`
  return new SekaliError('unreachable', text + earlier, { proxy }, { cause })
}

export function outcomeUnknown(
  cause: unknown,
  text = 'the events may or may not be stored',
): SekaliError {
  const last = cause === undefined ? '' : `; the last try: ${failureText(cause)}`
  return new SekaliError('outcome_unknown', text + last, {}, { cause })
}

export const textOf = (attempt: Attempt): string => `${attempt.node.url}: ${reasonOf(attempt)}`

export function reasonOf({ cause }: Attempt): string {
  return cause instanceof SekaliError ? `${cause.code}: ${cause.message}` : failureText(cause)
}

export function isTimeout(cause: unknown): boolean {
  return cause instanceof Error && cause.name === 'TimeoutError'
}
