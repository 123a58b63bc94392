// What a background job tells the scheduler (scheduler.ts). A job has no loop and no share of time of its own.

import type { JobHealth } from './job-health.ts'

/** Without a step that gets further for so long, a job is overdue. */
export const STALLED_AFTER_MS = 600_000

/** All times are monotonic. */
export interface Offer {
  /** The next step is of no use before this time. */
  readonly startMs: number
  /** From this time on, the job is late, and shares a larger budget. */
  readonly deadlineMs: number
  /** The events that wait for it. Absent while it cannot work, because publishers would wait in vain. */
  readonly backlog?: number | undefined
  /** It must not pause, whatever its backlog. */
  readonly isUrgent?: boolean
}

export interface Job {
  readonly health: JobHealth
  /** Called often, also during a step. */
  offer(): Offer
  /** A step that fails is tried again. */
  step(): Promise<void>
}
