// Reads the options with which `search`, `count`, `tail`, `work` and `forget` choose events.

import { patternFault } from '../../../client/contract/api/topic.ts'
import { asInstant, isInstant } from '../../../client/contract/instant.ts'
import { fieldAtStartOf, queryFault } from '../../../client/contract/query/query.mjs'
import { UsageError, type ValuesOf } from './args.ts'

type FilterValues = Pick<
  Partial<ValuesOf<'search'>>,
  'topic' | 'source' | 'contains' | 'where' | 'query' | 'pattern' | 'since' | 'until'
>

const UNIT_MS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }
const LOCAL_TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(?:\.\d+)?)?)?$/

/** In the form that the client takes. */
export function filtersOf(values: FilterValues, nowMs: number) {
  const { topic, source, contains, where, pattern, query: q } = values
  const fault = topic === undefined ? null : patternFault(topic)
  if (fault !== null) throw new UsageError(`--topic ${fault}`)
  if (contains?.includes('')) throw new UsageError('the text to search for is empty')
  const wrong = where?.find((condition) => !/^[^:]+:/.test(condition))
  if (wrong !== undefined) {
    throw new UsageError(
      `--where must be PATH:VALUE, such as http.status:500, not ${JSON.stringify(wrong)}`,
    )
  }
  if (pattern !== undefined && !fieldAtStartOf(pattern)?.rest.startsWith(':')) {
    throw new UsageError(
      `--pattern must be FIELD:PATTERN, such as 'message:order <*> failed', not ${JSON.stringify(pattern)}`,
    )
  }
  const wrongQuery = q === undefined ? null : queryFault(q)
  if (wrongQuery !== null) throw new UsageError(`--query ${wrongQuery.message}`)
  const since = timeOf('--since', values.since, nowMs)
  const until = timeOf('--until', values.until, nowMs)
  if (since && until && Date.parse(since) > Date.parse(until)) {
    throw new UsageError(`--since is ${since}, which is later than --until, ${until}`)
  }
  return {
    ...(topic !== undefined && { topic }),
    ...(source !== undefined && { source }),
    ...(contains !== undefined && { contains }),
    ...(where !== undefined && { where }),
    ...(pattern !== undefined && { pattern }),
    ...(q !== undefined && { q }),
    ...(since !== undefined && { since }),
    ...(until !== undefined && { until }),
  }
}

/** As RFC 3339. `15m` is that long ago, and a date or time without an offset is local. */
export function timeOf(
  option: string,
  text: string | undefined,
  nowMs: number,
): string | undefined {
  if (text === undefined) return undefined
  const instant = asInstant(text) ?? new Date(agoMs(text, nowMs) ?? localMs(text)).toJSON()
  if (instant !== null && isInstant(instant)) return instant
  throw new UsageError(
    `${option} must be an age such as 30s, 15m, 2h or 7d, or a time such as 2026-03-04, "2026-03-04 10:00" or 2026-03-04T10:00:00Z, not ${JSON.stringify(text)}`,
  )
}

function agoMs(text: string, nowMs: number): number | null {
  const [, amount, unit] = /^(\d+(?:\.\d+)?)([smhd])$/.exec(text) ?? []
  return unit === undefined ? null : nowMs - Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS]
}

function localMs(text: string): number {
  const [, day, minute = '00:00', second = ':00'] = LOCAL_TIME.exec(text) ?? []
  const local = `${day}T${minute}${second}`
  // Date.parse alone would take 30 February for a day in March.
  return isInstant(`${local}Z`) ? Date.parse(local) : Number.NaN
}
