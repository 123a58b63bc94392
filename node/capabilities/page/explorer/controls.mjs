// The explorer's form: it shows a query, and reports what the user changes.

import { ask, limited } from '../common/ask.mjs'
import { byId, element, setAttributes } from '../common/dom.mjs'
import { excerpt } from './marks.mjs'
import { instantMsOf, instantText, SINCE_DEFAULT } from './query.mjs'
import { enteredText } from './second-try.mjs'

/**
 * @typedef {import('./query.mjs').Query} Query
 * @typedef {(change: Partial<Query>) => void} Go
 */

const TOPICS_SUGGESTED = 200
const TOPICS_EVERY_MS = 10_000

const form = byId('query', HTMLFormElement)
const text = byId('q', HTMLInputElement)
const topic = byId('topic', HTMLInputElement)
const range = byId('range', HTMLSelectElement)
const custom = byId('custom', HTMLDivElement)
const since = byId('since', HTMLInputElement)
const until = byId('until', HTMLInputElement)
const live = byId('live', HTMLButtonElement)

/** The text of the search field after the last paste. */
let pastedText = ''

export const wasPasted = (/** @type {string} */ q) => q === pastedText

/**
 * @param {Go} go
 * @param {() => { sinceMs: number, untilMs: number } | null} shownRange
 */
export function onQuery(go, shownRange) {
  form.addEventListener('submit', (event) => {
    event.preventDefault()
    go(entered())
  })
  range.addEventListener('change', () => {
    if (range.value !== 'custom') return go(entered())
    const shown = shownRange()
    since.value = inputValue(shown?.sinceMs ?? Number.NaN)
    until.value = inputValue(shown?.untilMs ?? Number.NaN)
    custom.hidden = false
  })
  live.addEventListener('click', () => {
    const query = entered()
    const isOn = live.getAttribute('aria-pressed') !== 'true'
    go({ ...query, live: isOn, ...(isOn && query.until && { since: SINCE_DEFAULT, until: '' }) })
  })
  // The small cross and Escape clear a field with a plain Event; typing sends an InputEvent.
  for (const input of [text, topic]) {
    input.addEventListener('input', (event) => {
      if (input.value === '' && !(event instanceof InputEvent)) go(entered())
    })
  }
  text.addEventListener('paste', enterPasted)
  topic.addEventListener('focus', limited(TOPICS_EVERY_MS, suggestTopics))
  document.addEventListener('keydown', (key) => {
    if (key.key !== '/' || key.target instanceof HTMLInputElement) return
    key.preventDefault()
    text.select()
  })
}

/** @param {ClipboardEvent} paste */
function enterPasted(paste) {
  const pasted = paste.clipboardData?.getData('text/plain') ?? ''
  paste.preventDefault()
  // Unlike setRangeText, this can be undone.
  document.execCommand('insertText', false, enteredText(pasted))
  pastedText = text.value.trim()
}

/** @param {Query} query */
export function showQuery(query) {
  text.value = query.q
  topic.value = query.topic
  const isCustom = query.until !== '' || !Number.isNaN(instantMsOf(query.since))
  range.querySelector('.other')?.remove()
  range.value = isCustom ? 'custom' : query.since
  if (range.selectedIndex === -1) {
    const other = { class: 'other', value: query.since, selected: true }
    range.prepend(element('option', other, `Last ${excerpt(query.since, 8)}`))
  }
  custom.hidden = !isCustom
  since.value = inputValue(instantMsOf(query.since))
  until.value = inputValue(instantMsOf(query.until))
  setAttributes(live, { 'aria-pressed': String(query.live) })
}

/** @param {string | undefined} field the parameter that the node has refused */
export function blame(field) {
  setAttributes(text, { 'aria-invalid': field === 'q' ? 'true' : null })
  setAttributes(topic, { 'aria-invalid': field === 'topic' ? 'true' : null })
}

function entered() {
  const instant = (/** @type {HTMLInputElement} */ { value }) =>
    value === '' ? '' : instantText(new Date(value).getTime())
  const times =
    range.value === 'custom'
      ? { since: instant(since) || 'all', until: instant(until) }
      : { since: range.value, until: '' }
  return { q: text.value.trim(), topic: topic.value.trim(), ...times }
}

/** @param {number} ms as local time, in the form that `datetime-local` takes */
function inputValue(ms) {
  if (Number.isNaN(ms)) return ''
  return instantText(ms - new Date(ms).getTimezoneOffset() * 60_000).slice(0, -1)
}

async function suggestTopics() {
  const page = await ask(`/topics?limit=${TOPICS_SUGGESTED}`)
  const { topics } = /** @type {{ topics: { topic: string }[] }} */ (page)
  const options = topics.map((one) => element('option', { value: one.topic }))
  byId('known-topics', HTMLDataListElement).replaceChildren(...options)
}
