// Lets long work on the main thread share it with requests.

/** A request meets the work at several nodes, and at each step of its way. */
const SLICE_MS_MIN = 1
const SLICE_MS_MAX = 20

export interface TimeSlicesOptions {
  readonly nextTurn?: () => Promise<void>
  /** Without it, each call yields. */
  readonly monotonicMs?: () => number
}

/**
 * A slice lasts as long as the other work before it. So it delays requests little on a calm node, and
 * on a saturated one the work still gets up to half of the thread.
 */
export class TimeSlices {
  readonly #options: TimeSlicesOptions
  #endMs = Number.NEGATIVE_INFINITY

  constructor(options: TimeSlicesOptions) {
    this.#options = options
  }

  /** Call this several times in a millisecond of work. */
  async yieldIfOver(): Promise<void> {
    const { nextTurn, monotonicMs } = this.#options
    if (monotonicMs === undefined) return nextTurn?.()
    const leftMs = monotonicMs()
    if (leftMs < this.#endMs) return
    await nextTurn?.()
    const backMs = monotonicMs()
    this.#endMs = backMs + Math.min(Math.max(backMs - leftMs, SLICE_MS_MIN), SLICE_MS_MAX)
  }
}
