// What a source gives to the publisher, one item at a time.

import type { Event } from '../../client/contract/event.ts'
import type { SekaliError } from '../../client/errors.ts'
import type { Published } from '../../client/sdk/base/outcome.ts'
import type { Parsed } from './line-parser.ts'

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
}

/** Lines that were not sent, because the cluster has them. They count as duplicates. */
interface Stored {
  readonly type: 'stored'
  readonly count: number
}

/** Waits for the outcomes of all earlier events. `areStored`: none of them has failed. */
interface Barrier {
  readonly type: 'barrier'
  readonly next: (areStored: boolean) => readonly SourceItem[]
}

export type SourceItem = OutgoingEvent | BadInput | Stored | Barrier
export type Source = AsyncIterable<SourceItem> | Iterable<SourceItem>

/** A line of a log file. */
export interface Line {
  readonly id: string
  readonly number: number
  readonly bytes: Buffer
  /** Without the newline. Bytes that are not UTF-8 are U+FFFD. */
  readonly text: string
  readonly isUtf8: boolean
  /** The file has grown by it since this machine last read the file. */
  readonly isNew: boolean
  /** Only with `--parse`. */
  readonly parsed: Parsed | undefined
  /** Why it is not published, unless the cluster has it. */
  readonly fault: string | undefined
}
