// The explorer's query: its form in the address bar, and the filters that it sends to the node.

/**
 * @typedef {object} Query
 * @property {string} q the text of the search field
 * @property {string} topic
 * @property {string} source
 * @property {string} since an age such as `15m`, `all`, or an RFC 3339 time
 * @property {string} until an RFC 3339 time; empty: no end
 * @property {boolean} live
 * @property {'asc' | 'desc'} order by time
 * @property {string} context the position of the event whose neighbours are shown; empty: none
 * @property {string} pattern FIELD:PATTERN, a further filter
 * @property {string} by the field that splits the chart
 * @property {boolean | null} mask whether `by` groups by pattern; null: if it has too many values
 * @property {string} of the field whose percentiles the chart shows
 * @property {'events' | 'patterns'} tab
 */

export const SINCE_DEFAULT = '1h'

const UNIT_MS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }
const YEAR_0_MS = Date.parse('0000-01-01T00:00:00Z')
const YEAR_9999_END_MS = Date.parse('9999-12-31T23:59:59.999Z')

/**
 * @param {string} search
 * @returns {Query}
 */
export function readQuery(search) {
  const given = new URLSearchParams(search)
  const text = (/** @type {string} */ name) => given.get(name) ?? ''
  // An unescaped `+` of an offset arrives as a space.
  const time = (/** @type {string} */ name) => text(name).replace(/ (?=\d\d:\d\d$)/, '+')
  const until = time('until')
  const live = given.has('live') && until === ''
  return {
    q: text('q'),
    topic: text('topic'),
    source: text('source'),
    since: time('since') || (until === '' ? SINCE_DEFAULT : 'all'),
    until,
    live,
    order: text('order') === 'asc' && !live ? 'asc' : 'desc',
    context: /^[1-9]\d{0,14}$/.test(text('context')) ? text('context') : '',
    pattern: text('pattern'),
    by: text('by'),
    mask: text('by') && text('mask') ? ['true', '1'].includes(text('mask')) : null,
    of: text('of'),
    tab: text('tab') === 'patterns' ? 'patterns' : 'events',
  }
}

/** @param {Partial<Query>} query */
export function addressOf({ q, topic, source, since, until, live, order, context, ...rest }) {
  const { pattern, by, mask, of, tab } = rest
  const isDefault = since === SINCE_DEFAULT && !until
  const given = withoutEmpty({
    ...{ q, topic, source, since: isDefault ? '' : since, until },
    ...{ live: live ? '1' : '', order: order === 'asc' && !live ? order : '', context },
    ...{ pattern, by, mask: by && String(mask ?? ''), of, tab: tab === 'patterns' ? tab : '' },
  })
  return `explore${given.size > 0 ? '?' : ''}${String(given).replaceAll('%3A', ':')}`
}

/** @param {Record<string, string | undefined>} parameters */
function withoutEmpty(parameters) {
  const given = new URLSearchParams()
  for (const [name, value] of Object.entries(parameters)) if (value) given.set(name, value)
  return given
}

/**
 * A query, because an id such as `..` cannot be part of a path. The right to read the topic is enough
 * for it, and once the event is forgotten, it does not find the next one.
 * @param {Omit<import('./fields.mjs').StoredEvent, 'timestamp' | 'received_at'>} event
 */
export function addressOfEvent({ position, topic, event_id, source = '', cloudevent }) {
  const id = cloudevent ? { source, where: `id:${event_id}` } : { event_id }
  return `events?${new URLSearchParams({ topic, ...id, after: String(position - 1), limit: '1' })}`
}

/**
 * The parameters of a request within the topic, the source and the pattern of a query. Without a topic,
 * it covers all that the client may read.
 * @param {Partial<Query>} query
 * @param {Record<string, string>} parameters
 */
export const scopeOf = ({ topic, source, pattern }, parameters) =>
  withoutEmpty({
    topic,
    readable: topic || parameters.topic ? '' : 'true',
    source,
    pattern,
    ...parameters,
  })

/**
 * @param {string} since
 * @returns {number | null} null unless it is an age
 */
export function ageMsOf(since) {
  const [, count, unit] = /^([1-9]\d{0,4})([smhd])$/.exec(since) ?? []
  return unit === undefined ? null : Number(count) * UNIT_MS[/** @type {'s'} */ (unit)]
}

/**
 * Stricter than Date.parse, which reads `5` as a day in 2001.
 * @param {string} text
 * @returns {number} NaN unless it is an RFC 3339 time
 */
export function instantMsOf(text) {
  if (!/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i.test(text)) return Number.NaN
  return Date.parse(text.toUpperCase().replace(/(T\d\d:\d\d):60/, '$1:59'))
}

/** @param {number} ms clamped to the years that RFC 3339 can write */
export function instantText(ms) {
  const clamped = Math.min(Math.max(ms, YEAR_0_MS), YEAR_9999_END_MS)
  return new Date(clamped).toISOString().replace('.000Z', 'Z')
}

/**
 * @param {Query} query
 * @returns {string | null} why its time range cannot be searched
 */
export function rangeFault({ since, until }) {
  const example = 'a time such as 2026-01-31T12:00:00Z'
  const sinceMs = instantMsOf(since)
  if (since !== 'all' && ageMsOf(since) === null && Number.isNaN(sinceMs)) {
    return `The start of the time range must be an age such as 15m, or ${example}.`
  }
  if (until === '') return null
  const untilMs = instantMsOf(until)
  if (Number.isNaN(untilMs)) return `The end of the time range must be ${example}.`
  return sinceMs >= untilMs ? 'The time range must end after it starts.' : null
}
