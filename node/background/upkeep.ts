// The work in the background that keeps the database of a node whole: old data get checksums, and
// everything is read again and again, slowly, to find damage early.

import type { CheckedStore } from '../leveldb/checked-store.ts'
import { StoreDamagedError } from '../leveldb/store-errors.ts'
import type { Job, Offer } from './job.ts'
import { JobHealth, type JobSurroundings } from './job-health.ts'
import { type Duty, type Load, pauseAfter } from './pace.ts'
import type { ScrubMark } from './scrub-mark.ts'

/** Writes wait for a step of the conversion. So fewer than one publish in a hundred may meet one. */
const PAUSE_IN_CONVERSION_MS = 1_000
/** How fast a round may run ahead of its schedule, also on an idle node. */
const URGENT: Duty = { cycle: 0.02 }
/** The parts of a round are spread over this span of its time, which leaves slack at the end. */
const SCHEDULE = { from: 0.1, to: 0.8 }
/** The longest that load delays a part of an urgent round. */
const WAIT_FOR_CLIENTS_MS = 1_000
const DAY_MS = 86_400_000

export interface UpkeepOptions extends JobSurroundings {
  readonly store: CheckedStore
  /** Checks the next part, and returns true at the end of a round. `scrubbed` is from 0 to 1. */
  readonly machine: { scrub(onTurn: () => void): Promise<boolean>; readonly scrubbed: number }
  readonly days: number
  readonly mark?: ScrubMark
  readonly onDamage: (error: StoreDamagedError) => void
  readonly load: Pick<Load, 'isBusy'>
  readonly wallMs: () => number
  readonly sleep: (ms: number) => Promise<unknown>
}

export interface ScrubReport {
  /** The end of the last round that found nothing. */
  readonly lastEndMs: number | null
  readonly progress: number
}

export class Upkeep implements Job {
  readonly health: JobHealth
  readonly #options: UpkeepOptions
  #roundStartMs: number
  /** A start discards the round, but not its deadline. So the first round has only the time that is left. */
  #roundMs: number
  #lastEndMs: number | null = null
  #isConverted = false
  #restedMs = Number.NEGATIVE_INFINITY
  /** The first round after a start is as fast as the scrubber may be. */
  #isUrgent = true
  #isInDoubt = false

  constructor(options: UpkeepOptions) {
    this.#options = options
    this.#roundStartMs = options.monotonicMs()
    this.health = new JobHealth('scrub', options.days * DAY_MS || Number.POSITIVE_INFINITY, options)
    const waitedMs = options.mark ? options.wallMs() - options.mark.sinceMs : 0
    this.health.advanced(waitedMs)
    this.#roundMs = Math.max(0, options.days * DAY_MS - waitedMs)
  }

  report(): ScrubReport {
    return { lastEndMs: this.#lastEndMs, progress: this.#options.machine.scrubbed }
  }

  /** Call this if the database may be wrong. The rest of the round is then due at once, also if the scrubber is off. */
  hurry(): void {
    this.#isInDoubt = true
  }

  /** No load delays a part beyond the schedule. */
  offer(): Offer {
    const { machine, load, days } = this.#options
    const share = SCHEDULE.from + machine.scrubbed * (SCHEDULE.to - SCHEDULE.from)
    const deadlineMs = this.#roundStartMs + share * this.#roundMs
    if (this.#isInDoubt && this.#isConverted) return { startMs: 0, deadlineMs: 0 }
    if (days === 0 || !this.#isConverted) return { startMs: Number.POSITIVE_INFINITY, deadlineMs }
    const urgentMs = this.#restedMs + (load.isBusy ? WAIT_FOR_CLIENTS_MS : 0)
    return { startMs: this.#isUrgent ? Math.min(urgentMs, deadlineMs) : deadlineMs, deadlineMs }
  }

  /** The scrubber begins after this. */
  async convert(): Promise<void> {
    const { store, sleep, onDamage } = this.#options
    try {
      await store.convert(() => sleep(PAUSE_IN_CONVERSION_MS))
    } catch (error) {
      // The new database needs no conversion.
      if (!(error instanceof StoreDamagedError)) throw error
      onDamage(error)
    }
    this.#isConverted = true
  }

  async step(): Promise<void> {
    const { machine, days, wallMs, monotonicMs } = this.#options
    let startMs = monotonicMs()
    // The wait for another job's lock is no work, and earns no pause.
    const onTurn = (): void => {
      startMs = monotonicMs()
    }
    const hasEnded = await machine.scrub(onTurn).catch((error) => {
      // A node that must keep its damaged store would else read it at full speed for ever.
      this.#isInDoubt = false
      throw error
    })
    const endMs = monotonicMs()
    this.#restedMs = endMs + pauseAfter(endMs - startMs, URGENT)
    if (!hasEnded) return
    this.#lastEndMs = wallMs()
    this.#roundStartMs = endMs
    this.#roundMs = days * DAY_MS
    this.#isUrgent = this.#isInDoubt = false
    this.health.advanced()
    await this.#options.mark?.write(this.#lastEndMs)
  }
}
