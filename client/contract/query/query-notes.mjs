// Says where a query has the syntax of another log tool, which is ordinary text here. Such a query cannot
// be refused, because log lines have these words, too. Quotes say that the text is meant, and get no note.

import { parseQuery, queryFault } from './query.mjs'

/** @typedef {readonly (readonly [habit: RegExp, advice: string])[]} Habits The first that fits counts. */

const FIELD = 'A field is written without spaces, as in status:500, -status:500 or status:>=500.'
const EITHER = 'Several values need OR between them, as in status:(500 OR 502).'
const WILDCARD = 'The only pattern is one * at the end of a value, as in status:5*.'
const RANGE = 'Only numbers and levels have ranges, as in status:>=500 status:<600.'
const NEGATION = 'A minus excludes a term, as in -timeout or -status:500.'
const QUOTES = 'Only double quotes enclose a text.'

/** @type {Habits} */
const OF_WORD = [
  [/^(?:or|and|not)(?:$|\()|&&|\|\|/i, 'The operators are OR, AND and NOT, in capitals.'],
  [/^\{[\w.]*(?:$|[=!])/, 'A label is a field, and needs no braces, as in app:shop.'],
  [/[=!|]~|^(?:LIKE|~)$|\w\.?\*\w/, WILDCARD],
  [/^\||^\+\p{L}/u, 'All terms must hold, so a space between them is enough.'],
  [/^![^=]|^!$/, NEGATION],
  [/^IN(?:$|\()/, EITHER],
  [/^['`“]/, QUOTES],
  [/^[\p{L}_@$][^\s:=<>]*(?::|[!=]?=|[<>]=?)$|^(?:!=|[:=])|^[<>]=?[\d.]*$/u, FIELD],
  [/^[\p{L}_@$][^\s:=<>]*(?::?[<>]|:[[{])/u, RANGE],
  [/^[\w.]+\[[^\]]*\][\w.]*[:=]./, 'A path has only dots, and no index, as in items.sku:7.'],
  [
    /^[\p{L}_@$][^\s:=]*[:=](?!\/\/)./u,
    'For a field, put its path and its value in quotes: "a/b":"f(x)".',
  ],
]

/** @type {Habits} */
const OF_VALUE = [
  [/^in\(|^\((?![^\s"(),|]+\)$)|\w(?:,|\|\|?)\w/, EITHER],
  [/^[[{]|^\d+\.\.\d+$|^\d00-\d99$/, RANGE],
  [/^!/, NEGATION],
  [/^=/, FIELD],
  [/^['`“]/, QUOTES],
  [/&&|,$/, 'All terms must hold, so a space between them is enough.'],
  [/\*.|^~|^\d(?:xx|\?\?)$|^\/[^|^$+\\[.]*[|^$+\\[.].*\/$/i, WILDCARD],
]

/** @type {Habits} */
const OF_PATH = [
  [/^(?:_exists_|has)$/, 'Events that have a field are found as in trace_id:*.'],
  // Logstash, Serilog and hclog do have such keys.
  [
    /^@(?!(?:timestamp|version|message|level|module|caller|type|[a-z]|mt)$)|^\$\./,
    'A path needs no @ or $ before it, as in http.status:500.',
  ],
]

/**
 * @param {string} q
 * @returns {string[]} whole sentences, with each advice once; none if the query is wrong
 */
export function notesAbout(q) {
  const notes = /** @type {Map<string, string>} */ (new Map())
  /** @type {(habits: Habits, text: string, reading: string) => void} */
  const check = (habits, text, reading) => {
    const advice = habits.find(([habit]) => habit.test(text))?.[1]
    if (advice === undefined || notes.has(advice)) return
    notes.set(advice, `${JSON.stringify(text)} was read as ${reading}. ${advice}`)
  }
  /** @param {import('./query.mjs').Query} node */
  const visit = (node) => {
    const written = q.slice(node.from, node.to)
    const beginsQuoted = /^[\s(]*"/.test(written)
    if ('of' in node) node.of.forEach(visit)
    else if (node.type === 'text' && node.or) visit(node.or)
    else if (node.type === 'text' && !beginsQuoted) check(OF_WORD, node.text, 'text')
    if (node.type === 'field' && !beginsQuoted) check(OF_PATH, node.path, 'the name of a field')
    if ('test' in node && 'value' in node.test && !/[:=]\s*"|"\*?\)*$/.test(written)) {
      const { is, value } = node.test
      check(OF_VALUE, is === 'prefix' ? `${value}*` : value, 'a plain value')
    }
  }
  if (queryFault(q) === null) visit(parseQuery(q))
  return [...notes.values()]
}
