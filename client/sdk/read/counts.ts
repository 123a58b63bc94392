// Histograms and fields. A response covers only the positions that the node searched in its time, so the
// result is the sum of all responses, and of all shards.

import type { z } from 'zod'
import {
  FIELD_VALUES_DEFAULT,
  FIELD_VALUES_MAX,
  FIELDS_LISTED_MAX,
} from '../../contract/api/limits.ts'
import {
  type Fields,
  fieldsSchema,
  type Histogram,
  histogramSchema,
} from '../../contract/api/search.ts'
import { filterQuery } from '../base/filters.ts'
import type { Connection, Query } from '../call/connection.ts'
import type { EventCounts, FieldCounts, FieldsQuery, HistogramQuery } from '../client-options.ts'
import { read } from './reads.ts'

export async function histogramOf(
  connections: readonly Connection[],
  query: HistogramQuery,
): Promise<EventCounts> {
  const own = { step: query.stepMs, by: query.by }
  const parts: Histogram[] = []
  await eachResponse(connections, 'histogram', histogramSchema, query, own, (part) =>
    parts.push(part),
  )
  const { since, until, step_ms } = parts[0]!
  const byLevel: EventCounts['by_level'] & object = {}
  for (const [level, counts] of parts.flatMap(({ by_level = {} }) => Object.entries(by_level))) {
    const key = level as keyof typeof byLevel
    byLevel[key] = added(counts, byLevel[key])
  }
  const counts = parts.map((part) => part.counts).reduce(added)
  return { since, until, step_ms, counts, ...(query.by && { by_level: byLevel }) }
}

const added = (one: readonly number[], other: readonly number[] = []): number[] =>
  one.map((count, interval) => count + (other[interval] ?? 0))

export async function fieldsOf(
  connections: readonly Connection[],
  query: FieldsQuery,
): Promise<FieldCounts> {
  // A value that is common in all parts together may be less so in each.
  const own = { limit: FIELD_VALUES_MAX }
  const parts: Fields[] = []
  await eachResponse(connections, 'fields', fieldsSchema, query, own, (part) => parts.push(part))
  const all = parts.flatMap(({ fields }) => fields)
  const isCut =
    parts.some(({ fields }) => fields.length === FIELDS_LISTED_MAX) ||
    all.some(({ values }) => values.length === FIELD_VALUES_MAX && values.at(-1)!.count > 1)
  return {
    matches: parts.reduce((sum, { matches }) => sum + matches, 0),
    sampled: parts.some(({ sampled }) => sampled) || (parts.length > 1 && isCut),
    fields: commonest(all, ({ name }) => name, FIELDS_LISTED_MAX).map(
      ({ key: name, count, items }) => ({
        name,
        count,
        values: commonest(
          items.flatMap(({ values }) => values),
          ({ value }) => value,
          query.limit ?? FIELD_VALUES_DEFAULT,
        ).map(({ key: value, count }) => ({ value, count })),
      }),
    ),
  }
}

function commonest<Item extends { readonly count: number }>(
  all: readonly Item[],
  keyOf: (item: Item) => string,
  most: number,
): { key: string; count: number; items: Item[] }[] {
  const byKey = new Map<string, Item[]>()
  for (const item of all) byKey.set(keyOf(item), [...(byKey.get(keyOf(item)) ?? []), item])
  return [...byKey]
    .map(([key, items]) => ({
      key,
      items,
      count: items.reduce((sum, { count }) => sum + count, 0),
    }))
    .sort((one, other) => other.count - one.count || (one.key < other.key ? -1 : 1))
    .slice(0, most)
}

/** If one shard fails, the others stop searching. */
export async function eachResponse<Schema extends z.ZodType<{ next: string | null }>>(
  connections: readonly Connection[],
  route: 'histogram' | 'fields',
  schema: Schema,
  query: FieldsQuery,
  own: Query,
  take: (response: z.output<Schema>) => void,
): Promise<void> {
  const ending = new AbortController()
  const signal = AbortSignal.any([ending.signal, ...(query.signal ? [query.signal] : [])])
  const allOf = async (connection: Connection): Promise<void> => {
    let after: string | null | undefined
    do {
      const wanted = read(
        connection,
        { ...filterQuery(query), ...own, after },
        { ...query, signal },
      )
      const response = await connection.ask(`GET /${route}`, schema, wanted)
      connection.caller.shardCheck.need(query.topic)
      take(response)
      after = response.next
    } while (after !== null)
  }
  await Promise.all(connections.map(allOf)).finally(() => ending.abort())
}
