// Tells the program of failed messages and of outages. No callback of the program can hold it up.

import { jobScope } from '#platform'
import { guarded, warn } from '../base/guarded.ts'
import type { Clock } from '../call/ports.ts'
import type { Span } from '../call/span.ts'
import { deliveryText, type Job, type Settings } from './work-options.ts'

/** Longer than a long poll, an election and another long poll together. */
const OUTAGE_MS = 12_000
const REMINDER_MS = 60_000

export class Reporter {
  readonly #name: string
  readonly #options: Settings
  readonly #clock: Clock
  readonly #inJob = jobScope()
  /** The calls that have had no success for OUTAGE_MS. */
  readonly #stalled = new Set<Span>()
  #cause = ''
  /** Set while an outage is reported. */
  #cancelReminder: (() => void) | null = null
  #isClosed = false

  constructor(topic: string, options: Settings, clock: Clock) {
    this.#name = `the worker of ${topic}, group ${options.group},`
    this.#options = options
    this.#clock = clock
  }

  /** Without a job, the worker has ended. `ifUnhandled` runs if `onError` fails. */
  error(error: unknown, job?: Job, ifUnhandled?: () => void): void {
    if (this.#isClosed) return
    const { onError, group } = this.#options
    const log = (): void => warn(job ? deliveryText(job, group) : `${this.#name} ended`, error)
    const instead = (): void => {
      log()
      ifUnhandled?.()
    }
    this.#inJob(job, () =>
      onError ? guarded('onError', () => onError(error, job), instead) : log(),
    )
  }

  /** `text` continues the sentence "the worker …". */
  warn(text: string): void {
    const { onWarning = (line) => console.warn('sekali: %s', line) } = this.#options
    this.#inJob(undefined, () => guarded('onWarning', () => onWarning(`${this.#name} ${text}`)))
  }

  /** Makes a call, and reports an outage while its tries keep failing. */
  async watch<Result>(span: Span, call: (span: Span) => Promise<Result>): Promise<Result> {
    const clock = this.#clock
    const dueMs = clock.monotonicMs() + OUTAGE_MS
    let cancel: (() => void) | undefined
    span.onFailure = (cause) => {
      this.#cause = cause
      cancel ??= clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => {
        this.#stalled.add(span)
        if (this.#cancelReminder === null) this.#reportOutage()
      })
    }
    const result = await call(span).finally(() => {
      cancel?.()
      this.#stalled.delete(span)
    })
    if (this.#cancelReminder !== null && this.#stalled.size === 0) {
      this.#cancelReminder()
      this.#cancelReminder = null
      this.warn('works again')
    }
    return result
  }

  close(): void {
    this.#isClosed = true
    this.#cancelReminder?.()
  }

  #reportOutage(): void {
    if (this.#isClosed) return
    this.#cancelReminder = this.#clock.after(REMINDER_MS, () => this.#reportOutage())
    this.warn(`cannot work, and keeps trying: ${this.#cause}`)
  }
}
