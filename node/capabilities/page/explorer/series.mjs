// What the chart draws: counts by level or by group, which are stacked, or percentiles, which are lines.

import { Sketch } from '../../../../client/contract/query/sketch.mjs'
import { KINDS } from './tally.mjs'

/**
 * @typedef {object} Series
 * @property {string} name
 * @property {Record<string, string | number>} colour the attribute by which the style sheet colours it
 * @property {(first: number, last: number) => number | null} over its value for these bars together
 */

/** As many as explore.css has. */
const COLOURS = 7
export const PERCENTS = /** @type {const} */ ([50, 95, 99])

export const colourOf = (/** @type {number} */ rank) => ({
  'data-series': rank < COLOURS ? rank : 'rest',
})

/** @type {(value: string | null, by: string) => string} */
export const groupName = (value, by) =>
  value === null ? (by === '' ? 'all events' : `no ${by}`) : value || '""'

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
  const largest = groups.slice(0, COLOURS).map(({ value, counts, sketches = [] }, rank) => ({
    name: groupName(value, by),
    colour: colourOf(rank),
    over: of === '' ? summing([counts.slice(gone)]) : ranking(sketches.slice(gone), 95),
  }))
  if (of !== '') return largest
  const rest = [...groups.slice(COLOURS), other].map((one) => one?.counts.slice(gone) ?? [])
  return [...largest, { name: 'others', colour: colourOf(COLOURS), over: summing(rest) }]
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
