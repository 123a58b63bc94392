// Starts the handlers of a worker, each in a turn of the event loop of its own. So one that blocks
// uses up neither the time limit of another, nor the lease of those that wait behind it.

import { nextTurn } from '#platform'
import { UnparsedPayload } from '../base/payload.ts'
import { Span } from '../call/span.ts'
import type { Deliveries, Delivery } from './deliveries.ts'
import { howBack, Nack } from './failures.ts'
import type { WorkerParts } from './parts.ts'
import type { Job } from './work-options.ts'

/** Handlers that start within so long share an ack. Then the network gets its turn. */
const BURST_MS = 20
/** Enough to write a request, and to open a connection nearby. */
const NETWORK_MS = 2

export class Runner {
  /** Of all consumers. */
  readonly deliveries: Deliveries[] = []
  readonly #parts: WorkerParts
  readonly #waiting: (() => void)[] = []
  #isStarting = false
  #burst: PromiseWithResolvers<void> | null = null

  constructor(parts: WorkerParts) {
    this.#parts = parts
  }

  /** Resolves with what the handler returns. Rejects with what it throws, or with a Nack. */
  async run(job: Job, delivery: Delivery, isStale: () => Promise<boolean>): Promise<unknown> {
    const { slots, stopping, interrupted, handler } = this.#parts
    if (!slots.enter()) throw released()
    try {
      await delivery.confirmed
      await this.#turn()
      const { signal } = delivery.interruption
      if (stopping.aborted || signal.aborted) throw released()
      if (job.payload instanceof UnparsedPayload) throw job.payload.error
      return await handler(job, new Context(signal, isStale))
    } catch (error) {
      throw interrupted.aborted && howBack(error).how.mode === 'retry' ? released() : error
    } finally {
      slots.leave()
    }
  }

  /** Resolves when no further handler is about to start. */
  async whenStarted(): Promise<void> {
    await this.#burst?.promise
  }

  #turn(): Promise<void> {
    return new Promise((start) => {
      this.#waiting.push(start)
      if (!this.#isStarting) void this.#startAll()
    })
  }

  async #startAll(): Promise<void> {
    this.#isStarting = true
    await this.#startBurst()
    while (this.#waiting.length > 0) {
      await new Span(this.#parts.ports).sleep(NETWORK_MS)
      await Promise.all(this.deliveries.map((ofConsumer) => ofConsumer.whenRenewed()))
      await this.#startBurst()
    }
    this.#isStarting = false
  }

  async #startBurst(): Promise<void> {
    const { ports } = this.#parts
    const { nextTurn: yieldTurn = nextTurn } = ports
    let endMs: number | undefined
    const startNext = (): void => {
      const nowMs = ports.monotonicMs()
      endMs ??= nowMs + BURST_MS
      if (nowMs < endMs) this.#waiting.shift()!()
    }
    this.#burst = Promise.withResolvers()
    await yieldTurn()
    do {
      // Turns that are queued together cost no poll for I/O each.
      for (const _ of this.#waiting) void yieldTurn().then(startNext)
      await yieldTurn()
    } while (this.#waiting.length > 0 && ports.monotonicMs() < endMs!)
    this.#burst.resolve()
    this.#burst = null
  }
}

/** Only `signal` is enumerable, because programs pass the context on as the options of a call. */
class Context {
  readonly signal: AbortSignal
  readonly #isStale: () => Promise<boolean>

  constructor(signal: AbortSignal, isStale: () => Promise<boolean>) {
    this.signal = signal
    this.#isStale = isStale
  }

  get isStale(): () => Promise<boolean> {
    return this.#isStale
  }
}

const released = (): Nack => new Nack({ mode: 'release' })
