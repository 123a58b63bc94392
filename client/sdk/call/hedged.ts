// A call that cannot wait for the time limit of a try, such as the renewal of a lease. Shorter tries
// would never succeed on slow disks, so further calls start beside the first, and the first result wins.
// Of a long poll, only the very first try waits, and further calls start when that wait is over.

import { SekaliError } from '../../errors.ts'
import type { Call, Caller } from './caller.ts'
import type { Span } from './span.ts'
import { Tries } from './tries.ts'

/** So many calls start within `urgentMs`. Behind a balancer, one in 700 sets meets only the silent node of three. */
const CALLS = 6
const PAUSE_MS_MAX = 1_000

export async function hedged<Value>(
  caller: Caller,
  call: Call<Value>,
  parent: Span,
  urgentMs: number,
): Promise<Value> {
  const span = parent.child()
  const result = Promise.withResolvers<Value>()
  let running = 0
  const start = (isFirst: boolean): Tries => {
    const tries = new Tries()
    running += 1
    const own: Call<Value> = {
      ...call,
      // The connections of the pool may all wait for the silent node.
      hasOwnConnection: !isFirst || call.waitMs !== undefined,
      // A retry that waited anew would make its healthy node look silent.
      get waitMs() {
        return isFirst && tries.attempts.length === 0 ? call.waitMs : 0
      },
    }
    caller.call(own, span, tries).then(
      (value) => result.resolve(value),
      (error) => {
        running -= 1
        if (running === 0 || !(error instanceof SekaliError && error.retryable))
          result.reject(error)
      },
    )
    return tries
  }
  const hedge = async (): Promise<void> => {
    let waitMs = call.waitMs ?? 0
    for (let tries = start(true); running < CALLS; tries = start(false), waitMs = 0) {
      await span.sleep(waitMs + Math.min(PAUSE_MS_MAX, urgentMs / CALLS))
      if (tries.node !== null) caller.roster.failed(tries.node)
    }
  }
  hedge().catch(() => {}) // It ends with the reason of abort(), below.
  try {
    return await result.promise
  } finally {
    span.abort(new Error('another try has ended the call'))
  }
}
