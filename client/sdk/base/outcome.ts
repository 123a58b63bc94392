// The possible outcomes of a published event.

import type { ErrorCode } from '../../contract/api/error-codes.ts'
import type { Event } from '../../contract/api/event.ts'
import type { PublishResult } from '../../contract/api/publish.ts'
import { SekaliError } from '../../errors.ts'

/** What happened to one event. */
export interface Published extends PublishResult {
  /**
   * Present on a duplicate if an earlier try of this call got no answer. That try may have stored
   * the event. So the first copy may be your own.
   */
  readonly maybeOwn?: true
}

/** Only PUT and DELETE /members/ID respond with these. */
type MemberCode = 'not_connected' | 'id_was_removed' | 'would_lose_majority'

/** A publish rejects with this. With the code `outcome_unknown` the events may be stored or not. */
export class PublishError extends SekaliError {
  /** A publish reads no events and asks for no position. */
  declare readonly code: Exclude<
    ErrorCode,
    'position_ahead' | 'history_changed' | 'event_forgotten' | 'group_overlaps' | MemberCode
  >
  /** All events of the call with their ids. If you publish these again, nothing is stored twice. */
  readonly events: readonly Event[]
  /**
   * The result of each event, in the same order. Null means that the event is not stored. With
   * `outcome_unknown`, null means that its outcome is not known.
   */
  readonly results: readonly (Published | null)[]

  constructor(
    cause: SekaliError,
    index: number,
    events: readonly Event[],
    results: readonly (Published | null)[],
  ) {
    const facts = cause.facts.index === undefined ? cause.facts : { ...cause.facts, index }
    super(cause.code, cause.message, facts, { cause })
    this.events = events
    this.results = results
  }
}

export type OutboxErrorCode = 'outbox_in_use' | 'outbox_damaged' | 'outbox_full' | 'outbox_failed'

/** The outbox cannot store the events, so this call has not sent them. */
export class OutboxError extends Error {
  override readonly name = 'OutboxError'
  readonly code: OutboxErrorCode

  constructor(code: OutboxErrorCode, detail: string, options?: ErrorOptions) {
    super(detail, options)
    this.code = code
  }
}
