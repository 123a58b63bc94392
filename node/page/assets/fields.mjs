// Turns a payload into what a row shows: a flat list of fields, a one-line preview, and the places
// where the searched text occurs. Every result is bounded, whatever the size of the payload.

import {
  LEVEL_FIELDS,
  levelNamed,
  levelOf,
  messageOf,
} from '../../../client/contract/log-record.mjs'

/**
 * @typedef {import('./terms.mjs').Term} Term
 * @typedef {object} StoredEvent
 * @property {number} position
 * @property {string} topic
 * @property {string} event_id
 * @property {string} timestamp
 * @property {string} received_at
 * @property {string} [source]
 * @property {unknown} [payload]
 * @property {true} [cloudevent] true if the payload is a whole CloudEvent, as it was sent
 */

/**
 * @typedef {object} Field
 * @property {string} path
 * @property {string} text a string as it is; anything else as JSON
 * @property {'string' | 'literal' | 'empty'} kind `empty`: `{}` or `[]`
 * @property {boolean} isAddressable false if `where` cannot name it: in an array, or behind a colon
 */

const PREVIEW_FIELDS_MAX = 16
const PREVIEW_TEXT_MAX = 240
const PREVIEW_PATH_MAX = 60
/** The filter travels in a URL, where a character takes up to 9 of the 16 KiB of headers. */
const FILTER_TEXT_MAX = 500
const MARKS_MAX = 50
/** Characters before a match that an excerpt keeps. */
const LEAD = 24

/**
 * @param {unknown} value
 * @param {string | null} [path]
 * @returns {Generator<Field>}
 */
export function* fieldsOf(value, path = null, isAddressable = true) {
  const { isRawJSON } = /** @type {{ isRawJSON?: (value: unknown) => boolean }} */ (JSON)
  const isLeaf = typeof value !== 'object' || value === null || isRawJSON?.(value) === true
  const entries = isLeaf ? [] : Object.entries(value)
  if (entries.length === 0 && path !== null) {
    const kind = typeof value === 'string' ? 'string' : isLeaf ? 'literal' : 'empty'
    const text = typeof value === 'string' ? value : JSON.stringify(value)
    yield { path, text, kind, isAddressable }
  }
  for (const [key, inner] of entries) {
    if (Array.isArray(value)) yield* fieldsOf(inner, `${path ?? ''}[${key}]`, false)
    else {
      const innerPath = path === null ? key : `${path}.${key}`
      yield* fieldsOf(inner, innerPath, isAddressable && key !== '' && !key.includes(':'))
    }
  }
}

/**
 * @param {Field} field
 * @returns {Term | null} a term that the event matches; null if there is none
 */
export function termOf({ path, text, kind, isAddressable }) {
  const whole = `${path}:${text}`
  if (kind === 'empty' || whole.length > FILTER_TEXT_MAX || !whole.isWellFormed()) return null
  if (isAddressable) return { path, value: text }
  return text === '' ? null : { path: null, value: text }
}

/**
 * At most `max` fields, in their order. Those with a match get their places first.
 * @param {unknown} payload
 * @param {readonly Term[]} terms
 * @param {number} max
 */
export function chosenFields(payload, terms, max) {
  const chosen = /** @type {{ field: Field, isMatch: boolean }[]} */ ([])
  let [total, matches] = [0, 0]
  for (const field of fieldsOf(payload)) {
    const isMatch = matches < max && isMatched(field, terms)
    if (isMatch) matches += 1
    if (isMatch || total < max) chosen.push({ field, isMatch })
    total += 1
  }
  let room = max - matches
  const fields = chosen.filter(({ isMatch }) => isMatch || room-- > 0).map(({ field }) => field)
  return { fields, total }
}

/**
 * The level, the message, and then the other fields, matches first.
 * @param {unknown} payload
 * @param {readonly Term[]} terms
 */
export function previewOf(payload, terms) {
  const [level, message] = [levelOf(payload), messageOf(payload)]
  /** @param {Field} field */
  const isShown = (field) =>
    field.text === message ||
    (level !== undefined && (field.path === 'severity_number' || namesLevel(field, level))) ||
    // The text that all other fields were parsed from.
    (field.path === 'line' &&
      message !== undefined &&
      field.kind === 'string' &&
      !isMatched(field, terms))
  const others = chosenFields(payload, terms, PREVIEW_FIELDS_MAX)
    .fields.filter((field) => !isShown(field))
    .sort((one, other) => Number(isMatched(other, terms)) - Number(isMatched(one, terms)))
    .map((field) => ({
      ...field,
      path: excerpt(field.path, terms, PREVIEW_PATH_MAX),
      text: excerpt(field.text, terms, PREVIEW_TEXT_MAX),
    }))
  return { level, message: message && excerpt(message, terms, PREVIEW_TEXT_MAX), others }
}

/** @type {(field: Field, level: string) => boolean} */
const namesLevel = ({ path, text }, level) =>
  levelNamed(text) === level && LEVEL_FIELDS.some((name) => `.${path}`.endsWith(`.${name}`))

/** @param {string} [level] */
export function toneOf(level) {
  if (level === 'error' || level === 'fatal') return 'bad'
  return level === 'warn' ? 'warn' : null
}

/**
 * At most `max` characters of the text, around the first match if the cut would hide it.
 * @param {string} text
 * @param {readonly Term[]} terms
 * @param {number} max
 */
export function excerpt(text, terms, max) {
  if (text.length <= max) return text
  const [[at, end] = [0, 0]] = matchesIn(text, terms)
  const start = end <= max / 2 ? 0 : Math.max(0, at - LEAD)
  const part = text.slice(start, start + max).replace(/^\p{Cs}|\p{Cs}$/gu, '')
  return `${start > 0 ? '…' : ''}${part}${start + max < text.length ? '…' : ''}`
}

/**
 * Like the node, it ignores the case of ASCII letters only.
 * @param {string} text
 * @param {readonly Term[]} terms
 * @returns {[start: number, end: number][]} ascending and disjoint
 */
export function matchesIn(text, terms) {
  const needles = terms.filter(({ path }) => path === null).map(({ value }) => foldCase(value))
  const folded = needles.length === 0 ? '' : foldCase(text)
  const found = /** @type {[number, number][]} */ ([])
  for (const needle of needles) {
    let at = folded.indexOf(needle)
    for (let count = 0; at !== -1 && count < MARKS_MAX; count += 1) {
      found.push([at, at + needle.length])
      at = folded.indexOf(needle, at + needle.length)
    }
  }
  const merged = /** @type {[number, number][]} */ ([])
  for (const [start, end] of found.sort((one, other) => one[0] - other[0])) {
    const last = merged.at(-1)
    if (last !== undefined && start <= last[1]) last[1] = Math.max(last[1], end)
    else merged.push([start, end])
  }
  return merged
}

/**
 * @param {Field} field
 * @param {readonly Term[]} terms
 */
function isMatched({ path, text }, terms) {
  if (terms.some((term) => term.path === path)) return true
  return matchesIn(text, terms).length > 0 || matchesIn(path, terms).length > 0
}

/** @param {string} text */
const foldCase = (text) => text.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase())
