// Tells whether this node can have the newest events. Neither its role nor its commit index shows
// that, but a ReadIndex that is applied in time does.

import type { Backend } from '../../../front/api.ts'

const PROBE_EVERY_MS = 1_000
/** Above the default READY_GRACE_MS, so that a slow election does not make all clients reconnect. */
const STALE_AFTER_MS = 6_000

type Source = Pick<Backend, 'linearize' | 'readRefusal' | 'isStalled' | 'unready'>

export class Currency {
  /** Of the last probe. Go on probing while it is true, or the node would not learn that it has recovered. */
  hasFailed = false
  readonly #backend: Source
  #nextProbeMs = 0
  /** When the probe began that `hasFailed` is of. */
  #judgedMs = 0

  constructor(backend: Source) {
    this.#backend = backend
  }

  get isStale(): boolean {
    return (
      this.hasFailed || this.#backend.isStalled || this.#backend.unready().includes('no_leader')
    )
  }

  /** Probes overlap. If each waited for the last, a growing lag could reach twice STALE_AFTER_MS unnoticed. */
  probeIfDue(nowMs: number): void {
    if (nowMs < this.#nextProbeMs) return
    this.#nextProbeMs = nowMs + PROBE_EVERY_MS
    void this.#backend.linearize(nowMs + STALE_AFTER_MS).then((isCurrent) => {
      if (nowMs < this.#judgedMs) return
      this.#judgedMs = nowMs
      this.hasFailed = !isCurrent || this.#backend.readRefusal() !== null
    })
  }
}
