// What the code for several shards needs of the client of one shard. That client is a Sekali, which may
// itself have shards. So it is an interface here, and the two do not import each other.

import type { StoredEvent } from '../../contract/api/event.ts'
import type { CacheCalls, CacheOptions } from '../cache/cache.ts'
import type { ReadOptions, SeenId, TopicSummary } from '../client-options.ts'
import type { Lock, LockOptions } from '../locks/locks.ts'
import type { RetentionCalls } from '../retention/retention.ts'

export interface ShardClient {
  readonly history: string
  readonly retention: RetentionCalls
  cache(options?: CacheOptions): CacheCalls
  lock(resource: string, options?: LockOptions): Promise<Lock>
  get(topic: string, eventId: string, options?: ReadOptions): Promise<StoredEvent | null>
  topics(options?: ReadOptions): AsyncGenerator<TopicSummary, void, undefined>
  seen(
    ids: readonly { readonly topic: string; readonly event_id: string }[],
    options?: ReadOptions,
  ): Promise<SeenId[]>
}
