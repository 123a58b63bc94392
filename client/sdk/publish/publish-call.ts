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

export interface FailedPart extends Failure {
  /** The events without a result, as places in the list of the call. */
  readonly places: readonly number[]
}

export class PublishCall {
  readonly events: readonly EncodedEvent[]
  readonly span: Span
  readonly ifHeld: Condition | undefined
  readonly results: (Published | null)[]
  readonly failed: FailedPart[] = []
  /** Null without an outbox. A conditional call has a place in it, but no events. */
  added: Added | null = null

  constructor(events: readonly EncodedEvent[], span: Span, ifHeld: Condition | undefined) {
    this.events = events
    this.span = span
    this.ifHeld = ifHeld
    this.results = events.map(() => null)
  }

  get isKept(): boolean {
    return this.added !== null && this.ifHeld === undefined
  }

  keptAt(places: readonly number[]): KeptEvent[] {
    return places.map((place) => this.added!.events[place]!)
  }

  /** Whoever gets its error must publish again if this can help any of the events. */
  get worst(): FailedPart {
    return this.failed.toSorted((a, b) => severityOf(b.error) - severityOf(a.error))[0]!
  }

  errorOf(payloads: PayloadJson): unknown {
    const { error, index, places } = this.worst
    if (!(error instanceof SekaliError)) return error
    const events = this.events.map(({ json }) => payloads.parseEvent(json))
    const cause = this.isKept && !isFaultOfEvent(error) ? withPromise(error) : error
    return new PublishError(cause, places[index ?? 0]!, events, this.results)
  }
}

function severityOf(error: unknown): number {
  if (!(error instanceof SekaliError)) return 4
  if (error.code === 'outcome_unknown') return 3
  if (error.retryable) return 2
  return isFaultOfEvent(error) ? 0 : 1
}

/** A refusal of the client keeps its code, which tells the program what to correct. */
function withPromise(cause: SekaliError): SekaliError {
  const { code, message, facts } = cause
  const promise = 'the outbox keeps the events and sends them again'
  if (!cause.retryable) return new SekaliError(code, `${message}; ${promise}`, facts, { cause })
  const detail = `no outcome in time; ${promise} (${message})`
  return new SekaliError('outcome_unknown', detail, {}, { cause })
}
