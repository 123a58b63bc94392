// Counts how long requests took. It uses a histogram of fixed size, so a million requests need no
// more memory than ten.

import { createHistogram } from 'node:perf_hooks'

const US_PER_MS = 1_000
const US_MAX = 1_000_000_000

export class Latencies {
  readonly #microseconds = createHistogram({ lowest: 1, highest: US_MAX, figures: 3 })

  add(ms: number): void {
    this.#microseconds.record(Math.min(US_MAX, Math.max(1, Math.round(US_PER_MS * ms))))
  }

  /** With 99, it returns a time that 99 % of the requests did not exceed. 0 if there were none. */
  percentileMs(percent: number): number {
    return this.#microseconds.percentile(percent) / US_PER_MS
  }
}
