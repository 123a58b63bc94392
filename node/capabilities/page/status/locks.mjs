// Shows which client holds which lock, and which clients wait for it. This part of the page is
// hidden until there is a lock, because most clusters use none.

import { ask, limited } from '../common/ask.mjs'
import { byId, element, reconcile, setAttributes, setText } from '../common/dom.mjs'

/** @typedef {import('../../../../client/contract/api/locks.ts').LocksAnswer} LocksAnswer */

const LOCKS_SHOWN = 12
const NAMES_SHOWN = 5
const EVERY_MS = 1_000

const panel = byId('locks-panel', HTMLElement)
const total = byId('locks-total', HTMLParagraphElement)
const list = byId('locks', HTMLUListElement)

export const refreshLocks = limited(EVERY_MS, async () => {
  const path = `/locks/state?consistency=local&limit=${LOCKS_SHOWN}`
  show(/** @type {LocksAnswer} */ (await ask(path)))
})

/** @param {LocksAnswer} answer */
function show({ locks, wait_for, next }) {
  const rows = Object.entries(locks).map(([resource, { mode, holders }]) => {
    const waiting = Object.entries(wait_for).filter(([, names]) => {
      return names.some((name) => holders.includes(name))
    })
    return { resource, mode, holders, waiting: waiting.map(([client]) => client) }
  })
  if (rows.length > 0) setAttributes(panel, { hidden: false })
  setText(total, next === null ? `${rows.length} held` : `the first ${rows.length}`)
  reconcile(
    list,
    rows,
    ({ resource }) => resource,
    ({ resource }) =>
      element(
        'li',
        {},
        element('strong', {}, resource),
        element('span', { class: 'holders' }),
        element('span', { class: 'waiting muted' }),
      ),
    (row, { mode, holders, waiting }) => {
      const [held, waits] = [row.querySelector('.holders'), row.querySelector('.waiting')]
      const how = mode === 'shared' ? 'shared by' : 'held by'
      if (held !== null) setText(held, `${how} ${named(holders)}`)
      if (waits !== null) setText(waits, waiting.length === 0 ? '' : `${named(waiting)} waiting`)
    },
  )
}

/** @param {readonly string[]} names */
function named(names) {
  const more = names.length - NAMES_SHOWN
  const shown = names.slice(0, NAMES_SHOWN).join(', ')
  return more > 0 ? `${shown} and ${more} more` : shown
}
