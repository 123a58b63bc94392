// Two programs take turns at a lock, and read each other's writes from their near caches.

import { SekaliError } from '../../../client/errors.ts'
import type { Lock } from '../../../client/sdk/locks/locks.ts'
import { DEADLINE_MS, type Soak } from './context.ts'

const EVERY_MS = 1_000
/** Names change, so that nodes must let go of the old ones. */
const NEW_NAME_MS = 10_000
const FILL_EVERY_MS = 100
/** As in the cache's limits, which never change. */
const REPLACED_WRITES_MAX = 10_000

export function startSharing(soak: Soak): void {
  fillReplacedWrites(soak)
  let holder: Lock | null = null
  let last = { name: '', token: 0 }
  for (const sekali of [soak.client(), soak.client()]) {
    const cache = sekali.cache({ near: true })
    const turn = async (name: string): Promise<void> => {
      await using lock = await sekali.lock(name, { waitMs: DEADLINE_MS })
      if (holder?.resource === name && !holder.signal.aborted && !lock.signal.aborted)
        throw new Error(`two clients hold ${name}`)
      holder = lock
      try {
        const written = last.name === name ? last.token : 0
        const read = (await cache.get<number>(name))?.value ?? 0
        if (read < written) throw new Error(`${name} was ${read} after ${written} was written`)
        await cache.set(name, lock.token, { ifHeld: lock, ttlMs: 2 * DEADLINE_MS })
        if (lock.token <= read) throw new Error(`the token ${lock.token} came after ${read}`)
        last = { name, token: lock.token }
        await cache.get(name) // The next write must invalidate this copy.
        soak.count('writes to the cache under a lock')
      } finally {
        if (holder === lock) holder = null
      }
    }
    soak.every(EVERY_MS, 'locks and caches', () =>
      turn(`soak.${Math.floor(soak.now() / NEW_NAME_MS)}`).catch((error) => {
        if (!(error instanceof SekaliError && error.code === 'not_held')) throw error
        soak.count('locks lost')
      }),
    )
  }
}

/**
 * A node remembers its last replaced writes. The turns at the lock alone would need over 80 minutes to
 * reach that bound, and the growth until then would look like a leak.
 */
function fillReplacedWrites(soak: Soak): void {
  const cache = soak.client().cache()
  let written = 0
  soak.every(FILL_EVERY_MS, 'writes to the cache', async () => {
    if (written < REPLACED_WRITES_MAX) await cache.set('soak.filler', ++written)
  })
}
