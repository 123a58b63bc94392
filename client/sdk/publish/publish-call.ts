// One call of publish(). It collects the outcomes of its parts, one for each shard, and decides what the
// program gets.

import { SekaliError } from '../../errors.ts'
import type { EncodedEvent } from '../base/encode.ts'
import { PublishError, type Published } from '../base/outcome.ts'
import type { PayloadJson } from '../base/payload.ts'
import { isFaultOfEvent } from '../call/failures.ts'
import type { Span } from '../call/span.ts'
import type { Added, KeptEvent } from './keeper.ts'
import type { Failure } from './pending-publish.ts'

/** A lock under which events are published. */
export interface Condition {
  readonly resource: string
  readonly token: number
}

export interface Terms {
  readonly ifHeld?: Condition | undefined
  /** False if the events must not be stored after their call has ended. */
  readonly mayOutlast: boolean
}

export interface FailedPart extends Failure {
  /** The events without a result, as places in the list of the call. */
  readonly places: readonly number[]
}

export class PublishCall {
  readonly events: readonly EncodedEvent[]
  readonly span: Span
  readonly ifHeld: Condition | undefined
  readonly mayOutlast: boolean
  readonly results: (Published | null)[]
  readonly failed: FailedPart[] = []
  /** Null without an outbox. A call whose events may not outlast it has only a place there. */
  added: Added | null = null

  constructor(events: readonly EncodedEvent[], span: Span, { ifHeld, mayOutlast }: Terms) {
    this.events = events
    this.span = span
    this.ifHeld = ifHeld
    this.mayOutlast = mayOutlast
    this.results = events.map(() => null)
  }

  get isKept(): boolean {
    return this.added !== null && this.mayOutlast
  }

  /**
   * True if the refusal ends these events for good. A list is atomic, so that also holds if one of its
   * topics is refused: the outbox would store the other topics alone.
   */
  isRefused({ error, index, places }: FailedPart): boolean {
    if (isFaultOfEvent(error)) return true
    if (index === null || !(error instanceof SekaliError) || error.retryable) return false
    const { topic } = this.events[places[index]!]!
    return places.some((place) => this.events[place]!.topic !== topic)
  }

  keptAt(places: readonly number[]): KeptEvent[] {
    return places.map((place) => this.added!.events[place]!)
  }

  /** Whoever gets its error must publish again if this can help any of the events. */
  get #worst(): FailedPart {
    return this.failed.toSorted((a, b) => this.#severityOf(b) - this.#severityOf(a))[0]!
  }

  errorOf(payloads: PayloadJson): unknown {
    const { error, index, places } = this.#worst
    if (!(error instanceof SekaliError)) return error
    const events = this.events.map(({ json }) => payloads.parseEvent(json))
    const cause = this.isKept && !this.isRefused(this.#worst) ? withPromise(error) : error
    return new PublishError(cause, places[index ?? 0]!, events, this.results)
  }

  #severityOf(part: FailedPart): number {
    const { error } = part
    if (!(error instanceof SekaliError)) return 4
    if (error.code === 'outcome_unknown') return 3
    if (error.retryable) return 2
    return this.isRefused(part) ? 0 : 1
  }
}

/** A refusal of the client keeps its code, which tells the program what to correct. */
function withPromise(cause: SekaliError): SekaliError {
  const { code, message, facts } = cause
  const promise = 'the outbox keeps the events and sends them again'
  if (!cause.retryable) return new SekaliError(code, `${message}; ${promise}`, facts, { cause })
  const detail = `no outcome in time; ${promise} (${message})`
  return new SekaliError('outcome_unknown', detail, {}, { cause })
}
