// Builds the summaries that let a search skip blocks (machine/search/), off the write path.

import type { Maintenance } from '../machine/maintenance.ts'
import { Job, type JobOptions } from './job.ts'
import { type Duty, type Load, pauseAfter } from './pace.ts'

const LOOK_EVERY_MS = { busy: 200, idle: 1_000 }
/** A burst of publishes is summarized after it. */
const GENTLE: Duty = { cycle: 0.03, pauseMsMax: 1_000 }
/** Under lasting load, this bounds what each search must scan. A step then mostly waits for its turns. */
const BEHIND: Duty = { cycle: 0.8, pauseMsMax: 1_000 }
const BEHIND_BLOCKS = 400

export interface SummarizingOptions extends JobOptions {
  readonly machine: Pick<Maintenance, 'summarize' | 'summaries'>
  readonly load: Pick<Load, 'isBusy'>
  readonly isDiskLow: () => boolean
}

export class Summarizing extends Job {
  readonly #options: SummarizingOptions

  constructor(options: SummarizingOptions) {
    super('summarize', options)
    this.#options = options
  }

  protected async step(): Promise<number> {
    const { machine, load, isDiskLow, monotonicMs } = this.#options
    const startMs = monotonicMs()
    const hasWorked = await machine.summarize({ mayWrite: !isDiskLow() })
    if (!hasWorked) return LOOK_EVERY_MS[load.isBusy ? 'busy' : 'idle']
    if (!load.isBusy) return 0
    const duty = machine.summaries().pending > BEHIND_BLOCKS ? BEHIND : GENTLE
    return pauseAfter(monotonicMs() - startMs, duty)
  }
}
