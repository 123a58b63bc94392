// Tells the parts of a node that time passes. To wake an idle processor costs far more than what is
// then done, so a node with little to do is woken less often, for several ticks at once.

export interface TickerOptions {
  readonly tickMs: number
  /** So many ticks at once do no harm at any time. */
  readonly calmTicks: number
  /** For how many ticks the node may sleep now. */
  readonly sleepTicks: () => number
  readonly monotonicMs: () => number
  /** Calls `run` once, unless the returned function is called before. */
  readonly after: (ms: number, run: () => void) => () => void
  readonly tick: (ticks: number) => void
  /** Called after the ticks of one moment. `lateMs`: of the timer, or null if it was not due. */
  readonly ticked: (lateMs: number | null, nowMs: number) => void
}

export const afterRealTime: TickerOptions['after'] = (ms, run) => {
  const timer = setTimeout(run, ms)
  return () => clearTimeout(timer)
}

/** The most ticks from before a write that may count as its duration. */
const UNSETTLED_TICKS_MAX = 5

export class Ticker {
  readonly #options: TickerOptions
  /** Null once stopped. */
  #cancel: (() => void) | null = null
  #lastTickMs: number
  #dueMs = 0
  /** How late the timers were that were due since the last wake, whether or not they fired. */
  #lateMs: number | null = null
  #plannedTicks = 1
  /** The longest sleep that was planned since the last tick. */
  #ticksMax = 0

  constructor(options: TickerOptions) {
    this.#options = options
    this.#lastTickMs = options.monotonicMs()
    this.#plan()
  }

  /** Call this when the node may have more to do. */
  look(): void {
    if (this.#plannedTicks === 1 || this.#cancel === null) return
    if (this.#options.sleepTicks() >= this.#plannedTicks) return
    this.#countIfOverdue(this.#options.monotonicMs())
    this.#plan()
  }

  /**
   * Call this before a message is handled. It ends a long sleep that is nearly over: the timer need
   * not fire, and the time before a heartbeat does not count as silence after it.
   */
  catchUp(): void {
    const { tickMs, calmTicks, monotonicMs } = this.#options
    if (this.#plannedTicks <= calmTicks || this.#cancel === null) return
    const nowMs = monotonicMs()
    if (nowMs - this.#lastTickMs < calmTicks * tickMs) return
    this.#countIfOverdue(nowMs)
    this.#wake(nowMs)
  }

  /** Call this before a write may begin. Ticks that were slept before it would make it seem stalled. */
  settle(): void {
    if (this.#ticksMax <= UNSETTLED_TICKS_MAX || this.#cancel === null) return
    const { tickMs, monotonicMs } = this.#options
    const nowMs = monotonicMs()
    if (nowMs - this.#lastTickMs > UNSETTLED_TICKS_MAX * tickMs) this.#tick(nowMs)
  }

  stop(): void {
    this.#cancel?.()
    this.#cancel = null
  }

  #plan(): void {
    const { tickMs, calmTicks, sleepTicks, monotonicMs, after } = this.#options
    this.#plannedTicks = sleepTicks()
    this.#ticksMax = Math.max(this.#ticksMax, this.#plannedTicks, calmTicks)
    const waitMs = this.#plannedTicks * tickMs
    this.#dueMs = monotonicMs() + waitMs
    this.#cancel?.()
    this.#cancel = after(waitMs, () => {
      const nowMs = monotonicMs()
      this.#countLateness(nowMs)
      this.#wake(nowMs)
    })
  }

  /** After a stall, messages may be handled before the timer, which is then replaced and never fires. */
  #countIfOverdue(nowMs: number): void {
    if (nowMs > this.#dueMs) this.#countLateness(nowMs)
  }

  #countLateness(nowMs: number): void {
    this.#lateMs = Math.max(this.#lateMs ?? 0, nowMs - this.#dueMs)
  }

  #wake(nowMs: number): void {
    const lateMs = this.#lateMs
    this.#lateMs = null
    this.#tick(nowMs)
    this.#ticksMax = 0
    this.#options.ticked(lateMs, nowMs)
    if (this.#cancel !== null) this.#plan()
  }

  #tick(nowMs: number): void {
    const { tickMs, tick } = this.#options
    const passed = Math.max(1, Math.floor((nowMs - this.#lastTickMs) / tickMs))
    // A process that stood still has not heard its peers. To make up for all of that time would
    // cause an election before it has read their messages.
    const ticks = Math.min(passed, this.#ticksMax)
    this.#lastTickMs = passed > ticks ? nowMs : this.#lastTickMs + ticks * tickMs
    tick(ticks)
  }
}
