// Shares the `concurrency` of a worker among its consumers. A free slot goes to the consumer that has
// waited longest for one, so a backlog in one topic or shard does not hold up another.

import type { Clock } from '../call/ports.ts'
import type { Span } from '../call/span.ts'

/** Enough to release a message and take it again. */
const KEPT_MS = 1_000

/** The place of one consumer in the round. */
export interface Lane {
  readonly waiting: Set<() => void>
  /** For each slot that it keeps, the function that cancels its timer. */
  readonly kept: (() => void)[]
  lastServed: number
}

export class Slots {
  readonly #clock: Clock
  readonly #lanes: Lane[] = []
  #free: number
  #served = 0

  constructor(count: number, clock: Clock) {
    this.#free = count
    this.#clock = clock
  }

  newLane(): Lane {
    const lane: Lane = { waiting: new Set(), kept: [], lastServed: 0 }
    this.#lanes.push(lane)
    return lane
  }

  takeFree(lane: Lane): boolean {
    if (lane.kept.length > 0) lane.kept.shift()!()
    else if (this.#free > 0) this.#free -= 1
    else return false
    lane.lastServed = ++this.#served
    return true
  }

  /** False if the span ends first. */
  wait(lane: Lane, span: Span): Promise<boolean> {
    return new Promise<boolean>((resolve) => {
      span.throwIfAborted()
      const end = (hasSlot: boolean): void => {
        unlisten()
        lane.waiting.delete(admit)
        resolve(hasSlot)
      }
      const admit = (): void => end(true)
      const giveUp = (): void => end(false)
      const unlisten = span.onEnd(giveUp, giveUp)
      lane.waiting.add(admit)
    }).catch(() => false)
  }

  /** A lane keeps the slot of a stale message for its next one, which would go stale in line, too. */
  keep(lane: Lane): void {
    const expire = (): void => {
      lane.kept.shift()
      this.pass()
    }
    lane.kept.push(this.#clock.after(KEPT_MS, expire))
  }

  pass(): void {
    let next: Lane | undefined
    for (const lane of this.#lanes)
      if (lane.waiting.size > 0 && lane.lastServed < (next?.lastServed ?? Infinity)) next = lane
    if (next === undefined) this.#free += 1
    else {
      next.lastServed = ++this.#served
      const [admit] = next.waiting
      admit!()
    }
  }
}
