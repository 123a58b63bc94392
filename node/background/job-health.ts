// Whether a background job keeps up (node/README.md, rule 9). Failed steps are retried, so without
// this, a job that gets no further would look like one that has nothing to do.

import { SekaliError } from '../../client/errors.ts'
import type { Log } from '../util/log.ts'

/** A step that fails again and again is logged this seldom. */
const LOG_EVERY_MS = 600_000

export interface JobSurroundings {
  readonly monotonicMs: () => number
  readonly log: Pick<Log, 'error'>
}

export interface JobReport {
  readonly name: string
  readonly errors: number
  readonly isOverdue: boolean
  /** In events. Null for a job that counts none. */
  readonly backlog: number | null
}

export class JobHealth implements JobReport {
  readonly name: string
  errors = 0
  backlog: number | null = null
  /** Its backlog grows although publishers are slowed down as far as they can be. */
  isOverwhelmed = false
  readonly #around: JobSurroundings
  readonly #dueWithinMs: number
  #advancedMs: number
  #loggedMs = Number.NEGATIVE_INFINITY

  constructor(name: string, dueWithinMs: number, around: JobSurroundings) {
    this.name = name
    this.#around = around
    this.#dueWithinMs = dueWithinMs
    this.#advancedMs = around.monotonicMs()
  }

  get isOverdue(): boolean {
    return this.isOverwhelmed || this.#around.monotonicMs() - this.#advancedMs > this.#dueWithinMs
  }

  advanced(agoMs = 0): void {
    this.#advancedMs = this.#around.monotonicMs() - agoMs
  }

  failed(error: unknown): void {
    // Damage has its own report, and the job goes on in the rebuilt store.
    if (error instanceof SekaliError && error.code === 'rebuilding') return
    this.errors += 1
    const nowMs = this.#around.monotonicMs()
    if (nowMs - this.#loggedMs < LOG_EVERY_MS) return
    this.#loggedMs = nowMs
    this.#around.log.error('a background job has failed, and is tried again', {
      job: this.name,
      error: String(error),
    })
  }
}
