// What the explorer does when a query finds nothing: it tries the text as plain text, and then looks
// for the reason.

import { asPlainText, parseQuery } from '../../../../client/contract/query/query.mjs'
import { hintsAbout } from '../../../../client/contract/query/query-hints.mjs'
import { localTime } from '../common/format.mjs'
import { instantMsOf } from './query.mjs'

/**
 * @typedef {import('./fields.mjs').StoredEvent} StoredEvent
 * @typedef {{ events: StoredEvent[], next: string | null }} Page
 * @typedef {(route: string, parameters: Record<string, string>) => Promise<unknown>} Get gives the body
 * @typedef {{ sentences: string[], offersAllTime: boolean }} Reasons
 */

/** As a row prints it, from any of its words on: `Mar 4, 2019 09:05:07.120`. */
const LOCAL_TIME =
  /(?<!\S)(?:(?:[A-Z][a-z]{2} )?(?:\d\d?, )?\d{1,4} )?\d\d:\d\d:(\d\d\.\d{3})(?!\S)/g

/**
 * @param {string} text
 * @returns {string | null} the query that finds the event from whose row the text was copied
 */
export function plainQuery(text) {
  // Only the seconds are the same in every zone. A leap second is shown as 59, and the timestamp may
  // have fewer digits.
  const reduced = text.replaceAll(LOCAL_TIME, (_, seconds) =>
    seconds.startsWith('59') ? '\t' : `\t${seconds.replace(/\.?0{1,3}$/, '')}\t`,
  )
  return asPlainText(reduced) ?? (reduced === text ? null : '*:"59" OR *:"60"')
}

/**
 * What the search field gets of a pasted text. An input element would make one space of a line break, and so
 * join the cells of a row. As a query, a row with an OR could find other events, and get no second try.
 * @param {string} pasted
 */
export function enteredText(pasted) {
  const text = pasted.replaceAll(/[\r\n]+/g, '  ')
  const isRow = /^.{0,16}\d\d:\d\d:\d\d\.\d{3}[\r\n]/.test(pasted)
  return isRow && /\bOR\b/.test(text) ? (plainQuery(text) ?? text) : text
}

/**
 * Follows short pages until it has the first event, or the end.
 * @param {Get} get
 * @param {Record<string, string>} parameters
 */
export async function firstEvent(get, parameters) {
  for (let cursor = {}; ;) {
    const page = await get('/events', { ...parameters, ...cursor, limit: '1' })
    const { events, next } = /** @type {Page} */ (page)
    if (events.length > 0 || next === null) return events[0]
    cursor = { after: next }
  }
}

/**
 * Outside the time range it asks only once for each thing, so that no scan of years begins unasked.
 * @param {Get} get adds the topic, the source and the pattern
 * @param {import('./query.mjs').Query} query
 * @returns {Promise<Reasons>}
 */
export async function reasonsFor(get, { q, topic, source, since, until }) {
  let offersAllTime = false
  const plain = plainQuery(q)
  for (const text of since === 'all' && until === '' ? [] : plain === null ? [q] : [q, plain]) {
    const page = await get('/events', { q: text, order: 'desc', limit: '1' })
    const { events, next } = /** @type {Page} */ (page)
    offersAllTime ||= next !== null
    if (events[0] === undefined) continue
    const time = localTime(instantMsOf(events[0].timestamp), 1_000)
    const sentence = `There are matches outside this time range, such as one from ${time}.`
    return { sentences: [sentence], offersAllTime: true }
  }
  const known = /** @type {import('./facets.mjs').Fields} */ (await get('/fields', { pattern: '' }))
  if (known.matches === 0 && known.next === null) {
    const scope = [topic && ` in the topic ${topic}`, source && ` from the source ${source}`]
    return { sentences: [`No event is stored${scope.join('')}.`], offersAllTime: false }
  }
  const sampled = known.sampled || known.next !== null
  const sentences = hintsAbout(parseQuery(q), { fields: known.fields, sampled })
  if (offersAllTime) sentences.push('Other times may have matches.')
  else if (since !== 'all' || until !== '') sentences.push('A wider time range would not help.')
  return { sentences, offersAllTime }
}
