// The target of a client with shards: a call goes to the client of its name's shard, or to all of them.

import type { Connection } from '../call/connection.ts'
import { Queue } from '../queue/queue.ts'
import {
  connectionsFor,
  followShards,
  pagesOfShards,
  seenInShards,
  topicsOfShards,
} from '../shards/read-shards.ts'
import type { ShardList } from '../shards/shard-list.ts'
import { ShardedCache } from '../shards/sharded-cache.ts'
import { shardedRetention } from '../shards/sharded-retention.ts'
import type { OtherShards } from '../work/results.ts'
import type { Target } from './target.ts'

/** `connection` sends nothing. It ends workers and streams when the client is closed. */
export function router(
  shards: ShardList,
  connection: Connection,
  publish: OtherShards['publish'],
): Target {
  const othersOf = (own: number): OtherShards => ({
    publish,
    has: async (topic, span) => ((await shards.map(span)).of(topic) ?? own) !== own,
  })
  return {
    retention: shardedRetention(shards),
    queue: new Queue(connection, (topic, span, call) => shards.atAll(topic, span, call)),
    get history() {
      return shards.history
    },
    lock: (resource, options) =>
      shards.at(resource, options, (client, left) => client.lock(resource, left)),
    cache: (options) => new ShardedCache(shards, options),
    homesOf: (topic, span) =>
      shards.atAll(topic, span, async (found) =>
        found.map(({ connection, shard }) => ({ topic, connection, shards: othersOf(shard) })),
      ),
    seen: (ids, options) => seenInShards(shards, ids, options),
    get: ({ topic, event_id }, options) =>
      shards.at(topic, options, (client, left) => client.get(topic, event_id, left)),
    eventsPages: (query, read) => pagesOfShards(shards, query, read),
    follow: (query) => followShards(shards, query, connection.spanUntilClosed(query.signal)),
    connectionsFor: (query) => connectionsFor(shards, query),
    topics: (options) => topicsOfShards(shards, options),
    inspect: () => {
      throw new TypeError('each shard has its own answer: ask sekali.shards[0]')
    },
    release: async () => {}, // The client of each shard holds its own.
  }
}
