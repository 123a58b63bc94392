// Counts a whole range of time as one interval. Where GET /histogram would cut its result, this throws.

import { Groups, groupsMaxOf } from '../../../../client/contract/query/groups.mjs'
import { SekaliError } from '../../../../client/errors.ts'
import type { AggregationQuery } from '../../../machine/queries/aggregation.ts'
import type { Filters } from '../../../machine/search/filters.ts'
import type { EventsApi } from '../needs.ts'
import { Counting, type Counts } from '../search/counting.ts'

const SCRAPE_BUCKETS_MAX = 250_000

export async function countWindow(
  { backend, pages }: EventsApi,
  filters: Filters & { readonly sinceMs: number; readonly untilMs: number },
  grouping: Pick<AggregationQuery, 'by' | 'of' | 'mask'>,
  refuseIfLate: () => void,
  isGone: () => boolean,
): Promise<Groups> {
  const { sinceMs, untilMs } = filters
  const query = { ...grouping, sinceMs, stepMs: untilMs - sinceMs, intervals: 1 }
  const total = new Groups(1, grouping.of !== undefined)
  for (let after: number | null = backend.events.stats().lastPosition + 1; after !== null;) {
    refuseIfLate()
    const page: Counts = await pages.run(
      (reader) => new Counting(reader, filters, query, after!),
      isGone,
    )
    total.merge(page.groups.toJSON())
    if (total.other.count > 0) throw tooMany('by', 'histogramGroupsMax', groupsMaxOf(1))
    if (total.buckets > SCRAPE_BUCKETS_MAX)
      throw tooMany('of', 'scrapeBucketsMax', SCRAPE_BUCKETS_MAX)
    after = page.next
  }
  return total
}

function tooMany(field: string, name: string, value: number): SekaliError {
  const detail = `${field} has too many different values for a scrape; narrow the query, or try mask=true`
  return new SekaliError('bad_parameter', detail, { field, limit: { name, value } })
}
