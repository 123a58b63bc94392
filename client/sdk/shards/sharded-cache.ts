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

  get<Value>(key: string, options: CacheGetOptions<Value> = {}): Promise<Cached<Value>> {
    return this.#at(key, options as CallOptions, (cache, left) => cache.get(key, left) as never)
  }

  async set<Value>(
    key: string,
    value: Value,
    options: CacheSetOptions = {},
  ): Promise<Cached<Value>> {
    if (options.ifHeld) await this.#shards.needTogether(options.ifHeld, key, options)
    return this.#at(key, options, (cache, left) => cache.set(key, value, left))
  }

  delete(key: string, options: CallOptions = {}): Promise<void> {
    return this.#at(key, options, (cache, left) => cache.delete(key, left))
  }

  async close(): Promise<void> {
    await Promise.all(this.#shards.all.map(({ client }) => client.cache(this.#options).close()))
  }

  #at<Result, Options extends CallOptions>(
    key: string,
    options: Options,
    call: (cache: CacheCalls, options: Options) => Promise<Result>,
  ): Promise<Result> {
    return this.#shards.at(key, options, (client, left) => call(client.cache(this.#options), left))
  }
}
