// Opens a LevelDB database, or says exactly why this is not possible.

import { existsSync, readdirSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname } from 'node:path'
import { Level } from 'level'
import { writeUint48 } from '../util/numbers.ts'
import { CheckedStore } from './checked-store.ts'
import { checked } from './checksums.ts'
import { beginConversion } from './conversion.ts'
import { FORMAT_MARK, FORMAT_VALUE, FORMAT_VERSION, FORMAT_WITH_PACKS } from './marks.ts'
import { nativeBatchesOf } from './native-batches.ts'
import {
  type Database,
  type KeyRange,
  nextBatchSize,
  type SortedStore,
  type StoreIterator,
} from './sorted-store.ts'
import {
  isRefusalOfTheSystem,
  StoreDamagedError,
  StoreFormatError,
  StoreLockedError,
  StoreUnusableError,
} from './store-errors.ts'

/** Behind a larger value, nothing is read ahead: each reader would hold two of them. */
const PREFETCHED_BYTES_MAX = 1024 * 1024
const WRITE_BUFFER_BYTES = 8 * 1024 * 1024
/** The fewest that LevelDB allows. It maps each open table into memory. */
const FEWEST_OPEN_FILES = 74
const SMALLER_KEY_AFTER_BYTES = 1024 * 1024
const BEFORE_ALL_KEYS = new Uint8Array(0)
const AFTER_ALL_KEYS = Buffer.from([0xff])
const UNUSED_MARK = Buffer.from('munused')

type LevelStore = Level<Uint8Array, Uint8Array> & {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>
}

export interface OpenedLevel extends Required<Pick<Database, 'makeDurable' | 'compact'>> {
  readonly store: CheckedStore
}

export async function openLevel(directory: string): Promise<OpenedLevel> {
  const exists = existsSync(`${directory}/CURRENT`)
  if (!exists) {
    const oldFiles = existsSync(directory) ? readdirSync(directory).filter(isLevelFile) : []
    if (oldFiles.length > 0) {
      throw new StoreDamagedError(`${directory} holds ${oldFiles[0]} but no CURRENT file`)
    }
  }

  const store = new Level(directory, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    // Compression would make the database half as large, but it takes too much processor time.
    ...{ writeBufferSize: WRITE_BUFFER_BYTES, maxOpenFiles: FEWEST_OPEN_FILES, compression: false },
    // The ids of log records share long prefixes. Against the default of 16, each takes 2 bytes less.
    ...{ blockRestartInterval: 32 },
  }) as LevelStore
  try {
    await store.open({ createIfMissing: !exists })
  } catch (error) {
    throw classified(error, directory)
  }
  const iterators = new Set<Promise<void>>()
  const raw = {
    store: withIteratorsThatFreeMemory(store, directory, iterators),
    makeDurable: () => told(makeDurable(store), directory),
    async compact({ gte = BEFORE_ALL_KEYS, lte = AFTER_ALL_KEYS }: KeyRange) {
      // LevelDB keeps all values that an open iterator could still read.
      await Promise.all(iterators)
      await told(store.compactRange(gte, lte), directory)
      // A replaced table that an iterator held meanwhile is deleted only by the next flush.
      await Promise.all(iterators)
      await told(store.compactRange(AFTER_ALL_KEYS, AFTER_ALL_KEYS), directory)
    },
  }
  try {
    await settleFormat(store, raw, directory, exists)
    return { ...raw, store: await CheckedStore.open(raw) }
  } catch (error) {
    await store.close()
    throw error
  }
}

/**
 * A LevelDB iterator keeps the values of its last read in memory, even after it is closed. So
 * close() makes a last read of only one value.
 */
function withIteratorsThatFreeMemory(
  store: LevelStore,
  directory: string,
  open: Set<Promise<void>>,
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
          return told(batch.write({ sync }), directory)
        },
      }
    },
    clear: (range) => told(store.clear(range), directory),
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
      const read = (size: number) => told(iterator.nextv(size), directory)
      const { next, nextv, idle } = readingAhead(read, range.prefetch === true)
      if (readsLittle || end === undefined) return { next, nextv, close }
      const forgetLastValues = async (): Promise<void> => {
        await idle()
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
function readingAhead(
  read: StoreIterator['nextv'],
  prefetches: boolean,
): Omit<StoreIterator, 'close'> & { idle(): Promise<unknown> | undefined } {
  let ahead: Awaited<ReturnType<typeof read>> = []
  let prefetched: ReturnType<typeof read> | undefined
  let size = 1
  return {
    async next() {
      if (ahead.length > 0) return ahead.shift()
      ahead = await (prefetched ?? read(size))
      size = nextBatchSize(size, ahead.length)
      const isLarge = (ahead.at(-1)?.[1]?.length ?? 0) > PREFETCHED_BYTES_MAX
      prefetched = prefetches && ahead.length > 0 && !isLarge ? read(size) : undefined
      prefetched?.catch(() => {}) // The next call throws it.
      return ahead.shift()
    },
    nextv: async (wanted) => (ahead.length > 0 ? ahead.splice(0, wanted) : read(wanted)),
    idle: () => prefetched,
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

async function settleFormat(
  store: LevelStore,
  raw: Database,
  directory: string,
  exists: boolean,
): Promise<void> {
  const mark = exists ? await told(store.get(FORMAT_MARK), directory) : undefined
  if (mark !== undefined) {
    const isWithoutChecksums = mark.length === 1 && mark[0] === 1
    if (isWithoutChecksums) return beginConversion(raw)
    const [version] = checked(FORMAT_MARK, mark)
    if (version === FORMAT_VERSION || version === FORMAT_WITH_PACKS) return
    throw new StoreFormatError(
      `${directory} has format ${version}; this release knows ${FORMAT_WITH_PACKS}`,
    )
  }
  await store.put(FORMAT_MARK, FORMAT_VALUE, { sync: true })
  // A power cut can remove new files until their directory is synced.
  await syncDirectory(directory)
  await syncDirectory(dirname(directory))
}

/** compactRange() flushes all earlier writes. If this fails, the next write throws the error. */
async function makeDurable(store: LevelStore): Promise<void> {
  await store.compactRange(AFTER_ALL_KEYS, AFTER_ALL_KEYS)
  await store.del(UNUSED_MARK, { sync: true })
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}

/** A kill while LevelDB creates a database leaves only MANIFEST-000001, which names no data. */
function isLevelFile(name: string): boolean {
  return name !== 'MANIFEST-000001' && /^(MANIFEST-\d+|\d+\.(ldb|sst|log))$/.test(name)
}

/** Waits for work of LevelDB. If it fails because of a damaged file, throws a StoreDamagedError. */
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

function classified(error: unknown, directory: string): Error {
  const cause = (error as Error).cause as (Error & { code?: string }) | undefined
  const reason = cause?.message ?? (error as Error).message
  if (cause?.code === 'LEVEL_LOCKED') {
    return new StoreLockedError(`another process uses the store in ${directory}`, { cause: error })
  }
  if (isRefusalOfTheSystem(error)) {
    return new StoreUnusableError(`the store in ${directory} cannot be used: ${reason}`, {
      cause: error,
    })
  }
  return new StoreDamagedError(`the store in ${directory} does not open: ${reason}`, {
    cause: error,
  })
}
