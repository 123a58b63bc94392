// The explorer's list: one line for each event, which unfolds into its fields. A click on a value
// narrows the query to it.

import { element, reconcile } from './dom.mjs'
import { chosenFields, excerpt, matchesIn, previewOf, termOf, toneOf } from './fields.mjs'
import { localTime, whole } from './format.mjs'
import { addressOfEvent, instantMsOf } from './query.mjs'

/**
 * @typedef {import('./fields.mjs').StoredEvent} StoredEvent
 * @typedef {import('./fields.mjs').Field} Field
 * @typedef {import('./terms.mjs').Term} Term
 * @typedef {{ term: Term } | { topic: string } | { source: string }} Filter
 * @typedef {{ terms: readonly Term[], filterBy: (filter: Filter) => void }} Context
 */

const FIELDS_MAX = 200
const PATH_TEXT_MAX = 200
const VALUE_TEXT_MAX = 4_000
const JSON_TEXT_MAX = 50_000

/**
 * @param {HTMLOListElement} list
 * @param {readonly StoredEvent[]} events
 * @param {Context} context
 */
export function showRows(list, events, context) {
  // After a restore, a position can be that of another event.
  const keyOf = (/** @type {StoredEvent} */ event) => `${event.position} ${event.received_at}`
  reconcile(list, events, keyOf, (event) => makeRow(event, context))
  const longest = Math.max(0, ...events.map(({ topic }) => topic.length))
  list.style.setProperty('--topic-width', `${longest + 0.5}ch`)
}

/**
 * The arrow keys move from row to row.
 * @param {KeyboardEvent} key
 */
export function moveFocus(key) {
  if (!(key.target instanceof HTMLElement) || !key.target.matches('li > details > summary')) return
  if (key.key !== 'ArrowDown' && key.key !== 'ArrowUp') return
  const row = key.target.closest('li')
  const other = key.key === 'ArrowDown' ? row?.nextElementSibling : row?.previousElementSibling
  if (!other) return
  key.preventDefault()
  other.querySelector('summary')?.focus()
}

/**
 * @param {StoredEvent} event
 * @param {Context} context
 */
function makeRow(event, context) {
  const { terms } = context
  const { level, message, others } = previewOf(event.payload, terms)
  const pairs = others.flatMap(({ path, text }) => [
    element('span', { class: 'key' }, ...marked(path, terms), '='),
    element('bdi', {}, ...marked(text, terms)),
    ' ',
  ])
  const isEmpty = message === undefined && others.length === 0
  const timeMs = instantMsOf(event.timestamp)
  const summary = element(
    'summary',
    {},
    element('time', { datetime: event.timestamp }, localTime(timeMs, 1)),
    element('bdi', { class: 'event-topic', title: event.topic }, event.topic),
    element(
      'span',
      { class: 'preview' },
      level === undefined ? null : element('span', { class: 'level' }, ...marked(level, terms)),
      message ? element('bdi', { class: 'message' }, ...marked(message, terms)) : null,
      isEmpty ? element('bdi', { class: 'key' }, event.event_id) : null,
      ' ',
      ...pairs,
    ),
  )
  const details = element('details', {}, summary)
  const unfold = () => details.append(contentOf(event, context))
  details.addEventListener('toggle', unfold, { once: true })
  return element('li', { 'data-tone': toneOf(level) }, details)
}

/**
 * @param {StoredEvent} event
 * @param {Context} context
 */
function contentOf(event, context) {
  const { position, topic, source, payload } = event
  const { fields, total } = chosenFields(payload, context.terms, FIELDS_MAX)
  /** @type {(name: string, value: string, filter?: Filter) => HTMLElement} */
  const fact = (name, value, filter) =>
    pair([name], filter ? filterButton([value], name, () => context.filterBy(filter)) : value)
  const envelope = element(
    'dl',
    { class: 'fields envelope' },
    fact('topic', topic, { topic }),
    source ? fact('source', source, { source }) : null,
    fact(event.cloudevent ? 'CloudEvent id' : 'event_id', event.event_id),
    fact('timestamp', event.timestamp),
    fact('received_at', event.received_at),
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
      element('dl', { class: 'fields payload' }, ...fields.map((one) => fieldRow(one, context))),
      total === 0 || hidden > 0 ? element('p', { class: 'hint' }, note) : null,
      jsonOf(event),
    ),
    envelope,
  )
}

/**
 * @param {Field} field
 * @param {Context} context
 */
function fieldRow(field, { terms, filterBy }) {
  const path = excerpt(field.path, terms, PATH_TEXT_MAX)
  const text =
    field.text === '' ? ['""'] : marked(excerpt(field.text, terms, VALUE_TEXT_MAX), terms)
  const term = termOf(field)
  const value =
    term === null
      ? element('span', {}, ...text)
      : filterButton(text, term.path === null ? 'text' : path, () => filterBy({ term }))
  value.classList.add(field.kind)
  return pair(marked(path, terms), value)
}

/** @param {StoredEvent} event */
function jsonOf(event) {
  const details = element(
    'details',
    { class: 'json' },
    element('summary', { class: 'json-title' }, 'JSON'),
  )
  const unfold = () => {
    const text = JSON.stringify(event.payload ?? {}, null, 2)
    details.append(element('pre', { tabindex: 0 }, excerpt(text, [], JSON_TEXT_MAX)))
  }
  details.addEventListener('toggle', unfold, { once: true })
  const link = element('a', { href: addressOfEvent(event) }, 'Whole event')
  return element('div', { class: 'raw' }, details, link)
}

/**
 * @param {(string | Node)[]} name
 * @param {string | Node} value
 */
const pair = (name, value) =>
  element('div', { class: 'field' }, element('dt', {}, ...name), element('dd', {}, value))

/**
 * @param {(string | Node)[]} text
 * @param {string} what
 * @param {() => void} filter
 */
function filterButton(text, what, filter) {
  const button = element('button', { type: 'button', title: `Filter by this ${what}` }, ...text)
  button.addEventListener('click', ({ detail }) => {
    // A drag that selects the value, to copy it, also ends in a click.
    const selection = getSelection()
    const selects = detail > 0 && !selection?.isCollapsed && selection?.containsNode(button, true)
    if (!selects) filter()
  })
  return button
}

/**
 * @param {string} text
 * @param {readonly Term[]} terms
 * @returns {(string | Node)[]}
 */
function marked(text, terms) {
  const parts = []
  let done = 0
  for (const [start, end] of matchesIn(text, terms)) {
    parts.push(text.slice(done, start), element('mark', {}, text.slice(start, end)))
    done = end
  }
  return [...parts, text.slice(done)]
}
