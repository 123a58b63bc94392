// Completes the word at the caret of the search field: the name of a field, or one of its values.

import { LEVELS } from '../../../../client/contract/logs/log-record.mjs'
import { fieldTerm, foldCase, pathText, quote } from '../../../../client/contract/query/query.mjs'
import { PLACE } from './fields.mjs'

/**
 * @typedef {import('./facets.mjs').Facet} Facet
 * @typedef {{ from: number, to: number, name: string | null, prefix: string }} Word
 * `name` is null while the user types that.
 * @typedef {{ text: string, count: number | null }} Suggestion `text` replaces the word
 */

const SUGGESTIONS_MAX = 10
/** One term, with what may stand before it. A quote need not be closed yet. */
const TERM = /([(-]*)((?:"(?:[^"\\]|\\.)*"?|[^\s"])+)/gs
const FIELD = /^(?:([^":]+)|"([^"\\]+)"):(?:"([^"\\]*)"?|([^"]*))$/

/**
 * @param {string} text
 * @param {number} caret
 * @returns {Word | null} null within a phrase
 */
export function wordAt(text, caret) {
  for (const { 1: lead = '', 2: term = '', index } of text.matchAll(TERM)) {
    const from = index + lead.length
    if (caret < from || caret > from + term.length) continue
    const to = Math.max(caret, from + term.search(/(?<!\))\)*$/))
    const typed = text.slice(from, caret)
    const [, bare, quoted, phrase, word] = FIELD.exec(typed) ?? []
    const name = bare ?? quoted
    if (name !== undefined) return { from, to, name, prefix: phrase ?? word ?? '' }
    return typed.includes('"') ? null : { from, to, name: null, prefix: typed }
  }
  return { from: caret, to: caret, name: null, prefix: '' }
}

/**
 * @param {Word} word
 * @returns {string} the query whose fields have the suggestions for it
 */
export function queryFor({ name, prefix }) {
  if (name === null || name === 'level') return ''
  return `${pathText(name)}:${prefix === '' ? '' : quote(prefix)}*`
}

/**
 * @param {Word} word
 * @param {readonly Facet[]} fields of queryFor(word)
 * @returns {Suggestion[]}
 */
export function suggestionsFor({ name, prefix }, fields) {
  if (name === null) {
    const at = (/** @type {Facet} */ field) => foldCase(field.name).indexOf(foldCase(prefix))
    return fields
      .filter((field) => at(field) !== -1)
      .sort((one, other) => Math.sign(at(one)) - Math.sign(at(other)))
      .slice(0, SUGGESTIONS_MAX)
      .map((field) => ({ text: `${pathText(field.name)}:`, count: field.count }))
  }
  const { values = [] } = fields.find((field) => field.name === name.replace(PLACE, '')) ?? {}
  const found = values
    .filter(({ value }) => value.startsWith(prefix))
    .map(({ value, count }) => ({ text: fieldTerm(name, value), count }))
  const bounds = (name === 'level' ? LEVELS.slice(1, -1).toReversed() : [])
    .filter((level) => `>=${level}`.startsWith(prefix))
    .map((level) => ({ text: `level:>=${level}`, count: null }))
  return [...found, ...bounds].slice(0, SUGGESTIONS_MAX)
}
