// Shows the explorer's chart with its axis and caption, and lets the user select intervals to zoom
// into: by a click, by dragging, or with the arrow keys, Shift and Enter.

import { byId, element, setAttributes, setText } from '../common/dom.mjs'
import { counted, localTime, measure, timeRange, whole } from '../common/format.mjs'
import { drawBars, drawLines } from './plot.mjs'
import { seriesOf } from './series.mjs'
import { KINDS, merged, roundDown, roundStep, sumOf } from './tally.mjs'

/**
 * @typedef {import('./tally.mjs').Tally} Tally
 * @typedef {{ anchor: number, head: number }} Selected the bars where it began, and where it is now
 */

const TICKS_MAX = 8
const DAY_MS = 86_400_000

const chart = byId('histogram', HTMLDivElement)
const bars = byId('bars', HTMLDivElement)
const ticks = byId('ticks', HTMLDivElement)
const peak = byId('peak', HTMLSpanElement)
const readout = byId('readout', HTMLParagraphElement)

let tally = /** @type {Tally | null} */ (null)
let counts = /** @type {import('./tally.mjs').Counts[]} */ ([])
/** Null while the chart shows levels. */
let splitSeries = /** @type {import('./series.mjs').Series[] | null} */ (null)
let selection = /** @type {Selected | null} */ (null)
let isDragging = false

/**
 * @param {Tally | null} shown
 * @param {import('./grouped.mjs').GroupCount | null} split
 */
export function showHistogram(shown, split) {
  if (shown !== tally && !isDragging) selection = null
  tally = shown
  counts = shown?.bars ?? []
  const series = shown === null ? [] : seriesOf(shown, split)
  splitSeries = split && series
  const per = shown === null ? '' : `per ${stepText(shown.stepMs)}`
  if (split?.grouping.of) {
    const { by, of } = split.grouping
    const scale = drawLines(series, counts.length).map(measure).join(' to ')
    setText(peak, `${by && 'p95 of '}${of} ${per}: ${scale}`)
  } else {
    const most = drawBars(series, counts.length)
    setText(peak, most === 0 ? '' : `${whole(most)} ${per}`)
  }
  ticks.replaceChildren(...(shown === null ? [] : ticksOf(shown)))
  select(selection)
}

/** @param {(sinceMs: number, untilMs: number) => void} zoom */
export function onZoom(zoom) {
  const commit = () => {
    const range = selected()
    isDragging = false
    select(null)
    if (range !== null) zoom(range.sinceMs, range.untilMs)
  }
  const leave = () => {
    isDragging = false
    select(null)
  }
  chart.addEventListener('pointerdown', (pointer) => {
    if (pointer.button !== 0) return
    isDragging = true
    chart.setPointerCapture(pointer.pointerId)
    select({ anchor: barAt(pointer), head: barAt(pointer) })
  })
  chart.addEventListener('pointermove', (pointer) => {
    const head = barAt(pointer)
    select({ anchor: isDragging ? (selection?.anchor ?? head) : head, head })
  })
  chart.addEventListener('pointerup', () => isDragging && commit())
  for (const type of ['pointercancel', 'pointerleave', 'blur']) chart.addEventListener(type, leave)
  chart.addEventListener('keydown', (key) => {
    if (key.altKey || key.ctrlKey || key.metaKey) return
    const last = counts.length - 1
    const from = selection?.head ?? counts.length
    const head = { ArrowLeft: from - 1, ArrowRight: from + 1, Home: 0, End: last }[key.key]
    if (head !== undefined)
      select({ anchor: key.shiftKey ? (selection?.anchor ?? last) : head, head })
    else if (key.key === 'Enter') commit()
    else if (key.key === 'Escape') leave()
    else return
    key.preventDefault()
  })
}

/** @param {PointerEvent} pointer */
function barAt({ clientX }) {
  const { left, width } = bars.getBoundingClientRect()
  return Math.floor(((clientX - left) / width) * counts.length)
}

/** @param {Selected | null} wanted */
function select(wanted) {
  const last = counts.length - 1
  const clamp = (/** @type {number} */ bar) => Math.max(0, Math.min(last, bar))
  selection = wanted && { anchor: clamp(wanted.anchor), head: clamp(wanted.head) }
  const range = selected()
  for (const [bar, made] of [...bars.children].entries()) {
    made.classList.toggle('selected', range !== null && bar >= range.first && bar <= range.last)
  }
  const text = range && readoutOf(range)
  setText(readout, text ?? '')
  setAttributes(chart, {
    'aria-valuemax': Math.max(0, last),
    'aria-valuenow': selection?.head ?? Math.max(0, last),
    'aria-valuetext': text ?? 'No interval is selected',
  })
}

function selected() {
  if (selection === null || tally === null) return null
  const first = Math.min(selection.anchor, selection.head)
  const last = Math.max(selection.anchor, selection.head)
  const byLevel = merged(counts.slice(first, last + 1))
  return { first, last, byLevel, sinceMs: tally.timeOf(first), untilMs: tally.timeOf(last + 1) }
}

/** @param {NonNullable<ReturnType<typeof selected>>} range */
function readoutOf({ first, last, byLevel, sinceMs, untilMs }) {
  const time = timeRange(sinceMs, untilMs)
  if (splitSeries === null) return `${countsText(byLevel)}, ${time}`
  const parts = splitSeries.flatMap(({ name, over }) => {
    const value = over(first, last)
    return value === null ? [] : `${name}: ${measure(value)}`
  })
  return [time, ...parts].join(' · ')
}

/** @param {import('./tally.mjs').Counts} byLevel */
function countsText(byLevel) {
  const severe = KINDS.slice(0, KINDS.indexOf('info')).filter((kind) => kind in byLevel)
  const parts = severe.map((kind) => `${whole(byLevel[kind] ?? 0)} ${kind}`).join(', ')
  return `${counted(sumOf(byLevel), 'event')}${parts && ` (${parts})`}`
}

/** @param {number} stepMs */
function stepText(stepMs) {
  const units = Object.entries({ d: DAY_MS, h: 3_600_000, min: 60_000, s: 1_000 })
  const [unit, unitMs] = units.find(([, ms]) => stepMs % ms === 0) ?? ['ms', 1]
  return stepMs === unitMs ? unit : `${whole(stepMs / unitMs)} ${unit}`
}

/** @param {Tally} shown */
function ticksOf({ sinceMs, stepMs }) {
  const spanMs = counts.length * stepMs
  const everyMs = roundStep(spanMs / TICKS_MAX)
  const made = []
  for (let ms = roundDown(sinceMs, everyMs); ms < sinceMs + spanMs; ms += everyMs) {
    const share = (ms - sinceMs) / spanMs
    // A label at the very edge would stick out of the chart.
    if (share < 0.04 || share > 0.96) continue
    const [, day = '', time = ''] = /^(.*) (\S+)$/.exec(localTime(ms, everyMs)) ?? []
    const tick = element('span', {}, everyMs >= DAY_MS || time === '00:00' ? day : time)
    tick.style.left = `${100 * share}%`
    made.push(tick)
  }
  return made
}
