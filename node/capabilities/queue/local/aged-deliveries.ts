// Notes when this node has applied the deliveries of each group with a rate.
//
// The group's window has the times at which takes were proposed. One that waited for an election would have left
// the window when it commits. So a delivery also counts until some node has known it for a span (rate.ts).

import type { Group } from '../replicated/group.ts'
import type { QueueMachine } from '../replicated/queue-machine.ts'

/** A commit that is faster than this does not lower the rate. */
const COMMIT_MS = 100
/** To a node that has just started, all deliveries are new. It must not wait for a window of hours. */
const SPAN_MS_MAX = 10_000
const GRAIN_MS = 10

interface Seen {
  delivered: number
  aged: number
  /** The values of `delivered`, by the time at which they were seen. */
  readonly ageing: Map<number, number>
}

export class AgedDeliveries {
  readonly #machine: QueueMachine
  readonly #monotonicMs: () => number
  readonly #byGroup = new Map<number, Seen>()

  constructor(machine: QueueMachine, monotonicMs: () => number) {
    this.#machine = machine
    this.#monotonicMs = monotonicMs
  }

  /** Call this whenever entries may have been applied. */
  moved(): void {
    for (const group of this.#machine.groups) if (group.record.rate) this.of(group)
    for (const number of this.#byGroup.keys())
      if (this.#machine.groupAt(number) === undefined) this.#byGroup.delete(number)
  }

  /** For a group with a rate. */
  of({ number, record: { rate, delivered = 0 } }: Group): number {
    const nowMs = this.#monotonicMs()
    const seen: Seen = this.#byGroup.get(number) ?? { delivered: 0, aged: 0, ageing: new Map() }
    if (delivered > seen.delivered) {
      seen.delivered = delivered
      seen.ageing.set(Math.ceil(nowMs / GRAIN_MS) * GRAIN_MS, delivered)
      this.#byGroup.set(number, seen)
    }
    const sinceMs = nowMs - Math.min(1_000 * rate!.seconds, SPAN_MS_MAX) + COMMIT_MS
    for (const [atMs, count] of seen.ageing) {
      if (atMs > sinceMs) break
      seen.aged = count
      seen.ageing.delete(atMs)
    }
    return seen.aged
  }
}
