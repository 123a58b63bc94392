// Tells whether this node can have the newest events. Neither its role nor its commit index shows
// that, but a ReadIndex that is applied in time does.

import type { Backend } from '../../api.ts'

const PROBE_EVERY_MS = 1_000
/** Longer than an election, so that a failover ends no stream. */
const STALE_AFTER_MS = 3_000

type Source = Pick<Backend, 'linearize' | 'readRefusal' | 'isStalled'>

export class Currency {
  /** Of the last probe. Go on probing while it is true, or the node would not learn that it has recovered. */
  hasFailed = false
  readonly #backend: Source
  #nextProbeMs = 0

  constructor(backend: Source) {
    this.#backend = backend
  }

  get isStale(): boolean {
    return this.hasFailed || this.#backend.isStalled
  }

  probeIfDue(nowMs: number): void {
    if (nowMs < this.#nextProbeMs) return
    this.#nextProbeMs = Number.POSITIVE_INFINITY
    void this.#backend.linearize(nowMs + STALE_AFTER_MS).then((isCurrent) => {
      this.hasFailed = !isCurrent || this.#backend.readRefusal() !== null
      this.#nextProbeMs = nowMs + PROBE_EVERY_MS
    })
  }
}
