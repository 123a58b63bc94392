// The pattern of a text, which texts share if they differ only in numbers and ids, and the exception of a record.
// Patterns are not stored, and depend on no other text, so all pages, nodes and shards agree on them.
// Invariant: each run of letters and spaces in a pattern occurs in the text or the type. The filter relies on it.
//
// This is JavaScript, because the explorer loads it as it is.

import { uncoloured } from '../logs/colours.mjs'
import { MESSAGE_PATHS } from '../logs/log-record.mjs'

export const PLACEHOLDER = '<*>'
/** Longer values are grouped by their beginnings. */
const GROUP_VALUE_LENGTH_MAX = 300
const TYPE_LENGTH_MAX = 120

/** Without Thai, Chinese, Japanese and Korean, in which a number can touch a whole sentence. */
const WORD = /(?:[\w%-]|[^\P{L}A-Za-z\u0e00-\u0e7f\u3040-\ud7af])+/gu
const VARIES = /\d|^[a-f-]{8,}$/i
const ADDRESS = /(?<![\w.+-])[\w.+-]{1,64}@[\w-]{1,63}\.[\w.-]{1,190}/g
const TOKEN_LENGTH_MIN = 16
/** Such a key says that its value is an id, even one without digits. */
const NAMED_ID =
  /((?:\b|_)(?:id|user|username|token|session)=["']?|[a-z]I[dD]=["']?)[\p{L}.<*>_-]+/gu
/** The rest of a host name that has a number. */
const DOMAIN =
  /<\*>(?:\.[a-z-]{1,63}){0,5}\.(?:com|net|org|edu|gov|internal|local)(?:\.[a-z]{2})?(?![\w-]|\.\w)/g
/** Programs choose these by the size of the number. */
const UNIT =
  /<\*> (?:[kKMGT]i?B|B|[nµum]?s|sec|min|(?:byte|second|minute|hour|day)s?)(?![\p{L}=_-])/gu
const DATE_WORD =
  /\b(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? )?(?:(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)[ /]{1,2})?<\*>/g
const NEIGHBOURS = /<\*>(?:[ .,:/+]{1,2}<\*>)+/g

/** @param {string} text */
export const shortened = (text) =>
  (text.length > GROUP_VALUE_LENGTH_MAX
    ? `${text.slice(0, GROUP_VALUE_LENGTH_MAX)}…`
    : text
  ).toWellFormed()

/** @param {string} text */
export function firstLineOf(text) {
  // Before it is masked, so that the cut of a pattern does not depend on the lengths of its numbers.
  const head = uncoloured(text.slice(0, 4 * GROUP_VALUE_LENGTH_MAX)).trimStart()
  const end = head.indexOf('\n')
  return (end === -1 ? head : head.slice(0, end)).trimEnd()
}

/**
 * @param {string} text
 * @param {string} [exception] its type
 */
export function patternOf(text, exception) {
  const line = firstLineOf(text)
  const pattern = shortened(
    (line.includes('@') ? line.replace(ADDRESS, PLACEHOLDER) : line)
      .replace(WORD, (word) => (VARIES.test(word) || isToken(word) ? PLACEHOLDER : word))
      .replace(NAMED_ID, `$1${PLACEHOLDER}`)
      .replace(DOMAIN, PLACEHOLDER)
      .replace(UNIT, PLACEHOLDER)
      .replace(DATE_WORD, PLACEHOLDER)
      .replace(NEIGHBOURS, PLACEHOLDER),
  )
  return exception === undefined || pattern.includes(exception)
    ? pattern
    : `${pattern} (${exception})`
}

/**
 * One random id of 21 characters in 35 has no digit. About half of its letters are capitals, unlike those of a name.
 * @param {string} word
 */
function isToken(word) {
  if (word.length < TOKEN_LENGTH_MIN) return false
  const capitals = word.replace(/[^A-Z]/g, '').length
  const humps = word.match(/[a-z][A-Z]/g)?.length ?? 0
  return humps >= 3 && 3 * capitals >= word.length
}

const PLACES = [[], ['fields'], ['attributes'], ['data']]
const TYPE_FIELDS = [
  'exception.type',
  'error.type',
  'error.kind',
  'error.name',
  'err.type',
  'err.name',
  'exc_type',
]
const TRACE_FIELDS = [
  ...[
    'exception.stacktrace',
    'error.stack_trace',
    'error.stack',
    'err.stack',
    'exception',
    'Exception',
  ],
  ...['exc_info', 'stack', 'stack_trace', 'stacktrace', 'traceback', '@x'],
]
const TRACEBACK = 'Traceback (most recent call last):'
/** The first line behind the frames, which are indented. In a group of exceptions, it follows a bar. */
const RAISED = /\n(?: {2,40}\| )?([A-Za-z_][\w.<>]{0,119})(?=:|\r?\n|$)/
const THROWN =
  /^[ \t]{0,8}(?:Uncaught |Exception in thread "[^"\n]{0,80}" )?([\w$.]{0,110}(?:Exception|Error|Throwable))(?=$|:| [[(])/m
/** A class of any name, if a frame follows. */
const BEFORE_FRAME =
  /^(?:Exception in thread "[^"\n]{0,80}" )?((?:[a-z]\w{0,30}\.){0,8}[A-Z][\w$]{0,60})(?:: .{0,500})?\r?\n[ \t]{1,8}at /m

/**
 * Python prints the exception that counts last, and other runtimes first.
 * @param {string} trace
 */
function typeIn(trace) {
  const text = uncoloured(trace)
  const at = text.lastIndexOf(TRACEBACK)
  return (
    at === -1 ? (THROWN.exec(text) ?? BEFORE_FRAME.exec(text)) : RAISED.exec(text.slice(at))
  )?.[1]
}

/** @typedef {{ path: readonly string[], read: (text: string) => string | undefined }} Source */

/** @type {(fields: string[], read: Source['read']) => Source[]} */
const sourcesOf = (fields, read) =>
  fields
    .flatMap((field) => (field.includes('.') ? [[field], field.split('.')] : [[field]]))
    .flatMap((keys) => PLACES.map((place) => ({ path: [...place, ...keys], read })))

/**
 * The strings of a payload that can name its exception. The first one that does counts.
 * @type {readonly Source[]}
 */
export const EXCEPTION_SOURCES = [
  ...sourcesOf(TYPE_FIELDS, (text) => text.slice(0, TYPE_LENGTH_MAX).toWellFormed() || undefined),
  ...sourcesOf(TRACE_FIELDS, typeIn),
  ...MESSAGE_PATHS.map((path) => ({
    path,
    read: (/** @type {string} */ text) => (text.includes('\n') ? typeIn(text) : undefined),
  })),
]

/** @param {unknown} payload */
export function exceptionOf(payload) {
  for (const { path, read } of EXCEPTION_SOURCES) {
    let value = payload
    for (const key of path) value = /** @type {Record<string, unknown> | null} */ (value)?.[key]
    const type = typeof value === 'string' ? read(value) : undefined
    if (type !== undefined) return type
  }
  return undefined
}
