// The intervals of count(). A node knows only steps of one length, so calendar days are counted in runs, between
// which lies the day on which summer time begins or ends.

import { HISTOGRAM_INTERVALS_MAX } from '../../contract/api/limits.ts'
import { asInstant } from '../../contract/instant.ts'
import { type Time, timeText } from '../base/filters.ts'
import type { CountQuery } from '../client-options.ts'

const DAY_MS = 86_400_000

export interface Run {
  /** The number of its first interval. */
  readonly first: number
  readonly range: { since?: Time; until?: Time; stepMs?: number }
}

/** NaN if it is no time. Date knows no leap second. */
export const msOf = (time: Time): number =>
  Date.parse(asInstant(timeText(time))?.replace(':60', ':59') ?? '')

export function startOf({ since, stepMs, stepDays }: CountQuery, interval: number): Date {
  const start = new Date(msOf(since!) + interval * (stepMs ?? 0))
  if (!stepDays || interval === 0) return start
  // Where summer time begins at midnight, that day begins at one o'clock.
  const beginsDay = new Date(start).setHours(0, 0, 0, 0) === +start
  start.setDate(start.getDate() + interval * stepDays)
  if (beginsDay) start.setHours(0, 0, 0, 0)
  return start
}

/** The last run comes first. Each `range` replaces those parts of the query. */
export function runsOf(query: CountQuery): Run[] {
  if (query.stepDays === undefined) return [{ first: 0, range: {} }]
  const untilMs = msOf(query.until!)
  // A node says what is wrong with such a range.
  if (!(+startOf(query, 0) < untilMs && untilMs <= +startOf(query, HISTOGRAM_INTERVALS_MAX)))
    return [{ first: 0, range: { stepMs: query.stepDays * DAY_MS } }]
  const runs: Run[] = []
  for (let first = 0; +startOf(query, first) < untilMs; first++) {
    const since = startOf(query, first)
    const stepMs = +startOf(query, first + 1) - +since
    const [earlier] = runs
    if (stepMs === 0 || stepMs === earlier?.range.stepMs) continue
    if (earlier) earlier.range.until = since
    runs.unshift({ first, range: earlier ? { since, stepMs } : { stepMs } })
  }
  return runs
}
