// GET /histogram: counts the matching events of each interval and group, from the newest position down.

import type { Context } from 'hono'
import type { z } from 'zod'
import { HISTOGRAM_INTERVALS_MAX } from '../../../../client/contract/api/limits.ts'
import type { histogramQuerySchema } from '../../../../client/contract/api/read.ts'
import { type Histogram, stepMsOf } from '../../../../client/contract/api/search.ts'
import { asInstant } from '../../../../client/contract/instant.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Env } from '../../../front/http/env.ts'
import { badParameter } from '../../../front/http/query.ts'
import { waitUntilFresh } from '../../../front/http/wait.ts'
import { refuseOtherHistory } from '../../backup/index.ts'
import { filtersOf } from '../handlers/filters.ts'
import type { EventsApi } from '../needs.ts'
import { Counting } from './counting.ts'

const INTERVALS_DEFAULT = 60

export async function histogram(
  api: EventsApi,
  c: Context<Env>,
  query: z.infer<typeof histogramQuerySchema>,
): Promise<Response> {
  const filters = filtersOf(query)
  const sinceMs = filters.sinceMs!
  const { stepMs, intervals } = intervalsOf(filters.untilMs! - sinceMs, query.step)
  const { by, of, mask } = query
  if (mask && by === undefined) throw badParameter('mask', 'needs a field, such as by=message')
  const wanted = { ...filters, within: c.get('caller').needToSearch(query) }
  await refuseOtherHistory(api, query.history, query.after ?? 0)
  // It counts the positions below `after`, so the position `after` need not exist yet.
  await waitUntilFresh(api, query, Math.max(0, (query.after ?? 0) - 1))
  const { lastPosition } = api.backend.events.stats()
  const aggregation = { sinceMs, stepMs, intervals, by, of, mask }
  const { groups, next } = await api.pages.run(
    (reader) => new Counting(reader, wanted, aggregation, query.after ?? lastPosition + 1),
    () => c.env.outgoing.closed,
  )
  const { counts, ...grouped } = groups.toJSON()
  const byLevel = grouped.groups.map((group) => [group.value ?? 'none', group.counts])
  return c.json<Histogram>({
    ...{ since: asInstant(query.since)!, until: asInstant(query.until)!, step_ms: stepMs, counts },
    ...(by === 'level' && { by_level: Object.fromEntries(byLevel) }),
    ...((of !== undefined || (by ?? 'level') !== 'level') && grouped),
    next: next === null ? null : String(next),
    last_position: lastPosition,
  })
}

function intervalsOf(rangeMs: number, step?: string): { stepMs: number; intervals: number } {
  if (rangeMs <= 0) {
    const example = 'since=2026-01-01T00:00:00Z&until=2026-01-02T00:00:00Z'
    throw badParameter('until', `must be later than since, such as ${example}`)
  }
  const stepMs = step === undefined ? Math.ceil(rangeMs / INTERVALS_DEFAULT) : stepMsOf(step)!
  const intervals = Math.ceil(rangeMs / stepMs)
  if (intervals <= HISTOGRAM_INTERVALS_MAX) return { stepMs, intervals }
  const least = Math.ceil(rangeMs / HISTOGRAM_INTERVALS_MAX)
  throw new SekaliError('bad_parameter', `step gives ${intervals} intervals; try step=${least}`, {
    field: 'step',
    limit: { name: 'histogramIntervalsMax', value: HISTOGRAM_INTERVALS_MAX },
  })
}
