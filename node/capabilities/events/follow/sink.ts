// The types for clients that follow events. `Wanted` says which events a client wants, and `Sink`
// receives them.

import type { Filters } from '../../../machine/search/filters.ts'
import type { EventFormat } from './stream-text.ts'

export interface Sink {
  /** Called if the client wants only new events. It will get all events after `position`. */
  begin(position: number): void
  /**
   * Sends the client its next events, up to `position`. If the result is false, the client gets no
   * more events until `Subscription.resume()` is called.
   */
  take(events: Uint8Array, position: number): boolean
  /** Events between `position` and `forgottenTo` were forgotten before the client got them. */
  missed?(position: number, forgottenTo: number): void
  /** Called if no event came for a while, to show the client that the connection still works. */
  idle(position: number | null): void
  end(): void
}

export interface Wanted {
  readonly topic: string | null
  /** Null means only new events. */
  readonly after: number | null
  readonly format: EventFormat
  /** Set if more than the topic must match. */
  readonly filters?: Filters | undefined
  readonly deadlineMs?: number
}

export interface Subscription {
  resume(): void
  close(): void
}
