// The progress and the final result of `sekali publish`, as text.

import { grouped, milliseconds, percent, seconds, table } from '../common/format.ts'
import type { Tally } from './publisher.ts'

export interface Progress {
  readonly tally: Tally
  /** Events a second, at present. */
  readonly rate: number
  /** How many events there will be. Null if nobody knows. */
  readonly total: number | null
  /** How much of the input has been read, from 0 to 1. Null if its end is not known. */
  readonly share: number | null
}

const BAR_CELLS = 24

/** How many events have a known outcome. */
export function settledCount(tally: Tally): number {
  return tally.accepted + tally.duplicates
}

export function progressLine({ tally, rate, total, share }: Progress): string {
  const settled = settledCount(tally)
  const facts = [
    total === null ? grouped(settled) : `${grouped(settled)} / ${grouped(total)}`,
    `${grouped(rate)}/s`,
  ]
  if (total !== null && rate > 0 && settled < total) {
    facts.push(`${seconds((total - settled) / rate)} left`)
  }
  if (tally.retries > 0) facts.push(`${grouped(tally.retries)} retries`)
  if (tally.errors > 0) facts.push(`${grouped(tally.errors)} errors`)
  const line = facts.join(' · ')
  return share === null ? line : `${bar(share)} ${line}`
}

export function bar(share: number): string {
  const full = Math.floor(Math.min(1, share) * BAR_CELLS)
  return `[${'█'.repeat(full)}${'·'.repeat(BAR_CELLS - full)}]`
}

export function finalTable({ tally, elapsedMs }: { tally: Tally; elapsedMs: number }): string {
  const settled = settledCount(tally)
  const rate = elapsedMs <= 0 ? 0 : (1000 * settled) / elapsedMs
  return table([
    ['sent', grouped(tally.sent)],
    ['accepted', grouped(tally.accepted)],
    ['duplicates', `${grouped(tally.duplicates)} (${percent(tally.duplicates, settled)})`],
    ['conflicts', grouped(tally.conflicts)],
    ['retries', grouped(tally.retries)],
    ['errors', grouped(tally.errors)],
    ['time', seconds(elapsedMs / 1000)],
    ['events/s', grouped(rate)],
    ['p50', milliseconds(tally.latency.percentileMs(50))],
    ['p95', milliseconds(tally.latency.percentileMs(95))],
    ['p99', milliseconds(tally.latency.percentileMs(99))],
  ])
}
