// Lets a node delete the content of forgotten events from its store, in rounds, slowly while clients publish.
//
// A round compacts megabytes even for one event. So the pause after it grows with what it has written.

import type { Maintenance, PurgeNeed } from '../machine/maintenance.ts'
import { type DiskReserve, isTight } from './disk-space.ts'
import { type Job, type Offer, STALLED_AFTER_MS } from './job.ts'
import { JobHealth, type JobSurroundings } from './job-health.ts'

const MB = 1_000_000
const MINUTE_MS = 60_000
const LOOK_EVERY_MS = 10_000
/** So much a round may write without a longer pause. */
const FREE_BYTES = 2 * MB
/** Half of the time in which the manual promises that the content is gone. The rest is left for the round. */
const PACES: Record<PurgeNeed, { readonly bytesPerMinute: number; readonly msMax: number }> = {
  much: { bytesPerMinute: Number.POSITIVE_INFINITY, msMax: 0 },
  // Only compactions are counted. Building the dropped columns again writes about as much once more.
  erased: { bytesPerMinute: 8 * MB, msMax: 2.5 * MINUTE_MS },
  little: { bytesPerMinute: MB, msMax: 30 * MINUTE_MS },
}
/** After this, a round takes no more pauses. An erasure waits for the end of one round, and for all of the next. */
const HURRY_AFTER_MS = MINUTE_MS
/** Each time, all records are written again. */
const EXPUNGE_EVERY_MS = 30 * MINUTE_MS
const RECORDED_SOON_MS = 200

export interface PurgingOptions extends JobSurroundings {
  readonly machine: Pick<
    Maintenance,
    | 'purge'
    | 'purgeBacklog'
    | 'purgeNeed'
    | 'purgedBytes'
    | 'expungeImages'
    | 'hasNewCuts'
    | 'packing'
  >
  readonly checkpoint: () => Promise<void>
  readonly disk: Pick<DiskReserve, 'bytes' | 'freeBytes' | 'isLow'>
}

interface Round {
  readonly startMs: number
  /** `purgedBytes` of the machine at its start. */
  readonly bytesBefore: number
}

export class Purging implements Job {
  readonly health: JobHealth
  readonly #options: PurgingOptions
  #startMs = 0
  #expungedMs: number
  #round: Round | null = null
  #last = { startMs: Number.NEGATIVE_INFINITY, bytes: 0 }
  #isBehind = false
  /** In the present round. */
  #wasBehind = false

  constructor(options: PurgingOptions) {
    this.#options = options
    this.#expungedMs = options.monotonicMs()
    this.health = new JobHealth('purge', STALLED_AFTER_MS, options)
  }

  offer(): Offer {
    const { machine, monotonicMs } = this.#options
    const [startMs, backlog] = [this.#startMs, machine.purgeBacklog()]
    const isLong = this.#round !== null && monotonicMs() - this.#round.startMs >= HURRY_AFTER_MS
    return { startMs, deadlineMs: startMs, backlog, isUrgent: this.#isBehind || isLong }
  }

  async step(): Promise<void> {
    const { machine, checkpoint, monotonicMs } = this.#options
    this.#round ??= this.#beginIfDue()
    const round = this.#round
    if (round === null) {
      this.health.advanced()
      this.#startMs = monotonicMs() + LOOK_EVERY_MS
      return
    }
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
    if (!hasEnded) return
    this.#last = { startMs: round.startMs, bytes: machine.purgedBytes - round.bytesBefore }
    this.#round = null
    if (!this.#isBehind) this.#startMs = monotonicMs() + LOOK_EVERY_MS
  }

  #beginIfDue(): Round | null {
    const { machine, disk, monotonicMs } = this.#options
    const nowMs = monotonicMs()
    const need = this.#isBehind || isTight(disk) ? 'much' : machine.purgeNeed()
    // A round that found nothing says nothing about the cost of the next one, but the size of the store does.
    const bytes = Math.max(this.#last.bytes, need === 'little' ? machine.packing().storedBytes : 0)
    if (nowMs < this.#last.startMs + pauseMs(bytes, need)) return null
    // After its checkpoint, a cluster that stays quiet has no other one that could replace the images.
    const mayBeLast = need !== 'much' && machine.hasNewCuts
    const expunges = mayBeLast || nowMs - this.#expungedMs >= EXPUNGE_EVERY_MS
    if (expunges && machine.expungeImages()) this.#expungedMs = nowMs
    return { startMs: nowMs, bytesBefore: machine.purgedBytes }
  }
}

/** From the start of a round that has written so much, to that of the next. */
function pauseMs(bytes: number, need: PurgeNeed): number {
  const { bytesPerMinute, msMax } = PACES[need]
  return Math.min(msMax, (Math.max(0, bytes - FREE_BYTES) / bytesPerMinute) * MINUTE_MS)
}
