// Writes into a folder of backups (client/contract/files/backup-folder.ts says what is in it).
//
// Each run writes files of its own. They get their names when both are synced, the state last, and
// nothing that has a name is ever replaced. So a backup is whole or absent, after a crash and beside
// any other run. The lock only saves the work and the room of two runs that copy the same events.

import { randomBytes } from 'node:crypto'
import { createReadStream, mkdirSync, readdirSync, rmSync } from 'node:fs'
import { type FileHandle, open, rename } from 'node:fs/promises'
import path from 'node:path'
import { crc32 } from 'node:zlib'
import { Catalog } from '../../../client/contract/files/backup-folder.ts'
import { syncDirectory } from '../common/durable.ts'
import { FileLock, LockedError } from '../common/file-lock.ts'
import { decompress } from './decompress.ts'

const UNFINISHED = 'unfinished-'
const OWNER_ONLY = 0o600

export function catalogOf(directory: string): Catalog {
  return new Catalog({
    names: readdirSync(directory),
    read: (name) => createReadStream(path.join(directory, name)),
    checksumOf: crc32,
    decompress,
  })
}

export const drawId = (): string => randomBytes(4).toString('hex')

/** A file that is still being written. */
export interface Draft {
  readonly name: string
  readonly handle: FileHandle
}

export class BackupFolder {
  readonly path: string
  /** The files that were there at the beginning of this run. */
  readonly catalog: Catalog
  readonly #lock: FileLock
  readonly #drafts = new Set<Draft>()

  private constructor(directory: string, lock: FileLock) {
    this.path = directory
    this.#lock = lock
    // If the run that left them is alive after all, it fails when it wants to name them.
    for (const name of readdirSync(directory)) {
      if (name.startsWith(UNFINISHED)) rmSync(path.join(directory, name), { force: true })
    }
    this.catalog = catalogOf(directory)
  }

  /** Reserves the folder until close(). Throws a LockedError if another run has it. */
  static open(directory: string): BackupFolder {
    createDurably(path.resolve(directory))
    const lock = FileLock.take(directory, 'backup')
    try {
      return new BackupFolder(directory, lock)
    } catch (error) {
      lock.release()
      throw error
    }
  }

  async draft(): Promise<Draft> {
    const name = UNFINISHED + drawId()
    const draft = { name, handle: await open(path.join(this.path, name), 'wx', OWNER_ONLY) }
    this.#drafts.add(draft)
    return draft
  }

  async discard(draft: Draft): Promise<void> {
    this.#drafts.delete(draft)
    await draft.handle.close().catch(() => {}) // Nobody needs what it could not write.
    rmSync(path.join(this.path, draft.name), { force: true })
  }

  /** Gives the drafts their names, each durably before the next. */
  async commit(files: readonly (readonly [Draft, name: string])[]): Promise<void> {
    for (const [{ handle }] of files) {
      await handle.sync()
      await handle.close()
    }
    for (const [draft, name] of files) {
      await rename(path.join(this.path, draft.name), path.join(this.path, name)).catch((error) => {
        throw this.#lock.isHeld() ? error : new LockedError('it has taken the folder over')
      })
      this.#drafts.delete(draft)
      syncDirectory(this.path)
    }
  }

  async close(): Promise<void> {
    for (const draft of this.#drafts) await this.discard(draft)
    this.#lock.release()
  }
}

function createDurably(directory: string): void {
  const topmost = mkdirSync(directory, { recursive: true, mode: 0o700 })
  if (topmost === undefined) return
  for (let created = directory; created.length >= topmost.length;) {
    created = path.dirname(created)
    syncDirectory(created)
  }
}
