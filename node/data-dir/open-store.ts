// Opens the database of a node, and replaces its files when the replica rebuilds the state.
//
// Opening moves nothing. A store that is damaged or missing fails every read instead, and the replica,
// which knows the log and the members, decides whether it can be rebuilt (node/README.md, rule 9).

import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { CheckedStore } from '../leveldb/checked-store.ts'
import { isId } from '../leveldb/key-kinds.ts'
import { hasLostEdits } from '../leveldb/manifest.ts'
import { type LevelOptions, type OpenedLevel, openLevel } from '../leveldb/open-level.ts'
import type { Database } from '../leveldb/sorted-store.ts'
import { countStart } from '../leveldb/starts.ts'
import { StoreDamagedError } from '../leveldb/store-errors.ts'
import { checkTables } from '../leveldb/table-verifier.ts'
import { discardStore, dropSuperseded, giveUpStore } from './copies.ts'
import { ENTRY } from './entries.ts'
import { execute } from './execute.ts'
import { list } from './look.ts'
import { refuseDanglingLinks } from './plan.ts'

export interface FoundStore extends Required<Database> {
  readonly store: CheckedStore
  /** The listener hears of damage that a compaction has read. */
  onDamage(listener: (error: StoreDamagedError) => void): void
}

interface StoreOptions extends Pick<LevelOptions, 'onWriteFailure' | 'writeBufferBytes' | 'log'> {
  readonly isRescue?: boolean
}

/** The caller holds the lock of the data directory. */
export async function openStore(
  dataDir: string,
  nowMs: number,
  { isRescue, onWriteFailure, writeBufferBytes, log }: StoreOptions = {},
): Promise<FoundStore> {
  const [directory, logDirectory] = [join(dataDir, ENTRY.store), join(dataDir, ENTRY.log)]
  let listener: LevelOptions['onDamage']
  const options: LevelOptions = {
    onDamage: (error) => listener?.(error),
    onWriteFailure,
    writeBufferBytes,
    log,
    // A rescue saves what it can, but must not store an event twice.
    ...(isRescue && { needsEvidence: isId }),
  }
  let current = await openExisting(directory, logDirectory, nowMs, options).catch(unreadable)
  const { store } = current
  return {
    store,
    makeDurable: () => current.makeDurable(),
    compact: (range) => current.compact(range),
    verifier: {
      verifyKeys: (keys) => current.verifier.verifyKeys(keys),
      verifySpan: (span) => current.verifier.verifySpan(span),
      verifyTables: () => current.verifier.verifyTables(),
    },
    onDamage: (given) => {
      listener = given
    },
    replaceFiles: async (old) => {
      await store.close()
      refuseDanglingLinks(await list(dataDir))
      const stepsFor = old === 'keep' ? giveUpStore : discardStore
      await execute(dataDir, stepsFor(await readdir(dataDir)))
      current = await openLevel(directory, options)
      store.become(current.store)
    },
    dropOlderCopies: async () => execute(dataDir, dropSuperseded(await readdir(dataDir))),
  }
}

async function openExisting(
  directory: string,
  logDirectory: string,
  nowMs: number,
  options: LevelOptions,
): Promise<OpenedLevel> {
  const isLost = !existsSync(join(directory, 'CURRENT')) && !(await isEmpty(logDirectory))
  if (isLost) throw new StoreDamagedError(`there is no store in ${directory}`)
  if (await hasLostEdits(directory)) {
    throw new StoreDamagedError(`the MANIFEST in ${directory} has lost its end`)
  }
  const beforeOpen = () => countStart(directory, nowMs, () => checkTables(directory))
  return openLevel(directory, { ...options, beforeOpen })
}

function unreadable(error: unknown): OpenedLevel {
  if (!(error instanceof StoreDamagedError)) throw error
  const fail = () => Promise.reject(error)
  const verifier = {
    verifyKeys: fail,
    verifySpan: fail,
    async *verifyTables() {
      yield fail()
    },
  }
  return { verifier, store: CheckedStore.unreadable(error), makeDurable: fail, compact: fail }
}

async function isEmpty(directory: string): Promise<boolean> {
  try {
    return (await readdir(directory)).length === 0
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return true
    throw error
  }
}
