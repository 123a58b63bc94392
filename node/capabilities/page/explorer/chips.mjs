// The chips below the search field. They show how its text was understood; a click negates a term,
// and its cross removes it.

import { button, byId, element } from '../common/dom.mjs'
import { wasPasted } from './controls.mjs'
import { clausesOf, toggled } from './edits.mjs'
import { excerpt } from './marks.mjs'
import { plainQuery } from './second-try.mjs'

/** @typedef {import('./controls.mjs').Go} Go */

const CHIP_TEXT_MAX = 60
const PARAMETERS = /** @type {const} */ ([
  ['source', 'from source'],
  ['pattern', 'pattern'],
  ['of', 'percentiles of'],
  ['by', 'split by'],
])

const chips = byId('chips', HTMLUListElement)

/**
 * @param {string} q
 * @param {import('./query.mjs').Query} query
 * @param {Go} go
 */
export function showChips(q, query, go) {
  /** @type {(change: Parameters<Go>[0]) => () => void} */
  const does = (change) => () => {
    go(change)
    chips.focus()
  }
  const terms = clausesOf(q).map(({ text, isNegated, tree }) => {
    const [kind, value] =
      tree.type === 'text' && !tree.or
        ? [isNegated ? 'without' : 'contains', tree.text]
        : tree.type === 'printed'
          ? [isNegated ? 'without the plain text' : 'plain text', tree.parts.join(' · ')]
          : [isNegated ? 'not' : '', text]
    const remove = does({ q: toggled(q, text, isNegated) })
    const made = chip(kind, value, remove, does({ q: toggled(q, text, !isNegated) }))
    made.classList.toggle('negated', isNegated)
    return made
  })
  const others = PARAMETERS.filter(([name]) => query[name] !== '').map(([name, kind]) =>
    chip(kind, query[name], does({ [name]: '' })),
  )
  // As a query, a pasted text may find only other events, and then there is no second try.
  const plain = wasPasted(q) ? plainQuery(q) : null
  if (plain !== null) {
    const offer = button({}, does({ q: plain }), 'Search as plain text')
    others.push(element('li', { class: 'offer' }, offer))
  }
  chips.replaceChildren(...terms, ...others)
}

/**
 * @param {string} kind
 * @param {string} value
 * @param {() => void} remove
 * @param {() => void} [negate]
 */
function chip(kind, value, remove, negate) {
  const shown = excerpt(value, CHIP_TEXT_MAX)
  const words = [
    kind ? element('span', { class: 'muted' }, `${kind} `) : null,
    element('bdi', {}, shown),
  ]
  return element(
    'li',
    {},
    negate
      ? button({ class: 'term', title: 'Search for the opposite' }, negate, ...words)
      : element('span', { class: 'term' }, ...words),
    button({ class: 'remove', 'aria-label': `Remove ${`${kind} ${shown}`.trim()}` }, remove, '×'),
  )
}
