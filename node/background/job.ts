// A background job that repeats one step until the node stops. A step that fails is tried again.

import { JobHealth, type JobSurroundings } from './job-health.ts'

const RETRY_MS = 10_000
const STALLED_AFTER_MS = 600_000

export interface JobOptions extends JobSurroundings {
  readonly sleep: (ms: number) => Promise<unknown>
}

export abstract class Job {
  readonly health: JobHealth
  readonly #sleep: JobOptions['sleep']
  #isStopped = false

  constructor(name: string, options: JobOptions) {
    this.health = new JobHealth(name, STALLED_AFTER_MS, options)
    this.#sleep = options.sleep
  }

  stop(): void {
    this.#isStopped = true
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      let pauseMs = RETRY_MS
      try {
        pauseMs = await this.step()
        this.health.advanced()
      } catch (error) {
        if (!this.#isStopped) this.health.failed(error)
      }
      await this.#sleep(pauseMs)
    }
  }

  /** Returns how long to wait before the next step. */
  protected abstract step(): Promise<number>
}
