// Checks date-times of RFC 3339: the day must exist in the calendar, and the offset must be there.
// A leap second is allowed only at 23:59:60 UTC.

const SHAPE =
  /^(\d{4})-(\d{2})-(\d{2})[Tt](\d{2}):(\d{2}):(\d{2})(?:\.\d+)?(?:[Zz]|([+-])(\d{2}):(\d{2}))$/

/** Most times are in UTC, and on a day that each month has. */
const SURELY_VALID =
  /^\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d+)?Z$/

/** Longest text taken; a bound on the fraction. */
export const INSTANT_LENGTH_MAX = 64

export function isInstant(text: string): boolean {
  if (text.length > INSTANT_LENGTH_MAX) return false
  if (SURELY_VALID.test(text)) return true
  const match = SHAPE.exec(text)
  if (match === null) return false
  const part = (group: number): number => Number(match[group] ?? 0)
  const month = part(2)
  if (month < 1 || month > 12) return false
  if (part(3) < 1 || part(3) > daysIn(part(1), month)) return false
  if (part(4) > 23 || part(5) > 59 || part(6) > 60 || part(8) > 23 || part(9) > 59) return false
  return part(6) < 60 || isLastMinuteOfDay(part(4) * 60 + part(5), match[7], part(8) * 60 + part(9))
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

const DAY_MINUTES = 24 * 60

function isLastMinuteOfDay(minute: number, sign: string | undefined, offset: number): boolean {
  const utc = minute + (sign === '-' ? offset : -offset)
  return (utc + DAY_MINUTES) % DAY_MINUTES === DAY_MINUTES - 1
}

function daysIn(year: number, month: number): number {
  if (month === 2) return year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0) ? 29 : 28
  return month === 4 || month === 6 || month === 9 || month === 11 ? 30 : 31
}
