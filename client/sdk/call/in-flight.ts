// The running calls of a client. flush() and close() wait for them, and `ready` makes a loop wait
// while too many events are being published.

import { bytesOf, type EncodedEvent } from '../base/encode.ts'

/** While the events of running calls are larger than this, `ready` waits. */
export const BYTES_MAX = 8 * 1024 * 1024
/** About how much memory an event needs, besides its text. */
export const EVENT_BYTES = 1024

export class InFlight {
  readonly #calls = new Set<Promise<unknown>>()
  #bytes = 0
  #waiting: (() => void)[] = []

  /** Resolves when there is room for more events. */
  get ready(): Promise<void> {
    if (this.#bytes < BYTES_MAX) return Promise.resolve()
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  /** `events`: the events that the call publishes. */
  async run<Result>(
    work: () => Promise<Result>,
    events: readonly EncodedEvent[] = [],
  ): Promise<Result> {
    const bytes = bytesOf(events) + events.length * EVENT_BYTES
    const call = work()
    this.#calls.add(call)
    this.#bytes += bytes
    try {
      return await call
    } finally {
      this.#calls.delete(call)
      this.#bytes -= bytes
      if (this.#bytes < BYTES_MAX) for (const resolve of this.#waiting.splice(0)) resolve()
    }
  }

  /** Resolves when every call that is running now has ended, with success or not. */
  async ended(): Promise<void> {
    await Promise.allSettled(this.#calls)
  }

  get isEmpty(): boolean {
    return this.#calls.size === 0
  }
}
