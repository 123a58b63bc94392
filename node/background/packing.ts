// Packs cold blocks (machine/packs/) and indexes their texts, off the write path.

import type { Maintenance } from '../machine/maintenance.ts'
import { type DiskReserve, PACKING_STEP_BYTES } from './disk-space.ts'
import { Job, type JobOptions } from './job.ts'
import { type Duty, type Load, pauseAfter } from './pace.ts'

const LOOK_EVERY_MS = 1_000
/** While clients publish, new blocks gather this long: a step for each one would cost a sync of its own. */
const GATHER_MS = 30_000
/** For a burst of publishes, and for the old data after an upgrade. */
const GENTLE: Duty = { cycle: 0.02, pauseMsMax: 10_000 }
/** Under lasting load, publishers pay for packing. Otherwise the disk would fill with plain blocks. */
const BEHIND: Duty = { cycle: 0.8, pauseMsMax: 1_000 }
const BEHIND_BLOCKS = 2_000
/** The backlog that the job began with must shrink by one block in this time. */
const OLD_BLOCK_MS = 1_000
/** Even for one block, a compaction rewrites megabytes. */
const SMALL_COMPACTION_EVERY_MS = 300_000
/** Packs take room before their compaction gives more back, and so does the compaction. */
const WORK_BYTES = 256 * 1024 * 1024
/** Reading so much takes a node close to its bound of memory, and leaves none for packing. */
const PENDING_BYTES_MAX = 16 * 1024 * 1024

export interface PackingOptions extends JobOptions {
  readonly machine: Pick<Maintenance, 'pack' | 'packing'>
  readonly load: Pick<Load, 'isBusy'>
  /** Of the requests and unsent responses that this node holds. */
  readonly pendingBytes: () => number
  readonly disk: Pick<DiskReserve, 'bytes' | 'freeBytes' | 'isLow' | 'isPacking'>
}

export class Packing extends Job {
  readonly #options: PackingOptions
  /** What is left of the backlog that it began with. That much does not make it behind. Infinite before the first step. */
  #excused = { blocks: Number.POSITIVE_INFINITY, atMs: 0 }
  #compactedMs = Number.NEGATIVE_INFINITY
  /** While clients publish, the next step waits until then. */
  #dueMs = 0

  constructor(options: PackingOptions) {
    super('pack', options)
    this.#options = options
  }

  protected async step(): Promise<number> {
    const { machine, load, disk, monotonicMs } = this.#options
    if (disk.freeBytes < PACKING_STEP_BYTES) return LOOK_EVERY_MS
    const startMs = monotonicMs()
    const isTight = disk.isLow || disk.freeBytes < disk.bytes + WORK_BYTES
    // Slow clients can hold the memory for hours, and the disk would fill with plain blocks.
    const mayYield = Number.isFinite(this.#excused.blocks) && !isTight && !this.#isBehind(startMs)
    if (mayYield && this.#options.pendingBytes() > PENDING_BYTES_MAX) return LOOK_EVERY_MS
    if (load.isBusy && startMs < this.#dueMs) return Math.min(this.#dueMs - startMs, LOOK_EVERY_MS)
    const mayCompact = startMs - this.#compactedMs >= SMALL_COMPACTION_EVERY_MS
    const isAllPacked = machine.packing().pendingBlocks === 0
    disk.isPacking = true
    const hasWorked = await machine
      .pack({
        compactsNow: isTight || (isAllPacked && mayCompact && !load.isBusy),
        mayGrow: disk.freeBytes >= disk.bytes / 2,
      })
      .finally(() => {
        disk.isPacking = false
      })
    const { pendingBlocks } = machine.packing()
    this.#excused = {
      blocks: hasWorked ? Math.min(this.#excusedAt(startMs), pendingBlocks) : pendingBlocks,
      atMs: startMs,
    }
    if (!hasWorked) {
      this.#dueMs = startMs + GATHER_MS
      return LOOK_EVERY_MS
    }
    if (isAllPacked && !load.isBusy) this.#compactedMs = startMs
    const duty = this.#isBehind(startMs) ? BEHIND : GENTLE
    const endMs = monotonicMs()
    this.#dueMs = endMs + pauseAfter(endMs - startMs, duty)
    return 0
  }

  #excusedAt(nowMs: number): number {
    return Math.max(0, this.#excused.blocks - (nowMs - this.#excused.atMs) / OLD_BLOCK_MS)
  }

  #isBehind(nowMs: number): boolean {
    return this.#options.machine.packing().pendingBlocks > this.#excusedAt(nowMs) + BEHIND_BLOCKS
  }
}
