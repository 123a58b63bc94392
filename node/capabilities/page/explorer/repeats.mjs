// Finds the time and the level that a log line has in its text or in a field, and a row in its own columns.

import { levelNamed } from '../../../../client/contract/logs/log-record.mjs'

const TIME =
  /^\[?(?:\d{4}[-/]\d\d[-/]\d\d[T ]|[A-Z][a-z]{2} [ \d]?\d )\d\d:(\d\d):(\d\d)(?:[.,]\d{1,9})?(?:Z| UTC| ?[+-]\d\d:?\d\d)?\]?(?: {1,9}(?:[-|] )?|$)/
const LEVEL = /^(?:\[([A-Za-z]{3,11}) {0,4}\]:?|([A-Z]{3,11})[: ]) {0,9}(?:[-|] )?/
const TIME_FIELD = /^(?:@?timestamp|_?time|asctime|ts|@t)$/i

/**
 * Only a beginning is taken away, so that a copied row still finds its event.
 * @param {string} line
 * @param {number} timeMs
 * @param {string | undefined} level
 */
export function withoutRepeats(line, timeMs, level) {
  const rest = withoutTime(line, timeMs)
  const [written = '', enclosed, bare] = LEVEL.exec(rest) ?? []
  const isLevel = level !== undefined && levelNamed(enclosed ?? bare) === level
  return (isLevel ? withoutTime(rest.slice(written.length), timeMs) : rest) || line
}

/**
 * @param {{ name: string | null, text: string }} field
 * @param {number} timeMs
 */
export function repeatsTime({ name, text }, timeMs) {
  if (!TIME_FIELD.test(name ?? '')) return false
  const isEpoch = [1e3, 1, 1e-3, 1e-6].some((ms) => Math.abs(Number(text) * ms - timeMs) < 1_000)
  return isEpoch || withoutTime(text, timeMs) === ''
}

/**
 * The zone of the text may be unknown, but all zones differ by quarters of an hour.
 * @param {string} text
 * @param {number} timeMs
 */
function withoutTime(text, timeMs) {
  const [written = '', minute, second] = TIME.exec(text) ?? []
  const apartSeconds = Math.floor(timeMs / 1_000) - 60 * Number(minute) - Number(second)
  return apartSeconds % 900 === 0 ? text.slice(written.length) : text
}
