// Formats numbers, durations and names so that people can read them easily.

const WHOLE = new Intl.NumberFormat('en')
const ONE_DIGIT = new Intl.NumberFormat('en', { maximumFractionDigits: 1 })
const THREE_DIGITS = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const SCIENTIFIC = new Intl.NumberFormat('en', { notation: 'scientific', maximumFractionDigits: 2 })
const OFFSET = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' })
const MONTH = new Intl.DateTimeFormat('en', { month: 'short' })

/** @param {number} value */
export const whole = (value) => WHOLE.format(value)

/**
 * A small number has one digit after the point, so that it does not look like 0.
 * @param {number | null} value
 */
export function rate(value) {
  if (value === null) return '–'
  return value > 0 && value < 10 ? ONE_DIGIT.format(value) : WHOLE.format(Math.round(value))
}

/** @param {number | null} value of any magnitude */
export function measure(value) {
  if (value === null) return '–'
  if (value !== 0 && Math.abs(Math.log10(Math.abs(value))) >= 12) return SCIENTIFIC.format(value)
  return Math.abs(value) < 100 ? THREE_DIGITS.format(value) : WHOLE.format(Math.round(value))
}

/** @param {number} bytes */
export function size(bytes) {
  const units = ['B', 'kB', 'MB', 'GB', 'TB']
  const power = Math.min(Math.floor(Math.log10(Math.max(1, bytes)) / 3), units.length - 1)
  return `${rate(bytes / 1_000 ** power)} ${units[power]}`
}

/** @param {number} ms */
export function span(ms) {
  if (ms < 1_000) return `${Math.round(ms)} ms`
  if (ms < 10_000) return `${(ms / 1_000).toFixed(1)} s`
  return coarseSpan(ms)
}

/** @param {number} ms */
export function coarseSpan(ms) {
  const seconds = Math.floor(ms / 1_000)
  if (seconds < 1) return 'under 1 s'
  if (seconds < 60) return `${seconds} s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return `${minutes} min ${seconds % 60} s`
  const hours = Math.floor(minutes / 60)
  if (hours < 24) return `${hours} h ${minutes % 60} min`
  return `${Math.floor(hours / 24)} d ${hours % 24} h`
}

/**
 * @param {number} count
 * @param {string} noun
 */
export const counted = (count, noun) => `${whole(count)} ${noun}${count === 1 ? '' : 's'}`

/**
 * Such as `Mar 4 09:05:00`, with the year unless it is this one.
 * @param {number} ms since 1970
 * @param {number} precisionMs decides whether seconds and milliseconds are shown
 */
export function localTime(ms, precisionMs) {
  const date = new Date(ms)
  const year = date.getFullYear() === new Date().getFullYear() ? '' : `, ${date.getFullYear()}`
  const time = date.toTimeString().slice(0, precisionMs < 60_000 ? 8 : 5)
  const fraction = precisionMs < 1_000 ? `.${String(date.getMilliseconds()).padStart(3, '0')}` : ''
  return `${MONTH.format(date)} ${date.getDate()}${year} ${time}${fraction}`
}

/**
 * @param {number} sinceMs
 * @param {number} untilMs
 */
export function timeRange(sinceMs, untilMs) {
  const precisionMs = [60_000, 1_000].find((ms) => sinceMs % ms === 0 && untilMs % ms === 0) ?? 1
  const [since, until] = [localTime(sinceMs, precisionMs), localTime(untilMs, precisionMs)]
  const day = since.slice(0, since.lastIndexOf(' ') + 1)
  const end = until.startsWith(day) ? until.slice(day.length) : until
  return `${since}${offsetIfRepeated(sinceMs)} to ${end}${offsetIfRepeated(untilMs)}`
}

/** @param {number} ms when the clocks go back, an hour has each local time twice */
function offsetIfRepeated(ms) {
  const offsetAt = (/** @type {number} */ hours) =>
    new Date(ms + hours * 3_600_000).getTimezoneOffset()
  return offsetAt(-1) < offsetAt(1) ? ` ${OFFSET.formatToParts(ms).at(-1)?.value}` : ''
}

/** @param {string} digest */
export const shortDigest = (digest) => digest.slice(0, 8)

/** @param {readonly string[]} names */
export function list(names) {
  if (names.length < 2) return names.join('')
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

/**
 * Another node has sent this URL. The page must show it as a link only if it leads to a web page.
 * @param {string | null} url
 * @returns {string | null}
 */
export function webUrl(url) {
  if (url === null || !URL.canParse(url)) return null
  const { protocol, href } = new URL(url)
  return protocol === 'http:' || protocol === 'https:' ? href : null
}

/** @param {import('../../../../client/contract/api/copy-progress.ts').CopyProgress} copy */
export function copied({ position, last_position, seconds_left }) {
  const left = seconds_left === null ? '' : `, with ${coarseSpan(1_000 * seconds_left)} left`
  return `has copied ${Math.floor((100 * position) / last_position)} % of the events${left}`
}
