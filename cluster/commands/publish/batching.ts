// Joins the publishes of `ship` into one call of the client, which spares a deadline and several promises for each line.
// The client's sender would also share requests, but `ship --once` then takes 1.3 times the CPU time (100,000 lines).
//
// One batch is in flight at a time, so the order holds. If it is refused, or even the smallest one is slow, its events
// and all that wait are published one by one: then each has its own error and the whole deadline.

import type { Event } from '../../../client/contract/api/event.ts'
import type { Published } from '../../../client/sdk/base/outcome.ts'
import type { Sekali } from '../../../client/sekali.ts'
import { LARGE_REQUEST_MS, RequestSize } from '../../shipper/request-size.ts'
import { PayloadText } from '../common/payload-text.ts'

/** `length`: of the payloads. */
const BATCH_MAX = { events: 1_000, length: 400_000 }

/** About what the client holds. In a short outage, these lines survive a file that is emptied. */
const WAITING_MAX = { events: 5_000, length: 8_000_000 }

interface Waiting extends PromiseWithResolvers<Published> {
  readonly length: number
  readonly event: Event
}

export class Batching {
  readonly #sekali: Pick<Sekali, 'publish' | 'ready'>
  readonly #deadlineMs: number
  readonly #size = new RequestSize(BATCH_MAX.events)
  #waiting: Waiting[] = []
  #length = 0
  #inFlight: Promise<void> | null = null
  #singles = 0

  constructor(sekali: Pick<Sekali, 'publish' | 'ready'>, deadlineMs: number) {
    this.#sekali = sekali
    this.#deadlineMs = Math.min(deadlineMs, LARGE_REQUEST_MS)
  }

  get ready(): Promise<void> {
    const isFull = this.#waiting.length >= WAITING_MAX.events || this.#length >= WAITING_MAX.length
    return (isFull && this.#inFlight) || this.#sekali.ready
  }

  publish(event: Event): Promise<Published> {
    if (this.#singles > 0) return this.#publishAlone(event)
    const { promise, resolve, reject } = Promise.withResolvers<Published>()
    const { payload } = event
    const { length } = payload instanceof PayloadText ? payload.json : String(payload?.line)
    this.#waiting.push({ event, length, promise, resolve, reject })
    this.#length += length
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
      const startMs = performance.now()
      const results = await this.#sekali.publish(events, { deadlineMs: this.#deadlineMs })
      this.#size.noteResponse(batch.length, performance.now() - startMs)
      for (const [place, { resolve }] of batch.entries()) resolve(results[place]!)
    } catch (error) {
      if (this.#size.shrinksAfter(error, batch.length)) {
        this.#waiting.unshift(...batch)
        for (const { length } of batch) this.#length += length
        return
      }
      this.#length = 0
      for (const { event, resolve, reject } of [...batch, ...this.#waiting.splice(0)])
        this.#publishAlone(event).then(resolve, reject)
    }
  }

  #take(): Waiting[] {
    const most = Math.min(this.#waiting.length, BATCH_MAX.events, this.#size.linesMax)
    let count = 0
    let length = 0
    while (count < most && length < BATCH_MAX.length) length += this.#waiting[count++]!.length
    this.#length -= length
    return this.#waiting.splice(0, count)
  }

  #publishAlone(event: Event): Promise<Published> {
    this.#singles += 1
    return this.#sekali.publish(event).finally(() => this.#singles--)
  }
}
