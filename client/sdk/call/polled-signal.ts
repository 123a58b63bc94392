// A signal that the calls of several requests can share (`isolatesCalls` in ports.ts).
//
// A listener of an AbortSignal would run in the request that aborts it, and older releases of workerd let
// no other request read the signal at all. So this one is only data, and each listener has its own timer.

import type { Clock, Ports } from './ports.ts'

const POLL_MS = 250

/** For a signal that lives as long as the client. Listen to it only with `onAbort`. */
export function sharedController(ports: Ports): AbortController {
  if (!ports.isolatesCalls) return new AbortController()
  const signal = new PolledSignal(ports)
  return { signal, abort: (reason) => signal.abort(reason) }
}

export class PolledSignal extends EventTarget implements AbortSignal {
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

  /** Calls back soon after the abort. The function that it returns cancels this. */
  poll(callback: () => void): () => void {
    const look = (): void => {
      if (this.aborted) callback()
      else cancel = this.#clock.after(POLL_MS, look)
    }
    let cancel = this.#clock.after(POLL_MS, look)
    return () => cancel()
  }
}
