// The number in the format mark of a store. It is durable before the first value that needs it is written,
// so that no older release opens a store that it would misread.

import { OneAtATime } from '../util/one-at-a-time.ts'
import { FORMAT_MARK, FORMAT_VERSION } from './marks.ts'
import type { SortedStore } from './sorted-store.ts'

export class StoreFormat {
  readonly #store: SortedStore
  readonly #writes = new OneAtATime()
  #number: number

  constructor(store: SortedStore, number: number) {
    this.#store = store
    this.#number = number
  }

  has(format: number): boolean {
    return this.#number >= format
  }

  raise(format: number): Promise<void> {
    return this.#writes.run(async () => {
      if (this.has(format)) return
      const batch = this.#store.batch()
      batch.put(FORMAT_MARK, Uint8Array.of(format))
      await batch.write({ sync: true })
      this.#number = format
    })
  }

  /** Call this when the store has lost all its content. Its files may be new ones. */
  reset(): Promise<void> {
    return this.#writes.run(async () => {
      this.#number = FORMAT_VERSION
    })
  }
}
