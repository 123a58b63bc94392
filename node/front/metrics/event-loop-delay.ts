// Remembers how late the timers of this process ran. If they are late, the node has too much work,
// or something blocks the event loop.

import { createHistogram, type RecordableHistogram } from 'node:perf_hooks'

export interface EventLoopDelayMs {
  readonly p50: number
  readonly p99: number
  readonly max: number
}

export const DELAY_PERIOD_MS = 60_000

export class EventLoopDelay {
  /** Both count. Every half period, the older one begins anew, and the other one is shown. */
  #shown: RecordableHistogram = createHistogram()
  #shownNext: RecordableHistogram = createHistogram()
  #nextSwapMs: number

  constructor(nowMs: number) {
    this.#nextSwapMs = nowMs + DELAY_PERIOD_MS / 2
  }

  /** `lateMs` is null if a message has come before the timer was due. Old delays must expire then, too. */
  record(lateMs: number | null, nowMs: number): void {
    if (lateMs !== null) {
      // A histogram has only whole numbers from 1 on.
      const lateUs = Math.max(1, Math.round(lateMs * 1_000))
      this.#shown.record(lateUs)
      this.#shownNext.record(lateUs)
    }
    if (nowMs < this.#nextSwapMs) return
    this.#nextSwapMs = nowMs + DELAY_PERIOD_MS / 2
    const emptied = this.#shown
    this.#shown = this.#shownNext
    this.#shownNext = emptied
    emptied.reset()
  }

  read(): EventLoopDelayMs {
    const delays = this.#shown
    if (delays.count === 0) return { p50: 0, p99: 0, max: 0 }
    const [p50, p99] = [delays.percentile(50), delays.percentile(99)]
    return { p50: p50 / 1_000, p99: p99 / 1_000, max: delays.max / 1_000 }
  }
}
