// Decides when background jobs take their steps, and owns the time that they take from clients together.
//
// On an idle node, and for a job that is behind, steps follow each other at once. Otherwise a step is charged
// to one of two budgets, which the jobs use in turn. If a backlog still grows, `pressure` slows publishers down.

import type { Job, Offer } from './job.ts'
import { type Duty, type Load, pauseAfter } from './pace.ts'

const TIMELY: Duty = { cycle: 0.05, pauseMsMax: 5_000 }
const LATE: Duty = { cycle: 0.25, pauseMsMax: 2_000 }
const BUDGETS = { timely: TIMELY, late: LATE }
const BACKLOG_EVENTS_MAX = 3_000_000
/** In events. From `behind`, a job does not pause. From `slow` up to `max`, the pressure rises from 0 to 1. */
export const BACKLOG = { behind: 1_500_000, slow: 2_000_000, max: BACKLOG_EVENTS_MAX }
/** For each new event, an inherited backlog must shrink by so many. */
const SHRINK_PER_EVENT = 0.1
/** A longer step mostly waits, as for a compaction, and lets the next job begin. */
const TURN_MS_MAX = 1_000
const LOOK_EVERY_MS = 1_000
const RETRY_MS = 10_000

export interface SchedulerOptions {
  readonly load: Pick<Load, 'isBusy'>
  readonly lastPosition: () => number
  readonly monotonicMs: () => number
  /** Returns what cancels the call. */
  readonly after: (ms: number, run: () => void) => () => void
  readonly backlog?: typeof BACKLOG
}

type Budget = keyof typeof BUDGETS

interface Slot {
  readonly job: Job
  running: { readonly sinceMs: number; readonly budget: Budget | null } | null
  /** Null unless its last step has failed. */
  retryMs: number | null
  backlog: number
  /** The part of the backlog that publishers need not wait for. */
  inherited: number
}

export class Scheduler {
  /** From 0 to 1: how much publishers must be slowed down (group/throttle.ts). */
  pressure = 0
  readonly #options: SchedulerOptions
  readonly #marks: typeof BACKLOG
  /** The job that has waited longest is the first. */
  readonly #slots: Set<Slot>
  /** Until then, the budget is used up. */
  readonly #spentMs: Record<Budget, number> = { timely: 0, late: 0 }
  #position: number
  #cancel = (): void => {}
  #isStopped = false

  constructor(jobs: readonly Job[], options: SchedulerOptions) {
    this.#options = options
    this.#marks = options.backlog ?? BACKLOG
    this.#position = options.lastPosition()
    this.#slots = new Set(
      jobs.map((job) => ({ job, running: null, retryMs: null, backlog: 0, inherited: 0 })),
    )
  }

  start(): void {
    this.#lookIn(0)
  }

  stop(): void {
    this.#isStopped = true
    this.pressure = 0
    this.#cancel()
  }

  #lookIn(ms: number): void {
    this.#cancel()
    if (!this.#isStopped) this.#cancel = this.#options.after(Math.ceil(ms), () => this.#look())
  }

  #look(): void {
    const nowMs = this.#options.monotonicMs()
    let nextMs = nowMs + LOOK_EVERY_MS
    const published = Math.max(0, this.#options.lastPosition() - this.#position)
    this.#position = this.#options.lastPosition()
    this.pressure = 0
    for (const slot of [...this.#slots]) {
      const offer = slot.job.offer()
      this.pressure = Math.max(this.pressure, this.#pressureOf(slot, offer, published))
      if (slot.running !== null) continue
      const budget = this.#budgetOf(offer, nowMs)
      const dueMs = Math.max(offer.startMs, slot.retryMs ?? 0, budget ? this.#freeMs(budget) : 0)
      if (dueMs <= nowMs) void this.#step(slot, budget, nowMs)
      else nextMs = Math.min(nextMs, dueMs)
    }
    this.#lookIn(nextMs - nowMs)
  }

  #budgetOf({ deadlineMs, backlog = 0, isUrgent }: Offer, nowMs: number): Budget | null {
    if (!this.#options.load.isBusy || isUrgent || backlog > this.#marks.behind) return null
    return nowMs < deadlineMs ? 'timely' : 'late'
  }

  #freeMs(budget: Budget): number {
    const turns = [...this.#slots].map(({ running }) =>
      running?.budget === budget ? running.sinceMs + TURN_MS_MAX : 0,
    )
    return Math.max(this.#spentMs[budget], ...turns)
  }

  async #step(slot: Slot, budget: Budget | null, sinceMs: number): Promise<void> {
    const { monotonicMs } = this.#options
    slot.running = { sinceMs, budget }
    try {
      await slot.job.step()
      slot.retryMs = null
    } catch (error) {
      if (!this.#isStopped) slot.job.health.failed(error)
      slot.retryMs = monotonicMs() + RETRY_MS
    }
    const endMs = monotonicMs()
    if (budget !== null) {
      const restedMs = endMs + pauseAfter(endMs - sinceMs, BUDGETS[budget])
      this.#spentMs[budget] = Math.max(this.#spentMs[budget], restedMs)
    }
    slot.running = null
    this.#slots.delete(slot)
    this.#slots.add(slot)
    this.#lookIn(0)
  }

  /**
   * An upgrade, a snapshot or a new rule can bring a month of work at once. Publishers do not wait for that,
   * but they must leave the job the time to shrink it.
   */
  #pressureOf(slot: Slot, { backlog }: Offer, published: number): number {
    const { behind, slow, max } = this.#marks
    const { health } = slot.job
    health.isOverwhelmed = false
    if (backlog === undefined || slot.retryMs !== null) return 0
    const hasLeapt = backlog - slot.backlog > slow
    const left = slot.inherited - published * SHRINK_PER_EVENT
    slot.inherited = Math.max(0, hasLeapt ? backlog - slow : Math.min(left, backlog - behind))
    slot.backlog = backlog
    const pressure = (backlog - slot.inherited - slow) / (max - slow)
    health.backlog = backlog
    health.isOverwhelmed = pressure >= 1
    return Math.max(0, Math.min(pressure, 1))
  }
}
