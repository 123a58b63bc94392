// Lets a node delete the content of forgotten events, again and again, slowly while clients publish.

import type { Maintenance } from '../machine/maintenance.ts'
import { JobHealth, type JobSurroundings } from './job-health.ts'
import { type Duty, type Load, pauseAfter } from './pace.ts'

const LOOK_EVERY_MS = 10_000
/** Without a step that gets further for so long, a job is overdue. */
const STALLED_AFTER_MS = 600_000
/** Each time, all records are written again. */
const EXPUNGE_EVERY_MS = 600_000
const RECORDED_SOON_MS = 200
/** LevelDB compacts for some seconds, mostly beside the main thread: that needs no longer pause. */
const PURGE: Duty = { cycle: 0.2, pauseMsMax: 1_000 }
const SWEEP: Duty = { cycle: 0.2, pauseMsMax: LOOK_EVERY_MS }
/** On a very busy node, a read of the sweep mostly waits for its turn. That is pause enough. */
const SWEEP_READ: Duty = { cycle: 0.2, pauseMsMax: 25 }

export interface PurgingOptions extends JobSurroundings {
  readonly machine: Pick<Maintenance, 'purge' | 'sweep' | 'expungeImages'>
  readonly load: Pick<Load, 'isBusy'>
  readonly checkpoint: () => Promise<void>
  readonly sleep: (ms: number) => Promise<unknown>
}

export class Purging {
  readonly purge: JobHealth
  readonly sweep: JobHealth
  readonly #options: PurgingOptions
  #isStopped = false
  #expungedMs: number
  /** In the present round. */
  #wasBehind = false

  constructor(options: PurgingOptions) {
    this.#options = options
    this.#expungedMs = options.monotonicMs()
    this.purge = new JobHealth('purge', STALLED_AFTER_MS, options)
    this.sweep = new JobHealth('sweep', STALLED_AFTER_MS, options)
  }

  stop(): void {
    this.#isStopped = true
  }

  async run(): Promise<void> {
    // Side by side: a purge that waited for the compactions of the sweep would fall behind.
    await Promise.all([
      this.#repeat(this.purge, () => this.#purge()),
      this.#repeat(this.sweep, () => this.#sweep()),
    ])
  }

  /** `step` returns how long to wait before the next one. */
  async #repeat(health: JobHealth, step: () => Promise<number>): Promise<void> {
    while (!this.#isStopped) {
      const pauseMs = await step().catch((error) => {
        if (!this.#isStopped) health.failed(error)
        return LOOK_EVERY_MS
      })
      await this.#options.sleep(pauseMs)
    }
  }

  async #purge(): Promise<number> {
    const { machine, checkpoint, monotonicMs } = this.#options
    const startMs = monotonicMs()
    const isDue = startMs - this.#expungedMs >= EXPUNGE_EVERY_MS
    if (isDue && machine.expungeImages()) this.#expungedMs = startMs
    const step = await machine.purge()
    if (step !== 'busy' && step !== 'checkpoint') this.purge.advanced()
    const wasBehind = this.#wasBehind
    this.#wasBehind = step === 'behind' || (wasBehind && step !== 'rest' && step !== 'done')
    if (step === 'behind' || (step === 'rest' && wasBehind)) return 0
    // A round compacts megabytes even for one erasure, so new ones gather first.
    if (step === 'done' || step === 'busy' || step === 'rest') return LOOK_EVERY_MS
    if (step !== 'checkpoint') return this.#pauseAfter(startMs, PURGE)
    await checkpoint()
    return RECORDED_SOON_MS
  }

  async #sweep(): Promise<number> {
    const { machine, monotonicMs, sleep } = this.#options
    let startMs = monotonicMs()
    const hasSwept = await machine.sweep(async () => {
      await sleep(this.#pauseAfter(startMs, SWEEP_READ))
      startMs = monotonicMs()
    })
    this.sweep.advanced()
    return hasSwept ? this.#pauseAfter(startMs, SWEEP) : LOOK_EVERY_MS
  }

  #pauseAfter(startMs: number, duty: Duty): number {
    const { load, monotonicMs } = this.#options
    return load.isBusy ? pauseAfter(monotonicMs() - startMs, duty) : 0
  }
}
