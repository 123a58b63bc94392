// One process per data directory (node/README.md, rule 9).
//
// Node.js has no file locks, but LevelDB holds an fcntl lock while a database is open. So the lock is
// an empty database. The kernel releases it when the process dies, and it holds across containers.

import { existsSync } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { ENTRY } from '../data-dir/entries.ts'
import { StoreLockedError } from './store-errors.ts'

export interface DirectoryLock {
  release(): Promise<void>
}

/** Throws a StoreLockedError if another process uses the directory. */
export async function lockDirectory(dataDir: string): Promise<DirectoryLock> {
  const inUse = () => new StoreLockedError(`another process uses the store in ${dataDir}`)
  const lock = await openLock(join(dataDir, ENTRY.lock)).catch((error) => {
    throw isLocked(error) ? inUse() : error
  })
  if (await isOpenElsewhere(join(dataDir, ENTRY.store))) {
    await lock.close()
    throw inUse()
  }
  return { release: () => lock.close() }
}

async function openLock(directory: string): Promise<Level> {
  const lock = new Level(directory)
  try {
    await lock.open()
  } catch (error) {
    if (isLocked(error) || !existsSync(directory)) throw error
    // A power cut may have torn its files. Only LOCK matters, and must stay the same inode.
    for (const name of await readdir(directory)) {
      if (name !== 'LOCK') await rm(join(directory, name), { force: true })
    }
    await lock.open()
  }
  return lock
}

/**
 * Older releases lock only their store. With these options, LevelDB tries the lock and then fails
 * before it reads a file.
 */
async function isOpenElsewhere(store: string): Promise<boolean> {
  if (!existsSync(join(store, 'LOCK'))) return false
  const probe = new Level(store, { createIfMissing: false, errorIfExists: true })
  return probe.open().then(() => false, isLocked)
}

const isLocked = (error: unknown): boolean =>
  (error as { cause?: { code?: string } }).cause?.code === 'LEVEL_LOCKED'
