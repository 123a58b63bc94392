// What the queue of publishes needs of its disk. The outbox is loaded only when it is used, and only
// where there is a disk.

import type { SekaliError } from '../../errors.ts'
import type { EncodedEvent } from '../base/encode.ts'
import type { PublishError } from '../base/outcome.ts'
import type { Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import type { Sender } from './sender.ts'

export interface KeptEvent extends EncodedEvent {
  /** It rises in the order of the calls. */
  readonly number: number
}

export interface Added {
  readonly events: readonly KeptEvent[]
  /** The events of all earlier calls have lower numbers, and those of later calls do not. */
  readonly number: number
}

export interface ShardMap {
  /** Null if any shard will do. */
  of(topic: string): number | null
}

/** A client without shards has a single one. */
export interface Routes {
  /** One for each shard. */
  readonly senders: readonly Sender[]
  map(span: Span): ShardMap | Promise<ShardMap>
  /** The nodes are asked again for the map. */
  forget(): void
}

export interface KeeperOptions {
  readonly file: string
  readonly connection: Connection
  readonly routes: Routes
  readonly onRefused: ((error: PublishError) => unknown) | undefined
}

export interface Keeper {
  /** Resolves when the events are durable. Rejects with an OutboxError, and then keeps nothing. */
  add(events: readonly EncodedEvent[], span: Span): Promise<Added>
  /** For events that are stored, or whose call learns of their refusal. Resolves after all writes so far. */
  remove(events: readonly KeptEvent[]): Promise<unknown>
  /** No call waits for these events any more, so the outbox sends them. */
  adopt(numbers: readonly number[], shard?: number): void
  /** For refused events whose call does not learn of it. Resolves when the program or a file has them. */
  report(events: readonly KeptEvent[], error: SekaliError, index: number): Promise<void>
  /** Resolves when all adopted events are gone. Rejects if the client is closed before that. */
  flush(): Promise<void>
  close(): Promise<void>
}
