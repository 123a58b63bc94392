// What a click does to the text of a query: it adds, removes or negates one of the terms that must all
// hold. The other terms keep their meaning, and the spelling that the user gave them.

import {
  parseQuery,
  pathText,
  queryFault,
  quote,
} from '../../../../client/contract/query/query.mjs'

/**
 * @typedef {import('../../../../client/contract/query/query.mjs').Query} Tree
 * @typedef {object} Clause one of the terms at the top
 * @property {string} text without its negation
 * @property {boolean} isNegated
 * @property {Tree} tree of `text`
 * @property {string} written
 */

/**
 * @param {string} q
 * @returns {Clause[]} none if it does not parse
 */
export function clausesOf(q) {
  if (queryFault(q) !== null) return []
  const whole = parseQuery(q)
  const isBareOr = whole.type === 'or' && isBare(q, whole)
  return (whole.type === 'and' && isBare(q, whole) ? whole.of : [whole]).map((node) => {
    const tree = node.type === 'not' && isBare(q, node) ? node.of[0] : node
    const text = isBareOr ? `(${enclosable(q, node)})` : q.slice(tree.from, tree.to)
    const written = isBareOr ? text : q.slice(node.from, node.to)
    return { text, isNegated: tree !== node, tree, written }
  })
}

/**
 * Whether the operation has no parentheses of its own. Only then is it taken apart: in
 * `status:(500 OR 502)`, the text of an operand lacks its field.
 * @param {string} q
 * @param {Extract<Tree, { of: unknown }>} node
 */
function isBare(q, node) {
  if (node.type === 'not') return /^(?:-|NOT[\s(])/.test(q.slice(node.from))
  return node.from === (node.of[0] ?? node).from
}

/**
 * Adds the term, or takes it away if the query has it already. It replaces its own opposite.
 * @param {string} q
 * @param {string} term
 * @param {boolean} isNegated
 */
export function toggled(q, term, isNegated) {
  const clauses = clausesOf(q)
  const texts = clauses.map(({ written }) => written)
  const place = clauses.findIndex(({ text }) => text === term)
  // `-1` and `--force` are text.
  const wanted = isNegated ? `${/^[\d)-]/.test(term) ? 'NOT ' : '-'}${term}` : term
  if (place === -1) return [...texts, wanted].join(' ')
  const isThere = clauses[place]?.isNegated === isNegated
  return texts.toSpliced(place, 1, ...(isThere ? [] : [wanted])).join(' ')
}

/**
 * Adds the term, unless the query has it already.
 * @param {string} q
 * @param {string} term
 * @param {boolean} isNegated
 */
export function narrowed(q, term, isNegated) {
  const has = clausesOf(q).some((one) => one.text === term && one.isNegated === isNegated)
  return has ? q : toggled(q, term, isNegated)
}

/**
 * Does to a text that the user has typed, but not yet searched for, what a click has done to the query.
 * @param {string} typed
 * @param {string} before
 * @param {string} after
 */
export function editedAlike(typed, before, after) {
  const termsOf = (/** @type {string} */ q) => clausesOf(q).map(({ written }) => written)
  const [had, has] = [termsOf(before), termsOf(after)]
  const own = queryFault(typed) === null ? termsOf(typed) : [typed]
  const kept = own.filter((term) => has.includes(term) || !had.includes(term))
  return [...kept, ...has.filter((term) => !had.includes(term) && !own.includes(term))].join(' ')
}

/**
 * The text of a node, with quotes around words such as `:)`, which would close a parenthesis around it.
 * @param {string} q
 * @param {Tree} node
 * @returns {string}
 */
function enclosable(q, node) {
  const text = q.slice(node.from, node.to)
  if ('of' in node) {
    if (!isBare(q, node)) return text
    const starts = [node.from, ...node.of.map(({ to }) => to)]
    const parts = node.of.map((one, at) => q.slice(starts[at], one.from) + enclosable(q, one))
    return parts.join('') + q.slice(starts.at(-1), node.to)
  }
  if (text.startsWith('(') || !/[()]/.test(text)) return text
  if (node.type === 'text') return node.or ? text : quote(node.text)
  if (!('test' in node) || !('value' in node.test) || /[<>]/.test(node.test.is)) return text
  const path = node.type === 'field' ? node.path : node.type
  const name = text.startsWith('"') ? quote(path) : pathText(path)
  return `${name}:${quote(node.test.value)}${node.test.is === 'prefix' ? '*' : ''}`
}
