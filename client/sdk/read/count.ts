// count(): adds up the groups of all pages and shards as they arrive, so its memory is that of one result.

import { histogramSchema, type Series } from '../../contract/api/search.ts'
import { Groups } from '../../contract/query/groups.mjs'
import { Sketch } from '../../contract/query/sketch.mjs'
import type { Connection } from '../call/connection.ts'
import type { CountedGroup, CountQuery, GroupCounts } from '../client-options.ts'
import { eachResponse } from './counts.ts'
import { msOf, runsOf, startOf } from './intervals.ts'

/** The extremes of RFC 3339. */
const ALL_TIME = { since: '0000-01-01T00:00:00+23:59', until: '9999-12-31T23:59:59.999-23:59' }
const YEAR_ZERO_MS = Date.parse('0000-01-01T00:00:00Z')

export async function countOf(
  connections: readonly Connection[],
  query: CountQuery,
): Promise<GroupCounts> {
  const {
    counts,
    groups,
    cut,
    other,
    unlisted_max = 0,
  } = (await sumOf(connections, query)).toJSON()
  const earlier = groups.length > 0 ? await patternsBefore(connections, query) : null
  const isNew = (value: string | null): boolean | null => {
    if (earlier!.byValue.get(value)?.count) return false
    return earlier!.other.count ? null : true
  }
  return {
    count: counts.reduce((sum, count) => sum + count, 0),
    groups: groups.map(({ value, ...series }) => ({
      value,
      ...(earlier && { new: isNew(value) }),
      ...numbersOf(series, query),
    })),
    cut,
    ...(other && { other: numbersOf(other, query), unlisted_max }),
  }
}

async function sumOf(
  connections: readonly Connection[],
  { by, of, mask, ...query }: CountQuery,
): Promise<Groups> {
  let sum: Groups | undefined
  for (const { first, range } of runsOf(query)) {
    const { stepMs = Number.MAX_SAFE_INTEGER, ...filters } = { ...ALL_TIME, ...query, ...range }
    const own = { by, of, mask: mask ? 'true' : undefined, step: stepMs }
    await eachResponse(connections, 'histogram', histogramSchema, filters, own, (page) => {
      sum ??= new Groups(first + page.counts.length, of !== undefined)
      sum.merge(page, first)
    })
  }
  return sum!
}

/** Of the range of the same length that ends where this one begins. */
async function patternsBefore(
  connections: readonly Connection[],
  { of, stepMs, stepDays, since, until, ...query }: CountQuery,
): Promise<Groups | null> {
  if (!query.mask || !since || !until || msOf(since) <= YEAR_ZERO_MS) return null
  const lengthMs = Math.max(1, msOf(until) - msOf(since))
  const start = new Date(Math.max(YEAR_ZERO_MS, msOf(since) - lengthMs))
  return sumOf(connections, { ...query, since: start, until: since })
}

function numbersOf(
  { counts, sketches, ...whole }: Series,
  query: CountQuery,
): Omit<CountedGroup, 'value'> {
  if (!query.stepMs && !query.stepDays) return whole
  const intervals = counts.map((count, place) => {
    const sketch = new Sketch()
    if (sketches?.[place]) sketch.merge(sketches[place])
    return {
      since: startOf(query, place).toISOString(),
      count,
      ...(sketches && { without_number: count - sketch.events, ...sketch.statistics() }),
    }
  })
  return { ...whole, intervals }
}
