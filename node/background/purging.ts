// Lets a node delete the content of forgotten events, again and again, slowly while clients publish.

import type { DedupStateMachine } from '../machine/dedup-state-machine.ts'
import { JobHealth, type JobSurroundings } from './job-health.ts'

const LOOK_EVERY_MS = 10_000
/** Without a step that gets further for so long, a job is overdue. */
const STALLED_AFTER_MS = 600_000
/** Each time, all records are written again. */
const EXPUNGE_EVERY_MS = 600_000
const RECORDED_SOON_MS = 200
/** While log entries arrive, the node purges for one part of this many parts of the time. */
const WORK_SHARE = 5
/** LevelDB compacts for some seconds, mostly beside the main thread. */
const PAUSE_MS_MAX = 1_000
/** On a very busy node, a read of the sweep mostly waits for its turn. That is pause enough. */
const PAUSE_AFTER_READ_MS_MAX = 25

export interface PurgingOptions extends JobSurroundings {
  readonly machine: Pick<DedupStateMachine, 'purge' | 'sweep' | 'expungeImages' | 'appliedIndex'>
  readonly checkpoint: () => Promise<void>
  readonly sleep: (ms: number) => Promise<unknown>
}

export class Purging {
  readonly purge: JobHealth
  readonly sweep: JobHealth
  readonly #options: PurgingOptions
  #isStopped = false
  #expungedMs: number
  #seen = { index: 0, atMs: Number.NEGATIVE_INFINITY }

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
    if (step === 'done' || step === 'busy') return LOOK_EVERY_MS
    if (step === 'behind') return 0
    if (step !== 'checkpoint') return this.#pauseAfter(startMs, PAUSE_MS_MAX)
    await checkpoint()
    return RECORDED_SOON_MS
  }

  async #sweep(): Promise<number> {
    const { machine, monotonicMs, sleep } = this.#options
    let startMs = monotonicMs()
    const hasSwept = await machine.sweep(async () => {
      await sleep(this.#pauseAfter(startMs, PAUSE_AFTER_READ_MS_MAX))
      startMs = monotonicMs()
    })
    this.sweep.advanced()
    return hasSwept ? this.#pauseAfter(startMs, LOOK_EVERY_MS) : LOOK_EVERY_MS
  }

  /** Clients wait for followers, too. So new entries count, and not the requests of this node. */
  #pauseAfter(startMs: number, msMax: number): number {
    const { machine, monotonicMs } = this.#options
    const nowMs = monotonicMs()
    const index = machine.appliedIndex
    if (index !== this.#seen.index) this.#seen = { index, atMs: nowMs }
    const isIdle = nowMs - this.#seen.atMs > PAUSE_MS_MAX
    return isIdle ? 0 : Math.min((WORK_SHARE - 1) * (nowMs - startMs), msMax)
  }
}
