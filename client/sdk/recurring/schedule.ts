// The times at which a cron expression falls due in a time zone.
//
// Cron libraries disagree on the days when clocks change. So the library only lists the readings of a
// clock that match, and one rule, which the Python client has too, turns them into instants. Both are
// tested with tests/client/schedule-cases.json.

import { Cron } from 'croner'
import { isTimeZone, TimeZone } from '../../contract/logs/time-zone.ts'

export const MINUTE_MS = 60_000
const DAY_MS = 86_400_000

const VALUE = '(?:\\d{1,2}|[A-Z]{3})'
const ITEM = `(?:${VALUE}|(?:\\*|${VALUE}-${VALUE})/\\d{1,2}|${VALUE}-${VALUE})`
const PLAIN = new RegExp(`^${ITEM}$`)
const DAY = new RegExp(`^(?:${ITEM}|L)$`)
const WEEKDAY = new RegExp(`^(?:${ITEM}|${VALUE}#[1-5])$`)
const ITEMS_OF_FIELDS = [PLAIN, PLAIN, DAY, PLAIN, WEEKDAY]

/** What the libraries of both clients read alike. */
function hasSharedSyntax(expression: string): boolean {
  const fields = expression.split(' ')
  const isValid = (field: string, place: number): boolean =>
    field === '*' || field.split(',').every((item) => ITEMS_OF_FIELDS[place]!.test(item))
  return fields.length === ITEMS_OF_FIELDS.length && fields.every(isValid)
}

/** They are ambiguous: to Intl, BST is Bangladesh, and EST has no summer time. */
const ABBREVIATION = /^(?!UTC|GMT)[A-Z]{3}$/i

export class Schedule {
  /** In capitals and with single spaces, as checkpoints have it. */
  readonly cron: string
  readonly timeZone: string
  readonly #readings: Cron
  readonly #zone: TimeZone
  /** It names times of day, which come once a day however the clocks change. */
  readonly #hasFixedTimes: boolean

  constructor(cron: string, timeZone: string) {
    if (!/^[A-Z]/.test(timeZone) || ABBREVIATION.test(timeZone) || !isTimeZone(timeZone))
      throw new RangeError(`${timeZone} is no time zone, such as UTC or Europe/Berlin`)
    const fields = cron.trim().toUpperCase().split(/\s+/)
    this.cron = fields.join(' ').replaceAll('-SUN', '-7')
    this.timeZone = timeZone
    this.#readings = readingsOf(this.cron)
    this.#zone = new TimeZone(timeZone)
    this.#hasFixedTimes = !`${fields[0]}${fields[1]}`.includes('*')
  }

  /** The runs after `afterMs`, up to and including `untilMs`, in order. */
  *runsMs(afterMs: number, untilMs: number): Generator<number, undefined, undefined> {
    for (let fromMs = afterMs; fromMs < untilMs; fromMs += DAY_MS)
      yield* this.#runsOfDayMs(fromMs, Math.min(fromMs + DAY_MS, untilMs))
  }

  /** No zone changes its offset twice within three days. */
  #runsOfDayMs(afterMs: number, untilMs: number): number[] {
    const offsetsMs = [afterMs - DAY_MS, untilMs + DAY_MS].map((ms) => this.#zone.offsetMs(ms))
    const lastMs = untilMs + Math.max(...offsetsMs)
    const runsMs = new Set<number>()
    let reading = this.#readings.nextRun(new Date(afterMs + Math.min(...offsetsMs)))
    for (; reading && reading.getTime() <= lastMs; reading = this.#readings.nextRun(reading)) {
      for (const atMs of this.#instantsMs(reading.getTime(), offsetsMs))
        if (atMs > afterMs && atMs <= untilMs) runsMs.add(atMs)
    }
    return [...runsMs].sort((one, other) => one - other)
  }

  /** A fixed time counts when the clock first shows it, or jumps over it. Others count whenever it shows them. */
  #instantsMs(readingMs: number, offsetsMs: readonly number[]): number[] {
    for (let shownMs = readingMs; ; shownMs += MINUTE_MS) {
      const instantsMs = offsetsMs
        .filter((offsetMs) => this.#zone.offsetMs(shownMs - offsetMs) === offsetMs)
        .map((offsetMs) => shownMs - offsetMs)
      if (!this.#hasFixedTimes) return instantsMs
      if (instantsMs.length > 0) return instantsMs.slice(0, 1)
    }
  }
}

function readingsOf(cron: string): Cron {
  const wrong = (why: string): RangeError => new RangeError(`cron "${cron}" ${why}`)
  if (!hasSharedSyntax(cron))
    throw wrong('must have five fields: minute, hour, day, month and weekday, as in "0 9 * * 1-5"')
  const [, , day, , weekday] = cron.split(' ')
  // Some crons then want both to match, and others either.
  if (day !== '*' && weekday !== '*' && `${day}${weekday}`.includes('*'))
    throw wrong('has both days and weekdays, so write a range in place of */')
  let readings: Cron
  try {
    readings = new Cron(cron, { utcOffset: 0 })
  } catch (error) {
    throw wrong(`is wrong: ${(error as Error).message}`)
  }
  if (readings.nextRun(new Date(0)) === null) throw wrong('never falls due')
  return readings
}
