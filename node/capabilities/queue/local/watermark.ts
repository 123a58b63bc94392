// The leader raises the watermark of time when the clocks of a majority have reached a deferred event.
// While none falls due, it neither reads nor writes.

import { SekaliError } from '../../../../client/errors.ts'
import type { Node } from '../../../front/api.ts'
import { Scope } from '../../../machine/erasures/scope.ts'
import { placeAfter } from '../../../machine/formats/schedule-keys.ts'
import type { Advance } from '../replicated/ops.ts'

/** Events that fall due within this time share a log entry. */
const PAUSE_MS = 100
const ONE_KEY = { topics: new Scope('**'), scanMax: 1 }

interface Options extends Pick<Node, 'backend' | 'monotonicMs'> {
  readonly onFault: (error: unknown) => void
}

export class Watermark {
  readonly #options: Options
  readonly #propose: (op: Advance) => Promise<unknown>
  /** No event above the watermark falls due before this. */
  #nextDueMs = 0
  #restedMs = Number.NEGATIVE_INFINITY

  constructor(options: Options, propose: (op: Advance) => Promise<unknown>) {
    this.#options = options
    this.#propose = propose
  }

  expect(runAtMs: number): void {
    this.#nextDueMs = Math.min(this.#nextDueMs, runAtMs)
  }

  /** Call this often. */
  tick(): void {
    const { backend, monotonicMs, onFault } = this.#options
    if (this.#nextDueMs === Number.POSITIVE_INFINITY) return
    const startMs = monotonicMs()
    if (startMs < this.#restedMs || backend.standing().role !== 'leader') return
    const nowMs = backend.majorityMs()
    if (nowMs < this.#nextDueMs) return
    this.#restedMs = Number.POSITIVE_INFINITY
    this.#raise(nowMs)
      .catch((error) => {
        this.expect(0)
        if (!(error instanceof SekaliError) && !backend.unready().includes('stopping'))
          onFault(error)
      })
      .finally(() => {
        this.#restedMs = startMs + PAUSE_MS
      })
  }

  /** Only to the last event that is due: it can never fall, and the clocks may be set back. */
  async #raise(nowMs: number): Promise<void> {
    const { events } = this.#options.backend
    this.#nextDueMs = Number.POSITIVE_INFINITY
    const due = { after: placeAfter(events.dueToMs), upTo: placeAfter(nowMs), reverse: true }
    const { next: last } = await events.schedule({ ...ONE_KEY, ...due })
    if (last !== null) await this.#propose({ type: 'advance', dueToMs: last[0] })
    const { next } = await events.schedule({ ...ONE_KEY, after: placeAfter(events.dueToMs) })
    if (next !== null) this.expect(next[0])
  }
}
