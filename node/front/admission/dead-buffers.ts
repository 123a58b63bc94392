// Bounds the memory of dead buffers while the node holds large requests. Each is copied several times on its way
// to the store. V8 begins to mark only after 64 MiB of new buffers, and on busy cores it ends much later.

import { getHeapStatistics } from 'node:v8'

const MIB = 1024 * 1024
/** Usual loads hold less, and keep V8's incremental collections. */
const PENDING_BYTES_MIN = 12 * MIB
const GROWTH_BYTES_MIN = 32 * MIB

interface Heap {
  readonly statistics: () => { readonly external_memory: number; readonly used_heap_size: number }
  readonly collect: () => void
}

const V8_HEAP: Heap = { statistics: getHeapStatistics, collect: () => globalThis.gc?.() }

export class DeadBuffers {
  readonly #heap: Heap
  /** The least that all buffers have taken since the last collection. */
  #liveBytes = Number.POSITIVE_INFINITY

  constructor(heap: Heap = V8_HEAP) {
    this.#heap = heap
  }

  /** `pendingBytes`: of the requests that the node holds. */
  tick(pendingBytes: number): void {
    const { external_memory: bytes, used_heap_size: heapBytes } = this.#heap.statistics()
    this.#liveBytes = Math.min(this.#liveBytes, bytes)
    // A full collection blocks the thread for a time that grows with the heap, so it must be worth it.
    const isDue = bytes - this.#liveBytes >= Math.max(GROWTH_BYTES_MIN, heapBytes)
    if (!isDue || pendingBytes < PENDING_BYTES_MIN) return
    this.#heap.collect()
    // V8 frees the buffers in the background, so only later ticks see the result.
    this.#liveBytes = bytes
  }
}
