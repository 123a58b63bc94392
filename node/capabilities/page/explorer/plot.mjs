// Draws series as stacked bars or as lines. The bars are there in both cases, because they show the selection.

import { byId, element, setAttributes } from '../common/dom.mjs'

/** @typedef {import('./series.mjs').Series} Series */

const bars = byId('bars', HTMLDivElement)
const lines = byId('lines', SVGSVGElement)

/**
 * @param {readonly Series[]} series
 * @param {number} length
 * @returns {number} the count of the highest bar
 */
export function drawBars(series, length) {
  const stacks = Array.from({ length }, (_, bar) => series.map(({ over }) => over(bar, bar) ?? 0))
  const most = Math.max(0, ...stacks.map((stack) => stack.reduce((sum, one) => sum + one, 0)))
  /** @type {(count: number, place: number) => HTMLElement | null} */
  const partOf = (count, place) => {
    if (count === 0) return null
    const part = element('i', series[place]?.colour)
    part.style.height = `${(100 * count) / most}%`
    return part
  }
  bars.replaceChildren(...stacks.map((stack) => element('span', {}, ...stack.map(partOf))))
  lines.replaceChildren()
  return most
}

/**
 * @param {readonly Series[]} series
 * @param {number} length
 * @returns {number[]} the values at the bottom and at the top
 */
export function drawLines(series, length) {
  drawBars([], length)
  const rows = series.map(({ over }) => Array.from({ length }, (_, bar) => over(bar, bar)))
  const all = rows.flat().filter((value) => value !== null)
  const [least, most] = [Math.min(0, ...all), Math.max(0, ...all)]
  for (const [place, values] of rows.entries()) {
    let [line, points] = ['', '']
    for (const [bar, value] of values.entries()) {
      if (value === null) continue
      const point = `${(100 * (bar + 0.5)) / length} ${100 - 100 * ((value - least) / (most - least) || 0)}`
      const [before, after] = [values[bar - 1], values[bar + 1]].map(Number.isFinite)
      line += `${before ? 'L' : 'M'}${point}`
      // A rare group has only values between two gaps. A dot needs a length to be drawn.
      if (!before && !after) points += `M${point}h.01`
    }
    for (const shape of [{ d: line }, { d: points, class: 'points' }]) {
      const path = document.createElementNS('http://www.w3.org/2000/svg', 'path')
      setAttributes(path, { ...series[place]?.colour, ...shape })
      lines.prepend(path)
    }
  }
  return [least, most]
}
