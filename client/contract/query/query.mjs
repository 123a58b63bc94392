// The query language of `q`: its parser, and how a program writes a term. docs/guides/search.md describes it.
//
//   level:>=warn -path:/health* (host:web-1 OR host:web-2) "connection reset" ms:>=500
//
// This is JavaScript, because the explorer loads it as it is.

import { LEVELS, levelNamed } from '../logs/log-record.mjs'
import { printedParts } from './printed-text.mjs'

export const QUERY_LENGTH_MAX = 1_024
const QUERY_TERMS_MAX = 32
/** Parentheses and negations within each other. */
const QUERY_DEPTH_MAX = 8
/** How many fields GET /fields lists. */
export const FIELDS_LISTED_MAX = 200

/**
 * @typedef {import('../logs/log-record.mjs').Level} Level
 * @typedef {'<' | '<=' | '>' | '>='} Comparison
 * @typedef {{ is: '=' | 'prefix' | Comparison, value: string } | { is: 'present' }} Test
 *
 * @typedef {{ type: 'text', text: string, or?: Query }
 *   | { type: 'printed', parts: readonly string[] }
 *   | { type: 'level', levels: readonly Level[] }
 *   | { type: 'host' | 'topic' | 'source' | 'event_id', test: Test }
 *   | { type: 'field', path: string, test: Test }} Term
 * `topic`, `source` and `event_id` hold for that of the event, and for a field of this name.
 * A text such as `status=500` may stand in a line or name a field. It also holds if its `or` does.
 *
 * @typedef {{ type: 'and' | 'or', of: readonly Query[] } | { type: 'not', of: readonly [Query] }} Operation
 * @typedef {(Term | Operation) & { from: number, to: number }} Query with its place in the text.
 * The empty query is an `and` of nothing.
 */

/** Its message is the rest of a sentence about the query, and names the place. */
class QueryError extends Error {
  /**
   * @param {string} fault
   * @param {number} at an index in the text
   */
  constructor(fault, at) {
    super(`${fault}, at character ${at + 1}`)
    this.at = at
  }
}

const PATH = /[\p{L}_@$][\p{L}\p{N}_@$.-]*(?=:)/uy
const KEYWORD = /(?:OR|AND|NOT)(?=[\s(]|$)/y
/** `-1` and `--force` are text. */
const MINUS = /-(?=[^\s\d)-])/y
const QUOTED = /"(?:[^"\\]|\\.)*"/sy
const WORD = /\S*/y
const SPACE = /\s*/y
/** Not the rest of `https://…`, `C:\…`, `fe80::1` or `arn:aws:…`. A URL as the value is fine. */
const VALUE = /^(?:(?!\/\/|\\)[^:]+|[a-z][a-z\d+]*:\/\/.+)$/s
/** A field as other tools write it: `status>=500`, `user="Siti A"`, `peer:db1:5432`. */
const PAIR =
  /^([\p{L}_@$][\p{L}\p{N}_@$.-]*)(:(?!\/\/)|[!=]?=|[<>]=?)("(?:[^"\\]|\\.)*"\*?|[^"()=][^"()]*)$/su
const QUOTED_PAIR = /[\p{L}_@$][\p{L}\p{N}_@$.-]*[!=]?="(?:[^"\\]|\\.)*"\*?(?=[\s)]|$)/suy
/** Lucene's. A brace excludes its bound. */
const RANGE = /^([^:]+):([[{])([\w.*-]+) TO ([\w.*-]+)([\]}])(?=[\s)]|$)/
/** One value in parentheses, or a first value with an operator beside it. */
const VALUE_LIST =
  /^:\((?:([<>]=?-?\d[\d.]*|[^\s"()<>,|-][^\s"(),|]*)\)(?=[\s)]|$)|"[^"\\]*"\)(?=[\s)]|$)|[\s(]*(?:NOT|(?:-?"(?:[^"\\]|\\.)*"\*?|[^\s"()]+)\s+(?:OR|AND))[\s(])/s
const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/

/** As JSON spells one. */
export const isNumber = (/** @type {string} */ text) => NUMBER.test(text)

/**
 * @param {string} text
 * @returns {Query}
 * @throws {QueryError}
 */
export function parseQuery(text) {
  if (text.length > QUERY_LENGTH_MAX) {
    throw new QueryError(`has more than ${QUERY_LENGTH_MAX} characters`, QUERY_LENGTH_MAX)
  }
  return new Parser(text).query()
}

/**
 * @param {string} text
 * @returns {QueryError | null}
 */
export function queryFault(text) {
  try {
    parseQuery(text)
    return null
  } catch (error) {
    if (error instanceof QueryError) return error
    throw error
  }
}

class Parser {
  #text
  #at = 0
  #terms = 0
  #parentheses = 0
  /** Within `status:(500 OR 502)`: reads a value of that field. */
  #readValue = /** @type {(() => Term) | null} */ (null)

  /** @param {string} text */
  constructor(text) {
    this.#text = text
  }

  /** @returns {Query} */
  query() {
    if (this.#text.trim() === '') return { type: 'and', of: [], from: 0, to: 0 }
    const query = this.#any(0)
    if (this.#at < this.#text.length) throw new QueryError('has a ) without a (', this.#at)
    return query
  }

  /** @param {number} depth */
  #any(depth) {
    const of = [this.#all(depth)]
    while (this.#takes('OR')) of.push(this.#all(depth))
    return joined('or', of)
  }

  /** @param {number} depth */
  #all(depth) {
    const of = [this.#one(depth)]
    // Between values, a space means OR in Lucene and AND here, so it means neither.
    while (this.#takes('AND') || !(this.#isAtEnd() || this.#readValue)) of.push(this.#one(depth))
    return joined('and', of)
  }

  /**
   * @param {number} depth
   * @returns {Query}
   */
  #one(depth) {
    const isMissing = this.#isAtEnd() || this.#peek(KEYWORD) === 'AND'
    const from = this.#at
    if (isMissing) throw new QueryError('needs a word, a "phrase" or a field:value', from)
    if (depth > QUERY_DEPTH_MAX) {
      throw new QueryError(`has more than ${QUERY_DEPTH_MAX} levels of ( and NOT`, from)
    }
    if (this.#takes('NOT') || this.#take(MINUS)) {
      const inner = this.#one(depth + 1)
      return { type: 'not', of: [inner], from, to: inner.to }
    }
    if (this.#text[from] !== '(')
      return { ...(this.#valueList(depth) ?? this.#term()), from, to: this.#at }
    this.#at += 1
    this.#parentheses += 1
    const inner = this.#any(depth + 1)
    if (!this.#isAtEnd()) throw new QueryError('needs OR or AND between two values', this.#at)
    if (this.#text[this.#at] !== ')') throw new QueryError('has a ( that is not closed', from)
    this.#parentheses -= 1
    return { ...inner, from, to: ++this.#at }
  }

  /**
   * `status:(500 OR 502)`. Null if no such list begins here.
   * @param {number} depth
   * @returns {Term | Operation | null}
   */
  #valueList(depth) {
    const from = this.#at
    const field = this.#readValue ? null : fieldAtStartOf(this.#text.slice(from))
    const [list, onlyWord] = (field && VALUE_LIST.exec(field.rest)) ?? []
    if (field === null || list === undefined) return null
    this.#at = this.#text.length - field.rest.length + 1
    this.#readValue = () => this.#fieldTerm(field.name, this.#test(), from, field.isQuoted)
    const values = this.#one(depth)
    this.#readValue = null
    if (onlyWord === undefined) return values
    // Programs write values such as `(none)`.
    const written = this.#fieldTerm(
      field.name,
      { is: '=', value: `(${onlyWord})` },
      from,
      field.isQuoted,
    )
    return { type: 'or', of: [values, { ...written, from, to: this.#at }] }
  }

  /** @returns {Term | Operation} */
  #term() {
    const from = this.#at
    const term =
      this.#readValue?.() ?? (this.#text[from] === '"' ? this.#quotedTerm() : this.#bareTerm())
    if (!/^[\s)]?$/.test(this.#text.charAt(this.#at))) {
      throw new QueryError('needs a space behind the closing quote', this.#at)
    }
    this.#terms += term.type === 'printed' ? term.parts.length : 1
    if (this.#terms <= QUERY_TERMS_MAX) return term
    throw new QueryError(`has more than ${QUERY_TERMS_MAX} terms`, from)
  }

  /** @returns {Term} */
  #quotedTerm() {
    const from = this.#at
    const text = this.#quoted()
    if (text === '') throw new QueryError('has quotes without a text', from)
    if (!this.#take(/:\s*/y)) return { type: 'text', text }
    return this.#fieldTerm(text, this.#test(), from, true)
  }

  /** @returns {Term | Operation} */
  #bareTerm() {
    const from = this.#at
    if (this.#take(/\*:(?=")/y)) {
      const parts = printedParts(this.#quoted())
      if (parts.length === 0) throw new QueryError('has quotes without a text', from + 2)
      return { type: 'printed', parts }
    }
    const path = this.#peek(PATH)
    const range = path === '' ? null : RANGE.exec(this.#text.slice(from))
    const word = range?.[0] ?? (this.#quotedPair() || this.#word())
    const value = word.slice(path.length + 1)
    if (range || path === '' || !(value.startsWith('"') || VALUE.test(value))) {
      this.#at += word.length
      if (word === '*') return { type: 'and', of: [] }
      const text = word.replace(/^\*/, '').replace(/\*$/, '') || word
      const own = range ? rangeAsTerms(range) : pairAsTerms(word)
      if (own === null || queryFault(own) !== null) return { type: 'text', text }
      return { type: 'text', text, or: placed(parseQuery(own), from, this.#at) }
    }
    this.#at += path.length + 1
    return this.#fieldTerm(path, this.#test(), from, false)
  }

  /**
   * @param {string} path
   * @param {Test} test
   * @param {number} from
   * @param {boolean} isQuoted then it is always the path of a field, also if it is `level`
   * @returns {Term}
   */
  #fieldTerm(path, test, from, isQuoted) {
    if (isQuoted) return { type: 'field', path, test: this.#numeric(test, from) }
    const levels = path === 'level' ? levelsOf(test, from) : null
    if (levels !== null) return { type: 'level', levels }
    const isOwn = path === 'host' || path === 'topic' || path === 'source' || path === 'event_id'
    this.#numeric(test, from)
    return isOwn ? { type: path, test } : { type: 'field', path, test }
  }

  /** Outside parentheses, a `)` behind the quote belongs to the word. */
  #quotedPair() {
    const pair = this.#peek(QUOTED_PAIR)
    return this.#parentheses === 0 && this.#text[this.#at + pair.length] === ')' ? '' : pair
  }

  /** @returns {Test} */
  #test() {
    if (this.#text[this.#at] === '"') {
      const value = this.#quoted()
      return { is: this.#take(/\*/y) ? 'prefix' : '=', value }
    }
    const word = this.#word()
    if (word === '') throw new QueryError('needs a value behind the colon', this.#at)
    this.#at += word.length
    if (word === '*') return { is: 'present' }
    const is = /** @type {Comparison | undefined} */ (/^[<>]=?/.exec(word)?.[0])
    if (is !== undefined) return { is, value: word.slice(is.length) }
    return word.endsWith('*')
      ? { is: 'prefix', value: word.slice(0, -1) }
      : { is: '=', value: word }
  }

  /**
   * @param {Test} test
   * @param {number} from
   */
  #numeric(test, from) {
    if (test.is === 'present' || test.is === '=' || test.is === 'prefix') return test
    if (isNumber(test.value)) return test
    throw new QueryError(`needs a number behind ${test.is}, as in ms:${test.is}500`, from)
  }

  /** Any other backslash is itself, so that `"C:\new folder"` means what it shows. */
  #quoted() {
    const quoted = this.#take(QUOTED)
    if (quoted === '') throw new QueryError('has a quote that is not closed', this.#at)
    return unquoted(quoted)
  }

  /** Up to the next space, or to a `)` that closes one of the query: `(a OR f(x))` has the word `f(x)`. */
  #word() {
    const word = this.#peek(WORD)
    let own = 0
    for (let at = 0; at < word.length && this.#parentheses > 0; at++) {
      if (word[at] === '(') own += 1
      if (word[at] === ')' && own-- === 0) return word.slice(0, at)
    }
    return word
  }

  /** Of a list of terms that must all hold. */
  #isAtEnd() {
    this.#take(SPACE)
    const next = this.#text[this.#at]
    return next === undefined || next === ')' || this.#peek(KEYWORD) === 'OR'
  }

  /** @param {string} keyword */
  #takes(keyword) {
    this.#take(SPACE)
    return this.#peek(KEYWORD) === keyword && this.#take(KEYWORD) !== ''
  }

  /** @param {RegExp} sticky */
  #peek(sticky) {
    sticky.lastIndex = this.#at
    return sticky.exec(this.#text)?.[0] ?? ''
  }

  /** @param {RegExp} sticky */
  #take(sticky) {
    const taken = this.#peek(sticky)
    this.#at += taken.length
    return taken
  }
}

/**
 * @param {string} word
 * @returns {string | null} the same in our own syntax, which has no further PAIR
 */
function pairAsTerms(word) {
  const [, path, sign = '', written = ''] = PAIR.exec(word) ?? []
  if (path === undefined || /^[<>]/.test(written)) return null
  if (/[<>]/.test(sign)) return written.includes(':') ? null : `${path}:${sign}${written}`
  const bare = written.replace(/\*$/, '')
  const value =
    bare === '' || bare.startsWith('"') ? written : quote(bare) + written.slice(bare.length)
  return sign === '!=' ? `${path}:* -${path}:${value}` : `${path}:${value}`
}

/** @param {RegExpExecArray} range */
function rangeAsTerms([, path, open, low, high, close]) {
  const above = low === '*' ? '*' : `>${open === '[' ? '=' : ''}${low}`
  const below = high === '*' ? '*' : `<${close === ']' ? '=' : ''}${high}`
  return `${path}:${above} ${path}:${below}`
}

/** @type {(query: Query, from: number, to: number) => Query} */
function placed(query, from, to) {
  if ('of' in query) for (const inner of query.of) placed(inner, from, to)
  return Object.assign(query, { from, to })
}

/** @param {string} quoted */
function unquoted(quoted) {
  return quoted
    .slice(1, -1)
    .replaceAll(/\\(?:(["\\])|u([\da-fA-F]{4}))/g, (_, same, code) => same ?? unitOf(code))
    .toWellFormed()
}

const unitOf = (/** @type {string} */ hex) => String.fromCharCode(Number.parseInt(hex, 16))

/**
 * @param {'and' | 'or'} type
 * @param {Query[]} of at least one
 * @returns {Query}
 */
function joined(type, of) {
  const [first, last] = /** @type {[Query, Query]} */ ([of[0], of.at(-1)])
  return of.length === 1 ? first : { type, of, from: first.from, to: last.to }
}

/**
 * @param {Test} test
 * @param {number} from
 * @returns {readonly Level[] | null} null if the value is no level, so that `level:audit` is a field
 */
function levelsOf(test, from) {
  if (test.is === 'present') return LEVELS
  const level = test.is === 'prefix' ? undefined : levelNamed(test.value)
  if (level === undefined) {
    if (test.is === '=' || test.is === 'prefix' || isNumber(test.value)) return null
    throw new QueryError(`needs one of the levels ${LEVELS.join(', ')} behind ${test.is}`, from)
  }
  const rank = LEVELS.indexOf(level)
  return LEVELS.filter((_, other) => test.is.includes('<=>'.charAt(Math.sign(other - rank) + 1)))
}

/**
 * All terms of a query, and whether a match has them or lacks them.
 * @param {Query} query
 * @returns {Generator<Term & { isNegated: boolean }>}
 */
export function* termsOf(query, isNegated = false) {
  if (query.type === 'text' && query.or) yield* termsOf(query.or, isNegated)
  if (!('of' in query)) return yield { ...query, isNegated }
  for (const inner of query.of) yield* termsOf(inner, isNegated !== (query.type === 'not'))
}

/**
 * A term for the events in which the field of this name equals the value. With the names that
 * GET /fields gives: `level`, `host`, `topic` and `source` have their special meaning.
 * @param {string} name
 * @param {string} value
 */
export function fieldTerm(name, value) {
  const isBare = /^[^\s\p{Cc}"():*<>\\]+$/u.test(value) && VALUE.test(value)
  return `${pathText(name)}:${isBare ? value : quote(value)}`
}

/** @param {string} name */
export const pathText = (name) =>
  /^[\p{L}_@$][\p{L}\p{N}_@$.-]*$/u.test(name) ? name : quote(name)

/**
 * Reads the field at the start of a text, as pathText() writes it. In quotes, no name has a special meaning.
 * @param {string} text
 * @returns {{ name: string, isQuoted: boolean, rest: string } | null}
 */
export function fieldAtStartOf(text) {
  const isQuoted = text.startsWith('"')
  const sticky = isQuoted ? QUOTED : PATH
  sticky.lastIndex = 0
  const [written = ''] = sticky.exec(`${text}:`) ?? []
  const name = isQuoted ? unquoted(written) : written
  return name === '' ? null : { name, isQuoted, rest: text.slice(written.length) }
}

/** @param {string} text */
export function quote(text) {
  const escaped = text
    .replaceAll(/["\\]/g, '\\$&')
    // An input element drops line breaks.
    .replaceAll(/\p{Cc}/gu, (code) => `\\u${code.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return `"${escaped}"`
}

/**
 * The query for a second try: it finds the event from which this text was copied, whatever its syntax
 * and length. Of a text that is too long for a query, it keeps the beginnings of the longest parts.
 * @param {string} text
 * @returns {string | null} null if the text has nothing to search for
 */
export function asPlainText(text) {
  const longestFirst = printedParts(text).sort((one, other) => other.length - one.length)
  const chosen = longestFirst.slice(0, QUERY_TERMS_MAX)
  for (let length = QUERY_LENGTH_MAX; ; length = Math.floor(length * 0.9)) {
    const starts = chosen.map((part) => part.slice(0, length).replace(/\p{Cs}$/u, '')).join('  ')
    const query = `*:${quote(starts)}`
    if (query.length <= QUERY_LENGTH_MAX) return printedParts(starts).length === 0 ? null : query
  }
}

/**
 * Makes upper and lower case equal. It never turns another character into an ASCII letter, as
 * toLowerCase() does with İ and the Kelvin sign, so the node can look for ASCII in the stored bytes.
 * @param {string} text
 */
export const foldCase = (text) =>
  text.replaceAll(/[^\u0130\u212a]+/g, (run) => run.toLowerCase()).replaceAll('ς', 'σ')
