// Fits the number of lines in a request to the bandwidth. The client repeats a request at its full size, so one
// that outlasts an attempt keeps a slow link busy without any progress.

import { SekaliError } from '../../client/errors.ts'

const LINES_MIN = 32
/** Beyond a round trip. */
const QUICK_MS = 1_000
const SLOW_MS = 2_500

/** The deadline of a request that can be repeated in parts. */
export const LARGE_REQUEST_MS = 5_000

export class RequestSize {
  linesMax: number
  /** That of the quickest request. */
  #roundTripMs = Number.POSITIVE_INFINITY

  constructor(linesFirst: number) {
    this.linesMax = linesFirst
  }

  noteRoundTrip(ms: number): void {
    this.#roundTripMs = Math.min(this.#roundTripMs, ms)
  }

  noteResponse(lines: number, tookMs: number): void {
    this.noteRoundTrip(tookMs)
    const transferMs = tookMs - this.#roundTripMs
    if (transferMs > SLOW_MS) this.linesMax = Math.max(LINES_MIN, lines >> 1)
    else if (transferMs < QUICK_MS) this.linesMax = Math.max(this.linesMax, 2 * lines)
  }

  /** True if a request has missed its deadline, and the next one is smaller. */
  shrinksAfter(error: unknown, lines: number): boolean {
    if (!(error instanceof SekaliError && error.retryable)) return false
    this.linesMax = LINES_MIN
    return lines > LINES_MIN
  }
}
