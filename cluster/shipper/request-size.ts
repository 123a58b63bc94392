// Fits the number of lines in a request to the bandwidth. The client repeats a request at its full size, so one
// that outlasts an attempt keeps a slow link busy without any progress.

import { SekaliError } from '../../client/errors.ts'
import { meaningOf } from '../../client/sdk/call/failures.ts'

const LINES_MIN = 32
/** Beyond a round trip. */
const QUICK_MS = 1_000
const SLOW_MS = 2_500
/** Between the two, so that no size is kept for ever. */
const CAREFUL_GROWTH = 1.25
/** So long, requests stay at half of one that was too slow, unless they are quick with their round trip. */
const CEILING_MS = 60_000

/** The deadline of a request that can be repeated in parts. */
export const LARGE_REQUEST_MS = 5_000

export class RequestSize {
  linesMax: number
  /** That of the last small request, or of a quicker one since. A slow disk changes it. */
  #roundTripMs = Number.POSITIVE_INFINITY
  #ceiling = { lines: 0, untilMs: Number.NEGATIVE_INFINITY }

  constructor(linesFirst: number) {
    this.linesMax = linesFirst
  }

  noteRoundTrip(ms: number): void {
    this.#roundTripMs = Math.min(this.#roundTripMs, ms)
  }

  noteResponse(lines: number, tookMs: number): void {
    if (lines <= LINES_MIN) this.#roundTripMs = tookMs
    else this.noteRoundTrip(tookMs)
    const transferMs = tookMs - this.#roundTripMs
    const growth = transferMs < QUICK_MS ? 2 : CAREFUL_GROWTH
    this.linesMax = Math.max(this.linesMax, Math.floor(growth * lines))
    if (transferMs > SLOW_MS) this.#shrink(lines)
    else if (tookMs >= QUICK_MS && performance.now() < this.#ceiling.untilMs)
      this.linesMax = Math.min(this.linesMax, this.#ceiling.lines)
  }

  /** True if a request has missed its deadline, and the next one is smaller. */
  shrinksAfter(error: unknown, lines: number): boolean {
    // A refusal that the command waits out ends a large request at its short deadline, too.
    const mayPass = error instanceof SekaliError && meaningOf(error) !== 'wrong'
    if (!mayPass || lines <= LINES_MIN) return false
    this.#shrink(lines)
    return true
  }

  /** Only a small request tells latency from bandwidth. */
  #shrink(lines: number): void {
    this.linesMax = LINES_MIN
    this.#ceiling = {
      lines: Math.max(LINES_MIN, lines >> 1),
      untilMs: performance.now() + CEILING_MS,
    }
  }
}
