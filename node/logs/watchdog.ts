// Ends requests that make no progress. OpenTelemetry's SDKs give all tries of a batch 10 s together,
// so a try must fail early enough for others to follow. A request that advances is left to finish:
// its retry would take as long, and so it would never be acknowledged.
//
// The deadline of a proposal is not enough: it may share an entry with a more patient publish.

import type { SekaliError } from '../../client/errors.ts'
import type { Node } from '../api.ts'

const CHECK_EVERY_MS = 50

export interface Watch {
  /** On the monotonic clock. */
  deadlineMs: number
  fault: () => SekaliError
}

export class Watchdog {
  readonly #watches = new Map<Watch, (error: SekaliError) => void>()

  constructor({ backend, monotonicMs }: Pick<Node, 'backend' | 'monotonicMs'>) {
    let nextMs = 0
    backend.onMoved(() => {
      if (this.#watches.size === 0) return
      const nowMs = monotonicMs()
      if (nowMs < nextMs) return
      nextMs = nowMs + CHECK_EVERY_MS
      for (const [watch, fail] of this.#watches) if (nowMs > watch.deadlineMs) fail(watch.fault())
    })
  }

  /** Rejects when the deadline has passed, which `work` may move. `work` itself goes on. */
  guard<Result>(watch: Watch, work: Promise<Result>): Promise<Result> {
    return new Promise<Result>((resolve, reject) => {
      this.#watches.set(watch, reject)
      work.then(resolve, reject)
    }).finally(() => this.#watches.delete(watch))
  }
}
