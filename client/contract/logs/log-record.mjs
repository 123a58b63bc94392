// Reads any payload as a log record: its level, its message and its host. It changes nothing that is
// stored, so it holds for events of every release and from every sender.
//
// This is JavaScript, because the explorer loads it as it is. The node applies it to
// stored bytes in node/machine/search/record-bytes.ts.

import { LEVELS, levelAt, levelInText, levelNamed } from './log-level.mjs'

export { LEVELS, levelNamed }

/** @typedef {import('./log-level.mjs').Level} Level */

// Of several fields, the first one with a usable value counts. Python's 40 is an error, and pino's a warning.
export const LEVEL_FIELDS = [
  ...['severity', 'levelname', 'level', 'log.level', 'level_name', 'severity_text'],
  ...['loglevel', 'lvl', '@l', 'PRIORITY', 'LogLevel', 'Level', '@level', 'error_severity'],
]
/** Beside `text`, a `body` is base64. Beside other fields, `line` is the whole text that they were parsed from. */
const MESSAGE_FIELDS = [
  ...['message', 'msg', '_msg', 'MESSAGE', 'Message', '@message', '@m', '@mt'],
  ...['RenderedMessage', 'MessageTemplate', 'text', 'body', 'log', 'line'],
]
const HOST_FIELDS = ['host.name', 'hostname', 'host', '_HOSTNAME']
/** Serilog's compact format has one of these, and leaves out the level info. */
const CLEF_FIELDS = ['@mt', '@m']
const NUMBER_FIELDS = ['severity_number']
const PATHS = new Map(
  [...LEVEL_FIELDS, ...HOST_FIELDS]
    .filter((field) => field.includes('.'))
    .map((field) => [field, field.split('.')]),
)

// The objects that may have these fields. '' is the payload itself, `data` that of a CloudEvent, and
// `fields` what the node has decoded from `body`.
const LEVEL_PLACES = ['', 'fields', 'attributes', 'data', 'body']
const MESSAGE_PLACES = ['fields', '', 'data', 'body', 'attributes']
const HOST_PLACES = ['resource', '', 'fields', 'attributes', 'data', 'body']

/** The message is the first of these strings that is not empty. */
export const MESSAGE_PATHS = MESSAGE_PLACES.flatMap((place) =>
  MESSAGE_FIELDS.map((field) => (place === '' ? [field] : [place, field])),
)

/** For each reading, all keys that it looks at. Without the others, a payload reads the same. */
export const KEYS = {
  statedLevel: keysOf(LEVEL_PLACES, [...NUMBER_FIELDS, ...LEVEL_FIELDS, ...CLEF_FIELDS]),
  message: keysOf(MESSAGE_PLACES, MESSAGE_FIELDS),
  host: keysOf(HOST_PLACES, HOST_FIELDS),
}

/**
 * @param {unknown} payload
 * @returns {Level | undefined}
 */
export function levelOf(payload, message = () => messageOf(payload)) {
  return statedLevelOf(payload) ?? (isLog(payload) ? levelInText(message() ?? '') : undefined)
}

/**
 * As `publish --lines` and the routes for logs store one. In any other event, a text has no level.
 * @param {unknown} payload
 */
const isLog = (payload) =>
  member(payload, 'line') !== undefined ||
  (member(payload, 'body') !== undefined && member(payload, 'attributes') !== undefined)

/**
 * The level that a field names.
 * @param {unknown} payload
 * @returns {Level | undefined}
 */
export function statedLevelOf(payload) {
  return (
    levelNumbered(member(payload, 'severity_number')) ??
    first(payload, LEVEL_PLACES, LEVEL_FIELDS, levelNamed) ??
    first(payload, LEVEL_PLACES, NUMBER_FIELDS, levelNumbered) ??
    (first(payload, LEVEL_PLACES, CLEF_FIELDS, textOf) === undefined ? undefined : 'info')
  )
}

/**
 * OpenTelemetry has four numbers for each level.
 * @param {unknown} number
 */
const levelNumbered = (number) =>
  typeof number === 'number' && number >= 1 && number <= 24 ? levelAt((number - 1) / 4) : undefined

/** @param {unknown} payload */
export const messageOf = (payload) => first(payload, MESSAGE_PLACES, MESSAGE_FIELDS, textOf)

/**
 * @param {unknown} payload
 * @param {string} [source] of its event
 */
export const hostOf = (payload, source) =>
  first(payload, HOST_PLACES, HOST_FIELDS, textOf) ?? textOf(source)

/**
 * @template Found
 * @param {unknown} payload
 * @param {readonly string[]} places
 * @param {readonly string[]} fields
 * @param {(value: unknown) => Found | undefined} read
 */
function first(payload, places, fields, read) {
  for (const place of places) {
    const object = place === '' ? payload : member(payload, place)
    if (typeof object !== 'object') continue
    for (const field of fields) {
      const found = read(member(object, field) ?? nested(object, field))
      if (found !== undefined) return found
    }
  }
  return undefined
}

/**
 * `log.level` is also the `level` of the object `log`.
 * @param {unknown} object
 * @param {string} field
 */
function nested(object, field) {
  const path = PATHS.get(field)
  return path?.reduce(member, object)
}

/**
 * @param {unknown} object
 * @param {string} key
 */
function member(object, key) {
  const isObject = typeof object === 'object' && object !== null
  return isObject ? /** @type {Record<string, unknown>} */ (object)[key] : undefined
}

/** @param {unknown} value */
function textOf(value) {
  return typeof value === 'string' && value !== '' ? value : undefined
}

/**
 * @param {readonly string[]} places
 * @param {readonly string[]} fields
 */
function keysOf(places, fields) {
  const keys = [...places, ...fields.flatMap((field) => [field, ...field.split('.')])]
  return [...new Set(keys)].filter((key) => key !== '')
}
