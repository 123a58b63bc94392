// The two tables of groups: that of the chart's split, and that of the patterns. A click on a group shows its events.

import { PLACEHOLDER } from '../../../../client/contract/query/masking.mjs'
import { shortened } from '../../../../client/contract/query/patterns.mjs'
import { quote } from '../../../../client/contract/query/query.mjs'
import { button, byId, element, reconcile, setAttributes, setText } from '../common/dom.mjs'
import { measure, timeRange, whole } from '../common/format.mjs'
import { narrowed } from './edits.mjs'
import {
  chartedOf,
  colourOf,
  cutText,
  groupName,
  PERCENTS,
  sorted,
  splitText,
  worstFirst,
} from './series.mjs'

/**
 * @typedef {import('./series.mjs').Order} Order
 * @typedef {import('./grouped.mjs').GroupCount} GroupCount
 * @typedef {import('./controls.mjs').Go} Go
 */

const part = (/** @type {string} */ id) => byId(id, HTMLElement)

/** Thousands of rows are drawn once for each count, and not for each change of the page. */
const drawn = /** @type {{ split?: unknown, patterns?: unknown }} */ ({})

/** The user's choice holds until the chart shows another number. */
let chosen = /** @type {{ of: string, order: Order } | null} */ (null)

/**
 * @param {import('./search.mjs').Search} search
 * @param {Go} go
 */
export function showSplit({ split, q }, go) {
  part('split').hidden = split === null
  if (split === null || drawn.split === (split.result ?? split)) return
  drawn.split = split.result ?? split
  showGroups(split, q, go)
  part('masking').hidden = split.grouping.by === ''
  byId('mask', HTMLInputElement).checked = split.grouping.mask
  setText(part('split-note'), splitText(split))
}

/**
 * @param {GroupCount} split
 * @param {string} q
 * @param {Go} go
 */
function showGroups(split, q, go) {
  const { grouping, result } = split
  const { by, of } = grouping
  const order = chosen?.of === of ? chosen.order : worstFirst(of)
  const groups = sorted(result?.groups ?? [], order)
  const charted = chartedOf(result?.groups ?? [], of)
  const percentiles = PERCENTS.map((percent) => /** @type {const} */ (`p${percent}`))
  const statistics = of === '' ? [] : /** @type {const} */ ([...percentiles, 'max'])
  showHead(['value', 'count', ...statistics], grouping, order, (wanted) => {
    chosen = { of, order: wanted }
    showGroups(split, q, go)
  })
  /** @param {import('./grouped.mjs').Group} group */
  const make = ({ value, example }) => {
    const name = element('bdi', { class: value === null && 'muted' }, groupName(value, by))
    const filter = filterOf(value, grouping, q)
    const label = filter ? button({ title: example }, () => go(filter), name) : name
    const cells = ['count', ...statistics].map(() => element('td'))
    return element('tr', {}, element('th', { scope: 'row' }, label), ...cells)
  }
  const keyOf = (/** @type {{ value: unknown }} */ { value }) =>
    JSON.stringify([value, grouping, q])
  reconcile(part('split-rows'), groups, keyOf, make, (row, group) => {
    const count = `${group.count_max === undefined ? '' : '≥ '}${whole(group.count)}`
    const texts = [count, ...statistics.map((name) => measure(group[name] ?? null))]
    const [label, ...cells] = row.cells
    if (label && by !== '') setAttributes(label, colourOf(charted.indexOf(group)))
    for (const [place, cell] of cells.entries()) setText(cell, texts[place] ?? '')
  })
}

/**
 * @param {readonly Order['column'][]} columns
 * @param {GroupCount['grouping']} grouping
 * @param {Order} order
 * @param {(order: Order) => void} sort
 */
function showHead(columns, { by, of }, order, sort) {
  /** @param {Order['column']} column */
  const make = (column) => {
    const title = column === 'value' ? by || of : column === 'count' ? 'Events' : column
    if (by !== '')
      return element('th', {}, element('button', { type: 'button', class: 'sorter' }, title))
    const rank = PERCENTS.findIndex((percent) => column === `p${percent}`)
    return element('th', rank === -1 ? {} : colourOf(rank), title)
  }
  const keyOf = (/** @type {string} */ column) => JSON.stringify([column, by, of])
  reconcile(part('split-head'), columns, keyOf, make, (head, column) => {
    const sorter = head.querySelector('button')
    if (sorter === null) return
    const isSorted = column === order.column
    setAttributes(head, {
      'aria-sort': isSorted && (order.isAscending ? 'ascending' : 'descending'),
    })
    const isAscending = isSorted ? !order.isAscending : column === 'value'
    sorter.onclick = () => sort({ column, isAscending })
  })
}

/**
 * @param {string | null} value
 * @param {GroupCount['grouping']} grouping
 * @param {string} q
 * @returns {Parameters<Go>[0] | null} null if no filter selects the group
 */
function filterOf(value, { by, mask }, q) {
  if (by === '') return null
  if (value === null) return by === 'message' ? null : { q: narrowed(q, `${by}:*`, true) }
  if (mask) return { pattern: `${by}:${value}` }
  const isCut = value.endsWith('…') && shortened(`${value}.`) === value
  // A cut within a character leaves U+FFFD, which the event does not have.
  const text = quote(isCut ? value.replace(/\uFFFD?…$/, '') : value)
  // A message can be in any of several fields.
  return { q: narrowed(q, by === 'message' ? text : `${by}:${text}${isCut ? '*' : ''}`, false) }
}

/**
 * @param {import('./search.mjs').Search} search
 * @param {Go} go
 */
export function showPatterns({ patterns }, go) {
  if (patterns === null || drawn.patterns === patterns.list) return
  const { list, now, before } = patterns
  drawn.patterns = list
  /** @param {NonNullable<typeof list>[number]} pattern */
  const make = ({ value, example, novelty }) => {
    const words = (value || '""')
      .split(PLACEHOLDER)
      .flatMap((text) => [element('var', {}, PLACEHOLDER), text])
    const open = () => go({ pattern: `message:${value}`, tab: 'events' })
    const label = element(
      'th',
      { scope: 'row' },
      novelty && element('strong', { class: 'novelty' }, novelty),
      value === null ? 'no message' : button({}, open, element('bdi', {}, ...words.slice(1))),
      example && !value?.startsWith(example) ? element('bdi', { class: 'example' }, example) : null,
    )
    return element('tr', {}, label, element('td'))
  }
  reconcile(
    part('pattern-rows'),
    list ?? [],
    ({ value, novelty }) => JSON.stringify([value, novelty]),
    make,
    ({ cells: [, cell] }, { count }) => cell && setText(cell, whole(count)),
  )
  const range = timeRange(before.sinceMs, now.sinceMs)
  const notes = list && [
    before.result?.groups.length === 0
      ? `All patterns are new, because nothing matches from ${range}.`
      : `A pattern is new if it has no match from ${range}.`,
    list.some(({ novelty }) => novelty === 'maybe new') &&
      'That range has too many patterns to check the rarer ones.',
    cutText(now.result),
  ]
  setText(part('patterns-note'), notes?.filter(Boolean).join(' ') ?? 'Not counted yet.')
}
