// Draws a chart of the last two minutes: how many events the node has stored per second, and below
// that, which node was the leader. The right end of the chart is now.

import { byId, element, setAttributes } from '../common/dom.mjs'
import { rate } from '../common/format.mjs'

/**
 * @typedef {import('../../../../client/contract/api/overview.ts').Rates} Rates
 * @typedef {import('./periods.mjs').Period} Period
 */

export const WINDOW_MS = 120_000

const chart = byId('chart', HTMLDivElement)
const scale = byId('scale', HTMLDivElement)
const plot = byId('plot', SVGSVGElement)
const sums = byId('sums', SVGPathElement)
const accepts = byId('accepts', SVGPathElement)
const band = byId('band', HTMLDivElement)

/**
 * @param {Rates} rates
 * @param {number} elapsedMs time since the last answer of the node
 */
export function showRates({ accepted, duplicates, interval_ms, age_ms }, elapsedMs) {
  const values = accepted.map((value) => value ?? 0)
  const all = values.map((value, place) => value + (duplicates[place] ?? 0))
  const startMs = WINDOW_MS - age_ms - elapsedMs - accepted.length * interval_ms
  /** @param {readonly number[]} heights */
  const bars = (heights) =>
    heights.map((up, at) => `M${startMs + at * interval_ms} 0v${up}h${interval_ms}V0`).join('')
  const max = niceMax(Math.max(4, ...all))
  setAttributes(plot, { viewBox: `0 0 ${WINDOW_MS} ${max}` })
  // The bars of the accepted events cover the lower part of these bars. So the visible part shows
  // the duplicates.
  setAttributes(sums, { d: bars(all) })
  setAttributes(accepts, { d: bars(values) })
  scale.replaceChildren(...[max, max / 2, 0].map((value) => element('span', {}, rate(value))))
  const [now, again] = [accepted, duplicates].map((measured) => rate(measured.at(-1) ?? null))
  const most = rate(Math.max(0, ...values))
  setAttributes(chart, {
    'aria-label': `Events per second at this node, and which node was the leader. Accepted: ${now} per second, at most ${most} in the last two minutes. Duplicates: ${again} per second.`,
  })
}

/** @param {number} value */
function niceMax(value) {
  const unit = 10 ** Math.floor(Math.log10(value))
  return unit * ([1, 2, 4, 6, 8].find((step) => step * unit >= value) ?? 10)
}

/**
 * An election is so short that its part of the line would be invisible, so the style sheet makes it
 * wider.
 * @param {readonly Period[]} periods
 * @param {number} unknownMs time since the last answer; nothing is known about it
 * @param {(leader: string) => number} placeOf
 */
export function showBand(periods, unknownMs, placeOf) {
  /** @param {string} text @param {number} ms @param {string} kind */
  const part = (text, ms, kind, place = 0) => {
    const made = element('span', { title: text, class: kind }, text)
    made.style.flexGrow = String(Math.max(0, ms))
    made.style.setProperty('--place', String(place))
    return made
  }
  const shown = periods.filter(({ toMs }) => toMs < WINDOW_MS)
  band.replaceChildren(
    part('before this node was started', WINDOW_MS - (shown[0]?.fromMs ?? 0), 'muted'),
    ...shown.map(({ leader, term, fromMs, toMs }) => {
      const ms = Math.min(fromMs, WINDOW_MS) - toMs
      if (leader === null) return part('no leader', ms, 'gap')
      return part(`${leader} · term ${term}`, ms, 'period', placeOf(leader))
    }),
    part('not known', unknownMs, 'unknown muted'),
  )
}
