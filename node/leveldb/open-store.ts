// Opens the database of a node, and replaces its files when the replica rebuilds the state.
//
// Opening moves nothing. A store that is damaged or missing fails every read instead, and the replica,
// which knows the log and the members, decides whether it can be rebuilt (docs/design.md, rule 9).

import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CheckedStore } from './checked-store.ts'
import { hasLostEdits } from './manifest.ts'
import { type OpenedLevel, openLevel } from './open-level.ts'
import { discard, dropOlderCopies, quarantine, quarantineOf } from './quarantine.ts'
import type { Database } from './sorted-store.ts'
import { countStart } from './starts.ts'
import { StoreDamagedError } from './store-errors.ts'
import { checkTables } from './table-check.ts'

export interface FoundStore extends Required<Database> {
  readonly store: CheckedStore
}

/** The caller holds the lock of the data directory. */
export async function openStore(
  directory: string,
  logDirectory: string,
  nowMs: number,
): Promise<FoundStore> {
  let current = await openExisting(directory, logDirectory, nowMs).catch(unreadable)
  const { store } = current
  return {
    store,
    makeDurable: () => current.makeDurable(),
    compact: (range) => current.compact(range),
    replaceFiles: async (old) => {
      await store.close()
      await (old === 'keep' ? quarantine(directory) : discard(directory))
      current = await openLevel(directory)
      store.become(current.store)
    },
    dropOlderCopies: () => dropOlderCopies(directory),
  }
}

async function openExisting(
  directory: string,
  logDirectory: string,
  nowMs: number,
): Promise<OpenedLevel> {
  const isLost = !existsSync(join(directory, 'CURRENT')) && !(await isEmpty(logDirectory))
  if (isLost) throw new StoreDamagedError(`there is no store in ${directory}`)
  if (await hasLostEdits(directory)) {
    throw new StoreDamagedError(`the MANIFEST in ${directory} has lost its end`)
  }
  await countStart(directory, nowMs, () => checkTables(directory))
  return openLevel(directory)
}

function unreadable(error: unknown): OpenedLevel {
  if (!(error instanceof StoreDamagedError)) throw error
  const fail = () => Promise.reject(error)
  return { store: CheckedStore.unreadable(error), makeDurable: fail, compact: fail }
}

/** Returns the table that contains `bytes`. Tables are not compressed, and each has only a few MB. */
export async function fileWith(directory: string, bytes: Uint8Array): Promise<string | null> {
  // The node may move the files aside during the search.
  for (const place of [directory, quarantineOf(directory)]) {
    for (const name of await readdir(place).catch(() => [])) {
      if (!name.endsWith('.ldb')) continue
      const file = join(place, name)
      const content = await readFile(file).catch(() => null)
      if (content?.includes(Buffer.from(bytes))) return file
    }
  }
  return null
}

async function isEmpty(directory: string): Promise<boolean> {
  try {
    return (await readdir(directory)).length === 0
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return true
    throw error
  }
}
