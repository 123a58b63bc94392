// Write batches of LevelDB that are used again and again, below the checks of abstract-level. The
// binding frees the buffer of a batch only in a garbage collection, which its size does not trigger.
// And the public put() takes as long in JavaScript as in the native call.

import type { Level } from 'level'
import type { StoreBatch } from './sorted-store.ts'

const SPARE_BATCHES_MAX = 2
/** A buffer never shrinks, so a larger one is left to the garbage collector. */
const SPARE_BYTES_MAX = 4 * 1024 * 1024

type Store = Level<Uint8Array, Uint8Array>

/** What abstract-level requires of each implementation. */
interface NativeBatch {
  _put(key: Uint8Array, value: Uint8Array): void
  _del(key: Uint8Array): void
  _write(options: { readonly sync: boolean }): Promise<void>
  _clear(): void
  close(): Promise<void>
}

export function nativeBatchesOf(store: Store): () => StoreBatch {
  const spare: NativeBatch[] = []
  return () => {
    if (store.status !== 'open') spare.length = 0
    let batch = spare.pop() ?? (store.batch() as unknown as NativeBatch | null)
    let bytes = 0
    const unwritten = (): NativeBatch => {
      if (batch === null) throw new Error('the batch has been written')
      return batch
    }
    return {
      put(key, value) {
        bytes += key.length + value.length
        unwritten()._put(key, value)
      },
      del(key) {
        bytes += key.length
        unwritten()._del(key)
      },
      async write({ sync } = { sync: false }) {
        const written = unwritten()
        batch = null
        // The native call would use a database that has been freed.
        if (store.status !== 'open') throw new Error('the database is not open')
        await written._write({ sync })
        if (bytes > SPARE_BYTES_MAX || spare.length === SPARE_BATCHES_MAX) return written.close()
        written._clear()
        spare.push(written)
      },
    }
  }
}
