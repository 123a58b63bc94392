// Reads from several shards. If the topic or pattern belongs to one of them, only that one is asked.

import type { StoredEvent } from '../../contract/api/event.ts'
import { PAGE_LIMIT_MAX } from '../../contract/api/limits.ts'
import { type EventsPage, eventsPageSchema } from '../../contract/api/read.ts'
import { type OnForgotten, warnOfLoss } from '../base/forgotten.ts'
import type { CallOptions, Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import type {
  EventsQuery,
  FollowedEvent,
  ReadOptions,
  SeenId,
  TopicSummary,
} from '../client-options.ts'
import { eventsAndHistories, type FollowQuery } from '../read/follow.ts'
import type { ReadPositions } from '../read/read-positions.ts'
import { eventsPages } from '../read/reads.ts'
import { merged } from './merge.ts'
import { byTime, mergedPages, NEWEST_FIRST } from './merged-pages.ts'
import { cursorsAfter, placeText, positionsAfter } from './places.ts'
import type { OneShard, ShardList } from './shard-list.ts'

/** The events of one shard are in their order. There is no order between shards. */
export async function* followShards(
  shards: ShardList,
  { after, history = '', signal, ...query }: FollowQuery,
  span: Span,
): AsyncGenerator<FollowedEvent, void, undefined> {
  const numbers = await shardsOf(shards, query.topic, span)
  const ending = new AbortController()
  const signals = AbortSignal.any([ending.signal, ...(signal ? [signal] : [])])
  const last = (shard: number) => lastOf(shards.all[shard]!, query, span.child(ending.signal))
  const isFromNow = after === undefined && (query.since ?? null) === null
  const from = isFromNow
    ? await Promise.all(numbers.map(last)).catch((error) => {
        ending.abort()
        throw error
      })
    : positionsAfter(after ?? 0, numbers)
  const positions = new Map(numbers.map((shard, i) => [shard, from[i] ?? 0]))
  /** For each stream, the history that its position belongs to. Empty if it is not known. */
  const histories = numbers.map((shard) =>
    isFromNow ? shards.all[shard]!.client.history : (history.split(',')[shard] ?? ''),
  )
  for (const [i, shard] of numbers.entries()) {
    shards.all[shard]!.connection.caller.assumeHistory(histories[i]!)
  }
  const streams = numbers.map((shard, i) =>
    eventsAndHistories(shards.all[shard]!.connection, {
      ...query,
      ...inShard(query, shard),
      after: positions.get(shard)!,
      history: histories[i]!,
      signal: signals,
    }),
  )
  const isUnchecked = (i: number): boolean => {
    const present = shards.all[numbers[i]!]!.client.history
    return histories[i] !== '' && histories[i] !== present
  }
  // The program saves each place with the present history, so all its positions must be valid there.
  const isAnyUnchecked = (): boolean => numbers.some((_, i) => isUnchecked(i))
  const mayTake = (i: number): boolean =>
    shards.all[0]!.connection.isClosed || isUnchecked(i) || !isAnyUnchecked()
  const held: [shard: number, event: StoredEvent][] = []
  try {
    for await (const [i, item] of merged(streams, mayTake)) {
      if (typeof item === 'string') histories[i] = item
      else held.push([numbers[i]!, item])
      while (held.length > 0 && !isAnyUnchecked()) {
        const [shard, event] = held.shift()!
        positions.set(shard, event.position)
        yield { ...event, place: placeText(positions) }
      }
    }
  } finally {
    ending.abort()
    for (const stream of streams) void stream.return().catch(() => {})
  }
}

/** The last position of the shard, whatever its topic is. Events that come later are new. */
async function lastOf(
  { connection }: OneShard,
  { topic }: FollowQuery,
  span: Span,
): Promise<number> {
  // No event is before position 0, so the node searches nothing. Its response has the position.
  const query = { topic, order: 'desc', after: 0, consistency: 'linearizable' }
  await connection.ask('GET /events', eventsPageSchema, { query, span })
  return connection.caller.position
}

/** One shard after the other, or all at once by time or newest first. `next` of a page is a place, as in follow(). */
export async function* pagesOfShards(
  shards: ShardList,
  { after, ...query }: EventsQuery,
  read: ReadPositions,
): AsyncGenerator<EventsPage, void, undefined> {
  const numbers = await shardsOf(shards, query.topic, query)
  const isByTime = query.sort === 'time'
  const from = after === undefined ? [] : (isByTime ? cursorsAfter : positionsAfter)(after, numbers)
  const pagesOf = (i: number) => {
    const [shard, start] = [numbers[i]!, from[i]]
    const own = { ...query, ...inShard(query, shard), ...(start !== undefined && { after: start }) }
    return eventsPages(shards.all[shard]!.connection, own, read)
  }
  if (isByTime || query.order === 'desc') {
    const all = numbers.map((shard, i) => ({ shard, after: from[i], pages: pagesOf(i) }))
    const order = isByTime ? byTime(query.order ?? 'asc') : NEWEST_FIRST
    return yield* mergedPages(all, order, Number(query.pageSize ?? PAGE_LIMIT_MAX))
  }
  // The place of each page also has the shards that are still to be read.
  const positions = new Map<number, number>()
  for (const [i, start] of from.entries())
    if (start !== undefined) positions.set(numbers[i]!, Number(start))
  for (const [i, shard] of numbers.entries()) {
    for await (const page of pagesOf(i)) {
      const reached = page.next ?? page.events.at(-1)?.position
      if (reached !== undefined) positions.set(shard, Number(reached))
      // The last page has covered the forgotten events, too. A place before them would get it again.
      if (page.next === null && page.forgotten_to !== undefined) {
        positions.set(shard, Math.max(positions.get(shard) ?? 0, page.forgotten_to))
      }
      const isLast = page.next === null && i === numbers.length - 1
      // Somebody who reads one page of each call must come to the next shard.
      if (page.events.length === 0 && !isLast && page.forgotten_to === undefined) continue
      yield { ...page, next: isLast ? null : placeText(positions) }
    }
  }
}

export async function connectionsFor(
  shards: ShardList,
  query: CallOptions & { readonly topic?: string },
): Promise<Connection[]> {
  return (await shardsOf(shards, query.topic, query)).map((shard) => shards.all[shard]!.connection)
}

export async function seenInShards(
  shards: ShardList,
  ids: readonly { readonly topic: string; readonly event_id: string }[],
  options: ReadOptions,
): Promise<SeenId[]> {
  const map = await shards.map(options)
  const results: SeenId[] = []
  await Promise.all(
    shards.all.map(async ({ client }, shard) => {
      const places = [...ids.keys()].filter((place) => (map.of(ids[place]!.topic) ?? 0) === shard)
      if (places.length === 0) return
      const found = await client.seen(
        places.map((place) => ids[place]!),
        options,
      )
      for (const [i, place] of places.entries()) results[place] = found[i]!
    }),
  )
  return results
}

export async function* topicsOfShards(
  shards: ShardList,
  options: ReadOptions,
): AsyncGenerator<TopicSummary, void, undefined> {
  const heads = await Promise.all(
    shards.all.map(async ({ client }) => {
      const topics = client.topics(options)
      return { topics, next: await topics.next() }
    }),
  )
  for (;;) {
    const [first] = heads
      .filter(({ next }) => !next.done)
      .sort((a, b) => (a.next.value!.topic < b.next.value!.topic ? -1 : 1))
    if (first === undefined) return
    yield first.next.value!
    first.next = await first.topics.next()
  }
}

/** A position means nothing without its shard. */
function inShard({ onForgotten }: { readonly onForgotten?: OnForgotten }, shard: number) {
  return { onForgotten: (position: number) => (onForgotten ?? warnOfLoss)(position, shard) }
}

async function shardsOf(
  shards: ShardList,
  topic: string | undefined,
  time: Span | CallOptions,
): Promise<number[]> {
  const home = (await shards.map(time)).of(topic ?? '**')
  return home === null ? [...shards.all.keys()] : [home]
}
