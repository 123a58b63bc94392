// The pattern of a text, which texts share if they differ only in numbers and ids, and the exception of a record.
// Patterns are not stored, and depend on no other text, so all pages, nodes and shards agree on them.
//
// This is JavaScript, because the explorer loads it as it is.

import { uncoloured } from '../logs/colours.mjs'
import { MESSAGE_PATHS } from '../logs/log-record.mjs'
import { maskSkeleton, maskWords, skeletonOf } from './masking.mjs'

/** Longer values are grouped by their beginnings. */
const GROUP_VALUE_LENGTH_MAX = 300
const TYPE_LENGTH_MAX = 120
/** Of all skeletons that one search remembers. */
const REMEMBERED_LENGTH_MAX = 100_000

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
export const patternOf = (text, exception) => new Masker().patternOf(firstLineOf(text), exception)

/** For the lines of one search, which mostly share their skeletons. */
export class Masker {
  #bySkeleton = /** @type {Map<string, string>} */ (new Map())
  #length = 0
  #sought

  /** @param {string} [sought] the pattern of a filter. A line also gets it if it had it in release 0.5. */
  constructor(sought) {
    this.#sought = sought
  }

  /**
   * @param {string} line from firstLineOf()
   * @param {string} [exception]
   */
  patternOf(line, exception) {
    const pattern = withException(this.#masked(skeletonOf(line)), exception)
    if (this.#sought === undefined || this.#sought === pattern) return pattern
    const released = withException(shortened(maskWords(line)), exception)
    return released === this.#sought ? released : pattern
  }

  /** @param {string} skeleton */
  #masked(skeleton) {
    const known = this.#bySkeleton.get(skeleton)
    if (known !== undefined) return known
    const pattern = shortened(maskSkeleton(skeleton))
    this.#length += skeleton.length
    if (this.#length <= REMEMBERED_LENGTH_MAX) this.#bySkeleton.set(skeleton, pattern)
    return pattern
  }
}

/** @type {(pattern: string, exception: string | undefined) => string} */
const withException = (pattern, exception) =>
  exception === undefined || pattern.includes(exception) ? pattern : `${pattern} (${exception})`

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
