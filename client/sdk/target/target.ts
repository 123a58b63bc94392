// Where the calls of a client go: to one cluster (one-cluster.ts), or to the shard of each name (router.ts).

import type { StoredEvent } from '../../contract/api/event.ts'
import type { EventsPage } from '../../contract/api/read.ts'
import type { CacheCalls, CacheOptions } from '../cache/cache.ts'
import type { CallOptions, Connection, Schema } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import type {
  EventsQuery,
  FollowedEvent,
  ReadOptions,
  SeenId,
  TopicSummary,
} from '../client-options.ts'
import type { Lock, LockOptions } from '../locks/locks.ts'
import type { Queue } from '../queue/queue.ts'
import type { FollowQuery } from '../read/follow.ts'
import type { ReadPositions } from '../read/read-positions.ts'
import type { RetentionCalls } from '../retention/retention.ts'
import type { Home } from '../work/parts.ts'

export interface EventId {
  readonly topic: string
  readonly event_id: string
}

export interface Target {
  readonly retention: RetentionCalls
  readonly queue: Queue
  readonly history: string
  lock(resource: string, options: LockOptions): Promise<Lock>
  cache(options: CacheOptions): CacheCalls
  /** Where a worker finds the messages of this topic or pattern. */
  homesOf(topic: string, span: Span): Promise<readonly Home[]>
  seen(ids: readonly EventId[], options: ReadOptions): Promise<SeenId[]>
  get(id: EventId, options: ReadOptions): Promise<StoredEvent | null>
  eventsPages(query: EventsQuery, read: ReadPositions): AsyncGenerator<EventsPage, void, undefined>
  follow(query: FollowQuery): AsyncGenerator<FollowedEvent, void, undefined>
  /** One for each shard that can have this topic or pattern. */
  connectionsFor(query: CallOptions & { readonly topic?: string }): Promise<readonly Connection[]>
  topics(options: ReadOptions): AsyncGenerator<TopicSummary, void, undefined>
  /** A GET about the cluster itself. */
  inspect<Value>(
    path: `/${string}`,
    schema: Schema<Value>,
    options: CallOptions,
    node?: string,
  ): Promise<Value>
  /** Releases locks and near-cache copies. Its requests begin before the call returns. */
  release(): Promise<unknown>
}
