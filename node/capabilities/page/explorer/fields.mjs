// Turns a payload into what a row shows: a flat list of fields, and a preview. Every result is bounded,
// whatever the size of the payload, and is written so that printed-text.mjs can take it apart again.

import { withoutColours } from '../../../../client/contract/logs/colours.mjs'
import {
  hostOf,
  LEVEL_FIELDS,
  levelNamed,
  levelOf,
  messageOf,
} from '../../../../client/contract/logs/log-record.mjs'
import { exceptionOf } from '../../../../client/contract/query/patterns.mjs'
import { fieldTerm, quote } from '../../../../client/contract/query/query.mjs'
import { excerpt, matchesIn } from './marks.mjs'
import { instantMsOf } from './query.mjs'
import { repeatsTime, withoutRepeats } from './repeats.mjs'

/**
 * @typedef {import('./marks.mjs').Sought} Sought
 * @typedef {object} StoredEvent
 * @property {number} position
 * @property {string} topic
 * @property {string} event_id
 * @property {string} timestamp
 * @property {string} received_at
 * @property {string} [run_at]
 * @property {string} [source]
 * @property {unknown} [payload]
 * @property {true} [cloudevent] true if the payload is a whole CloudEvent, as it was sent
 */

/**
 * @typedef {object} Field
 * @property {string} path as it is shown, such as `attributes.items[0].sku`
 * @property {string | null} name in a query, such as `items.sku`; null behind an empty key
 * @property {string} text a string as it is; anything else as JSON
 * @property {'string' | 'literal' | 'empty'} kind `empty`: `{}` or `[]`
 */

/** A query finds the fields of these objects as if they were at the top. */
export const PLACE = /^(?:attributes|resource|data|fields)\.(?=.)/s

const PREVIEW_FIELDS_MAX = 16
const PREVIEW_TEXT_MAX = 240
const PREVIEW_PATH_MAX = 60
const TRACE_LINES_MAX = 4
/** Leaves room for other terms in a query. */
const TERM_LENGTH_MAX = 500
const LINE_BREAK = /\r?\n/

/**
 * @param {unknown} value
 * @param {string | null} [path]
 * @param {string | null} [name]
 * @returns {Generator<Field>}
 */
export function* fieldsOf(value, path = null, name = '') {
  const { isRawJSON } = /** @type {{ isRawJSON?: (value: unknown) => boolean }} */ (JSON)
  const isLeaf = typeof value !== 'object' || value === null || isRawJSON?.(value) === true
  const entries = isLeaf ? [] : Object.entries(value)
  if (entries.length === 0 && path !== null) {
    const kind = typeof value === 'string' ? 'string' : isLeaf ? 'literal' : 'empty'
    yield { path, name, text: typeof value === 'string' ? value : JSON.stringify(value), kind }
  }
  const isPlace = path !== null && `${path}.x`.replace(PLACE, '') === 'x'
  for (const [key, inner] of entries) {
    if (Array.isArray(value)) yield* fieldsOf(inner, `${path ?? ''}[${key}]`, name)
    else {
      const prefix = name === '' || isPlace ? '' : `${name}.`
      yield* fieldsOf(inner, joined(path, key), name === null || key === '' ? null : prefix + key)
    }
  }
}

/**
 * In pasted text, a dot between digits is within a number or an address, so it cannot join keys.
 * @param {string | null} path
 * @param {string} key
 */
function joined(path, key) {
  if (path === null) return key
  return /\d$/.test(path) && /^\d/.test(key) ? `${path}["${key}"]` : `${path}.${key}`
}

/**
 * @param {Field} field
 * @param {StoredEvent} event
 * @returns {string | null} a term that the event matches; null if there is none
 */
export function termOf({ name, text, kind }, { payload, source }) {
  if (name === null || kind === 'empty') return null
  if (name.length + text.length > TERM_LENGTH_MAX || !`${name}:${text}`.isWellFormed()) return null
  const level = name === 'level' ? levelNamed(text) : undefined
  if (level !== undefined && level === levelOf(payload)) return fieldTerm(name, level)
  // Only in quotes are these two the field itself.
  const isOther = name === 'level' || (name === 'host' && text !== hostOf(payload, source))
  const term = isOther ? `${quote(name)}:${quote(text)}` : fieldTerm(name, text)
  return term.length > TERM_LENGTH_MAX ? null : term
}

/**
 * At most `max` fields, in their order. Those with a match get their places first.
 * @param {unknown} payload
 * @param {Sought} sought
 * @param {number} max
 */
export function chosenFields(payload, sought, max) {
  const chosen = /** @type {{ field: Field, isMatch: boolean }[]} */ ([])
  let [total, matches] = [0, 0]
  for (const field of fieldsOf(payload)) {
    const isMatch = matches < max && isMatched(field, sought)
    if (isMatch) matches += 1
    if (isMatch || total < max) chosen.push({ field, isMatch })
    total += 1
  }
  let room = max - matches
  const fields = chosen.filter(({ isMatch }) => isMatch || room-- > 0).map(({ field }) => field)
  return { fields, total }
}

/**
 * The level, the host, the first line of the message, and the other fields, matches first. `trace` has
 * further lines of the message, or else the lines of a field such as `exception.stacktrace`.
 * @param {Pick<StoredEvent, 'payload' | 'source'> & { timestamp?: string }} event
 * @param {Sought} sought
 */
export function previewOf({ payload, source, timestamp = '' }, sought) {
  const timeMs = instantMsOf(timestamp)
  const [level, host, message] = [levelOf(payload), hostOf(payload, source), messageOf(payload)]
  /** @param {Field} field */
  const isShown = (field) =>
    field.text === message ||
    (field.path === 'resource' && field.kind === 'empty' && message !== undefined) ||
    (repeatsTime(field, timeMs) && !isMatched(field, sought)) ||
    (field.text === host && /^host/.test(field.name ?? '')) ||
    (level !== undefined && (field.path === 'severity_number' || namesLevel(field, level))) ||
    // The text that all other fields were parsed from.
    (field.path === 'line' && message !== undefined && !isMatched(field, sought))
  const { fields } = chosenFields(payload, sought, PREVIEW_FIELDS_MAX)
  const rest = fields.filter((field) => !isShown(field))
  const [head, ...tail] = message === undefined ? [] : linesOf(message)
  const block = tail.length > 0 ? undefined : rest.find(({ text }) => linesOf(text).length > 1)
  /** @type {(text: string) => string} */
  const cut = (text) => excerpt(text, PREVIEW_TEXT_MAX, sought)
  const others = rest
    .filter((field) => field !== block)
    .sort((one, other) => Number(isMatched(other, sought)) - Number(isMatched(one, sought)))
    .map(({ path, text }) => ({
      path: oneLine(excerpt(path.replace(PLACE, ''), PREVIEW_PATH_MAX)),
      text: oneLine(cut(text)),
    }))
  const lines = block === undefined ? tail : linesOf(block.text)
  const trace = chosenLines(lines, sought, payload).map(cut)
  const title = head && cut(withoutRepeats(head, timeMs, level))
  return { level, host: host && oneLine(cut(host)), message: title, others, trace }
}

const linesOf = (/** @type {string} */ text) => withoutColours(text).trim().split(LINE_BREAK)
const oneLine = (/** @type {string} */ text) => text.replaceAll(/[\r\n]+/g, '…')

/**
 * The first ones, or those that lead to the exception if it comes last, as in Python. Two of them give way
 * to a match elsewhere.
 * @param {string[]} lines
 * @param {Sought} sought
 * @param {unknown} payload
 */
function chosenLines(lines, sought, payload) {
  if (lines.length <= TRACE_LINES_MAX + 1) return lines
  const type = exceptionOf(payload)
  // A field may name the type without its module.
  const raised = lines.findLastIndex((line) => {
    const [name] = /^[\w.$]+(?=:|$)/.exec(line) ?? []
    return type !== undefined && `.${name}`.endsWith(`.${type}`)
  })
  const from = Math.max(0, raised + 1 - TRACE_LINES_MAX)
  const places = Array.from({ length: TRACE_LINES_MAX }, (_, step) => from + step)
  const isMatch = (line = '') => matchesIn(line, sought).length > 0
  const at = places.some((place) => isMatch(lines[place])) ? -1 : lines.findIndex(isMatch)
  if (at !== -1) places.splice(raised < 2 ? -2 : 0, 2, at)
  return lines.flatMap((line, place) => {
    if (places.includes(place)) return line
    return place === 0 || places.includes(place - 1) ? '…' : []
  })
}

/** @type {(field: Field, level: string) => boolean} */
const namesLevel = ({ path, text }, level) =>
  levelNamed(text) === level && LEVEL_FIELDS.some((name) => `.${path}`.endsWith(`.${name}`))

/** @type {(field: Field, sought: Sought) => boolean} */
const isMatched = ({ path, name, text }, sought) =>
  sought.names.some((one) => one === name || one === path) ||
  matchesIn(withoutColours(text), sought).length > 0
