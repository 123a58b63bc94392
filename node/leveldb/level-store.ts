// LevelDB as a SortedStore, with the precautions that its binding and its compactions need.

import type { Level } from 'level'
import { writeUint48 } from '../util/numbers.ts'
import { nativeBatchesOf } from './native-batches.ts'
import { nextBatchSize, type SortedStore, type StoreIterator } from './sorted-store.ts'
import { isRefusalOfTheSystem, StoreDamagedError } from './store-errors.ts'
import type { WriteGuard } from './write-guard.ts'

/** Behind a larger value, nothing is read ahead: each reader would hold two of them. */
const PREFETCHED_BYTES_MAX = 1024 * 1024
const SMALLER_KEY_AFTER_BYTES = 1024 * 1024

export type LevelStore = Level<Uint8Array, Uint8Array> & {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>
}

/**
 * A LevelDB iterator keeps the values of its last read in memory, even after it is closed. So
 * close() makes a last read of only one value.
 */
export function levelStore(
  store: LevelStore,
  directory: string,
  open: Set<Promise<void>>,
  writes: WriteGuard,
): SortedStore {
  const lastKeys = new LastKeys()
  const newBatch = nativeBatchesOf(store)
  return {
    getMany: (keys) => told(store.getMany(keys), directory),
    batch: () => {
      const batch = newBatch()
      return {
        put(key, value) {
          lastKeys.noteWritten(value.length)
          batch.put(key, value)
        },
        del: (key) => batch.del(key),
        write({ sync } = { sync: false }) {
          const last = lastKeys.takeDue()
          if (last !== null) batch.del(last)
          return writes.run(() => batch.write({ sync }))
        },
      }
    },
    clear: (range) => writes.run(() => store.clear(range)),
    close: () => store.close(),
    iterator(range) {
      const iterator = store.iterator(range)
      const { promise: closed, resolve } = Promise.withResolvers<void>()
      open.add(closed)
      const close = async (): Promise<void> => {
        await iterator.close()
        open.delete(closed)
        resolve()
      }
      const end = range.reverse === true ? range.gte : range.lte
      const readsLittle = range.limit !== undefined || range.values === false
      const nextv = (size: number) => told(iterator.nextv(size), directory)
      const next = async () => (await nextv(1))[0]
      if (readsLittle || end === undefined) return { next, nextv, close }
      const forgetLastValues = async (): Promise<void> => {
        iterator.seek(end)
        await iterator.nextv(1)
      }
      return {
        next,
        nextv,
        async close() {
          await forgetLastValues().catch(() => {})
          await close()
        },
      }
    },
  }
}

/** In place of the binding's next(), which asks for 1,000 pairs at its second call. */
export function readingAhead(
  { nextv: read, close }: StoreIterator,
  prefetches: boolean,
  pairsMax: number = Number.POSITIVE_INFINITY,
): StoreIterator {
  let ahead: Awaited<ReturnType<typeof read>> = []
  let prefetched: ReturnType<typeof read> | undefined
  let size = 1
  return {
    async next() {
      if (ahead.length > 0) return ahead.shift()
      ahead = await (prefetched ?? read(size))
      size = Math.min(nextBatchSize(size, ahead.length), pairsMax)
      const isLarge = (ahead.at(-1)?.[1]?.length ?? 0) > PREFETCHED_BYTES_MAX
      prefetched = prefetches && ahead.length > 0 && !isLarge ? read(size) : undefined
      prefetched?.catch(() => {}) // The next call throws it.
      return ahead.shift()
    },
    nextv: async (wanted) => (ahead.length > 0 ? ahead.splice(0, wanted) : read(wanted)),
    close: () => prefetched?.then(close, close) ?? close(),
  }
}

/**
 * LevelDB compacts a range until no new file of level 0 overlaps what is left of it. Each of these files
 * has keys of all kinds, so while much is written, the compaction would never end, and no checkpoint
 * could begin. What is left begins where the files compacted last have ended. So the last key of each
 * new file must be smaller than those before. Nothing is stored under these keys: to delete them is enough.
 */
class LastKeys {
  #bytes = 0
  #next = 2 ** 48 - 1

  noteWritten(bytes: number): void {
    this.#bytes += bytes
  }

  takeDue(): Uint8Array | null {
    if (this.#bytes < SMALLER_KEY_AFTER_BYTES) return null
    this.#bytes = 0
    const key = new Uint8Array(7)
    key[0] = 0xfe
    writeUint48(key, 1, this.#next)
    this.#next -= 1
    return key
  }
}

/** Waits for a read. If it fails because of a damaged file, throws a StoreDamagedError. */
async function told<T>(work: Promise<T>, directory: string): Promise<T> {
  try {
    return await work
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const isFault = code === 'LEVEL_CORRUPTION' || code === 'LEVEL_IO_ERROR'
    if (!isFault || isRefusalOfTheSystem(error)) throw error
    throw new StoreDamagedError(`the store in ${directory} cannot be read: ${message}`, {
      cause: error,
    })
  }
}
