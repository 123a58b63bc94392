// The workers of all shards together work on no more messages than the program wants. So a message
// can wait here after its delivery.

import type { Clock } from '../call/ports.ts'
import { Nack } from '../work/failures.ts'
import type { KeyedHandler, Results } from '../work/work-options.ts'

/** Enough to release a message and take it again. */
const KEPT_MS = 1_000

export class Turns {
  readonly #clock: Clock
  readonly #waiting: (() => void)[] = []
  #free: number

  constructor(free: number, clock: Clock) {
    this.#free = free
    this.#clock = clock
  }

  /** The handler for the worker of one shard. */
  share(handler: KeyedHandler): KeyedHandler {
    /** A shard keeps the turn of a stale message for its next one, which would go stale in line, too. */
    const kept: (() => void)[] = []
    return async (message, context) => {
      if (kept.length > 0) kept.shift()!()
      else if (this.#free > 0) this.#free -= 1
      else {
        await new Promise<void>((resolve) => this.#waiting.push(resolve))
        if (await context.isStale?.()) {
          const cancel = this.#clock.after(KEPT_MS, () => {
            kept.shift()
            this.#pass()
          })
          kept.push(cancel)
          throw new Nack({ mode: 'release' })
        }
      }
      try {
        context.signal.throwIfAborted()
        return (await handler(message, context)) as Results
      } finally {
        this.#pass()
      }
    }
  }

  #pass(): void {
    const next = this.#waiting.shift()
    if (next === undefined) this.#free += 1
    else next()
  }
}
