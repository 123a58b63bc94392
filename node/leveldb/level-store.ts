// LevelDB as a SortedStore, with the precautions that its binding and its compactions need.

import { writeUint48 } from '../util/numbers.ts'
import type { GatedLevel, NativeIterator } from './gated-level.ts'
import {
  batchesOf,
  type KeyRange,
  nextBatchSize,
  type SortedStore,
  type StoreIterator,
} from './sorted-store.ts'
import { isRefusalOfTheSystem, StoreDamagedError } from './store-errors.ts'

/** Behind a larger value, nothing is read ahead: each reader would hold two of them. */
const PREFETCHED_BYTES_MAX = 1024 * 1024
const SMALLER_KEY_AFTER_BYTES = 1024 * 1024

/** `open` has a promise for each open iterator, which resolves when that is closed. */
export function levelStore(
  level: GatedLevel,
  directory: string,
  open: Set<Promise<void>>,
): SortedStore {
  const lastKeys = new LastKeys()
  const clears = new Set<Promise<void>>()
  const store: SortedStore = {
    getMany: (keys) => told(level.getMany(keys), directory),
    batch: () => {
      const batch = level.batch()
      return {
        put(key, value) {
          lastKeys.noteWritten(value.length)
          batch.put(key, value)
        },
        del: (key) => batch.del(key),
        write(options) {
          const last = lastKeys.takeDue()
          if (last !== null) batch.del(last)
          return batch.write(options)
        },
      }
    },
    clear(range) {
      const cleared = clear(store, range).finally(() => clears.delete(cleared))
      clears.add(cleared)
      return cleared
    },
    async close() {
      if (clears.size > 0) await Promise.allSettled(clears)
      await level.close()
    },
    iterator: (range) => iteratorOf(level.iterator(range), range, directory, open),
  }
  return store
}

async function clear(store: SortedStore, range: KeyRange): Promise<void> {
  for await (const pairs of batchesOf(store, { ...range, values: false })) {
    const batch = store.batch()
    for (const [key] of pairs) batch.del(key)
    await batch.write()
  }
}

/**
 * A LevelDB iterator keeps the values of its last read in memory, even after it is closed. So
 * close() makes a last read of only one value.
 */
function iteratorOf(
  opening: Promise<NativeIterator>,
  range: KeyRange,
  directory: string,
  open: Set<Promise<void>>,
): StoreIterator {
  // If it does not open, each read throws the reason.
  const opened = opening.catch(() => null)
  const { promise: closed, resolve } = Promise.withResolvers<void>()
  open.add(closed)
  const end = range.reverse === true ? range.gte : range.lte
  const readsLittle = range.limit !== undefined || range.values === false
  const nextv: StoreIterator['nextv'] = async (size) => told((await opening).nextv(size), directory)
  const forgetLastValues = async (iterator: NativeIterator | null): Promise<void> => {
    if (iterator === null || readsLittle || end === undefined) return
    iterator.seek(end)
    await iterator.nextv(1)
  }
  return {
    nextv,
    next: async () => (await nextv(1))[0],
    async close() {
      const iterator = await opened
      await forgetLastValues(iterator).catch(() => {})
      await iterator?.close()
      open.delete(closed)
      resolve()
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
