// An unfolded row: the fields of its payload and its envelope. A click on a value narrows the query to it.

import { jsonWithoutColours } from '../../../../client/contract/logs/colours.mjs'
import { fieldTerm } from '../../../../client/contract/query/query.mjs'
import { button, element } from '../common/dom.mjs'
import { whole } from '../common/format.mjs'
import { chosenFields, termOf } from './fields.mjs'
import { copyable, excerpt, matchesIn } from './marks.mjs'
import { addressOfEvent } from './query.mjs'
import { jobsOf } from './row-jobs.mjs'

/**
 * @typedef {import('./fields.mjs').StoredEvent} StoredEvent
 * @typedef {import('./rows.mjs').View} View
 * @typedef {(string | Node)[]} Text
 */

const FIELDS_MAX = 200
const PATH_TEXT_MAX = 200
const VALUE_TEXT_MAX = 4_000
const JSON_TEXT_MAX = 50_000

/**
 * @param {StoredEvent} event
 * @param {View} view
 */
export function contentOf(event, view) {
  const { position, topic, source, payload } = event
  const { sought } = view
  const { fields, total } = chosenFields(payload, sought, FIELDS_MAX)
  const rows = fields.map((field) => {
    const text = marked(excerpt(field.text, VALUE_TEXT_MAX, sought) || '""', sought)
    const row = pair(excerpt(field.path, PATH_TEXT_MAX), text, termOf(field, event), view)
    row.classList.add(field.kind)
    return row
  })
  /** @type {(name: string, value: string, filters?: boolean) => HTMLElement} */
  const fact = (name, value, filters) =>
    pair(name, [value], filters ? fieldTerm(name, value) : null, view)
  const envelope = element(
    'dl',
    { class: 'fields envelope' },
    fact('topic', topic, true),
    source ? fact('source', source, true) : null,
    fact('event_id', event.event_id, true),
    event.cloudevent ? fact('cloudevent', 'true') : null,
    fact('timestamp', event.timestamp),
    fact('received_at', event.received_at),
    event.run_at ? fact('run_at', event.run_at) : null,
    fact('position', String(position)),
  )
  const hidden = total - fields.length
  const note = total === 0 ? 'The payload is empty.' : `${whole(hidden)} more fields are not shown.`
  return element(
    'div',
    { class: 'event-content' },
    element(
      'div',
      {},
      jobsOf(event),
      element('dl', { class: 'fields payload' }, ...rows),
      total === 0 || hidden > 0 ? element('p', { class: 'hint' }, note) : null,
      jsonOf(event),
    ),
    envelope,
  )
}

/** @param {StoredEvent} event */
function jsonOf(event) {
  const details = element(
    'details',
    { class: 'json' },
    element('summary', { class: 'json-title' }, 'JSON'),
  )
  const unfold = () => {
    const text = jsonWithoutColours(JSON.stringify(event.payload ?? {}, null, 2))
    details.append(element('pre', { tabindex: 0 }, excerpt(text, JSON_TEXT_MAX)))
  }
  details.addEventListener('toggle', unfold, { once: true })
  const link = element('a', { href: addressOfEvent(event) }, 'Whole event')
  return element('div', { class: 'raw' }, details, link)
}

/**
 * @param {string} name
 * @param {Text} text
 * @param {string | null} term
 * @param {View} view
 */
function pair(name, text, term, { filterBy }) {
  const value = element('dd')
  if (term === null) value.append(element('span', { class: 'value' }, ...text))
  else {
    /** @param {MouseEvent} click */
    const include = ({ detail }) => {
      // A drag that selects the value, to copy it, also ends in a click.
      const selection = getSelection()
      const selects = detail > 0 && !selection?.isCollapsed && selection?.containsNode(value, true)
      if (!selects) filterBy(term, false)
    }
    value.append(
      button({ class: 'value', title: `Only events with ${term}` }, include, ...text),
      excludeButton(term, () => filterBy(term, true)),
    )
  }
  return element('div', { class: 'field' }, element('dt', {}, copyable(name)), value)
}

/**
 * @param {string} term
 * @param {() => void} exclude
 */
export const excludeButton = (term, exclude) =>
  button({ class: 'exclude', title: `Exclude ${term}`, 'aria-label': `Exclude ${term}` }, exclude)

/**
 * @param {string} text
 * @param {import('./marks.mjs').Sought} sought
 * @returns {Text}
 */
export function marked(text, sought) {
  const parts = []
  let done = 0
  for (const [start, end] of matchesIn(text, sought)) {
    parts.push(text.slice(done, start), element('mark', {}, text.slice(start, end)))
    done = end
  }
  return [...parts, text.slice(done)]
}
