// Finds out all that a start must know about DATA_DIR. It changes nothing, and decides nothing.

import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { realFiles } from '../../raft/log/files.ts'
import { isOfFirstRelease } from '../legacy/first-release/detect.ts'
import { liveTablesIn } from '../leveldb/manifest.ts'
import { isDataFile } from '../leveldb/store-files.ts'
import { ENTRY, isGivenUpStore } from './entries.ts'
import type { Purpose, Rescue } from './steps.ts'
import { isUnused } from './unused.ts'

export interface Listing {
  readonly path: string
  /** Without links that lead nowhere. */
  readonly names: readonly string[]
  /** Those links, each with the error that following it gives. */
  readonly danglingLinks: readonly { readonly name: string; readonly cause: unknown }[]
}

export interface Found extends Listing {
  /** The names within these entries, if they exist. */
  readonly log: readonly string[]
  readonly store: readonly string[]
  readonly converted: readonly string[]
  readonly isOfFirstRelease: boolean
  /** For a restore: there is a log, but neither it nor the store has ever had an entry. */
  readonly isUnused: boolean
  /** The store id of an earlier restore. It is empty if that has not come so far. */
  readonly restoreId: string
  /** For a rescue: the paths of the stores with data files among those that it may read. */
  readonly sources: readonly string[]
  /** For a rescue: the live tables of the store. */
  readonly tables: readonly string[]
}

export async function list(path: string): Promise<Listing> {
  const names: string[] = []
  const danglingLinks: Listing['danglingLinks'][number][] = []
  for (const name of await readdir(path)) {
    await stat(join(path, name)).then(
      () => names.push(name),
      (cause) => danglingLinks.push({ name, cause }),
    )
  }
  return { path, names, danglingLinks }
}

export async function look(path: string, purpose: Purpose): Promise<Found> {
  const at = (name: string): string => join(path, name)
  const listing = await list(path)
  const { names } = listing
  const within = async (name: string) => (names.includes(name) ? readdir(at(name)) : [])
  const mark = [ENTRY.restoreFailed, ENTRY.restoring].find((name) => names.includes(name))
  const isRescue = purpose.type === 'rescue'
  const mustCopyStore = isRescue && purpose.from === null && names.includes(ENTRY.log)
  const wantsRestore = purpose.type === 'serve' && purpose.restoreFrom !== null
  const store = within(ENTRY.store)
  return {
    ...listing,
    // Otherwise only the replica decides what becomes of a store that cannot be read.
    store: await (mustCopyStore ? store : store.catch(() => [])),
    log: await within(ENTRY.log),
    converted: await within(ENTRY.converted),
    isOfFirstRelease: !isRescue && (await isOfFirstRelease(realFiles, at(ENTRY.log))),
    isUnused: wantsRestore && names.includes(ENTRY.catchingUp) && (await isUnused(path, names)),
    restoreId: mark === undefined ? '' : await readFile(at(mark), 'utf8'),
    sources: isRescue
      ? await sourcesOf(purpose, [ENTRY.store, ...names.filter(isGivenUpStore)].map(at))
      : [],
    tables: isRescue ? await liveTablesIn(at(ENTRY.store)).catch(() => []) : [],
  }
}

async function sourcesOf({ from }: Rescue, own: string[]): Promise<string[]> {
  const sources: string[] = []
  for (const store of from === null ? own : [from])
    if ((await readdir(store).catch(() => [])).some(isDataFile)) sources.push(store)
  return sources
}
