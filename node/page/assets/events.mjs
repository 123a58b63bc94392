// Shows the newest events: of one topic, of several topics that match a pattern, or of all topics.
// Events can be large. So the page asks for them only when the node has stored something new.

import { AskError, ask, limited } from './ask.mjs'
import { byId, element, reconcile, setText } from './dom.mjs'
import { clockTime, whole } from './format.mjs'

/**
 * @typedef {object} StoredEvent
 * @property {number} position
 * @property {string} topic
 * @property {string} event_id
 * @property {string} received_at
 * @property {string} [timestamp]
 * @property {string} [source]
 * @property {unknown} [payload]
 * @property {true} [cloudevent] true if the payload is a whole CloudEvent, as it was sent
 */

/** @typedef {{ events: StoredEvent[], next: string | null }} Page */

const EVENTS_SHOWN = 12
const PAYLOAD_LETTERS_MAX = 4_000

const form = byId('filter', HTMLFormElement)
const input = byId('topic', HTMLInputElement)
const note = byId('events-note', HTMLParagraphElement)
const list = byId('events', HTMLOListElement)

let topic = ''
/** The position of the newest event when the list was loaded. Null: the list must be loaded again. */
let shownAt = /** @type {number | null} */ (null)

form.addEventListener('submit', (event) => {
  event.preventDefault()
  filterBy(input.value.trim())
})
// The browser sends this event when the user clears the field with the small cross or with Escape.
input.addEventListener('search', () => {
  if (input.value === '') filterBy('')
})

/** @param {string} wanted */
export function filterBy(wanted) {
  input.value = wanted
  topic = wanted
  void refresh()
}

export const refreshEvents = limited(0, async (/** @type {number} */ lastPosition) => {
  if (shownAt === lastPosition) return
  shownAt = lastPosition
  await refresh()
})

async function refresh() {
  const wanted = topic
  try {
    const { events, next } = await newest()
    // The user may have changed the filter in the meantime. Then another answer is on its way.
    if (wanted !== topic) return
    show(events)
    setText(note, noteOf(events.length, next))
  } catch (error) {
    if (!(error instanceof AskError)) throw error
    if (wanted !== topic) return
    setText(note, error.message)
    shownAt = null
  }
}

/** @returns {Promise<Page>} */
async function newest() {
  const query = new URLSearchParams({ order: 'desc', limit: String(EVENTS_SHOWN) })
  if (topic !== '') query.set('topic', topic)
  return /** @type {Page} */ (await ask(`/events?${query}`))
}

/**
 * @param {number} count
 * @param {string | null} next where the search has stopped, if it has not reached the first event
 */
function noteOf(count, next) {
  const where = topic === '' ? '' : ` in ${topic}`
  if (count === 0 && next !== null)
    return `There are no events${where} since position ${whole(Number(next))}. Older ones were not searched.`
  if (count === 0)
    return topic === ''
      ? 'No event has been stored yet. Send the first one with the form.'
      : `There are no events${where}.`
  return topic === '' ? '' : `The newest events${where}.`
}

/** @param {readonly StoredEvent[]} events */
function show(events) {
  reconcile(list, events, ({ position }) => String(position), makeRow)
}

/** @param {StoredEvent} event */
function makeRow(event) {
  const { position, event_id, received_at } = event
  const details = element(
    'details',
    {},
    element(
      'summary',
      { class: 'row' },
      element('span', { class: 'position muted' }, whole(position)),
      element('code', { class: 'event-topic' }, event.topic),
      element('code', { class: 'event-id' }, event_id),
      element(
        'time',
        { class: 'muted', datetime: received_at },
        clockTime(Date.parse(received_at)),
      ),
    ),
  )
  details.addEventListener('toggle', () => details.append(contentOf(event)), { once: true })
  return element('li', {}, details)
}

/** @param {StoredEvent} event */
function contentOf({ position, source, timestamp, payload, cloudevent }) {
  const text = JSON.stringify(payload ?? {}, null, 2)
  const cut = text.length > PAYLOAD_LETTERS_MAX
  // The link finds the event by its position, because an id such as `..` cannot be part of a path.
  const path = `/events?after=${position - 1}&limit=1`
  return element(
    'div',
    { class: 'event-content' },
    element(
      'p',
      { class: 'muted' },
      `${cloudevent ? 'CloudEvent, ' : ''}timestamp ${timestamp ?? '–'}${source ? `, source ${source}` : ''}`,
    ),
    element('pre', { tabindex: 0 }, cut ? `${text.slice(0, PAYLOAD_LETTERS_MAX)} …` : text),
    element('p', {}, element('a', { href: path }, cut ? 'All of it, as JSON' : 'As JSON')),
  )
}
