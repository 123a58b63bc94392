// Lets a node delete the content of forgotten events, again and again, slowly while clients publish.

import type { Maintenance } from '../machine/maintenance.ts'
import { type Job, type Offer, STALLED_AFTER_MS } from './job.ts'
import { JobHealth, type JobSurroundings } from './job-health.ts'

const LOOK_EVERY_MS = 10_000
/** Each time, all records are written again. */
const EXPUNGE_EVERY_MS = 600_000
const RECORDED_SOON_MS = 200

export interface PurgingOptions extends JobSurroundings {
  readonly machine: Pick<Maintenance, 'purge' | 'purgeBacklog' | 'expungeImages'>
  readonly checkpoint: () => Promise<void>
}

export class Purging implements Job {
  readonly health: JobHealth
  readonly #options: PurgingOptions
  #startMs = 0
  #expungedMs: number
  #isBehind = false
  /** In the present round. */
  #wasBehind = false

  constructor(options: PurgingOptions) {
    this.#options = options
    this.#expungedMs = options.monotonicMs()
    this.health = new JobHealth('purge', STALLED_AFTER_MS, options)
  }

  /** Forgotten content is due at once. */
  offer(): Offer {
    const [startMs, backlog] = [this.#startMs, this.#options.machine.purgeBacklog()]
    return { startMs, deadlineMs: startMs, backlog, isUrgent: this.#isBehind }
  }

  async step(): Promise<void> {
    const { machine, checkpoint, monotonicMs } = this.#options
    const isDue = monotonicMs() - this.#expungedMs >= EXPUNGE_EVERY_MS
    if (isDue && machine.expungeImages()) this.#expungedMs = monotonicMs()
    const step = await machine.purge()
    if (step === 'checkpoint') {
      await checkpoint()
      this.#startMs = monotonicMs() + RECORDED_SOON_MS
      return
    }
    this.health.advanced()
    const hasEnded = step === 'rest' || step === 'done'
    this.#isBehind = step === 'behind' || (step === 'rest' && this.#wasBehind)
    this.#wasBehind = !hasEnded && (this.#wasBehind || this.#isBehind)
    // A round compacts megabytes even for one erasure, so new ones gather first.
    if (hasEnded && !this.#isBehind) this.#startMs = monotonicMs() + LOOK_EVERY_MS
  }
}
