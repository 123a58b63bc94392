// Counts for each second how many events the nodes have acknowledged, and how long clients had to
// wait for the next acknowledgement. Times are milliseconds since the start of the run.

export interface Second {
  /** How many events were acknowledged in this second. */
  events: number
  /**
   * The longest time without an acknowledgement. It may have begun in an earlier second. For
   * example, after 2.5 silent seconds, the last three seconds have the values 1,000, 2,000 and
   * 2,500.
   */
  readonly gapMs: number
}

const SECOND_MS = 1_000

export class Meter {
  readonly #seconds: Second[] = []
  #lastMs = 0
  #endMs = Number.POSITIVE_INFINITY

  acknowledged(events: number, nowMs: number): void {
    if (nowMs > this.#endMs) return
    this.seconds(nowMs).at(-1)!.events += events
    this.#lastMs = nowMs
  }

  /** Called when the clients stop. So the silence after that does not count. */
  end(nowMs: number): void {
    this.#endMs = nowMs
  }

  /** One item for each second, also for the present one. */
  seconds(nowMs: number): readonly Second[] {
    const toMs = Math.min(nowMs, this.#endMs)
    const first = Math.floor(this.#lastMs / SECOND_MS)
    for (let second = first; second * SECOND_MS <= toMs; second += 1) {
      const { events, gapMs } = this.#seconds[second] ?? { events: 0, gapMs: 0 }
      const silentMs = Math.min(toMs, (second + 1) * SECOND_MS) - this.#lastMs
      this.#seconds[second] = { events, gapMs: Math.max(gapMs, silentMs) }
    }
    return this.#seconds
  }
}

export function longestGapMs(seconds: readonly Second[]): number {
  return seconds.reduce((longest, { gapMs }) => Math.max(longest, gapMs), 0)
}

export interface Spread {
  readonly count: number
  readonly min: number
  readonly median: number
  readonly max: number
}

/** Null if there are no values. */
export function spreadOf(values: readonly number[]): Spread | null {
  if (values.length === 0) return null
  const sorted = values.toSorted((a, b) => a - b)
  const middle = sorted.length >> 1
  const median =
    sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2
  return { count: sorted.length, min: sorted[0]!, median, max: sorted.at(-1)! }
}
