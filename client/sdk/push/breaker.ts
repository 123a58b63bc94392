// The circuit breaker in front of one endpoint: it decides when a message may be sent.
//
// Each failed request uses up a try of its message. So after FAILURES_TO_OPEN failures in a row, only
// one request is in flight, with a pause before it, until one succeeds. Messages wait in FIFO order.
//
// An endpoint that is busy gets fewer requests at once: half as many, and then one more for each round
// of successes, as TCP does it.

import type { Clock } from '../call/ports.ts'
import type { Span } from '../call/span.ts'

const FAILURES_TO_OPEN = 10
/** Doubles after each failed probe. Without it, refused connections would cost thousands of tries a second. */
const FIRST_PAUSE_MS = 1_000
/** Short, because a run of messages that crash the endpoint looks like an outage, too. */
const PAUSE_MS_MAX = 10_000

/** `answered`: a success, or a verdict on that one message. `abandoned` says nothing about the endpoint. */
export type Outcome = 'answered' | 'busy' | 'failed' | 'abandoned'

export class Breaker {
  readonly #clock: Clock
  readonly #onProbing: (isProbing: boolean) => void
  readonly #waiting = new Set<() => void>()
  #inFlight = 0
  #inFlightMax = Number.POSITIVE_INFINITY
  /** Requests that began before the last halving cause no further one. */
  #halvings = 0
  #failures = 0
  /** Null while the breaker is closed. */
  #probe: { readonly atMs: number; readonly pauseMs: number; isSent: boolean } | null = null
  #heldUntilMs = Number.NEGATIVE_INFINITY
  #cancelTimer: (() => void) | null = null

  constructor(clock: Clock, onProbing: (isProbing: boolean) => void) {
    this.#clock = clock
    this.#onProbing = onProbing
  }

  /** Resolves when a request may begin, with the function to call at its end. Rejects if the span ends first. */
  async enter(span: Span): Promise<(outcome: Outcome) => void> {
    span.throwIfAborted()
    return new Promise((resolve, reject) => {
      const admit = (): void => {
        unlisten()
        const halvings = this.#halvings
        resolve((outcome) => this.#leave(outcome, halvings))
      }
      const abort = (reason?: unknown): void => {
        unlisten()
        this.#waiting.delete(admit)
        // Later, since the same signal may abort the next in line.
        queueMicrotask(() => this.#admit())
        reject(reason)
      }
      const unlisten = span.onEnd(abort, abort)
      this.#waiting.add(admit)
      this.#admit()
    })
  }

  #leave(outcome: Outcome, halvings: number): void {
    const wasProbing = this.#probe !== null
    if (outcome === 'busy' && halvings === this.#halvings) {
      this.#halvings += 1
      this.#inFlightMax = Math.max(1, Math.min(this.#inFlightMax, this.#inFlight) / 2)
    }
    this.#inFlight -= 1
    if (outcome === 'answered') {
      this.#inFlightMax += wasProbing ? Number.POSITIVE_INFINITY : 1 / this.#inFlightMax
      this.#failures = 0
      this.#probe = null
    } else if (outcome !== 'abandoned') {
      this.#failures += 1
      if (this.#probe?.isSent) this.#planProbe(Math.min(this.#probe.pauseMs * 2, PAUSE_MS_MAX))
      else if (this.#failures === FAILURES_TO_OPEN) this.#planProbe(FIRST_PAUSE_MS)
    }
    this.#admit()
    if (wasProbing !== (this.#probe !== null)) this.#onProbing(!wasProbing)
  }

  /** No request begins during this time, whatever those in flight return. */
  hold(ms: number): void {
    this.#heldUntilMs = Math.max(this.#heldUntilMs, this.#clock.monotonicMs() + ms)
  }

  #planProbe(pauseMs: number): void {
    this.#probe = { atMs: this.#clock.monotonicMs() + pauseMs, pauseMs, isSent: false }
  }

  #admit(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = null
    for (const admit of this.#waiting) {
      if (this.#inFlight >= (this.#probe === null ? this.#inFlightMax : 1)) return
      const dueMs = Math.max(this.#heldUntilMs, this.#probe?.atMs ?? Number.NEGATIVE_INFINITY)
      const leftMs = dueMs - this.#clock.monotonicMs()
      if (leftMs > 0) {
        this.#cancelTimer = this.#clock.after(leftMs, () => this.#admit())
        return
      }
      if (this.#probe !== null) this.#probe.isSent = true
      this.#waiting.delete(admit)
      this.#inFlight += 1
      admit()
    }
  }
}
