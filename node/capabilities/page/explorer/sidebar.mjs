// The list of fields beside the events, and the legend of the histogram. A click on a value includes it
// in the query or excludes it, and a second click takes that back. The buttons beside a field chart it.

import { fieldTerm, isNumber, pathText } from '../../../../client/contract/query/query.mjs'
import { button, byId, element, reconcile, setAttributes, setText } from '../common/dom.mjs'
import { whole } from '../common/format.mjs'
import { clausesOf } from './edits.mjs'
import { excludeButton } from './row-content.mjs'
import { KINDS } from './tally.mjs'

/**
 * @typedef {import('./facets.mjs').Facet} Facet
 * @typedef {Facet['values'][number]} Value
 * @typedef {(term: string, isNegated: boolean) => void} Toggle
 * @typedef {{ toggle: Toggle, included: ReadonlySet<string> }} Clicks
 * @typedef {{ text: string, title: string, isOn: boolean, act: () => void }} Switch
 */

const FIRST = ['level', 'host', 'topic']
const VALUES_SHOWN = 10
/** Of the other fields, so many are open until the user decides. */
const OPEN_MAX = 2

const list = byId('facets', HTMLUListElement)
const legend = byId('legend', HTMLUListElement)
const note = byId('facets-note', HTMLSpanElement)

/** Whether the user has opened or closed a field, by its name. */
const choices = /** @type {Map<string, boolean>} */ (new Map())

/**
 * @param {import('./search.mjs').Search} search
 * @param {Toggle} toggle
 * @param {import('./controls.mjs').Go} go
 */
export function showFields({ facets, tally, q, query }, toggle, go) {
  const terms = clausesOf(q).filter(({ isNegated }) => !isNegated)
  const clicks = { toggle, included: new Set(terms.map(({ text }) => text)) }
  const byLevel = tally?.byLevel ?? {}
  const kinds = KINDS.map((value) => ({ value, count: byLevel[value] ?? 0 }))
  const levels = kinds.filter(({ value, count }) => count > 0 && value !== 'none')
  showLegend(levels.length === 0 ? [] : kinds.filter(({ count }) => count > 0), clicks)

  // The histogram has counted the levels exactly.
  const level = { name: 'level', count: sumOf(levels), values: levels }
  const others = facets.fields.filter(({ name }) => name !== 'level')
  const rank = (/** @type {Facet} */ { name }) => FIRST.indexOf(name) + 1 || FIRST.length + 1
  const fields = [...(level.count > 0 ? [level] : []), ...others]
  fields.sort((one, other) => rank(one) - rank(other))
  const telling = fields.filter((field) => isTelling(field, fields)).slice(0, OPEN_MAX)
  setText(note, facets.isSampled ? '≈ estimated from a sample' : '')
  reconcile(
    list,
    fields,
    ({ name }) => name,
    makeField,
    (row, field) => {
      const isOpen = FIRST.includes(field.name) || telling.includes(field)
      const about = facets.isSampled && field !== level ? '≈' : ''
      const [details, count] = [row.querySelector('details'), row.querySelector('.count')]
      if (details === null || count === null) return
      details.open = choices.get(field.name) ?? isOpen
      setText(count, about + whole(field.count))
      showCharting(row, field, query, go)
      showClasses(row, field, clicks)
      const fill = () => details.open && showValues(details, field, about, clicks)
      details.ontoggle = fill
      fill()
    },
  )
}

/** @param {readonly { count: number }[]} values */
const sumOf = (values) => values.reduce((sum, { count }) => sum + count, 0)

/**
 * It has a few values, and does not split the events as one of the first fields does.
 * @param {Facet} field
 * @param {readonly Facet[]} all
 */
function isTelling({ name, count, values }, all) {
  const shape = (/** @type {readonly Value[]} */ some) => some.map((one) => one.count).join()
  const repeats = all.some((one) => FIRST.includes(one.name) && shape(one.values) === shape(values))
  const isFew = values.length > 1 && values.length < VALUES_SHOWN && sumOf(values) >= count
  return isFew && !repeats && !/^severity/.test(name)
}

/** @param {Facet} field */
function makeField({ name }) {
  const title = element('bdi', { class: 'name', title: name }, name)
  const summary = element('summary', {}, title, ' ', element('span', { class: 'count' }))
  const details = element(
    'details',
    {},
    summary,
    element('div', { class: 'classes' }),
    element('ul', { class: 'values' }),
  )
  summary.addEventListener('click', () => choices.set(name, !details.open))
  return element('li', { 'data-field': name }, details, element('div', { class: 'charting' }))
}

/**
 * @param {HTMLElement} row
 * @param {Facet} field
 * @param {import('./query.mjs').Query} query
 * @param {import('./controls.mjs').Go} go
 */
function showCharting(row, { name, values }, { by, of }, go) {
  const field = pathText(name)
  // A server writes `-` where it has no number.
  const numbers = values.filter(({ value }) => isNumber(value)).length
  /** @type {(text: string, title: string, isOn: boolean, change: Parameters<typeof go>[0]) => Switch} */
  const offer = (text, title, isOn, change) => ({ text, title, isOn, act: () => go(change) })
  const split = offer('Split', `Split by ${name}`, by === field, {
    by: by === field ? '' : field,
    mask: null,
  })
  const rank = offer('p95', `p95 of ${name}`, of === field, { of: of === field ? '' : field })
  const isNumeric = numbers > 0 && 2 * numbers >= values.length
  showSwitches(row.querySelector('.charting'), isNumeric ? [rank, split] : [split])
}

/**
 * Clicks on single values cannot select several HTTP statuses.
 * @param {HTMLElement} row
 * @param {Facet} field
 * @param {Clicks} clicks
 */
function showClasses(row, { name, values }, { toggle, included }) {
  const isStatus =
    /status|code/i.test(name) && values.some(({ value }) => /^[1-5]\d\d$/.test(value))
  const classes = Object.entries(isStatus ? { '5xx': 500, '4xx and 5xx': 400 } : {})
  const switches = classes.map(([text, least]) => {
    const term = `${pathText(name)}:>=${least}`
    const act = () => toggle(term, false)
    return { text, title: `Only ${text}`, isOn: included.has(term), act }
  })
  showSwitches(row.querySelector('.classes'), switches)
}

/**
 * @param {Element | null} parent
 * @param {readonly Switch[]} switches
 */
function showSwitches(parent, switches) {
  if (parent === null) return
  reconcile(
    parent,
    switches,
    ({ text }) => text,
    ({ text, title }) => element('button', { type: 'button', title, 'aria-label': title }, text),
    (made, { isOn, act }) => {
      made.onclick = act
      setAttributes(made, { 'aria-pressed': String(isOn) })
    },
  )
}

/**
 * @param {HTMLElement} details
 * @param {Facet} field
 * @param {string} about
 * @param {Clicks} clicks
 */
function showValues({ lastElementChild: values }, field, about, clicks) {
  if (values === null) return
  const make = (/** @type {Value} */ { value }) => {
    const term = fieldTerm(field.name, value)
    const exclude = excludeButton(term, () => clicks.toggle(term, true))
    const level = field.name === 'level' ? value : null
    return element('li', { 'data-level': level }, valueButton(value, term, clicks), exclude)
  }
  const shown = field.values.slice(0, VALUES_SHOWN)
  reconcile(
    values,
    shown,
    ({ value }) => value,
    make,
    (row, { value, count }) => {
      row.style.setProperty('--share', `${(100 * count) / field.count}%`)
      updateButton(row, about + whole(count), clicks.included.has(fieldTerm(field.name, value)))
    },
  )
}

/**
 * @param {readonly Value[]} kinds
 * @param {Clicks} clicks
 */
function showLegend(kinds, clicks) {
  const make = (/** @type {Value} */ { value }) => {
    const made =
      value === 'none'
        ? valueButton('no level', 'level:*', clicks, true)
        : valueButton(value, `level:${value}`, clicks)
    return element('li', { 'data-level': value }, made)
  }
  reconcile(
    legend,
    kinds,
    ({ value }) => value,
    make,
    (row, { value, count }) =>
      updateButton(row, whole(count), clicks.included.has(`level:${value}`)),
  )
}

/**
 * @param {string} value
 * @param {string} term
 * @param {Clicks} clicks
 */
function valueButton(value, term, { toggle }, isNegated = false) {
  const title = `Only events ${isNegated ? 'without' : 'with'} ${term}`
  const text = [
    element('bdi', { class: 'name' }, value || '""'),
    ' ',
    element('span', { class: 'count' }),
  ]
  return button({ title }, () => toggle(term, isNegated), ...text)
}

/**
 * @param {HTMLElement} row
 * @param {string} count
 * @param {boolean} isIncluded
 */
function updateButton({ firstElementChild: made }, count, isIncluded) {
  if (made?.lastElementChild == null) return
  setText(made.lastElementChild, count)
  setAttributes(made, { 'aria-pressed': String(isIncluded) })
}
