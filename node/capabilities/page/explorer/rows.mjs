// A list of events: one row for each, which unfolds into its fields.
//
// A row that is copied must find its event again (printed-text.mjs). So cells are blocks, which a browser
// copies with line breaks between them, fields have two spaces between them, and no other text can be selected.

import { element, reconcile, setAttributes } from '../common/dom.mjs'
import { localTime } from '../common/format.mjs'
import { previewOf } from './fields.mjs'
import { instantMsOf } from './query.mjs'
import { contentOf, marked } from './row-content.mjs'

/**
 * @typedef {import('./fields.mjs').StoredEvent} StoredEvent
 * @typedef {object} View
 * @property {import('./marks.mjs').Sought} sought
 * @property {(term: string, isNegated: boolean) => void} filterBy
 * @property {(event: StoredEvent) => HTMLElement} [contextLink]
 */

/**
 * @param {HTMLOListElement} list
 * @param {readonly StoredEvent[]} events
 * @param {View} view
 */
export function showRows(list, events, view) {
  // After a restore, a position can be that of another event.
  const keyOf = (/** @type {StoredEvent} */ event) => `${event.position} ${event.received_at}`
  reconcile(list, events, keyOf, (event) => makeRow(event, view))
  for (const column of ['level', 'host', 'event-topic']) {
    const lengths = [...list.querySelectorAll(`.${column}`)].map((cell) => cell.textContent.length)
    const longest = Math.max(0, ...lengths)
    list.style.setProperty(`--${column}`, `${longest && longest + 1.5}ch`)
  }
  // A column of today's date would only take room.
  const today = dayAndTime(Date.now())[0]
  const isToday = [...list.querySelectorAll('.day')].every((day) => day.textContent === today)
  setAttributes(list, { 'data-today': isToday })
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
 * @param {View} view
 */
function makeRow(event, view) {
  const { sought } = view
  const { level, host, message, others, trace } = previewOf(event, sought)
  const pairs = others.map(({ path, text }) => [
    element('span', { class: 'key' }, `${path}=`),
    element('bdi', {}, ...marked(text, sought)),
  ])
  if (message) pairs.unshift([element('bdi', { class: 'message' }, ...marked(message, sought))])
  if (pairs.length === 0) pairs.push([element('bdi', { class: 'key' }, event.event_id)])
  const [day, time] = dayAndTime(instantMsOf(event.timestamp))
  const summary = element(
    'summary',
    {},
    element('time', { datetime: event.timestamp }, element('span', { class: 'day' }, day), time),
    element('span', { class: 'level' }, level ?? null),
    element('bdi', { class: 'host', title: host }, host ?? null),
    element('bdi', { class: 'event-topic', title: event.topic }, event.topic),
    element('span', { class: 'preview' }, ...pairs.flatMap((pair) => ['  ', ...pair]).slice(1)),
    trace.length > 0
      ? element('bdi', { class: 'trace' }, ...marked(trace.join('\n'), sought))
      : null,
  )
  // A drag that selects the text, to copy it, also ends in a click.
  summary.addEventListener('click', (click) => {
    if (click.detail === 1 && getSelection()?.isCollapsed === false) click.preventDefault()
  })
  const details = element('details', {}, summary)
  details.addEventListener('toggle', () => details.append(contentOf(event, view)), { once: true })
  return element('li', { 'data-level': level }, details, view.contextLink?.(event) ?? null)
}

/** @param {number} ms */
function dayAndTime(ms) {
  const text = localTime(ms, 1)
  const at = text.lastIndexOf(' ') + 1
  return /** @type {const} */ ([text.slice(0, at), text.slice(at)])
}
