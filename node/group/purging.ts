// Lets a node delete the content of forgotten events, again and again, slowly while clients wait.

import type { PurgeStep } from '../events/store/purge.ts'

const LOOK_EVERY_MS = 10_000
const RECORDED_SOON_MS = 200
/** While clients wait, the node purges for one part of this many parts of the time. */
const WORK_SHARE = 5
/** LevelDB compacts for some seconds, mostly beside the main thread. */
const PAUSE_MS_MAX = 1_000

export interface PurgingOptions {
  readonly machine: { purge(): Promise<PurgeStep>; sweep(): Promise<boolean> }
  readonly checkpoint: () => Promise<void>
  readonly clientsWait: () => boolean
  readonly monotonicMs: () => number
  readonly sleep: (ms: number) => Promise<unknown>
}

export class Purging {
  readonly #options: PurgingOptions
  #isStopped = false

  constructor(options: PurgingOptions) {
    this.#options = options
  }

  stop(): void {
    this.#isStopped = true
  }

  async run(): Promise<void> {
    // Side by side: a purge that waited for the compactions of the sweep would fall behind.
    await Promise.all([this.#repeat(() => this.#purge()), this.#repeat(() => this.#sweep())])
  }

  /** `step` returns how long to wait before the next one. */
  async #repeat(step: () => Promise<number>): Promise<void> {
    // After an error, the state machine has reported the damage, and the node builds its store again.
    while (!this.#isStopped) await this.#options.sleep(await step().catch(() => LOOK_EVERY_MS))
  }

  async #purge(): Promise<number> {
    const { machine, checkpoint, monotonicMs } = this.#options
    const startMs = monotonicMs()
    const step = await machine.purge()
    if (step === 'done' || step === 'busy') return LOOK_EVERY_MS
    if (step === 'behind') return 0
    if (step !== 'checkpoint') return Math.min(this.#pauseAfter(startMs), PAUSE_MS_MAX)
    await checkpoint()
    return RECORDED_SOON_MS
  }

  async #sweep(): Promise<number> {
    const { machine, monotonicMs } = this.#options
    const startMs = monotonicMs()
    if (!(await machine.sweep())) return LOOK_EVERY_MS
    return Math.min(this.#pauseAfter(startMs), LOOK_EVERY_MS)
  }

  #pauseAfter(startMs: number): number {
    const { clientsWait, monotonicMs } = this.#options
    return clientsWait() ? (WORK_SHARE - 1) * (monotonicMs() - startMs) : 0
  }
}
