// A job that only has to be repeated while it finds work.

import { type Job, type Offer, STALLED_AFTER_MS } from './job.ts'
import { JobHealth, type JobSurroundings } from './job-health.ts'

const LOOK_EVERY_MS = 1_000

export class Chore implements Job {
  readonly health: JobHealth
  readonly #monotonicMs: () => number
  readonly #work: () => Promise<boolean>
  #startMs = 0

  /** `work` returns false if there was nothing to do. */
  constructor(name: string, around: JobSurroundings, work: () => Promise<boolean>) {
    this.health = new JobHealth(name, STALLED_AFTER_MS, around)
    this.#monotonicMs = around.monotonicMs
    this.#work = work
  }

  offer(): Offer {
    return { startMs: this.#startMs, deadlineMs: this.#startMs }
  }

  async step(): Promise<void> {
    if (!(await this.#work())) this.#startMs = this.#monotonicMs() + LOOK_EVERY_MS
    this.health.advanced()
  }
}
