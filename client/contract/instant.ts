// Reads date-times of RFC 3339, such as 2026-01-31T08:00:00Z: the day must exist in the calendar, and
// the offset must be there. A leap second is allowed only at 23:59:60 UTC.
//
// Date.parse() takes 30 February. Temporal takes 10:00:60, refuses a tenth decimal, and needs 1.3 µs
// against 0.1, for each event of a scan.

/** Longest text taken; a bound on the fraction. */
export const INSTANT_LENGTH_MAX = 64

const PLUS = 0x2b
const MINUS = 0x2d
const DOT = 0x2e
const ZERO = 0x30
const COLON = 0x3a
const LOWER_T = 0x74
const LOWER_Z = 0x7a

const DAYS_IN_MONTH = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
const DAYS_FROM_MARCH = [306, 337, 0, 31, 61, 92, 122, 153, 184, 214, 245, 275]
const DAYS_FROM_YEAR_0_TO_1970 = 719_468

const ENCODER = new TextEncoder()
const scratch = new Uint8Array(INSTANT_LENGTH_MAX)

export const isInstant = (text: string): boolean => !Number.isNaN(instantOfExactText(text))

/** Also in the other spellings that `asInstant` reads. */
export const instantOfText = (text: string): number => instantOfExactText(asInstant(text) ?? '')

function instantOfExactText(text: string): number {
  const { read, written } = ENCODER.encodeInto(text, scratch)
  return read === text.length ? instantOf(scratch, 0, written) : Number.NaN
}

export const INSTANT_FAULT = 'is not a date-time with its offset, such as 2026-03-04T10:00:00+00:00'

/**
 * Accepts a few other spellings, which many programs write: `2026-03-04 10:00:00+0000` becomes
 * `2026-03-04T10:00:00+00:00`. Null if the text has another meaning, or none.
 */
export function asInstant(text: string): string | null {
  if (isInstant(text)) return text
  const written = text
    .replace(/^([\d-]{10}) /, '$1T')
    .replace(/ (?=\d{2}:?\d{2}$)/, '+') // in a URL, `+` means a space
    .replace(/([+-]\d{2}):?(\d{2})?$/, (_, hours, minutes = '00') => `${hours}:${minutes}`)
  return isInstant(written) ? written : null
}

/** Returns the time in ms since 1970, or NaN if the text is not valid. */
export function instantOf(bytes: Uint8Array, from: number, to: number): number {
  if (to - from < 20 || to - from > INSTANT_LENGTH_MAX) return Number.NaN

  const year = digits(bytes, from, 4)
  const month = digits(bytes, from + 5, 2)
  const day = digits(bytes, from + 8, 2)
  const hour = digits(bytes, from + 11, 2)
  const minute = digits(bytes, from + 14, 2)
  const second = digits(bytes, from + 17, 2)
  const wellFormed =
    bytes[from + 4] === MINUS &&
    bytes[from + 7] === MINUS &&
    lowerCase(bytes[from + 10]!) === LOWER_T &&
    bytes[from + 13] === COLON &&
    bytes[from + 16] === COLON
  if (!wellFormed || !(month >= 1 && month <= 12)) return Number.NaN

  const leapYear = (year % 4 === 0 && year % 100 !== 0) || year % 400 === 0
  const dayMax = month === 2 && leapYear ? 29 : DAYS_IN_MONTH[month - 1]!
  if (!(day >= 1 && day <= dayMax && hour <= 23 && minute <= 59 && second <= 60)) return Number.NaN

  let at = from + 19
  let fractionMs = 0
  if (at < to && bytes[at] === DOT) {
    const first = ++at
    for (let scaleMs = 100; at < to && isDigit(bytes[at]); at++, scaleMs /= 10) {
      fractionMs += (bytes[at]! - ZERO) * scaleMs
    }
    if (at === first) return Number.NaN
  }

  const offsetMinutes = zoneMinutes(bytes, at, to)
  const minuteOfDay = hour * 60 + minute - offsetMinutes
  const isEndOfUtcDay = (minuteOfDay + 2 * 1_440) % 1_440 === 1_439
  const isLeapSecond = second === 60
  if (isLeapSecond && !isEndOfUtcDay) return Number.NaN

  const minutes = 1_440 * daysSince1970(year, month, day) + minuteOfDay
  return 1_000 * (60 * minutes + second) + fractionMs
}

/** Several times as fast as Date.UTC. Its years begin in March, so that a leap day is their last. */
function daysSince1970(year: number, month: number, day: number): number {
  const years = month > 2 ? year : year - 1
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400)
  return 365 * years + leapDays + DAYS_FROM_MARCH[month - 1]! + day - 1 - DAYS_FROM_YEAR_0_TO_1970
}

function zoneMinutes(bytes: Uint8Array, at: number, to: number): number {
  const sign = bytes[at]!
  if (lowerCase(sign) === LOWER_Z) return at + 1 === to ? 0 : Number.NaN
  if ((sign !== PLUS && sign !== MINUS) || at + 6 !== to || bytes[at + 3] !== COLON)
    return Number.NaN

  const hours = digits(bytes, at + 1, 2)
  const minutes = digits(bytes, at + 4, 2)
  if (!(hours <= 23 && minutes <= 59)) return Number.NaN
  return (sign === PLUS ? 1 : -1) * (hours * 60 + minutes)
}

function digits(bytes: Uint8Array, at: number, count: number): number {
  let value = 0
  for (let i = at; i < at + count; i++) {
    if (!isDigit(bytes[i])) return Number.NaN
    value = value * 10 + bytes[i]! - ZERO
  }
  return value
}

function lowerCase(letter: number): number {
  return letter | 0x20
}

function isDigit(byte: number | undefined): boolean {
  return byte !== undefined && byte >= ZERO && byte <= 0x39
}
