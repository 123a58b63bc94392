// Turns the filter parameters of a request into those of the store.

import { instantOfText } from '../../../../client/contract/instant.ts'
import { parseQuery } from '../../../../client/contract/query/query.mjs'
import type { Filters } from '../../../machine/search/filters.ts'

interface FilterParameters extends Omit<Filters, 'sinceMs' | 'untilMs' | 'query' | 'within'> {
  /** The schema has checked it. */
  readonly q?: string | undefined
  readonly since?: string | undefined
  readonly until?: string | undefined
}

export function filtersOf({
  topic,
  source,
  contains,
  where,
  pattern,
  q,
  since,
  until,
}: FilterParameters): Filters {
  const [sinceMs, untilMs] = [since, until].map((text) =>
    text === undefined ? text : instantOfText(text),
  )
  const query = q === undefined ? q : parseQuery(q)
  return { topic, source, contains, where, pattern, query, sinceMs, untilMs }
}
