// Indexes and packs cold blocks (machine/cold/), off the write path.

import type { Maintenance } from '../machine/maintenance.ts'
import { type DiskReserve, isTight, PACKING_STEP_BYTES } from './disk-space.ts'
import { type Job, type Offer, STALLED_AFTER_MS } from './job.ts'
import { JobHealth, type JobSurroundings } from './job-health.ts'
import type { Load } from './pace.ts'

/** New blocks gather this long: a step for each one would cost a sync of its own. */
const LOOK_EVERY_MS = 1_000
/** A burst of publishes is packed after it, unless it lasts longer. */
const DUE_WITHIN_MS = 15_000
/** Publishes are a burst if they are at least so fast, and at most so many. */
const BURST = { eventsPerMs: 1, eventsMax: 1_000_000 }
/** Even for one block, a compaction rewrites megabytes. */
const SMALL_COMPACTION_EVERY_MS = 300_000
/** Reading so much takes a node close to its bound of memory, and leaves none for packing. */
const PENDING_BYTES_MAX = 16 * 1024 * 1024

export interface PackingOptions extends JobSurroundings {
  readonly machine: Pick<Maintenance, 'pack' | 'packing' | 'packBacklog'>
  readonly load: Pick<Load, 'isBusy'>
  readonly lastPosition: () => number
  /** Of the requests and unsent responses that this node holds. */
  readonly pendingBytes: () => number
  readonly disk: Pick<DiskReserve, 'bytes' | 'freeBytes' | 'isLow' | 'isPacking'>
}

export class Packing implements Job {
  readonly health: JobHealth
  readonly #options: PackingOptions
  #startMs = 0
  /** When it last had nothing to do. */
  #done: { readonly atMs: number; readonly position: number }
  #compactedMs = Number.NEGATIVE_INFINITY

  constructor(options: PackingOptions) {
    this.health = new JobHealth('pack', STALLED_AFTER_MS, options)
    this.#options = options
    this.#done = this.#now()
  }

  offer(): Offer {
    const { machine, pendingBytes } = this.#options
    const deadlineMs = this.#done.atMs + DUE_WITHIN_MS
    // Only up to the deadline: slow clients can hold the memory for hours.
    const yields = pendingBytes() > PENDING_BYTES_MAX && !this.#isTight
    const backlog = this.#mayGrow ? machine.packBacklog() : undefined
    const yieldsToMs = yields ? deadlineMs : Math.min(deadlineMs, this.#burstEndMs(backlog ?? 0))
    return { deadlineMs, startMs: Math.max(this.#startMs, yieldsToMs), backlog }
  }

  /** Waiting also saves work: the columns of a few blocks are provisional, and are built twice. */
  #burstEndMs(backlog: number): number {
    const { lastPosition, load } = this.#options
    // The backlog cannot tell the rate: it lacks the newest one or two blocks.
    const burstMs = (lastPosition() - this.#done.position) / BURST.eventsPerMs
    const isBurst = burstMs > LOOK_EVERY_MS && backlog <= BURST.eventsMax
    return isBurst && load.isBusy && !this.#isTight ? this.#done.atMs + burstMs : 0
  }

  #now(): { atMs: number; position: number } {
    return { atMs: this.#options.monotonicMs(), position: this.#options.lastPosition() }
  }

  async step(): Promise<void> {
    const { machine, load, disk, monotonicMs } = this.#options
    const startMs = monotonicMs()
    const isAtRest = machine.packing().pendingBlocks === 0 && !load.isBusy
    const mayCompact = isAtRest && startMs - this.#compactedMs >= SMALL_COMPACTION_EVERY_MS
    const hasWorked = disk.freeBytes >= PACKING_STEP_BYTES && (await this.#pack(mayCompact))
    if (hasWorked && mayCompact) this.#compactedMs = startMs
    if (!hasWorked || machine.packing().pendingBlocks === 0) this.#done = this.#now()
    if (!hasWorked) this.#startMs = this.#done.atMs + LOOK_EVERY_MS
    this.health.advanced()
  }

  #pack(mayCompact: boolean): Promise<boolean> {
    const { machine, disk } = this.#options
    disk.isPacking = true
    return machine
      .pack({
        compactsNow: this.#isTight || mayCompact,
        mayGrow: this.#mayGrow,
        isTight: this.#isTight,
      })
      .finally(() => {
        disk.isPacking = false
      })
  }

  get #isTight(): boolean {
    return isTight(this.#options.disk)
  }

  get #mayGrow(): boolean {
    const { freeBytes, bytes } = this.#options.disk
    return freeBytes >= Math.max(bytes / 2, PACKING_STEP_BYTES)
  }
}
