// Builds the summaries that let a search skip blocks (machine/search/), off the write path.

import type { Maintenance } from '../machine/maintenance.ts'
import { JobHealth, type JobSurroundings } from './job-health.ts'
import { type Duty, type Load, pauseAfter } from './pace.ts'

const LOOK_EVERY_MS = { busy: 200, idle: 1_000 }
const RETRY_MS = 10_000
const STALLED_AFTER_MS = 600_000
/** A burst of publishes is summarized after it. */
const GENTLE: Duty = { cycle: 0.03, pauseMsMax: 1_000 }
/** Under lasting load, this bounds what each search must scan. A step then mostly waits for its turns. */
const BEHIND: Duty = { cycle: 0.8, pauseMsMax: 1_000 }
const BEHIND_BLOCKS = 400

export interface SummarizingOptions extends JobSurroundings {
  readonly machine: Pick<Maintenance, 'summarize' | 'summaries'>
  readonly load: Pick<Load, 'isBusy'>
  readonly isDiskLow: () => boolean
  readonly sleep: (ms: number) => Promise<unknown>
}

export class Summarizing {
  readonly health: JobHealth
  readonly #options: SummarizingOptions
  #isStopped = false

  constructor(options: SummarizingOptions) {
    this.#options = options
    this.health = new JobHealth('summarize', STALLED_AFTER_MS, options)
  }

  stop(): void {
    this.#isStopped = true
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      const pauseMs = await this.#step().catch((error) => {
        if (!this.#isStopped) this.health.failed(error)
        return RETRY_MS
      })
      await this.#options.sleep(pauseMs)
    }
  }

  /** Returns how long to wait before the next step. */
  async #step(): Promise<number> {
    const { machine, load, isDiskLow, monotonicMs } = this.#options
    const startMs = monotonicMs()
    const hasWorked = await machine.summarize({ mayWrite: !isDiskLow() })
    this.health.advanced()
    if (!hasWorked) return LOOK_EVERY_MS[load.isBusy ? 'busy' : 'idle']
    if (!load.isBusy) return 0
    const duty = machine.summaries().pending > BEHIND_BLOCKS ? BEHIND : GENTLE
    return pauseAfter(monotonicMs() - startMs, duty)
  }
}
