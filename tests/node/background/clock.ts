// Runs jobs under the scheduler in virtual time.

import { Scheduler } from '../../../node/background/scheduler.ts'

export class Clock {
  nowMs = 0
  lastPosition = () => 0
  scheduler: Scheduler
  readonly #timers = new Set<{ atMs: number; run: () => void }>()
  readonly monotonicMs = () => this.nowMs

  readonly after = (ms: number, run: () => void) => {
    const timer = { atMs: this.nowMs + ms, run }
    this.#timers.add(timer)
    return () => void this.#timers.delete(timer)
  }

  readonly sleep = (ms: number) => new Promise<void>((resolve) => this.after(ms, resolve))

  /** `look` is called after each event. */
  async run(jobs, load, untilMs: number, look = () => {}): Promise<void> {
    this.scheduler = new Scheduler(jobs, { load, ...this })
    this.scheduler.start()
    while (this.nowMs < untilMs) {
      const next = [...this.#timers].reduce((one, other) => (other.atMs < one.atMs ? other : one))
      this.#timers.delete(next)
      this.nowMs = next.atMs
      next.run()
      await new Promise(setImmediate)
      look()
    }
  }
}
