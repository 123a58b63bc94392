// Tells the parts of a node that time passes. To wake an idle processor costs far more than what is
// then done, so a calm node is woken less often, for several ticks at once.

export interface TickerOptions {
  readonly tickMs: number
  /** How many ticks a calm node gets at once. They may not be more than it can miss. */
  readonly calmTicks: number
  readonly isCalm: () => boolean
  readonly monotonicMs: () => number
  readonly tick: () => void
  /** Called after the ticks of one moment, with the time by which the timer was late. */
  readonly ticked: (lateMs: number, nowMs: number) => void
}

export class Ticker {
  readonly #options: TickerOptions
  #timer: NodeJS.Timeout | undefined
  #lastTickMs: number
  #dueMs = 0
  #isSlow = false

  constructor(options: TickerOptions) {
    this.#options = options
    this.#lastTickMs = options.monotonicMs()
    this.#plan()
  }

  /** Call this when the node may no longer be calm. */
  look(): void {
    if (!this.#isSlow || this.#options.isCalm()) return
    clearTimeout(this.#timer)
    this.#plan()
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  #plan(): void {
    const { tickMs, calmTicks, isCalm, monotonicMs } = this.#options
    this.#isSlow = isCalm()
    const waitMs = this.#isSlow ? calmTicks * tickMs : tickMs
    this.#dueMs = monotonicMs() + waitMs
    this.#timer = setTimeout(() => this.#wake(), waitMs)
  }

  #wake(): void {
    const { tickMs, calmTicks, monotonicMs, tick, ticked } = this.#options
    const nowMs = monotonicMs()
    const passed = Math.max(1, Math.floor((nowMs - this.#lastTickMs) / tickMs))
    // A process that stood still has not heard its peers. To make up for all of that time would
    // cause an election before it has read their messages.
    const ticks = Math.min(passed, calmTicks)
    this.#lastTickMs = passed > calmTicks ? nowMs : this.#lastTickMs + ticks * tickMs
    for (let count = 0; count < ticks; count += 1) tick()
    ticked(nowMs - this.#dueMs, nowMs)
    if (this.#timer !== undefined) this.#plan()
  }
}
