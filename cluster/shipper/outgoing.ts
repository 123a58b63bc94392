// What a source gives to the publisher, one item at a time.

import type { Event } from '../../client/contract/api/event.ts'
import type { SekaliError } from '../../client/errors.ts'
import type { Published } from '../../client/sdk/base/outcome.ts'

export interface OutgoingEvent {
  readonly type: 'event'
  readonly event: Event
  /** Where it came from, for messages: `line 7`. */
  readonly place: string
  /** What to publish after this outcome. An error counts only if this throws it. */
  readonly next?: (outcome: Published | SekaliError) => Promise<readonly SourceItem[]>
}

/** Input that is not an event. It is reported, and the other events are still published. */
interface BadInput {
  readonly type: 'bad'
  readonly place: string
  readonly reason: string
  /** A whole file has failed. */
  readonly isFile?: true
}

/** Lines that were not sent, because the cluster has them. They count as duplicates. */
interface Stored {
  readonly type: 'stored'
  readonly count: number
}

/** One of those lines whose event is deleted. Only an import learns of that. */
interface Deleted {
  readonly type: 'deleted'
  readonly place: string
}

/** Waits for the outcomes of all earlier events. */
interface Barrier {
  readonly type: 'barrier'
  readonly next: () => readonly SourceItem[]
}

export type SourceItem = OutgoingEvent | BadInput | Stored | Deleted | Barrier
export type Source = AsyncIterable<SourceItem> | Iterable<SourceItem>

/** The source goes on only when all its events have their outcomes. */
export const BARRIER: Barrier = { type: 'barrier', next: () => [] }
