// The database as the rest of the node sees it. Each value has a checksum, which is added at each
// write, and checked and removed at each read. Nothing that is damaged gets further than this file.

import { type Conversion, openConversion } from '../legacy/conversion.ts'
import { checked, withChecksum } from './checksums.ts'
import type { Database, KeyRange, SortedStore, StoreBatch, StoreIterator } from './sorted-store.ts'

export class CheckedStore implements SortedStore {
  #store: SortedStore
  /** Null if all values have a checksum. */
  #conversion: Conversion | null
  #closed = false

  static async open(raw: Database): Promise<CheckedStore> {
    return new CheckedStore(raw.store, await openConversion(raw))
  }

  /** Stands for files that do not open, until become(). */
  static unreadable(error: Error): CheckedStore {
    const fail = () => Promise.reject(error)
    const close = async () => {}
    const batch = () => ({ put() {}, del() {}, write: fail })
    const iterator = () => ({ next: fail, nextv: fail, close })
    return new CheckedStore({ getMany: fail, clear: fail, batch, iterator, close }, null)
  }

  private constructor(store: SortedStore, conversion: Conversion | null) {
    this.#store = store
    this.#conversion = conversion
  }

  async getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    if (this.#conversion !== null) return this.#conversion.getMany(keys)
    const found = await this.#store.getMany(keys)
    return found.map((stored, i) => stored && checked(keys[i]!, stored))
  }

  batch(): StoreBatch {
    if (this.#conversion !== null) return this.#conversion.batch()
    const batch = this.#store.batch()
    return {
      put: (key, value) => batch.put(key, withChecksum(key, value)),
      del: (key) => batch.del(key),
      write: (options) => batch.write(options),
    }
  }

  iterator(range: KeyRange): StoreIterator {
    if (this.#conversion !== null) return this.#conversion.iterator(range)
    const iterator = this.#store.iterator(range)
    return {
      next: async () => {
        const pair = await iterator.next()
        return pair && checkedPair(pair)
      },
      nextv: async (size) => (await iterator.nextv(size)).map(checkedPair),
      close: () => iterator.close(),
    }
  }

  clear(range: KeyRange): Promise<void> {
    return (this.#conversion ?? this.#store).clear(range)
  }

  close(): Promise<void> {
    this.#closed = true
    return (this.#conversion ?? this.#store).close()
  }

  /** From now on, this is the same database as `other`. */
  become(other: CheckedStore): void {
    this.#store = other.#store
    this.#conversion = other.#conversion
    this.#closed = false
  }

  /** Adds the missing checksums to the data of an older release. */
  async convert(pause: () => Promise<unknown>): Promise<void> {
    while (this.#conversion !== null && !this.#closed) {
      if (!(await this.#conversion.step())) this.#conversion = null
      await pause()
    }
  }
}

/** An iterator that reads only keys has no values. */
function checkedPair([key, stored]: [Uint8Array, Uint8Array]): [Uint8Array, Uint8Array] {
  return [key, stored && checked(key, stored)]
}
