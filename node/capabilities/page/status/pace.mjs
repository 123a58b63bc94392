// Shows the last two minutes of the cluster: a chart, a list of the leaders, and the same numbers
// as a table for people who cannot see the chart.

import { byId, element, reconcile, setAttributes, setText } from '../common/dom.mjs'
import { rate, whole } from '../common/format.mjs'
import { showBand, showRates, WINDOW_MS } from './chart.mjs'
import { periodDetail, periodsOf } from './periods.mjs'

/**
 * @typedef {import('../../../../client/contract/api/overview.ts').Overview} Overview
 * @typedef {import('../../../../client/contract/api/overview.ts').Rates} Rates
 * @typedef {import('./periods.mjs').Period} Period
 */

const PERIODS_SHOWN = 6
const TABLE_STEP_MS = 10_000

const scope = byId('scope', HTMLParagraphElement)
const figuresNow = document.querySelectorAll('#legend b')
const list = byId('periods', HTMLOListElement)
const figures = byId('figures', HTMLDetailsElement)
const rows = byId('figures-rows', HTMLTableSectionElement)

/**
 * @param {Overview} overview
 * @param {number} elapsedMs
 * @param {boolean} live
 */
export function showPace({ node_id, rates, leadership, nodes }, elapsedMs, live) {
  const periods = periodsOf(leadership, elapsedMs, live)
  /** @param {string} id */
  const placeOf = (id) => nodes.findIndex(({ node_id }) => node_id === id)
  showRates(rates, elapsedMs)
  showBand(periods, live ? 0 : elapsedMs, placeOf)
  setText(scope, `events per second, counted by ${node_id}`)
  for (const [place, figure] of figuresNow.entries()) {
    const values = place === 0 ? rates.accepted : rates.duplicates
    setText(figure, `${rate((live ? values.at(-1) : null) ?? null)}/s`)
  }
  showPeriods(periods, placeOf)
  if (figures.open) showTable(rates, periods, elapsedMs)
}

/**
 * @param {readonly Period[]} periods
 * @param {(id: string) => number} placeOf
 */
function showPeriods(periods, placeOf) {
  const shown = periods
    .map((period, place) => ({ period, before: periods.slice(0, place) }))
    .filter(({ period }, place) => period.leader !== null || place === periods.length - 1)
    .slice(-PERIODS_SHOWN)
    .reverse()
  reconcile(
    list,
    shown,
    ({ period }) => `${period.term} ${period.leader}`,
    ({ period: { leader, term } }) => {
      const text = leader === null ? 'no leader' : `${leader} · term ${whole(term)}`
      const dot = element('span', { class: 'dot' })
      const more = element('span', { class: 'muted' })
      const item = element(
        'li',
        { class: leader === null ? 'row gap' : 'row period' },
        dot,
        text,
        more,
      )
      if (leader !== null) item.style.setProperty('--place', String(placeOf(leader)))
      return item
    },
    (item, { period, before }) => {
      if (item.lastElementChild !== null)
        setText(item.lastElementChild, periodDetail(period, before))
    },
  )
}

/**
 * @param {Rates} rates
 * @param {readonly Period[]} periods
 * @param {number} elapsedMs
 */
function showTable(
  { accepted, duplicates, interval_ms: intervalMs, age_ms: age },
  periods,
  elapsedMs,
) {
  const offset = age + elapsedMs
  const steps = Array.from({ length: WINDOW_MS / TABLE_STEP_MS }, (_, step) => step * TABLE_STEP_MS)
  /**
   * The mean of all values between these two ages, in ms before now.
   * @param {readonly (number | null)[]} values
   * @param {number} from
   * @param {number} to
   */
  const mean = (values, from, to) => {
    const found = values.flatMap((value, place) => {
      const ageMs = offset + (values.length - place - 0.5) * intervalMs
      return value !== null && ageMs <= from && ageMs > to ? [value] : []
    })
    return found.length === 0 ? null : found.reduce((sum, value) => sum + value, 0) / found.length
  }
  reconcile(
    rows,
    steps,
    String,
    () => element('tr', {}, ...[0, 1, 2, 3].map((place) => element(place === 0 ? 'th' : 'td'))),
    (row, to) => {
      const from = to + TABLE_STEP_MS
      const leaders = periods
        .filter((period) => period.toMs < from && period.fromMs > to)
        .map(({ leader }) => leader ?? 'none')
      const texts = [
        `${to / 1_000} to ${from / 1_000}`,
        rate(mean(accepted, from, to)),
        rate(mean(duplicates, from, to)),
        leaders.length === 0 ? 'not known' : leaders.join(', then '),
      ]
      for (const [place, cell] of [...row.children].entries()) {
        if (place === 0) setAttributes(cell, { scope: 'row' })
        setText(cell, texts[place] ?? '')
      }
    },
  )
}
