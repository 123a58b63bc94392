// Turns the reading of a wall clock into an instant, by the rules of a time zone.

const DAY_MS = 86_400_000
const DAYS_KEPT = 4_096
/** Threads of one program write their lines slightly out of order. */
const DISORDER_MS = 60_000

export const ZONE_FAULT = 'is no time zone, such as UTC, Asia/Jakarta or +07:00'

export class TimeZone {
  /** Null for UTC, which spares a node the time and the memory that Intl takes. */
  readonly #format: Intl.DateTimeFormat | null
  /** The offsets before and after a day. Intl takes longer than all other work on a line. */
  readonly #offsetsMs = new Map<number, readonly [number, number]>()

  /** Without a name, that of this machine. Throws a RangeError for a name that is not known. */
  constructor(timeZone?: string) {
    const options = { timeZone, timeZoneName: 'longOffset' } as const
    this.#format = timeZone === 'UTC' ? null : new Intl.DateTimeFormat('en', options)
  }

  /**
   * `wallMs`: the reading as if it were UTC. In the hour that a clock repeats, the result is the first
   * instant that is not before `previousMs`.
   */
  instantMs(wallMs: number, previousMs: number): number {
    if (this.#format === null) return wallMs
    const [before, after] = this.#around(Math.floor(wallMs / DAY_MS))
    if (before === after) return wallMs - before
    const fitting = [wallMs - before, wallMs - after].filter(
      (atMs) => atMs + this.offsetMs(atMs) === wallMs,
    )
    return (
      fitting.find((atMs) => atMs >= previousMs - DISORDER_MS) ?? fitting.at(-1) ?? wallMs - before
    )
  }

  #around(day: number): readonly [number, number] {
    let offsets = this.#offsetsMs.get(day)
    if (offsets === undefined) {
      if (this.#offsetsMs.size === DAYS_KEPT) this.#offsetsMs.clear()
      offsets = [this.offsetMs((day - 1) * DAY_MS), this.offsetMs((day + 2) * DAY_MS)]
      this.#offsetsMs.set(day, offsets)
    }
    return offsets
  }

  /** How far the zone's clocks are ahead of UTC at this instant. */
  offsetMs(atMs: number): number {
    return this.#format === null ? 0 : offsetMsOf(this.#format.format(atMs).split('GMT')[1]!)
  }
}

export function isTimeZone(name: string): boolean {
  try {
    return new TimeZone(name) !== undefined
  } catch {
    return false
  }
}

/** Of `+07:00`, `-0530` or `+07`. Any other text, such as `Z`, is UTC. */
export function offsetMsOf(text: string): number {
  if (text === 'Z' || text === '+0000') return 0
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d):?(\d\d)?/.exec(text) ?? []
  return (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes))
}
