// RESCUE=on: a node that has the last copy serves what can still be read, with its whole log applied.
// Opening LevelDB and replaying the log both write, so it runs on a disposable copy (node/README.md, rule 9).

import { existsSync } from 'node:fs'
import { cp, link, mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { ConfigError } from '../config/config.ts'
import type { Config } from '../config/settings.ts'
import { liveTablesIn } from '../leveldb/manifest.ts'
import { quarantinedStores } from '../leveldb/quarantine.ts'
import { isDataFile } from '../leveldb/store-files.ts'
import { CATCH_UP_MARK } from './restore.ts'

const COPY = '.rescue-copy'
/** A copied symlink would let the node write to the original. */
const CONTENT = { recursive: true, dereference: true }

/**
 * The stores whose files the rescue reads without LevelDB (rescue-store.ts). None if it can use a backup, or
 * start as usual. `hasFailed`: it has tried the latter.
 */
export async function storesToRead(
  { dataDir, rescueFrom }: Config,
  hasFailed: boolean,
): Promise<string[]> {
  const state = join(dataDir, 'state')
  const mayStart = !hasFailed && existsSync(state) && existsSync(join(dataDir, 'log'))
  if (rescueFrom === null && mayStart) return []
  const stores: string[] = []
  for (const directory of rescueFrom === null
    ? [state, ...quarantinedStores(state)]
    : [rescueFrom]) {
    const names = await readdir(directory).catch(() => [])
    if (names.some(isDataFile)) stores.push(directory)
  }
  return stores
}

/** Returns the folder to use in place of `dataDir`. The caller holds the lock. */
export async function copyForRescue(
  { dataDir, rescueFrom }: Config,
  readsFiles: boolean,
): Promise<string> {
  const names = await readdir(dataDir)
  const isComplete = names.includes('log') && (rescueFrom !== null || names.includes('state'))
  if (!isComplete && !readsFiles) {
    throw new ConfigError([`RESCUE=on needs the folders log and state in ${dataDir}`])
  }
  const copy = join(dataDir, COPY)
  await mkdir(join(copy, 'state'), { recursive: true, mode: 0o700 })
  if (names.includes('log')) await cp(join(dataDir, 'log'), join(copy, 'log'), CONTENT)
  if (readsFiles) return copy
  if (names.includes(CATCH_UP_MARK))
    await cp(join(dataDir, CATCH_UP_MARK), join(copy, CATCH_UP_MARK))
  if (rescueFrom !== null) return copy
  const tables = new Set(await liveTablesIn(join(dataDir, 'state')))
  for (const name of await readdir(join(dataDir, 'state'))) {
    if (name === 'starts.json') continue // It would call for the table check.
    const [from, to] = [join(dataDir, 'state', name), join(copy, 'state', name)]
    // LevelDB never changes a live table, so a hard link is as good as a copy, and needs no space.
    if (tables.has(name)) await link(from, to).catch(() => cp(from, to, CONTENT))
    else await cp(from, to, CONTENT)
  }
  return copy
}

/** Also for a normal start: a killed rescue leaves its copy, which no purge would reach. */
export function dropRescueCopy(dataDir: string): Promise<void> {
  return rm(join(dataDir, COPY), { recursive: true, force: true })
}
