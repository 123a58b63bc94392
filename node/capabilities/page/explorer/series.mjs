// What the chart draws: counts by level or by group, which are stacked, or percentiles, which are lines.

import { Sketch } from '../../../../client/contract/query/sketch.mjs'
import { counted, whole } from '../common/format.mjs'
import { KINDS } from './tally.mjs'

/**
 * @typedef {object} Series
 * @property {string} name
 * @property {Record<string, string | number>} colour the attribute by which the style sheet colours it
 * @property {(first: number, last: number) => number | null} over its value for these bars together
 */

/**
 * @typedef {import('./grouped.mjs').Group} Group
 * @typedef {{ column: 'value' | 'count' | 'p50' | 'p95' | 'p99' | 'max', isAscending: boolean }} Order
 */

/** As many as groups.css has. */
const COLOURS = 7
const NAMES = new Intl.Collator('en', { numeric: true })
export const PERCENTS = /** @type {const} */ ([50, 95, 99])

export const colourOf = (/** @type {number} */ rank) => ({
  'data-series': rank >= 0 && rank < COLOURS ? rank : 'rest',
})

/** @type {(value: string | null, by: string) => string} */
export const groupName = (value, by) =>
  value === null ? (by === '' ? 'all events' : `no ${by}`) : value || '""'

/** @type {(of: string) => Order} */
export const worstFirst = (of) => ({ column: of === '' ? 'count' : 'p95', isAscending: false })

/**
 * Groups without a value in the column come last.
 * @param {readonly Group[]} groups
 * @param {Order} order
 */
export function sorted(groups, { column, isAscending }) {
  return groups.toSorted((one, other) => {
    const [a, b] = [one[column] ?? null, other[column] ?? null]
    if (a === null || b === null) return Number(a === null) - Number(b === null)
    const rising = column === 'value' ? NAMES.compare(`${a}`, `${b}`) : Number(a) - Number(b)
    return isAscending ? rising : -rising
  })
}

/**
 * The groups that get a colour of their own.
 * @param {readonly Group[]} groups
 * @param {string} of
 */
export const chartedOf = (groups, of) =>
  sorted(groups, worstFirst(of))
    .filter(({ p95 }) => p95 !== null)
    .slice(0, COLOURS)

/**
 * Says what the chart and its table leave out or merge.
 * @param {Pick<import('./grouped.mjs').GroupCount, 'grouping' | 'result' | 'isMaskedByItself'>} split
 */
export function splitText({ grouping: { by, of, mask }, result, isMaskedByItself }) {
  if (result === null) return 'Not counted yet.'
  const { groups, other } = result
  const shown = chartedOf(groups, of).length
  const rest = whole(groups.length - shown)
  const choice =
    of === ''
      ? `The chart shows the ${shown} largest, and merges the other ${rest} in grey.`
      : `The chart shows the ${shown} with the highest p95, and leaves out ${rest}.`
  const without = [...groups, other].reduce((sum, one) => sum + (one?.without_number ?? 0), 0)
  const merged = isMaskedByItself ? 'There are too many values, so those' : 'Values'
  const notes = [
    by && `${other ? 'More than ' : ''}${counted(groups.length, 'group')}.`,
    by && shown < groups.length && choice,
    mask && `${merged} that differ only in numbers or ids are merged.`,
    without > 0 && `There is no number in ${of} for ${counted(without, 'event')}.`,
    cutText(result),
  ]
  return notes.filter(Boolean).join(' ')
}

/** @param {import('./grouped.mjs').Counted | null} result */
export const cutText = (result) =>
  result?.other
    ? `There are too many groups, so these counts lack ${counted(result.other.count, 'event')}, at most ${whole(result.unlisted_max ?? 0)} of each value. Narrow the search.`
    : ''

/**
 * @param {import('./tally.mjs').Tally} tally
 * @param {import('./grouped.mjs').GroupCount | null} split
 * @returns {Series[]}
 */
export function seriesOf({ bars, sinceMs, stepMs }, split) {
  if (split === null) {
    return KINDS.map((name) => ({
      name,
      colour: { 'data-level': name },
      over: summing([bars.map((bar) => bar[name] ?? 0)]),
    }))
  }
  const { by, of } = split.grouping
  const { groups = [], other } = split.result ?? {}
  // Live mode moves the bars on between two counts.
  const gone = Math.round((sinceMs - split.sinceMs) / stepMs)
  if (by === '') {
    const sketches = groups[0]?.sketches?.slice(gone) ?? []
    return PERCENTS.map((percent, rank) => ({
      name: `p${percent}`,
      colour: colourOf(rank),
      over: ranking(sketches, percent),
    }))
  }
  const worst = chartedOf(groups, of).map(({ value, counts, sketches = [] }, rank) => ({
    name: groupName(value, by),
    colour: colourOf(rank),
    over: of === '' ? summing([counts.slice(gone)]) : ranking(sketches.slice(gone), 95),
  }))
  if (of !== '') return worst
  const rest = [...groups.slice(COLOURS), other].map((one) => one?.counts.slice(gone) ?? [])
  return [...worst, { name: 'others', colour: colourOf(COLOURS), over: summing(rest) }]
}

/** @type {(rows: number[][]) => Series['over']} */
const summing = (rows) => (first, last) => {
  let sum = 0
  for (const counts of rows) for (let bar = first; bar <= last; bar++) sum += counts[bar] ?? 0
  return sum || null
}

/** @type {(sketches: (ReturnType<Sketch['toJSON']> | null)[], percent: number) => Series['over']} */
const ranking = (sketches, percent) => (first, last) => {
  const all = new Sketch()
  for (const one of sketches.slice(first, last + 1)) if (one) all.merge(one)
  return all.count === 0 ? null : all.percentile(percent)
}
