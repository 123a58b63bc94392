// Joins the publishes of `ship` into one call of the client, which spares a deadline and several promises for each line.
//
// One batch is in flight at a time, so the order holds. If it fails or is slow, its events and all that wait are
// published one by one: then each has its own error, and the client can shrink its requests for a slow link.

import type { Event } from '../../../client/contract/api/event.ts'
import type { Published } from '../../../client/sdk/base/outcome.ts'
import type { Sekali } from '../../../client/sekali.ts'
import { PayloadText } from '../common/payload-text.ts'

/** `length`: of the payloads. */
const BATCH_MAX = { events: 1_000, length: 400_000, ms: 5_000 }

interface Waiting extends PromiseWithResolvers<Published> {
  readonly event: Event
}

export class Batching {
  readonly #sekali: Pick<Sekali, 'publish' | 'ready'>
  readonly #deadlineMs: number
  #waiting: Waiting[] = []
  #length = 0
  #inFlight: Promise<void> | null = null
  #singles = 0

  constructor(sekali: Pick<Sekali, 'publish' | 'ready'>, deadlineMs: number) {
    this.#sekali = sekali
    this.#deadlineMs = Math.min(deadlineMs, BATCH_MAX.ms)
  }

  get ready(): Promise<void> {
    const isFull = this.#waiting.length >= BATCH_MAX.events || this.#length >= BATCH_MAX.length
    return (isFull && this.#inFlight) || this.#sekali.ready
  }

  publish(event: Event): Promise<Published> {
    if (this.#singles > 0) return this.#publishAlone(event)
    const { promise, resolve, reject } = Promise.withResolvers<Published>()
    const { payload } = event
    this.#waiting.push({ event, promise, resolve, reject })
    this.#length += (payload instanceof PayloadText ? payload.json : String(payload?.line)).length
    // The other lines of this chunk come within the same turn.
    this.#inFlight ??= new Promise((go) => setImmediate(go)).then(() => this.#sendNext())
    return promise
  }

  #sendNext(): void {
    const batch = this.#take()
    this.#inFlight = batch.length === 0 ? null : this.#send(batch).then(() => this.#sendNext())
  }

  async #send(batch: readonly Waiting[]): Promise<void> {
    try {
      const events = batch.map(({ event }) => event)
      const results = await this.#sekali.publish(events, { deadlineMs: this.#deadlineMs })
      for (const [place, { resolve }] of batch.entries()) resolve(results[place]!)
    } catch {
      for (const { event, resolve, reject } of [...batch, ...this.#take()])
        this.#publishAlone(event).then(resolve, reject)
    }
  }

  #take(): Waiting[] {
    this.#length = 0
    return this.#waiting.splice(0)
  }

  #publishAlone(event: Event): Promise<Published> {
    this.#singles += 1
    return this.#sekali.publish(event).finally(() => this.#singles--)
  }
}
