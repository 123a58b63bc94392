// Packs cold blocks (machine/packs/) and indexes their texts, off the write path.

import type { Maintenance } from '../machine/maintenance.ts'
import { Job, type JobOptions } from './job.ts'
import { type Duty, type Load, pauseAfter } from './pace.ts'

const LOOK_EVERY_MS = 1_000
/** For a burst of publishes, and for the old data after an upgrade. */
const GENTLE: Duty = { cycle: 0.02, pauseMsMax: 10_000 }
/** Under lasting load, publishers pay for packing. Otherwise the disk would fill with plain blocks. */
const BEHIND: Duty = { cycle: 0.8, pauseMsMax: 1_000 }
const BEHIND_BLOCKS = 2_000

export interface PackingOptions extends JobOptions {
  readonly machine: Pick<Maintenance, 'pack' | 'packing'>
  readonly load: Pick<Load, 'isBusy'>
  readonly isDiskLow: () => boolean
}

export class Packing extends Job {
  readonly #options: PackingOptions
  /** The job is behind if its backlog grows, and not because it began with a large one. */
  #leastPending = Number.POSITIVE_INFINITY
  /** While clients publish, the next step waits until then. */
  #dueMs = 0

  constructor(options: PackingOptions) {
    super('pack', options)
    this.#options = options
  }

  protected async step(): Promise<number> {
    const { machine, load, isDiskLow, monotonicMs } = this.#options
    // A pack takes room before the compaction gives more back.
    if (isDiskLow()) return LOOK_EVERY_MS
    const startMs = monotonicMs()
    if (load.isBusy && startMs < this.#dueMs) return Math.min(this.#dueMs - startMs, LOOK_EVERY_MS)
    const hasWorked = await machine.pack({ isIdle: !load.isBusy })
    const { pendingBlocks } = machine.packing()
    this.#leastPending = hasWorked ? Math.min(this.#leastPending, pendingBlocks) : pendingBlocks
    if (!hasWorked) return LOOK_EVERY_MS
    const duty = pendingBlocks > this.#leastPending + BEHIND_BLOCKS ? BEHIND : GENTLE
    const endMs = monotonicMs()
    this.#dueMs = endMs + pauseAfter(endMs - startMs, duty)
    return 0
  }
}
