// GET /metrics/search: the counts of a search as gauges for Prometheus.
//
// Invariant: a scrape is complete and linearizable, or it fails. A number that is too small would resolve an alert.

import { Hono } from 'hono'
import { z } from 'zod'
import { aggregationShape, filterShape, stepMsOf } from '../../../../client/contract/api/search.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Env } from '../../../front/http/env.ts'
import { badParameter } from '../../../front/http/query.ts'
import { query, route } from '../../../front/http/route.ts'
import { refuseIfUnreadable, waitForEarlierWrites } from '../../../front/http/wait.ts'
import { metricsText, PROMETHEUS_TEXT } from '../../../front/metrics/text.ts'
import { filtersOf } from '../handlers/filters.ts'
import type { EventsApi } from '../needs.ts'
import { Arrivals } from './arrivals.ts'
import { gaugesOf } from './gauges.ts'
import { countWindow } from './window.ts'

const SCRAPE_MS = 10_000
const SCRAPE_MS_MAX = 60_000
/** A smaller offset from the other clocks may be only the delay of their reports. */
const CLOCK_TOLERANCE_MS = 1_000

const scrapeQuerySchema = z
  .object({
    ...filterShape,
    ...aggregationShape,
    window: z
      .string()
      .refine(
        (text) => /\D$/.test(text) && stepMsOf(text) !== null,
        'needs a whole duration with its unit, such as window=5m',
      )
      .default('5m')
      .meta({ description: 'Counts the events whose timestamps are at most so old: 30s, 5m, 1h.' }),
  })
  .omit({ since: true, until: true })

export function scrapeRoutes(api: EventsApi) {
  const arrivals = new Arrivals(api)
  // Prometheus shows only the status of a failed scrape.
  api.requests.onRefused(({ path, code, error }) => {
    if (path === '/metrics/search' && error instanceof SekaliError)
      api.log.warn(`a scrape was refused as ${code}`, { detail: error.message })
  })
  return new Hono<Env>().get(
    '/metrics/search',
    route('read', {
      id: 'getSearchMetrics',
      tag: 'read',
      summary: 'How many recent events match, for Prometheus',
      description:
        'Counts like GET /histogram, and adds the last arrival of each topic. If this node lags, or cannot ' +
        'count everything, the request fails. Label values are text from events.',
      answers: {
        200: {
          description: 'One sample per line.',
          content: { 'text/plain': { schema: z.string() } },
        },
      },
      problems: ['no_leader', 'behind', 'rebuilding', 'overloaded'],
    }),
    query(scrapeQuerySchema, { q: 'level:>=error', window: '5m', by: 'topic' }),
    async (c) => {
      const given = c.req.valid('query')
      const { topic = '**', by, of, mask } = given
      if (mask && by === undefined) throw badParameter('mask', 'needs a field, such as by=message')
      c.get('caller').need('read', topic, 'topic')
      const askedMs = 1_000 * Number(c.req.header('x-prometheus-scrape-timeout-seconds'))
      const allowedMs = askedMs > SCRAPE_MS ? Math.min(askedMs, SCRAPE_MS_MAX) : SCRAPE_MS
      const deadlineMs = api.monotonicMs() + allowedMs
      const isGone = (): boolean => c.env.outgoing.closed
      const refuseIfLate = (): void => {
        if (isGone() || api.monotonicMs() >= deadlineMs) throw tooSlow(allowedMs)
      }
      const untilMs = nowMsOf(api) + 1
      const filters = { ...filtersOf(given), sinceMs: untilMs - stepMsOf(given.window)!, untilMs }
      await refuseIfUnreadable(api)
      await waitForEarlierWrites(api.backend, deadlineMs)
      const groups = await countWindow(api, filters, { by, of, mask }, refuseIfLate, isGone)
      const gauges = gaugesOf(given, groups, await arrivals.of(topic, refuseIfLate))
      return c.body(await metricsText(gauges, '_total'), 200, { 'content-type': PROMETHEUS_TEXT })
    },
  )
}

/** By the median of the voters' clocks: a node whose own is wrong would count an empty window. */
function nowMsOf({ backend, wallMs }: EventsApi): number {
  const { clockOffsetMs } = backend.process()
  return Math.floor(wallMs() - (Math.abs(clockOffsetMs) > CLOCK_TOLERANCE_MS ? clockOffsetMs : 0))
}

const tooSlow = (allowedMs: number): SekaliError =>
  new SekaliError(
    'overloaded',
    'the scrape took too long; shorten the window, narrow the topic, or raise scrape_timeout',
    {
      limit: { name: 'scrapeMsMax', value: allowedMs },
    },
  )
