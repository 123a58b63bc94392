// Lets a call wait for calls of other requests.
//
// When a request ends or is cancelled, its calls vanish: no promise settles, and no `finally` runs. So each
// call shows with a timer of its own that it still runs. Missed beats are counted, not timed, because all
// timers are late after the program has stood still.

import type { Clock } from '../call/ports.ts'
import { Span } from '../call/span.ts'

const BEAT_MS = 250
const MISSED_BEATS_MAX = 6

export interface Pulse {
  /** It never resolves if the call vanishes. */
  readonly ended: Promise<void>
  /** Only for the call itself. */
  readonly end: () => void
  readonly onVanish: () => void
  missedBeats: number
}

export class Pulses {
  readonly #clock: Clock
  readonly #running = new Set<Pulse>()
  #countedMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The oldest first. */
  get running(): ReadonlySet<Pulse> {
    return this.#running
  }

  /** `onVanish` runs in another request, so it may only change data. */
  begin(onVanish: () => void): Pulse {
    this.#countMissedBeats()
    const ended = Promise.withResolvers<void>()
    const beat = (): void => {
      pulse.missedBeats = 0
      cancel = this.#clock.after(BEAT_MS, beat)
    }
    const end = (): void => {
      cancel()
      this.#running.delete(pulse)
      ended.resolve()
    }
    const pulse = { ended: ended.promise, end, onVanish, missedBeats: 0 }
    let cancel = this.#clock.after(BEAT_MS, beat)
    this.#running.add(pulse)
    return pulse
  }

  /** Resolves when the call has ended or vanished. Resolves with false if the span ends first. */
  async waitFor(pulse: Pulse, span = new Span(this.#clock)): Promise<boolean> {
    while (this.#running.has(pulse)) {
      if (span.leftMs() <= 0 || span.isAborted) return false
      await span.wait(pulse.ended, Math.min(BEAT_MS, span.leftMs())).catch(() => {})
      this.#countMissedBeats()
    }
    return true
  }

  #countMissedBeats(): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#countedMs < BEAT_MS) return
    this.#countedMs = nowMs
    for (const pulse of this.#running) {
      pulse.missedBeats += 1
      if (pulse.missedBeats <= MISSED_BEATS_MAX) continue
      this.#running.delete(pulse)
      pulse.onVanish()
    }
  }
}
