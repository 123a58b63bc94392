// Where the texts of a query occur in what a row shows, and excerpts that keep those places.

import { withoutColours } from '../../../../client/contract/logs/colours.mjs'
import {
  foldCase,
  parseQuery,
  queryFault,
  termsOf,
} from '../../../../client/contract/query/query.mjs'

/** @typedef {{ texts: readonly string[], names: readonly string[] }} Sought `texts` are case-folded */

/** @type {Sought} */
const NOTHING = { texts: [], names: [] }

const MARKS_MAX = 50
/** Characters before a match that an excerpt keeps. */
const LEAD = 24
/** The shorter parts of a pasted row would be marked everywhere. */
const PART_LENGTH_MIN = 4

/**
 * @param {string} q
 * @returns {Sought}
 */
export function soughtBy(q) {
  if (queryFault(q) !== null) return NOTHING
  const terms = [...termsOf(parseQuery(q))].filter(({ isNegated }) => !isNegated)
  const texts = terms.flatMap((term) => {
    if (term.type === 'printed') {
      // Keys and values are marked one by one.
      const words = term.parts.flatMap((part) => [part, ...part.split(/["=]/)])
      return [...new Set(words)].filter(({ length }) => length >= PART_LENGTH_MIN)
    }
    return term.type === 'text' ? [term.text] : []
  })
  const names = terms.flatMap((term) => (term.type === 'field' ? [term.path] : []))
  return { texts: texts.map(foldCase), names }
}

/**
 * At most `max` characters of the text without its colours, around the first match if the cut would hide it.
 * @param {string} coloured
 * @param {number} max
 */
export function excerpt(coloured, max, sought = NOTHING) {
  const text = withoutColours(coloured)
  if (text.length <= max) return copyable(text)
  const [[at, end] = [0, 0]] = matchesIn(text, sought)
  const start = end <= max / 2 ? 0 : Math.max(0, at - LEAD)
  const part = text.slice(start, start + max).replace(/^\p{Cs}|\p{Cs}$/gu, '')
  return `${start > 0 ? '…' : ''}${copyable(part)}${start + max < text.length ? '…' : ''}`
}

/**
 * A browser copies a no-break space as a space, and drops a NUL. A pasted row is taken apart at what replaces them.
 * @param {string} text
 */
export const copyable = (text) => text.replaceAll('\xa0', '  ').replaceAll('\0', '\\u0000')

/**
 * @param {string} text
 * @param {Sought} sought
 * @returns {[start: number, end: number][]} ascending and disjoint
 */
export function matchesIn(text, { texts }) {
  const folded = texts.length === 0 ? '' : foldCase(text)
  const found = /** @type {[number, number][]} */ ([])
  for (const needle of texts) {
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
