// The cache of several shards. Each key is in the cache of one of them.

import type {
  CacheCalls,
  Cached,
  CacheGetOptions,
  CacheOptions,
  CacheSetOptions,
} from '../cache/cache.ts'
import type { CallOptions } from '../call/connection.ts'
import type { ShardList } from './shard-list.ts'

export class ShardedCache implements CacheCalls {
  readonly #shards: ShardList
  readonly #options: CacheOptions

  constructor(shards: ShardList, options: CacheOptions) {
    this.#shards = shards
    this.#options = options
  }

  get<Value>(key: string, options?: CacheGetOptions<Value>): Promise<Cached<Value>> {
    return this.#at(
      key,
      (cache) => cache.get(key, options as Parameters<CacheCalls['get']>[1]) as never,
    )
  }

  async set<Value>(
    key: string,
    value: Value,
    options: CacheSetOptions = {},
  ): Promise<Cached<Value>> {
    if (options.ifHeld) await this.#shards.needTogether(options.ifHeld, key)
    return this.#at(key, (cache) => cache.set(key, value, options))
  }

  delete(key: string, options?: CallOptions): Promise<void> {
    return this.#at(key, (cache) => cache.delete(key, options))
  }

  async close(): Promise<void> {
    await Promise.all(this.#shards.all.map(({ client }) => client.cache(this.#options).close()))
  }

  #at<Result>(key: string, call: (cache: CacheCalls) => Promise<Result>): Promise<Result> {
    return this.#shards.at(key, (client) => call(client.cache(this.#options)))
  }
}
