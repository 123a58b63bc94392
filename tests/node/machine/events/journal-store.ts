// A store in memory that remembers its batches, so that a test can lose some of them as a power cut would.

import { MemoryLevel } from 'memory-level'

import type {
  KeyRange,
  MakeDurable,
  SortedStore,
  StoreBatch,
  StoreIterator,
} from '../../../../node/leveldb/sorted-store.ts'

interface Operation {
  readonly key: Uint8Array
  /** null: deleted. */
  readonly value: Uint8Array | null
}

export class JournalStore implements SortedStore {
  readonly #level = new MemoryLevel<Uint8Array, Uint8Array>({
    keyEncoding: 'view',
    valueEncoding: 'view',
  })
  readonly #journal: (readonly Operation[])[] = []
  /** For each batch: how many were safe when it was written. */
  readonly #durableBefore: number[] = []
  /** So many of the first batches are safe from any crash, and so are those that were synced alone. */
  durable = 0
  readonly #synced = new Set<number>()
  #held: Promise<void> = Promise.resolve()
  /** Batches that are not written yet. */
  waiting = 0

  get batches(): number {
    return this.#journal.length
  }

  /** The next batches wait until this is resolved, or fail with it. */
  hold(): PromiseWithResolvers<void> {
    const held = Promise.withResolvers<void>()
    this.#held = held.promise
    return held
  }

  /** What another process finds after a crash: all durable batches, and of the later ones those kept. */
  async crashed(kept: (batch: number) => boolean): Promise<JournalStore> {
    const store = new JournalStore()
    for (const [i, operations] of this.#journal.entries()) {
      if (i < this.durable || this.#synced.has(i) || kept(i)) await store.#write(operations)
    }
    store.durable = store.batches
    return store
  }

  /** What a power cut leaves if it comes right after some batches, and takes one of the unsafe ones. */
  async *cutAfterEach(from: number): AsyncGenerator<JournalStore> {
    for (let end = from + 1; end <= this.batches; end += 1) {
      for (let lost = this.#durableBefore[end - 1]!; lost <= end; lost += 1) {
        if (lost < end && this.#synced.has(lost)) continue
        const store = new JournalStore()
        for (const [i, operations] of this.#journal.slice(0, end).entries())
          if (i !== lost) await store.#write(operations)
        store.durable = store.batches
        yield store
      }
    }
  }

  getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#level.getMany(keys)
  }

  batch(): StoreBatch {
    const operations: Operation[] = []
    return {
      put: (key, value) => operations.push({ key, value: Uint8Array.from(value) }),
      del: (key) => operations.push({ key, value: null }),
      write: async (options) => {
        this.waiting += 1
        await this.#held
        this.waiting -= 1
        if (options?.sync) this.#synced.add(this.batches)
        await this.#write(operations)
      },
    }
  }

  iterator(range: KeyRange): StoreIterator {
    return this.#level.iterator(range)
  }

  async clear(range: KeyRange): Promise<void> {
    for (const key of await this.#level.keys(range).all()) {
      await this.#write([{ key, value: null }])
    }
  }

  async close(): Promise<void> {}

  readonly compacted: KeyRange[] = []
  readonly compact = async (range: KeyRange) => void this.compacted.push(range)

  readonly makeDurable: MakeDurable = async () => {
    this.durable = this.batches
  }

  async #write(operations: readonly Operation[]): Promise<void> {
    this.#journal.push(operations)
    this.#durableBefore.push(this.durable)
    await this.#level.batch(
      operations.map(({ key, value }) =>
        value === null ? { type: 'del', key } : { type: 'put', key, value },
      ),
    )
  }
}

/** Every pair, in order, as text. */
export async function contentsOf(store: SortedStore): Promise<string[]> {
  const iterator = store.iterator({})
  const pairs: string[] = []
  for (let pair = await iterator.next(); pair !== undefined; pair = await iterator.next()) {
    pairs.push(pair.map((bytes) => Buffer.from(bytes).toString('latin1')).join(' → '))
  }
  await iterator.close()
  return pairs
}
