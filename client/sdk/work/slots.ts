// Shares the `concurrency` of a worker among its consumers. They claim free slots in turn, and only then
// take messages. So a backlog in one topic or shard holds up no other, and no message waits in a busy worker.

import { TAKE_MAX } from '../../contract/api/queue.ts'
import type { Clock } from '../call/ports.ts'

/** After so long, a shard that does not respond leaves its slots to the others. */
const CLAIM_MS_MAX = 1_000

export interface Claim {
  readonly count: number
  readonly end: () => void
}

export class Slots {
  readonly #count: number
  readonly #clock: Clock
  readonly #line: (() => void)[] = []
  #running = 0
  #claimed = 0

  constructor(count: number, clock: Clock) {
    this.#count = count
    this.#clock = clock
  }

  /** While others wait in line, no slot is free. */
  claimFree(max: number): Claim {
    let count = Math.max(0, Math.min(max, this.#free, TAKE_MAX))
    const end = (): void => {
      cancel()
      this.#claimed -= count
      count = 0
      this.#serve()
    }
    const cancel = this.#clock.after(CLAIM_MS_MAX, end)
    this.#claimed += count
    return { count, end }
  }

  /** `max` is asked when the turn has come. */
  claimInTurn(max: () => number): Promise<Claim> {
    return new Promise((resolve) => {
      this.#line.push(() => resolve(this.claimFree(max())))
      this.#serve()
    })
  }

  /** It can fail only after a claim has expired. */
  enter(): boolean {
    if (this.#running === this.#count) return false
    this.#running += 1
    return true
  }

  leave(): void {
    this.#running -= 1
    this.#serve()
  }

  get #free(): number {
    return this.#count - this.#running - this.#claimed
  }

  #serve(): void {
    while (this.#free > 0 && this.#line.length > 0) this.#line.shift()!()
  }
}
