// Opens a LevelDB database, or says exactly why this is not possible.

import { existsSync, readdirSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname } from 'node:path'
import { Level } from 'level'
import { CheckedStore } from './checked-store.ts'
import { checked } from './checksums.ts'
import { beginConversion } from './conversion.ts'
import { type LevelStore, levelStore, readingAhead, told } from './level-store.ts'
import { FORMAT_MARK, FORMAT_VALUE, FORMAT_VERSION, FORMAT_WITH_RUNS } from './marks.ts'
import { ALL_KEYS, type Database, type KeyRange } from './sorted-store.ts'
import {
  isRefusalOfTheSystem,
  StoreDamagedError,
  StoreFormatError,
  StoreLockedError,
  StoreUnusableError,
} from './store-errors.ts'
import { TableVerifier } from './table-verifier.ts'
import { verifiedStore } from './verified-store.ts'

const WRITE_BUFFER_BYTES = 8 * 1024 * 1024
/** The fewest that LevelDB allows. It maps each open table into memory. */
const FEWEST_OPEN_FILES = 74
const AFTER_ALL_KEYS = ALL_KEYS.lte
const UNUSED_MARK = Buffer.from('munused')

export interface OpenedLevel
  extends Required<Pick<Database, 'makeDurable' | 'compact' | 'verifier'>> {
  readonly store: CheckedStore
}

export interface LevelOptions {
  /** For damage that a compaction has read. Later reads of those keys fail, too. */
  readonly onDamage?: (error: StoreDamagedError) => void
  readonly needsEvidence?: (key: Uint8Array) => boolean
}

export async function openLevel(
  directory: string,
  options: LevelOptions = {},
): Promise<OpenedLevel> {
  const exists = existsSync(`${directory}/CURRENT`)
  if (!exists) {
    const oldFiles = existsSync(directory) ? readdirSync(directory).filter(isLevelFile) : []
    if (oldFiles.length > 0) {
      throw new StoreDamagedError(`${directory} holds ${oldFiles[0]} but no CURRENT file`)
    }
  }

  const verifier = new TableVerifier(directory, options.onDamage ?? (() => {}))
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
    await verifier.close()
    throw classified(error, directory)
  }
  const raw = databaseOf(store, directory, verifier, options)
  try {
    verifier.start()
    await settleFormat(store, raw, directory, exists)
    return { ...raw, store: await CheckedStore.open(raw) }
  } catch (error) {
    await raw.store.close()
    throw error
  }
}

function databaseOf(
  level: LevelStore,
  directory: string,
  verifier: TableVerifier,
  { needsEvidence }: LevelOptions,
): Omit<OpenedLevel, 'store'> & Database {
  const iterators = new Set<Promise<void>>()
  const store = verifiedStore(levelStore(level, directory, iterators), verifier, needsEvidence)
  return {
    verifier,
    store: {
      ...store,
      iterator: (range) =>
        readingAhead(store.iterator(range), range.prefetch === true, range.pairsMax),
      close: () => store.close().finally(() => verifier.close()),
    },
    makeDurable: () => told(makeDurable(level), directory).then(() => verifier.update()),
    async compact({ gte = ALL_KEYS.gte, lte = ALL_KEYS.lte }: KeyRange) {
      // LevelDB keeps all values that an open iterator could still read.
      await Promise.all(iterators)
      await verifier.aroundCompaction({ gte, lte }, async () => {
        await told(level.compactRange(gte, lte), directory)
        // A replaced table that an iterator held meanwhile is deleted only by the next flush.
        await Promise.all(iterators)
        await told(level.compactRange(AFTER_ALL_KEYS, AFTER_ALL_KEYS), directory)
      })
    },
  }
}

async function settleFormat(
  store: LevelStore,
  raw: Database,
  directory: string,
  exists: boolean,
): Promise<void> {
  const [mark] = exists ? await raw.store.getMany([FORMAT_MARK]) : []
  if (mark !== undefined) {
    const isWithoutChecksums = mark.length === 1 && mark[0] === 1
    if (isWithoutChecksums) return beginConversion(raw)
    const [version] = checked(FORMAT_MARK, mark)
    if (version! >= FORMAT_VERSION && version! <= FORMAT_WITH_RUNS) return
    throw new StoreFormatError(
      `${directory} has format ${version}; this release knows ${FORMAT_WITH_RUNS}`,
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
