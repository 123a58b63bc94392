// The target of a client without shards: every call goes through its own connection.

import { Cache } from '../cache/cache.ts'
import type { Connection } from '../call/connection.ts'
import { LockKeeper } from '../locks/locks.ts'
import { Queue } from '../queue/queue.ts'
import { followEvents } from '../read/follow.ts'
import { eventsPages, getEvent, seenIds, topicSummaries } from '../read/reads.ts'
import { Retention } from '../retention/retention.ts'
import type { Target } from './target.ts'

export function oneCluster(connection: Connection, makeId: () => string): Target {
  const locks = new LockKeeper(connection, makeId)
  const cache = new Cache(connection, makeId, { near: false })
  const nearCache = new Cache(connection, makeId, { near: true })
  return {
    retention: new Retention(connection),
    queue: new Queue(connection, async (topic, span, call) => {
      await connection.run(() => connection.caller.checkShard(topic, span))
      return call([{ connection }])
    }),
    get history() {
      return connection.caller.history
    },
    lock: (resource, options) => locks.acquire(resource, options),
    cache: ({ near }) => (near ? nearCache : cache),
    homesOf: async (topic) => [{ topic, connection, shards: null }],
    seen: (ids, options) => seenIds(connection, ids, options),
    get: (id, options) => getEvent(connection, id, options),
    eventsPages: (query, read) => eventsPages(connection, query, read),
    follow: (query) => followEvents(connection, query),
    connectionsFor: async () => [connection],
    topics: (options) => topicSummaries(connection, options),
    inspect: (path, schema, options, node) =>
      connection.ask(`GET ${path}`, schema, { node, span: connection.span(options) }),
    release: () => Promise.all([locks.close(), nearCache.close()]),
  }
}
