// What the client knows about the tries of one call so far.
//
// It remembers whether a try without an answer may have had an effect. The client says "certainly not
// stored" only if this is true for every try.

import { SekaliError } from '../../errors.ts'
import { failureText } from '../platform/transport.ts'
import { meaningOf } from './failures.ts'
import type { KnownNode } from './roster.ts'

/** A response that is not sekali's, as from a proxy or a wrong address. */
export class ForeignResponse extends Error {
  readonly status: number

  constructor(status: number) {
    super(`${status} from what is no node`)
    this.status = status
  }
}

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

interface FailedTry extends Omit<Retry, 'pauseMs'> {
  /** The last earlier try that has failed for another reason. */
  readonly before: Pick<Retry, 'url' | 'reason'> | undefined
}

/** The refusals of the client that one call has met (refusals.ts). */
export interface Tally {
  readonly token: string | undefined
  /** True if the call was refused with an earlier token, too. */
  readonly isSecond: boolean
  readonly nodes: Set<KnownNode>
  /** Since a node has last let the client in. */
  count: number
  error: SekaliError
}

export class Tries {
  /** The node that was asked last. */
  node: KnownNode | null = null
  /** True from when a request that writes is sent until its answer comes. */
  isWriting = false
  /** True if a failed try may have had an effect. */
  open = false
  /** The failures that lengthen the pause before the next try. */
  failures = 0
  timeouts = 0
  /** How often the time limit of a try has doubled. */
  doublings = 0
  /** Short tries that have timed out since the last response (retry.ts). */
  shortTries = 0
  last: FailedTry | null = null
  /** The last failure of each node, the latest last. A Retry-After holds only for its node and its call. */
  readonly failed = new Map<
    KnownNode,
    { readonly barredUntilMs: number; readonly cause: unknown }
  >()
  refusals: Tally | null = null

  get hasTimedOut(): boolean {
    return isTimeout(this.last?.cause)
  }

  /** True if a node has let this client in, and has failed for another reason. */
  get wasAdmitted(): boolean {
    return [...this.failed.values()].some(
      ({ cause }) => cause instanceof SekaliError && meaningOf(cause) !== 'refused',
    )
  }

  noteFailure(cause: unknown, open: boolean, barredUntilMs: number): void {
    const node = this.node!
    const reason =
      cause instanceof SekaliError ? `${cause.code}: ${cause.message}` : failureText(cause)
    const { last } = this
    const before =
      last && last.reason !== reason ? { url: last.url, reason: last.reason } : last?.before
    this.last = { url: node.url, reason, open, cause, before }
    this.isWriting = false
    this.open ||= open
    if (isTimeout(cause)) this.timeouts += 1
    this.failed.delete(node)
    this.failed.set(node, { barredUntilMs, cause })
  }

  /** A stream works again, so its next failure is a first one. */
  beginAnew(): void {
    this.failures = 0
    this.timeouts = 0
    this.doublings = 0
    this.shortTries = 0
    this.last = null
    this.refusals = null
    this.failed.clear()
  }

  /** The error if the call ends now. `open`: earlier calls may have had an effect. */
  givenUp(open = false): SekaliError {
    const isOpen = open || this.open || this.isWriting
    if (isOpen) return outcomeUnknown(this.last?.cause)
    return (this.wasAdmitted ? null : this.refusals?.error) ?? notStored(this.last)
  }
}

export function isTimeout(cause: unknown): boolean {
  return cause instanceof Error && cause.name === 'TimeoutError'
}

/** The error for a call without any effect. `last`: the last try, perhaps of another call. */
export function notStored(last: FailedTry | null): SekaliError {
  if (last === null || last.open) {
    return new SekaliError('unreachable', 'no node could be asked in time')
  }
  const { url, reason, cause, before } = last
  if (cause instanceof SekaliError) return cause
  const proxy = cause instanceof ForeignResponse && { status: cause.status, isAlways: !before }
  // A wrong address among the nodes would otherwise hide why the right ones have failed.
  const earlier = proxy && before ? `; before, ${before.url}: ${before.reason}` : ''
  return new SekaliError(
    'unreachable',
    `no node answered; last ${url}: ${reason}${earlier}`,
    proxy ? { proxy } : {},
    { cause },
  )
}

export function outcomeUnknown(cause: unknown): SekaliError {
  const last = cause === undefined ? '' : `; the last try: ${failureText(cause)}`
  return new SekaliError(
    'outcome_unknown',
    `the events may or may not be stored${last}`,
    {},
    { cause },
  )
}
