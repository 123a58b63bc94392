// Opens a LevelDB database, or says exactly why this is not possible.

import { existsSync, readdirSync } from 'node:fs'
import { open, readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { Level } from 'level'
import { beginConversion } from '../legacy/conversion.ts'
import { findMisplacedKeys, mendMisplacedKeys } from '../legacy/misplaced-keys.ts'
import type { Log } from '../util/log.ts'
import { CheckedStore } from './checked-store.ts'
import { checked } from './checksums.ts'
import { type GatedLevel, gatedLevel, type NativeLevel } from './gated-level.ts'
import { levelStore, readingAhead } from './level-store.ts'
import { FORMAT_MARK, FORMAT_VALUE, FORMAT_VERSION, FORMAT_WITH_SCHEDULE } from './marks.ts'
import { ALL_KEYS, type Database, type KeyRange } from './sorted-store.ts'
import {
  isRefusalOfTheSystem,
  StoreDamagedError,
  StoreFormatError,
  StoreLockedError,
  StoreUnusableError,
  StoreWriteError,
} from './store-errors.ts'
import { TableVerifier } from './table-verifier.ts'
import { verifiedStore } from './verified-store.ts'
import { WriteGuard } from './write-guard.ts'

const WRITE_BUFFER_BYTES = 8 * 1024 * 1024
/**
 * Opening a table costs more than a lookup in it, and ids are spread over all their tables. LevelDB maps up
 * to 1,000 tables, which takes neither descriptors nor anonymous memory.
 */
const OPEN_TABLES_MAX = 1_000
const AFTER_ALL_KEYS = ALL_KEYS.lte
const UNUSED_MARK = Buffer.from('munused')
const FLUSH_TRIES_MAX = 100

export interface OpenedLevel
  extends Required<Pick<Database, 'makeDurable' | 'compact' | 'verifier'>> {
  readonly store: CheckedStore
}

export interface LevelOptions {
  /** For damage that a compaction has read. Later reads of those keys fail, too. */
  readonly onDamage?: (error: StoreDamagedError) => void
  readonly onWriteFailure?: ((error: StoreWriteError) => void) | undefined
  readonly writeBufferBytes?: number | undefined
  readonly needsEvidence?: (key: Uint8Array) => boolean
  readonly log?: Pick<Log, 'info'> | undefined
  /** Runs after the search for misplaced keys, which can be long, and before LevelDB reads any file. */
  readonly beforeOpen?: () => Promise<void>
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

  const misplaced = await findMisplacedKeys(directory, options.log).catch(async (error) => {
    throw await classified(error, directory)
  })
  await options.beforeOpen?.()
  const verifier = new TableVerifier(directory, options.onDamage ?? (() => {}))
  const native = new Level(directory, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    writeBufferSize: options.writeBufferBytes ?? WRITE_BUFFER_BYTES,
    maxOpenFiles: OPEN_TABLES_MAX,
    // Compression would make the database half as large, but it takes too much processor time.
    compression: false,
    // The ids of log records share long prefixes. Against the default of 16, each takes 2 bytes less.
    blockRestartInterval: 32,
  }) as NativeLevel
  try {
    await native.open({ createIfMissing: !exists })
  } catch (error) {
    await verifier.close()
    throw await classified(error, directory)
  }
  const raw = databaseOf(native, directory, verifier, options)
  try {
    verifier.start()
    await mendMisplacedKeys(directory, raw.store, misplaced)
    await settleFormat(raw, directory, exists)
    return { ...raw, store: await CheckedStore.open(raw) }
  } catch (error) {
    await raw.store.close()
    throw error
  }
}

function databaseOf(
  native: NativeLevel,
  directory: string,
  verifier: TableVerifier,
  { needsEvidence, onWriteFailure }: LevelOptions,
): Omit<OpenedLevel, 'store'> & Database {
  const iterators = new Set<Promise<void>>()
  const writes = new WriteGuard(directory, onWriteFailure)
  const level = gatedLevel(native, writes)
  const unverified = levelStore(level, directory, iterators)
  const store = verifiedStore(unverified, verifier, needsEvidence)
  const flush = (): Promise<void> => flushMemtable(level, verifier, writes)
  return {
    verifier,
    store: {
      ...store,
      iterator: (range) =>
        readingAhead(store.iterator(range), range.prefetch === true, range.pairsMax),
      close: () => store.close().finally(() => verifier.close()),
    },
    makeDurable: flush,
    async compact({ gte = ALL_KEYS.gte, lte = ALL_KEYS.lte }: KeyRange) {
      // An open iterator would keep the old tables on the disk beside the new ones.
      await Promise.all(iterators)
      const before = verifier.writtenBytes
      await verifier.aroundCompaction({ gte, lte }, async () => {
        await flush()
        // LevelDB chooses the last level first, and may meanwhile move a table with old values below that.
        for (let depth = -1; depth < verifier.depthOf({ gte, lte });) {
          depth = Math.max(1, verifier.depthOf({ gte, lte }))
          await level.compactRange(gte, lte)
        }
        // A replaced table that an iterator held meanwhile is deleted only by the next flush.
        await Promise.all(iterators)
        await flush()
      })
      return verifier.writtenBytes - before
    },
  }
}

async function settleFormat(raw: Database, directory: string, exists: boolean): Promise<void> {
  const [mark] = exists ? await raw.store.getMany([FORMAT_MARK]) : []
  if (mark !== undefined) {
    const isWithoutChecksums = mark.length === 1 && mark[0] === 1
    if (isWithoutChecksums) return beginConversion(raw)
    const [version] = checked(FORMAT_MARK, mark)
    if (version! >= FORMAT_VERSION && version! <= FORMAT_WITH_SCHEDULE) return
    throw new StoreFormatError(
      `${directory} has format ${version}; this release knows ${FORMAT_WITH_SCHEDULE}`,
    )
  }
  const batch = raw.store.batch()
  batch.put(FORMAT_MARK, FORMAT_VALUE)
  await batch.write({ sync: true })
  // A power cut can remove new files until their directory is synced.
  await syncDirectory(directory)
  await syncDirectory(dirname(directory))
}

/**
 * compactRange() flushes the memtable, but reports no error. If writing a table has failed, the next write
 * throws. If LevelDB could not create the next write-ahead log, only the MANIFEST shows that nothing has
 * happened.
 */
async function flushMemtable(
  level: GatedLevel,
  verifier: TableVerifier,
  writes: WriteGuard,
): Promise<void> {
  const before = verifier.oldestLog()
  for (let tries = 0; verifier.oldestLog() === before; tries++) {
    if (tries === FLUSH_TRIES_MAX) throw writes.fail(new Error('LevelDB cannot create a file'))
    await writes.run(() => level.compactRange(AFTER_ALL_KEYS, AFTER_ALL_KEYS))
    const batch = level.batch()
    batch.del(UNUSED_MARK)
    await batch.write({ sync: true })
  }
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

/** An I/O error does not say whether a read or a write has failed. Opening reads only these files. */
async function isRecoveryReadable(directory: string): Promise<boolean> {
  try {
    const names = await readdir(directory)
    if (!names.includes('CURRENT')) return true
    const manifest = (await readFile(join(directory, 'CURRENT'), 'utf8')).slice(0, -1)
    for (const name of [manifest, ...names.filter((name) => name.endsWith('.log'))])
      await readFile(join(directory, name))
    return true
  } catch {
    return false
  }
}

async function classified(error: unknown, directory: string): Promise<Error> {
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
  if (cause?.code === 'LEVEL_IO_ERROR' && (await isRecoveryReadable(directory)))
    return new StoreWriteError(directory, cause)
  return new StoreDamagedError(`the store in ${directory} does not open: ${reason}`, {
    cause: error,
  })
}
