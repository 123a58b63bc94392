// Reads and writes the files of the log. Tests use another `FileSystem`, in which operations fail.

import { constants } from 'node:fs'
import fs from 'node:fs/promises'
import { dirname } from 'node:path'

export interface LogFile {
  read(
    buffer: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): Promise<{ bytesRead: number }>
  write(
    buffer: Uint8Array,
    offset: number,
    length: number,
    position: number,
  ): Promise<{ bytesWritten: number }>
  sync(): Promise<void>
  stat(): Promise<{ size: number }>
  close(): Promise<void>
}

export interface FileSystem {
  open(path: string): Promise<LogFile>
  create(path: string, syncEachWrite: boolean): Promise<LogFile>
  readdir(path: string): Promise<string[]>
  mkdir(path: string, options: { recursive: true; mode: number }): Promise<string | undefined>
  unlink(path: string): Promise<void>
  truncate(path: string, bytes: number): Promise<void>
  rename(from: string, to: string): Promise<void>
}

/** What may write small records faster (quick-writes.ts). */
interface QuickFiles {
  to(file: fs.FileHandle): LogFile
}

const NEW = constants.O_RDWR | constants.O_CREAT | constants.O_EXCL
const ONLY_FOR_OWNER = 0o600

export const filesOf = (platform: NodeJS.Platform, quick?: QuickFiles): FileSystem => ({
  open: (path) => fs.open(path, 'r'),
  create: async (path, syncEachWrite) => {
    if (!syncEachWrite) return fs.open(path, NEW, ONLY_FOR_OWNER)
    if (platform === 'linux') {
      const file = await fs.open(path, NEW | constants.O_DSYNC, ONLY_FOR_OWNER)
      return quick?.to(file) ?? file
    }
    return syncingEachWrite(await fs.open(path, NEW, ONLY_FOR_OWNER))
  },
  readdir: (path) => fs.readdir(path),
  mkdir: (path, options) => fs.mkdir(path, options),
  unlink: (path) => fs.unlink(path),
  truncate: (path, bytes) => fs.truncate(path, bytes),
  rename: (from, to) => fs.rename(from, to),
})

export const realFiles = filesOf(process.platform)

function syncingEachWrite(file: fs.FileHandle): LogFile {
  return {
    read: (...place) => file.read(...place),
    write: async (...place) => {
      const result = await file.write(...place)
      await file.datasync()
      return result
    },
    sync: () => file.sync(),
    stat: () => file.stat(),
    close: () => file.close(),
  }
}

export async function writeAll(file: LogFile, bytes: Uint8Array, position: number): Promise<void> {
  for (let written = 0; written < bytes.length;) {
    const { bytesWritten } = await file.write(
      bytes,
      written,
      bytes.length - written,
      position + written,
    )
    if (bytesWritten === 0) throw new Error('the file system wrote nothing and gave no reason')
    written += bytesWritten
  }
}

export async function readUpTo(file: LogFile, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(length)
  let read = 0
  while (read < length) {
    const { bytesRead } = await file.read(bytes, read, length - read, position + read)
    if (bytesRead === 0) break
    read += bytesRead
  }
  return bytes.subarray(0, read)
}

export async function readStart(
  files: FileSystem,
  path: string,
  lengthMax = Number.POSITIVE_INFINITY,
): Promise<Buffer> {
  const file = await files.open(path)
  try {
    const { size } = await file.stat()
    return await readUpTo(file, 0, Math.min(size, lengthMax))
  } finally {
    await file.close()
  }
}

/** Syncing a new file is not enough: a power cut can still remove its name from the directory. */
export async function syncDirectory(files: FileSystem, directory: string): Promise<void> {
  const handle = await files.open(directory)
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}

export async function makeDirectory(
  files: FileSystem,
  directory: string,
  sync: boolean,
): Promise<void> {
  const firstMade = await files.mkdir(directory, { recursive: true, mode: 0o700 })
  if (firstMade === undefined || !sync) return
  for (let parent = dirname(directory); ; parent = dirname(parent)) {
    await syncDirectory(files, parent)
    if (parent === dirname(firstMade) || parent === dirname(parent)) return
  }
}
