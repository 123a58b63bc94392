// Reads stored events, ids and topics from one cluster, page by page.

import type { StoredEvent } from '../../contract/api/event.ts'
import { PAGE_LIMIT_MAX } from '../../contract/api/limits.ts'
import {
  type EventsPage,
  eventsPageSchema,
  seenEventsAnswerSchema,
  type TopicsPage,
  topicsPageSchema,
} from '../../contract/api/read.ts'
import { filterQuery } from '../base/filters.ts'
import { lossReporter } from '../base/forgotten.ts'
import { checked } from '../base/options.ts'
import type { Connection, Query } from '../call/connection.ts'
import {
  EVENTS_BY_TIME_OPTIONS,
  EVENTS_OPTIONS,
  type EventsQuery,
  READ_OPTIONS,
  type ReadOptions,
  type SeenId,
  type TopicSummary,
} from '../client-options.ts'
import type { ReadPositions } from './read-positions.ts'
import { seenBatches } from './seen-batches.ts'

interface EventId {
  readonly topic: string
  readonly event_id: string
}

export async function* eventsPages(
  connection: Connection,
  given: EventsQuery,
  positions: ReadPositions,
): AsyncGenerator<EventsPage, void, undefined> {
  const rules = given.sort === 'time' ? EVENTS_BY_TIME_OPTIONS : EVENTS_OPTIONS
  const options = checked('events()', given, rules)
  const { topic, order, sort, pageSize: limit = PAGE_LIMIT_MAX } = options
  const filters = filterQuery(options)
  const reportLoss = lossReporter(options.onForgotten)
  let after: string | number | null | undefined = options.after
  /** The history that `after` belongs to, once a page has shown it. */
  let history: string | undefined
  do {
    const wanted = read(connection, { ...filters, after, limit, order, sort, history }, options)
    const page: EventsPage = await connection.ask('GET /events', eventsPageSchema, wanted)
    history = connection.caller.history
    connection.caller.shardCheck.need(topic)
    if (page.forgotten_to !== undefined) reportLoss(page.forgotten_to)
    positions.note(connection, page)
    yield page
    after = page.next
  } while (after !== null)
}

export async function getEvent(
  connection: Connection,
  id: EventId,
  given: ReadOptions,
): Promise<StoredEvent | null> {
  const wanted = read(connection, { ...id }, checked('get()', given, READ_OPTIONS))
  return (await connection.ask('GET /events', eventsPageSchema, wanted)).events[0] ?? null
}

export async function seenIds(
  connection: Connection,
  ids: readonly EventId[],
  given: ReadOptions,
): Promise<SeenId[]> {
  const options = checked('seen()', given, READ_OPTIONS)
  const span = connection.span(options)
  const results: SeenId[] = []
  for (const batch of seenBatches(ids.map(({ topic, event_id }) => ({ topic, event_id })))) {
    const wanted = { query: () => freshness(connection, options), body: { ids: batch }, span }
    results.push(...(await connection.ask('POST /seen', seenEventsAnswerSchema, wanted)).results)
  }
  return results
}

export async function* topicSummaries(
  connection: Connection,
  given: ReadOptions,
): AsyncGenerator<TopicSummary, void, undefined> {
  const options = checked('topics()', given, READ_OPTIONS)
  let after: string | null | undefined
  do {
    const wanted = read(connection, { after, limit: PAGE_LIMIT_MAX }, options)
    const page: TopicsPage = await connection.ask('GET /topics', topicsPageSchema, wanted)
    connection.caller.shardCheck.need()
    yield* page.topics
    after = page.next
  } while (after !== null)
}

/** One request, with a deadline of its own. */
export function read(connection: Connection, query: Query, options: ReadOptions) {
  return {
    query: () => ({ ...query, ...freshness(connection, options) }),
    span: connection.span(options),
  }
}

/** A client that moves to a node that lags waits there. So it never sees older data. */
function freshness({ caller }: Connection, { consistency, minPosition }: ReadOptions): Query {
  const position = consistency === 'linearizable' ? 0 : caller.position
  const min_position = Math.max(position, minPosition ?? 0)
  return { consistency, ...(min_position > 0 && { min_position }) }
}
