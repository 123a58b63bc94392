// An erasure is one request to forget. Erasures are numbered from 1 and never end,
// so they are not records, which live in memory. Snapshots and backups carry them as lines after the records:
//
//   ["erased",7,{"topic":"customers.4711","from":0,"to":90}]   a topic or pattern, after `from` up to `to`
//   ["erased",8,{"events":[[95,212,"orders"]]}]                single events: position, bytes, topic
//
// One record has their number and the sum of the hashes of their lines. So the state digest covers them.

import { added, type DigestSum, EMPTY_SUM } from '../digest-sum.ts'

export type ErasedEvent = readonly [position: number, bytes: number, topic: string]

export interface TopicErasure {
  readonly topic: string
  /** Up to here, something else has forgotten these events. */
  readonly from: number
  readonly to: number
}

export type Erasure = TopicErasure | { readonly events: readonly ErasedEvent[] }

export interface ErasureTotals {
  readonly count: number
  readonly digest: DigestSum
}

export const NO_ERASURES: ErasureTotals = { count: 0, digest: EMPTY_SUM }
/** Among the records of retention. */
export const TOTALS_KEY = 'erasures'

const LINE_HEAD = '["erased",'
const TOTALS_HEAD = `["retention","${TOTALS_KEY}",`

export const isErasureLine = (line: string): boolean => line.startsWith(LINE_HEAD)

export const lineOf = (number: number, erasure: Erasure): string =>
  JSON.stringify(['erased', number, erasure])

export function erasureIn(line: string): { number: number; erasure: Erasure } {
  const [, number, erasure] = JSON.parse(line)
  return { number, erasure }
}

export function withLine({ count, digest }: ErasureTotals, line: string): ErasureTotals {
  return { count: count + 1, digest: added(digest, line) }
}

/** `records`: the lines of all records. */
export function erasureTotalsIn(records: readonly string[]): ErasureTotals {
  const line = records.find((one) => one.startsWith(TOTALS_HEAD))
  return line === undefined ? NO_ERASURES : JSON.parse(line)[3]
}
