// The running calls of a client, where a call may vanish with its request.

import { bytesOf, type EncodedEvent } from '../base/encode.ts'
import { BYTES_MAX, EVENT_BYTES, type InFlight } from '../call/in-flight.ts'
import type { Clock } from '../call/ports.ts'
import { Pulses } from './pulses.ts'

/** What a publish with a request of its own counts besides. It has several timers, and workerd allows 10,000. */
const CALL_BYTES = 32 * 1024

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
