// A signal that the calls of several requests can share.
//
// A listener of an AbortSignal would run in the request that aborts it, and older releases of workerd let
// no other request read the signal at all. So this one is only data, and each listener has its own timer.

import type { Clock } from '../call/ports.ts'
import type { Polled } from '../call/span.ts'

const POLL_MS = 250

export class PolledSignal extends EventTarget implements AbortSignal, Polled {
  aborted = false
  reason: unknown
  onabort = null
  readonly #clock: Clock

  constructor(clock: Clock) {
    super()
    this.#clock = clock
  }

  abort(reason: unknown): void {
    if (this.aborted) return
    this.aborted = true
    this.reason = reason
  }

  throwIfAborted(): void {
    if (this.aborted) throw this.reason
  }

  poll(callback: () => void): () => void {
    const look = (): void => {
      if (this.aborted) callback()
      else cancel = this.#clock.after(POLL_MS, look)
    }
    let cancel = this.#clock.after(POLL_MS, look)
    return () => cancel()
  }
}
