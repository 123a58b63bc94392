// The messages that a consumer holds. Those of one response share a token, and so a lease.

import { onAbort } from '../call/span.ts'
import { askFirst, type Held, Leases } from '../locks/leases.ts'
import type { Membership } from './membership.ts'
import type { WorkerParts } from './parts.ts'

export interface Delivery extends Held {
  /** For the handlers: it aborts with `lost`, and at the end of the worker's grace time. */
  readonly interruption: AbortController
  readonly arrivedMs: number
  /** After a long poll, it is unknown when the lease began. It is then renewed before this resolves. */
  confirmed?: Promise<void>
  unfinished: number
}

export class Deliveries {
  readonly #membership: Membership
  readonly #parts: WorkerParts
  readonly #leases: Leases<Delivery>

  constructor(membership: Membership, parts: WorkerParts) {
    const { ports, interrupted, abandoned } = parts
    this.#membership = membership
    this.#parts = parts
    this.#leases = new Leases(ports, 1, async (renewal) =>
      (await membership.extend(renewal)) ? [] : renewal.tokens,
    )
    onAbort(interrupted, () => {
      for (const { interruption } of this.#leases.things) interruption.abort(interrupted.reason)
    })
    onAbort(abandoned, () => {
      for (const delivery of this.#leases.things) {
        this.#leases.end(delivery)
        delivery.lost.abort(abandoned.reason)
      }
    })
  }

  /** `ageMs` says how long ago the consumer asked for these messages. */
  begin(token: number, count: number, ageMs: () => number): Delivery {
    const { ports, options } = this.#parts
    const lost = new AbortController()
    const interruption = new AbortController()
    lost.signal.addEventListener('abort', () => interruption.abort(lost.signal.reason))
    askFirst(interruption.signal, () => lost.signal.aborted)
    const delivery: Delivery = {
      token,
      name: 'this message',
      lost,
      tenure: this.#membership.tenure,
      interruption,
      arrivedMs: ports.monotonicMs(),
      unfinished: count,
    }
    delivery.confirmed = this.#leases.begin(delivery, 1_000 * options.timeoutSeconds, ageMs)
    return delivery
  }

  /** Resolves when the renewals that are due have their responses. */
  whenRenewed(): Promise<void> {
    return this.#leases.whenRenewed()
  }

  finishOne(delivery: Delivery): void {
    delivery.unfinished -= 1
    if (delivery.unfinished === 0) this.#leases.end(delivery)
  }
}
