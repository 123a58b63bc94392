// Tells the program of failed messages and of outages. No callback of the program can hold it up.

import { jobScope } from '#platform'
import { guarded, warn } from '../base/guarded.ts'
import type { Connection } from '../call/connection.ts'
import { Outages } from '../call/outages.ts'
import type { Span } from '../call/span.ts'
import { deliveryText, type Job, type Settings } from './work-options.ts'

export class Reporter {
  readonly #name: string
  readonly #options: Settings
  readonly #onWarning: (text: string) => void
  readonly #outages: Outages
  readonly #inJob = jobScope()
  #isClosed = false

  constructor(topic: string, options: Settings, { ports, onWarning }: Connection) {
    this.#name = `the worker of ${topic}, group ${options.group},`
    this.#options = options
    this.#onWarning = options.onWarning ?? onWarning
    this.#outages = new Outages(ports, (text) => {
      if (!this.#isClosed) this.warn(text)
    })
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
    const onWarning = this.#onWarning
    this.#inJob(undefined, () => guarded('onWarning', () => onWarning(`${this.#name} ${text}`)))
  }

  /** An outage of the calls in this span is reported as one of the worker. */
  watched(span: Span): Span {
    span.outages = this.#outages
    return span
  }

  close(): void {
    this.#isClosed = true
  }
}
