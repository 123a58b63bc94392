// Erases forgotten content from the Raft log of this node (raft/README.md, "Erasing the log").
//
// A pass searches the log for the last entry with such content, and erases the log up to there. It begins late:
// erasures share it, a follower that lags a little still gets entries, and a busy log has dropped them by itself.

import type { Index } from '../../raft/core/types.ts'
import type { Replica } from '../../raft/replica.ts'
import type { Maintenance } from '../machine/maintenance.ts'
import { type DiskReserve, PACKING_STEP_BYTES } from './disk-space.ts'
import { type Job, type Offer, STALLED_AFTER_MS } from './job.ts'
import { JobHealth, type JobSurroundings } from './job-health.ts'

const LOOK_EVERY_MS = 1_000
/** An erasure that just misses a pass waits twice as long. */
const AFTER_ERASURE_MS = 90_000
/** For rules, and for retries of events that are erased already. */
const AFTER_ANY_ENTRY_MS = 20 * 60_000
/** After a refusal, and between two passes that somebody waits for. Each may write two segments. */
const PAUSE_MS_MIN = 10_000
const STEP_BYTES = 256 * 1024
const RECORDED_SOON_MS = 200

export interface LogErasingOptions extends JobSurroundings {
  readonly machine: Pick<Maintenance, 'forgotten' | 'lastWithForgotten' | 'verifyImages'>
  readonly replica: Pick<
    Replica<unknown>,
    'glance' | 'readLog' | 'checkpoint' | 'eraseLogThrough' | 'rebuilding'
  >
  readonly disk: Pick<DiskReserve, 'freeBytes'>
}

/** The state at one log index. */
interface Mark {
  readonly index: Index
  readonly erasures: number
}

interface Pass extends Mark {
  /** The first entry that is not searched yet. */
  next: Index
  /** The last entry so far that has forgotten content, or 0. */
  found: Index
}

export class LogErasing implements Job {
  readonly health: JobHealth
  readonly #options: LogErasingOptions
  /** A start does not know what its last life has erased. */
  #done: Mark = { index: 0, erasures: 0 }
  #due: (Mark & { readonly atMs: number }) | null = null
  #pass: Pass | null = null
  #wanted: Index = 0
  #endedMs = Number.NEGATIVE_INFINITY
  #startMs = 0

  constructor(options: LogErasingOptions) {
    this.#options = options
    this.health = new JobHealth('erase_log', STALLED_AFTER_MS, options)
  }

  /** No entry up to this one has content that was forgotten by then. */
  get cleanIndex(): Index {
    return this.#done.index
  }

  /** Somebody waits for `cleanIndex` to reach this entry. */
  hurry(index: Index): void {
    if (index <= this.#options.machine.forgotten.index) this.#wanted = Math.max(this.#wanted, index)
  }

  offer(): Offer {
    return { startMs: this.#startMs, deadlineMs: this.#startMs }
  }

  async step(): Promise<void> {
    const { replica, monotonicMs } = this.#options
    if (!replica.rebuilding) this.#pass ??= this.#beginIfDue()
    const pass = replica.rebuilding ? null : this.#pass
    if (pass === null) this.#startMs = monotonicMs() + LOOK_EVERY_MS
    else if (pass.next <= pass.index) await this.#search(pass)
    else if (await this.#erase(pass)) {
      this.#finish(pass)
      this.#endedMs = monotonicMs()
    } else return
    this.health.advanced()
  }

  #beginIfDue(): Pass | null {
    const { machine, replica, monotonicMs } = this.#options
    const [{ firstIndex }, nowMs] = [replica.glance(), monotonicMs()]
    const { index: applied, isAny, erasures } = machine.forgotten
    const now = { index: applied, erasures }
    if (!isAny) this.#finish(now)
    if (applied <= this.#done.index) return null
    this.#due ??= { ...this.#done, index: applied, atMs: nowMs + AFTER_ANY_ENTRY_MS }
    if (erasures > this.#done.erasures && this.#due.erasures === this.#done.erasures)
      this.#due = { ...now, atMs: Math.min(this.#due.atMs, nowMs + AFTER_ERASURE_MS) }
    const isWanted = this.#wanted > this.#done.index && nowMs >= this.#endedMs + PAUSE_MS_MIN
    if (!isWanted && nowMs < this.#due.atMs) return null
    const hasMovedOn = !isWanted && firstIndex > this.#due.index
    const { index, erasures: count } = hasMovedOn ? this.#due : now
    return { index, erasures: count, next: firstIndex, found: 0 }
  }

  async #search(pass: Pass): Promise<void> {
    const { machine, replica } = this.#options
    const entries = await replica.readLog(pass.next, pass.index, STEP_BYTES)
    if (entries === 'compacted') {
      pass.next = Math.max(pass.next, replica.glance().firstIndex)
      return
    }
    const isForErasure = pass.erasures > this.#done.erasures
    pass.found = Math.max(pass.found, await machine.lastWithForgotten(entries, isForErasure))
    pass.next = entries.at(-1)!.index + 1
  }

  /** Returns false if it must be tried again. */
  async #erase({ found }: Pass): Promise<boolean> {
    const { machine, replica, disk, monotonicMs } = this.#options
    this.#startMs = monotonicMs() + RECORDED_SOON_MS
    const isInLog = found >= replica.glance().firstIndex
    // The new segments are written before the old ones go, and a failed write would end the node.
    if (isInLog && disk.freeBytes < PACKING_STEP_BYTES) {
      this.#startMs += PAUSE_MS_MIN
      return false
    }
    if (isInLog) await machine.verifyImages()
    const erased = await replica.eraseLogThrough(found)
    if (erased === 'needsCheckpoint') await replica.checkpoint()
    if (erased === 'refused') this.#startMs = monotonicMs() + PAUSE_MS_MIN
    return erased === 'erased'
  }

  #finish({ index, erasures }: Mark): void {
    this.#done = { index, erasures }
    this.#due = this.#pass = null
  }
}
