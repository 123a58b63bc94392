// The running calls of a client. flush() and close() wait for them, and `ready` makes a loop wait
// while too many events are being published.

import { bytesOf, type EncodedEvent } from '../base/encode.ts'
import type { Clock } from './ports.ts'
import { Pulses } from './pulses.ts'

/** While the events of running calls are larger than this, `ready` waits. */
const BYTES_MAX = 8 * 1024 * 1024
/** About how much memory an event needs, besides its text. */
const EVENT_BYTES = 1024
/** What a publish with a request of its own counts besides. It has several timers, and workerd allows 10,000. */
const CALL_BYTES = 32 * 1024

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

/** For calls that may vanish with their request (`isolatesCalls` in ports.ts). */
export class IsolatedInFlight implements Pick<InFlight, keyof InFlight> {
  readonly #pulses: Pulses
  #bytes = 0

  constructor(clock: Clock) {
    this.#pulses = new Pulses(clock)
  }

  get ready(): Promise<void> {
    return this.#room()
  }

  async run<Result>(
    work: () => Promise<Result>,
    events: readonly EncodedEvent[] = [],
  ): Promise<Result> {
    let bytes = events.length === 0 ? 0 : bytesOf(events) + events.length * EVENT_BYTES + CALL_BYTES
    const release = (): void => {
      this.#bytes -= bytes
      bytes = 0
    }
    const pulse = this.#pulses.begin(release)
    this.#bytes += bytes
    try {
      return await work()
    } finally {
      release()
      pulse.end()
    }
  }

  async ended(): Promise<void> {
    for (const pulse of [...this.#pulses.running]) await this.#pulses.waitFor(pulse)
  }

  get isEmpty(): boolean {
    return this.#pulses.running.size === 0
  }

  async #room(): Promise<void> {
    for (const pulse of this.#pulses.running) {
      if (this.#bytes < BYTES_MAX) return
      await this.#pulses.waitFor(pulse)
    }
  }
}
