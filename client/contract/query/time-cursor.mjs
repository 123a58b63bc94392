// The cursor of `sort=time`. It is opaque to users, and means the same on every node of a cluster.
//
// This is JavaScript, because the explorer loads it as it is.

import { hostOf } from '../logs/log-record.mjs'
import { fieldTerm, QUERY_LENGTH_MAX, quote } from './query.mjs'

/**
 * @typedef {{ timestamp: string, position: number }} Key an event's place in the order by time
 *
 * @typedef {object} TimeCursor
 * @property {Key | null} after all matches up to this one were returned
 * @property {Unfinished} [scan] if the page has ended in the middle of its scan
 *
 * @typedef {object} Unfinished
 * @property {number} reached the position at which the scan goes on
 * @property {Key | null} upTo matches behind this one are left to later pages
 * @property {number[]} found the positions of all other matches so far
 */

export const TIME_CURSOR = /^t[\w-]+$/

/** @param {TimeCursor} cursor */
export function cursorText({ after, scan }) {
  const pair = (/** @type {Key | null} */ key) => key && [key.timestamp, key.position]
  const parts = [pair(after), ...(scan ? [scan.reached, pair(scan.upTo), ...scan.found] : [])]
  return `t${btoa(JSON.stringify(parts)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')}`
}

/**
 * @param {string} text
 * @returns {TimeCursor | null} null if cursorText() has not written it
 */
export function readCursor(text) {
  try {
    const json = atob(text.slice(1).replaceAll('-', '+').replaceAll('_', '/'))
    const [after, reached, upTo, ...found] = JSON.parse(json)
    if (reached === undefined) return { after: keyOf(after) }
    const scan = { reached: positionOf(reached), upTo: keyOf(upTo), found: found.map(positionOf) }
    return { after: keyOf(after), scan }
  } catch {
    return null
  }
}

/** @param {[unknown, unknown] | null} pair */
function keyOf(pair) {
  if (pair === null) return null
  const [timestamp, position] = pair
  // String() of nested arrays takes quadratic time.
  if (typeof timestamp !== 'string') throw new TypeError('not a timestamp')
  return { timestamp, position: positionOf(position) }
}

/** @param {unknown} value */
function positionOf(value) {
  if (Number.isSafeInteger(value) && Number(value) > 0) return Number(value)
  throw new RangeError('not a position')
}

/**
 * The search for the events of the same topic and host, from this one on: with `order=desc` those before it,
 * and with `order=asc` those after it.
 * @param {Key & { topic: string, source?: string | undefined, payload?: unknown }} event
 */
export function neighboursOf(event) {
  const host = hostOf(event.payload, event.source)
  const q = host === undefined ? '-host:*' : hostTerm(host)
  return /** @type {const} */ ({
    topic: event.topic,
    q,
    sort: 'time',
    after: cursorText({ after: event }),
  })
}

/**
 * Of a host that is too long for a query, the start must do. A character takes at most six in quotes.
 * @param {string} host
 */
function hostTerm(host) {
  const whole = fieldTerm('host', host)
  if (whole.length <= QUERY_LENGTH_MAX) return whole
  return `host:${quote(host.slice(0, QUERY_LENGTH_MAX / 8).replace(/\p{Cs}$/u, ''))}*`
}
