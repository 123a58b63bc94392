// The syntax of the search field: words and "quoted phrases" become `contains`, and `path:value`
// becomes `where`, or `q` for a level. Text that merely has a colon, such as a URL, a time or an IPv6 address, stays text.
//
// Keeps: parseTerms(writeTerms(terms)) equals terms.

import { LEVEL_WORDS } from '../../../client/contract/log-record.mjs'

/** @typedef {{ path: string | null, value: string }} Term `path` is null for text anywhere. */

/** The node takes this many `contains`. A pasted line with more words is one phrase. */
const WORDS_MAX = 16

const QUOTED = String.raw`"(?:[^"\\]|\\.)*"`
/** The node splits `where` at its first colon, so a path has none. */
const QUOTED_PATH = String.raw`"(?:[^":\\]|\\[^:])+"`
const BARE_PATH = String.raw`[\p{L}_@$][\p{L}\p{N}_@$.-]*`
/** Not the rest of `https://…`, `C:\…`, `fe80::1` or `arn:aws:…`. A URL as the value is fine. */
const BARE_VALUE = String.raw`(?!//|\\)[^\s:"]+|[a-z][a-z\d+]*://\S+`
const TERM = new RegExp(
  `(?:(?:(?<path>${BARE_PATH}):|(?<key>${QUOTED_PATH}):\\s*)(?<value>${QUOTED}|${BARE_VALUE})|(?<phrase>${QUOTED}))(?=\\s|$)|\\S+`,
  'gsu',
)

/**
 * @param {string} text
 * @returns {Term[]}
 */
export function parseTerms(text) {
  const terms = [...text.matchAll(TERM)].map(({ 0: word, groups = {} }) => {
    const { path, key, value, phrase } = groups
    if (value !== undefined) return { path: path ?? unquote(key ?? ''), value: unquote(value) }
    // A word with an unpaired quote is a phrase that the user has not closed.
    return { path: null, value: phrase === undefined ? word.replace(/^"/, '') : unquote(phrase) }
  })
  const words = terms.filter(({ path, value }) => path === null && value !== '')
  if (words.length > WORDS_MAX) return [{ path: null, value: text.trim() }]
  return terms.filter((term) => term.path !== null || words.includes(term))
}

/**
 * `level:error` and `level:>=warn` mean the level of a log record, wherever its sender has put it.
 * @param {Term} term
 */
export const isLevelTerm = ({ path, value }) =>
  path === 'level' && LEVEL_WORDS.has(value.replace(/^[<>]=?/, '').toLowerCase())

/** @param {readonly Term[]} terms */
export const writeTerms = (terms) => terms.map(writeTerm).join(' ')

/**
 * @param {Term} one
 * @param {Term} other
 */
export const isSameTerm = (one, other) => one.path === other.path && one.value === other.value

/** @param {Term} term */
function writeTerm({ path, value }) {
  // An input element drops line breaks, and a bare quote could pair with one of the next term.
  const isPlain = /^[^\s\p{Cc}"]+$/u.test(value)
  if (path === null) return isPlain && parseTerms(value)[0]?.path === null ? value : quote(value)
  const key = new RegExp(`^${BARE_PATH}$`, 'u').test(path) ? path : quote(path)
  const isBare = isPlain && new RegExp(`^(?:${BARE_VALUE})$`).test(value)
  return `${key}:${isBare ? value : quote(value)}`
}

/** @param {string} text */
function quote(text) {
  const escaped = text
    .replaceAll(/["\\]/g, '\\$&')
    .replaceAll(/\p{Cc}/gu, (code) => `\\u${code.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return `"${escaped}"`
}

/**
 * Any other backslash is itself, so that `"C:\new folder"` means what it shows.
 * @param {string} text
 */
function unquote(text) {
  if (!text.startsWith('"')) return text
  return text.slice(1, -1).replaceAll(/\\(?:(["\\])|u([\da-f]{4}))/g, (_, same, code) => {
    return same ?? String.fromCharCode(Number.parseInt(code, 16))
  })
}
