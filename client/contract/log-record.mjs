// Reads any payload as a log record: its level, its message and its host. It changes nothing that is
// stored, so it holds for events of every release and from every sender.
//
// This is JavaScript without imports, because the explorer loads it as it is. The node applies it to
// stored bytes in node/machine/search/record-bytes.ts.

/** In ascending order. */
export const LEVELS = /** @type {const} */ (['trace', 'debug', 'info', 'warn', 'error', 'fatal'])

/** @typedef {(typeof LEVELS)[number]} Level */

/** @type {ReadonlyMap<string, Level>} */
export const LEVEL_WORDS = new Map(
  [
    'trace trc verbose vrb finest finer silly',
    'debug dbg dbug fine',
    'info inf information informational notice',
    'warn wrn warning',
    'error err eror severe',
    'fatal ftl crit critical alert emerg emergency panic dpanic',
  ].flatMap((words, rank) => words.split(' ').map((word) => [word, levelAt(rank)])),
)
const WORD_LENGTH_MAX = 16
/** Syslog counts from 0, an emergency, to 7. */
const SYSLOG_RANKS = [5, 5, 5, 4, 3, 2, 2, 1]

// Of several fields, the first one with a usable value counts.
export const LEVEL_FIELDS = [
  ...['severity', 'level', 'levelname', 'log.level', 'level_name', 'severity_text'],
  ...['loglevel', 'lvl', '@l', 'PRIORITY'],
]
/** Beside `text`, a `body` is base64. Beside other fields, `line` is the whole text that they were parsed from. */
export const MESSAGE_FIELDS = ['message', 'msg', '_msg', 'MESSAGE', 'text', 'body', 'log', 'line']
const HOST_FIELDS = ['host.name', 'hostname', 'host']

// The objects that may have these fields. '' is the payload itself, `data` that of a CloudEvent, and
// `fields` what the node has decoded from `body`.
const LEVEL_PLACES = ['', 'fields', 'attributes', 'data']
const MESSAGE_PLACES = ['fields', '', 'data']
const HOST_PLACES = ['resource', '', 'fields', 'attributes', 'data']

/** For each reading, all keys that it looks at. Without the others, a payload reads the same. */
export const KEYS = {
  level: keysOf(LEVEL_PLACES, ['severity_number', ...LEVEL_FIELDS]),
  message: keysOf(MESSAGE_PLACES, MESSAGE_FIELDS),
  host: keysOf(HOST_PLACES, HOST_FIELDS),
}

/**
 * @param {unknown} payload
 * @returns {Level | undefined}
 */
export function levelOf(payload) {
  // OpenTelemetry has four numbers for each level.
  const number = member(payload, 'severity_number')
  if (typeof number === 'number' && number >= 1 && number <= 24) return levelAt((number - 1) / 4)
  return first(payload, LEVEL_PLACES, LEVEL_FIELDS, levelNamed)
}

/** @param {unknown} payload */
export const messageOf = (payload) => first(payload, MESSAGE_PLACES, MESSAGE_FIELDS, textOf)

/**
 * @param {unknown} payload
 * @param {string} [source] of its event
 */
export const hostOf = (payload, source) =>
  first(payload, HOST_PLACES, HOST_FIELDS, textOf) ?? textOf(source)

/**
 * @param {unknown} value a word in any case, or a number of pino or syslog
 * @returns {Level | undefined}
 */
export function levelNamed(value) {
  if (typeof value === 'number') {
    const rank = value >= 10 && value <= 60 ? value / 10 - 1 : SYSLOG_RANKS[value]
    return rank === undefined ? undefined : levelAt(rank)
  }
  if (typeof value !== 'string' || value.length > WORD_LENGTH_MAX) return undefined
  const word = value.toLowerCase()
  return (
    LEVEL_WORDS.get(word) ??
    // OpenTelemetry has ERROR2 to ERROR4.
    (/^\d\d?$/.test(word) ? levelNamed(Number(word)) : LEVEL_WORDS.get(word.replace(/[2-4]$/, '')))
  )
}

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
    if (object === undefined) continue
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
  const dot = field.indexOf('.')
  return dot === -1 ? undefined : member(member(object, field.slice(0, dot)), field.slice(dot + 1))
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

/** @param {number} rank */
function levelAt(rank) {
  return /** @type {Level} */ (LEVELS[Math.floor(rank)])
}

/**
 * @param {readonly string[]} places
 * @param {readonly string[]} fields
 */
function keysOf(places, fields) {
  const keys = [...places, ...fields.flatMap((field) => [field, ...field.split('.')])]
  return [...new Set(keys)].filter((key) => key !== '')
}
