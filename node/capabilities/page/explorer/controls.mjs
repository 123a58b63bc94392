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

/** The query as the form last got it. What differs from it has been typed since. */
let shown = /** @type {Query | null} */ (null)
/** The instants that the fields of the range were filled with. */
const filledMs = /** @type {Map<HTMLInputElement, number>} */ (new Map())

/** Null unless the search field has a text that has not been searched for. */
export const typedText = () => (text.value.trim() === shown?.q.trim() ? null : text.value.trim())

export const wasPasted = (/** @type {string} */ q) => q === pastedText

/**
 * @param {Go} go
 * @param {(fault: string) => void} refuse
 * @param {() => { sinceMs: number, untilMs: number } | null} shownRange
 */
export function onQuery(go, refuse, shownRange) {
  /** @param {Partial<Query>} [change] */
  const submit = (change) => {
    // A field that is filled in part has no value, as an empty one.
    const partial = [since, until].find(({ validity }) => validity.badInput)
    if (range.value !== 'custom' || partial === undefined) return go({ ...entered(), ...change })
    refuse(`The ${partial === since ? 'start' : 'end'} of the time range is incomplete.`)
    partial.focus()
  }
  form.addEventListener('submit', (event) => {
    event.preventDefault()
    submit()
  })
  range.addEventListener('change', () => {
    if (range.value !== 'custom') return submit()
    const { sinceMs = Number.NaN, untilMs = Number.NaN } = shownRange() ?? {}
    fill(since, sinceMs)
    fill(until, untilMs)
    custom.hidden = false
  })
  live.addEventListener('click', () => {
    const isOn = live.getAttribute('aria-pressed') !== 'true'
    submit({ live: isOn, ...(isOn && entered().until && { since: SINCE_DEFAULT, until: '' }) })
  })
  // Back restores a text that Escape has cleared only if it was searched for.
  text.addEventListener('keydown', (key) => {
    if (key.key === 'Escape' && typedText() !== null) key.preventDefault()
  })
  // The small cross and Escape clear a field with a plain Event; typing sends an InputEvent.
  for (const input of [text, topic]) {
    input.addEventListener('input', (event) => {
      if (input.value === '' && !(event instanceof InputEvent)) submit()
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
  if (query.q !== shown?.q) text.value = query.q
  if (query.topic !== shown?.topic) topic.value = query.topic
  shown = query
  const isCustom = query.until !== '' || !Number.isNaN(instantMsOf(query.since))
  range.querySelector('.other')?.remove()
  range.value = isCustom ? 'custom' : query.since
  if (range.selectedIndex === -1) {
    const other = { class: 'other', value: query.since, selected: true }
    range.prepend(element('option', other, `Last ${excerpt(query.since, 8)}`))
  }
  custom.hidden = !isCustom
  fill(since, instantMsOf(query.since))
  fill(until, instantMsOf(query.until))
  setAttributes(live, { 'aria-pressed': String(query.live) })
}

/** @param {string | undefined} field the parameter that the node has refused */
export function blame(field) {
  setAttributes(text, { 'aria-invalid': field === 'q' ? 'true' : null })
  setAttributes(topic, { 'aria-invalid': field === 'topic' ? 'true' : null })
}

function entered() {
  const times =
    range.value === 'custom'
      ? { since: instant(since) || 'all', until: instant(until) }
      : { since: range.value, until: '' }
  return { q: text.value.trim(), topic: topic.value.trim(), ...times }
}

const offsetMsAt = (/** @type {number} */ ms) => new Date(ms).getTimezoneOffset() * 60_000

/** @type {(input: HTMLInputElement, ms: number) => void} */
function fill(input, ms) {
  filledMs.set(input, ms)
  input.value = Number.isNaN(ms) ? '' : instantText(ms - offsetMsAt(ms)).slice(0, -1)
}

/**
 * When the clocks go back, a local time has two instants. It keeps the offset that the field was filled with.
 * @param {HTMLInputElement} input
 */
function instant(input) {
  if (input.value === '') return ''
  const offsetMs = offsetMsAt(filledMs.get(input) ?? Number.NaN)
  const ms = input.valueAsNumber + offsetMs
  return instantText(offsetMsAt(ms) === offsetMs ? ms : Date.parse(input.value))
}

async function suggestTopics() {
  const page = await ask(`/topics?limit=${TOPICS_SUGGESTED}`)
  const { topics } = /** @type {{ topics: { topic: string }[] }} */ (page)
  const options = topics.map((one) => element('option', { value: one.topic }))
  byId('known-topics', HTMLDataListElement).replaceChildren(...options)
}
