// The events that all clients follow and work on. They reach the cluster past the victim.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Sekali } from '../../client/index.ts'

const TICK_MS = 500

/** Returns a function that ends them, and resolves with their count. */
export function publishTicks(sekali: Sekali): () => Promise<number> {
  let isOver = false
  let count = 0
  const publishing = (async () => {
    for (; !isOver; await sleep(TICK_MS)) {
      count += 1
      const payload = { tick: count, sentMs: Date.now() }
      await sekali.publish({ topic: 'ticks', event_id: String(count), payload })
    }
    return count
  })()
  publishing.catch(() => {}) // A test that fails closes the client without awaiting this.
  return () => {
    isOver = true
    return publishing
  }
}
