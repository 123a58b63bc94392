// Limits how many events one client publishes per second at this node, and how many streams it has
// open. After a request with many events, the client must wait longer before it can publish again.

import { type ErrorFacts, SekaliError } from '../../../client/errors.ts'

const SAVED_MS_MAX = 1_000

interface ClientLimits {
  readonly events_per_second?: number | undefined
  readonly streams?: number | undefined
}

export class Usage {
  readonly #monotonicMs: () => number
  readonly refusals = { forbidden: 0, client_limit: 0 }
  #refusedUntilMs = Number.NEGATIVE_INFINITY
  #streams = 0

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs
  }

  publish(events: number, { events_per_second: perSecond }: ClientLimits): void {
    if (perSecond === undefined) return
    const nowMs = this.#monotonicMs()
    const waitMs = this.#refusedUntilMs - nowMs
    if (waitMs > 0) {
      throw this.refusal('client_limit', `this client may publish ${perSecond} events a second`, {
        limit: { name: 'events_per_second', value: perSecond },
        retryAfterMs: waitMs,
      })
    }
    const savedFromMs = Math.max(this.#refusedUntilMs, nowMs - SAVED_MS_MAX)
    this.#refusedUntilMs = savedFromMs + (events * 1_000) / perSecond
  }

  openStream({ streams: max }: ClientLimits): void {
    if (max !== undefined && this.#streams >= max) {
      throw this.refusal('client_limit', `this client may hold ${max} streams open`, {
        limit: { name: 'streams', value: max },
      })
    }
    this.#streams += 1
  }

  closeStream(): void {
    this.#streams -= 1
  }

  refusal(code: keyof Usage['refusals'], detail: string, facts: ErrorFacts): SekaliError {
    this.refusals[code] += 1
    return new SekaliError(code, detail, facts)
  }
}
