// GET /histogram: counts the matching events of each interval, from the newest position down.

import type { Context } from 'hono'
import type { z } from 'zod'
import { asInstant } from '../../../client/contract/instant.ts'
import { HISTOGRAM_INTERVALS_MAX } from '../../../client/contract/limits.ts'
import type { histogramQuerySchema } from '../../../client/contract/read.ts'
import { type Histogram, stepMsOf } from '../../../client/contract/search.ts'
import { SekaliError } from '../../../client/errors.ts'
import { refuseOtherHistory } from '../../backup/index.ts'
import type { Env } from '../../http/env.ts'
import { badParameter } from '../../http/query.ts'
import { waitUntilFresh } from '../../http/wait.ts'
import type { EventCursor } from '../../machine/formats/command.ts'
import { levelAt } from '../../machine/search/record-bytes.ts'
import { instantOf } from '../../util/timestamp.ts'
import { filtersOf } from '../handlers/filters.ts'
import type { EventsApi } from '../needs.ts'

const INTERVALS_DEFAULT = 60

export async function histogram(
  api: EventsApi,
  c: Context<Env>,
  query: z.infer<typeof histogramQuerySchema>,
): Promise<Response> {
  const filters = filtersOf(query)
  const sinceMs = filters.sinceMs!
  const { stepMs, intervals } = intervalsOf(filters.untilMs! - sinceMs, query.step)
  c.get('caller').need('read', query.topic ?? '**', 'topic')
  refuseOtherHistory(api, query.history, query.after ?? 0)
  await waitUntilFresh(api, query, query.after)
  const zeros = (): number[] => new Array<number>(intervals).fill(0)
  const counts = zeros()
  const byLevel: Histogram['by_level'] = query.by && {}
  const count = (event: EventCursor): null => {
    const sinceStartMs = instantOf(event.bytes, event.timestampAt, event.payloadAt) - sinceMs
    const interval = Math.min(Math.floor(sinceStartMs / stepMs), intervals - 1)
    counts[interval]! += 1
    if (byLevel === undefined) return null
    const level = levelAt(event) ?? 'none'
    byLevel[level] ??= zeros()
    byLevel[level][interval]! += 1
    return null
  }
  const { lastPosition } = api.backend.events.stats()
  const { next } = await api.pages.read(
    { ...filters, after: query.after, upTo: lastPosition, order: 'desc', limit: 1, render: count },
    () => c.env.outgoing.closed,
  )
  return c.json<Histogram>({
    ...{ since: asInstant(query.since)!, until: asInstant(query.until)!, step_ms: stepMs, counts },
    ...(byLevel && { by_level: byLevel }),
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
