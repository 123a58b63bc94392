// count(): adds up the groups of all pages and shards as they arrive, so its memory is that of one result.

import { histogramSchema, type Series } from '../../contract/api/search.ts'
import { asInstant } from '../../contract/instant.ts'
import { Groups } from '../../contract/query/groups.mjs'
import { Sketch } from '../../contract/query/sketch.mjs'
import { type Time, timeText } from '../base/filters.ts'
import type { Connection } from '../call/connection.ts'
import type { CountedGroup, CountQuery, GroupCounts } from '../client-options.ts'
import { eachResponse } from './counts.ts'

/** The extremes of RFC 3339. */
const ALL_TIME = { since: '0000-01-01T00:00:00+23:59', until: '9999-12-31T23:59:59.999-23:59' }
const YEAR_ZERO_MS = Date.parse('0000-01-01T00:00:00Z')

export async function countOf(
  connections: readonly Connection[],
  query: CountQuery,
): Promise<GroupCounts> {
  const { counts, groups, cut, other } = (await sumOf(connections, query)).toJSON()
  const earlier = groups.length > 0 ? await patternsBefore(connections, query) : null
  const isNew = (value: string | null): boolean | null => {
    if (earlier!.byValue.get(value)?.counts[0]) return false
    return earlier!.other.counts[0] ? null : true
  }
  return {
    count: counts.reduce((sum, count) => sum + count, 0),
    groups: groups.map(({ value, ...series }) => ({
      value,
      ...(earlier && { new: isNew(value) }),
      ...numbersOf(series, query),
    })),
    cut,
    ...(other && { other: numbersOf(other, query) }),
  }
}

async function sumOf(
  connections: readonly Connection[],
  { by, of, mask, stepMs = Number.MAX_SAFE_INTEGER, ...query }: CountQuery,
): Promise<Groups> {
  const own = { by, of, mask: mask ? 'true' : undefined, step: stepMs }
  let sum: Groups | undefined
  await eachResponse(
    connections,
    'histogram',
    histogramSchema,
    { ...ALL_TIME, ...query },
    own,
    (page) => {
      sum ??= new Groups(page.counts.length, of !== undefined)
      sum.merge(page)
    },
  )
  return sum!
}

/** Of the range of the same length that ends where this one begins. */
async function patternsBefore(
  connections: readonly Connection[],
  { of, stepMs, since, until, ...query }: CountQuery,
): Promise<Groups | null> {
  if (!query.mask || !since || !until || msOf(since) <= YEAR_ZERO_MS) return null
  const lengthMs = Math.max(1, msOf(until) - msOf(since))
  const start = new Date(Math.max(YEAR_ZERO_MS, msOf(since) - lengthMs))
  return sumOf(connections, { ...query, since: start, until: since })
}

function numbersOf(
  { counts, sketches, ...whole }: Series,
  { since, stepMs }: CountQuery,
): Omit<CountedGroup, 'value'> {
  if (stepMs === undefined) return whole
  const sinceMs = msOf(since!)
  const intervals = counts.map((count, place) => {
    const sketch = new Sketch()
    if (sketches?.[place]) sketch.merge(sketches[place])
    return {
      since: new Date(sinceMs + place * stepMs).toISOString(),
      count,
      ...(sketches && { without_number: count - sketch.count, ...sketch.statistics() }),
    }
  })
  return { ...whole, intervals }
}

/** A node has accepted the time. Date knows no leap second. */
const msOf = (time: Time): number => Date.parse(asInstant(timeText(time))!.replace(':60', ':59'))
