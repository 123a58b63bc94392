// What the outbox needs of a disk. The model test replaces it with one that fails and loses power.

import { constants } from 'node:fs'
import {
  appendFile,
  type FileHandle,
  mkdir,
  open,
  realpath,
  rename,
  rm,
  stat,
} from 'node:fs/promises'
import { dirname } from 'node:path'
import { takeLock } from './lock.ts'

export interface DiskFile {
  readonly size: number
  read(offset: number, length: number): Promise<Buffer>
  append(bytes: Buffer): Promise<void>
  truncate(size: number): Promise<void>
  /** Resolves when the content is durable. */
  sync(): Promise<void>
  close(): Promise<void>
}

export interface Locked {
  /** It has no links, so the file can be replaced by renaming. */
  readonly path: string
  unlock(): Promise<void>
}

export interface Disk {
  /** Creates the file and its folder if they are missing. Resolves with null if another process has it. */
  lock(file: string): Promise<Locked | null>
  /** Creates the file if it is missing. Its name is then durable. */
  open(path: string): Promise<DiskFile>
  /** Resolves when the new name is durable. */
  rename(from: string, to: string): Promise<void>
  /** 0 for a missing file. */
  sizeOf(path: string): Promise<number>
  /** A missing file is no error. */
  remove(path: string): Promise<void>
}

export const systemDisk: Disk = {
  async lock(file) {
    await mkdir(dirname(file), { recursive: true })
    await appendFile(file, '')
    const path = await realpath(file)
    const unlock = await takeLock(path)
    return unlock && { path, unlock }
  },
  async open(path) {
    await mkdir(dirname(path), { recursive: true })
    // Without O_APPEND, because Windows does not truncate such a file.
    const handle = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600)
    try {
      await syncDirectory(dirname(path))
      return fileOf(handle, (await handle.stat()).size)
    } catch (error) {
      await handle.close()
      throw error
    }
  },
  async rename(from, to) {
    await rename(from, to)
    await syncDirectory(dirname(to))
  },
  async sizeOf(path) {
    try {
      return (await stat(path)).size
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return 0
      throw error
    }
  },
  remove: (path) => rm(path, { force: true }),
}

function fileOf(handle: FileHandle, firstSize: number): DiskFile {
  let size = firstSize
  return {
    get size() {
      return size
    },
    async read(offset, length) {
      const bytes = Buffer.allocUnsafe(length)
      for (let at = 0; at < length;) {
        const { bytesRead } = await handle.read(bytes, at, length - at, offset + at)
        if (bytesRead === 0) throw new Error('another program has shortened the file')
        at += bytesRead
      }
      return bytes
    },
    async append(bytes) {
      for (let at = 0; at < bytes.length;) {
        const { bytesWritten } = await handle.write(bytes, at, bytes.length - at, size)
        at += bytesWritten
        size += bytesWritten
      }
    },
    async truncate(to) {
      await handle.truncate(to)
      size = to
    },
    sync: () => handle.datasync(),
    close: () => handle.close(),
  }
}

async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') return // Windows does not have this
  const handle = await open(directory, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}
