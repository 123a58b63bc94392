// The rate of a group, as a sliding window over its deliveries. Each `take` brings the time at which it was
// proposed, so the window needs no clock entries, and workers that wait for it write nothing.

import type { Rate } from '../../../../client/contract/api/queue.ts'
import type { RateTime } from './ops.ts'

/** Deliveries within one such part of the window share an item, which has the time of the last. */
const PARTS = 100
/** No proposal takes so long. A delivery that lies further ahead is from before the clocks were set back. */
const AHEAD_MS_MAX = 60_000

/** The oldest first. */
type Deliveries = readonly (readonly [atMs: number, count: number])[]

export interface RateWindow {
  readonly deliveries?: Deliveries
  /** All deliveries under a rate so far. */
  readonly delivered?: number
  /** The highest `aged` of a take. The others count whatever their times say, because a take can commit late. */
  readonly aged?: number
}

interface Limited extends RateWindow {
  readonly paused?: boolean
  readonly rate?: Rate | null
}

/** How many messages the group may deliver now. `nowMs` is 0 if the time is not known. */
export function allowanceOf(group: Limited, time: RateTime): number {
  const { nowMs = 0, atMostMs, aged = 0 } = time
  if (group.paused) return 0
  if (!group.rate) return Number.POSITIVE_INFINITY
  if (nowMs === 0 || atMostMs === 0) return 0
  const used = inWindow(group, time).reduce((sum, [, count]) => sum + count, 0)
  const recent = (group.delivered ?? 0) - Math.max(aged, group.aged ?? 0)
  return Math.max(0, group.rate.count - Math.max(used, recent))
}

/** For a group with a rate: when its allowance grows next. Null if the window is empty. */
export function growsAtMs(group: Limited, time: RateTime): number | null {
  const [oldest] = inWindow(group, time)
  return oldest === undefined ? null : oldest[0] + windowMsOf(group)
}

export function windowAfter(group: Limited, time: RateTime, count: number): RateWindow {
  return {
    deliveries: withDelivered(group, time, count),
    delivered: (group.delivered ?? 0) + count,
    aged: Math.max(time.aged ?? 0, group.aged ?? 0),
  }
}

function withDelivered(group: Limited, time: RateTime, count: number): Deliveries {
  const nowMs = time.atMostMs ?? time.nowMs ?? 0
  const deliveries = inWindow(group, time)
  const partOf = (ms: number): number => Math.floor((ms * PARTS) / windowMsOf(group))
  const last = deliveries.at(-1)
  if (last === undefined || partOf(nowMs) > partOf(last[0])) return [...deliveries, [nowMs, count]]
  return deliveries.with(-1, [Math.max(last[0], nowMs), last[1] + count])
}

const windowMsOf = ({ rate }: Limited): number => 1_000 * rate!.seconds

function inWindow(group: Limited, { nowMs = 0, atMostMs = nowMs }: RateTime): Deliveries {
  const sinceMs = nowMs - windowMsOf(group)
  return (group.deliveries ?? []).filter(
    ([atMs]) => atMs > sinceMs && atMs <= atMostMs + AHEAD_MS_MAX,
  )
}
