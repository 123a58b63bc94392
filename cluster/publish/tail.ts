// Reads a file from its beginning, and continues when the file grows, is emptied, or is replaced.

import type { BigIntStats } from 'node:fs'
import { type FileHandle, open, stat } from 'node:fs/promises'
import { isSame, type LogFile, logFileOf, type Rotation } from './rotation.ts'

export type TailPart =
  | { readonly type: 'bytes'; readonly bytes: Buffer }
  /** Everything in the file has been read: so many bytes. It is read on when it grows. */
  | { readonly type: 'idle'; readonly read: number }
  /** The end. `mayGrow`: a program may still be writing the last line. */
  | { readonly type: 'end'; readonly read: number; readonly mayGrow: boolean }
  /** A stream has been silent for a while. */
  | { readonly type: 'pause' }
  /** The next lines come from the beginning of this file: the first one, the next one, or the emptied one. */
  | {
      readonly type: 'open'
      readonly file: LogFile
      readonly descriptor: number
      readonly wasEmptied: boolean
    }

const CHUNK_BYTES = 64 * 1024
/**
 * The last bytes that were read are remembered. If the file now has other bytes in this place, it
 * was emptied and has grown since.
 */
const MEMORY_BYTES = 256

/**
 * At the end of the file, `wait` is called. When it resolves to true, the file is checked again.
 * When it resolves to false, the reading ends.
 */
export async function* tail(
  path: string,
  wait: () => Promise<boolean>,
  rotation?: Pick<Rotation, 'first' | 'after'>,
): AsyncGenerator<TailPart> {
  let file: TailedFile | null = null
  try {
    do {
      const next = await nextFile(path, file, rotation)
      if (next !== null) {
        const old = file
        // The last lines that were written to the old file.
        if (old !== null) yield* old.unread()
        file = next
        yield file.opening(false)
        await old?.close()
      } else if (await file?.wasRewritten()) yield file!.opening(true)
      if (file === null) continue
      yield* file.unread()
      yield { type: 'idle', read: file.offset }
    } while (await wait())
  } finally {
    await file?.close()
  }
}

/** The file to read after this one, or the first. Null if there is none yet. */
async function nextFile(
  path: string,
  file: TailedFile | null,
  rotation?: Pick<Rotation, 'first' | 'after'>,
): Promise<TailedFile | null> {
  const named = await stat(path, { bigint: true }).catch(ifMissing)
  if (named !== null && String(named.ino) === file?.log.id) {
    file.log.namedNs = String(named.mtimeNs)
    return null
  }
  // Until the program opens the new file, it writes to the old one. The new one is opened before the
  // look for rotated files, so that no rotation can fall between the two.
  const present = file === null || named?.size ? await TailedFile.open(path) : null
  if (present !== null && String(named?.ino) === present.log.id) {
    present.log.namedNs = String(named!.mtimeNs)
  }
  const newest = present?.log ?? (named && logFileOf(named))
  const rotated =
    file === null ? newest && rotation?.first(newest) : rotation?.after(file.log, newest)
  if (!rotated) return present
  await present?.close()
  const next = await TailedFile.open(rotated.path)
  if (next !== null && isSame(rotated, next.log)) {
    next.log.namedNs = rotated.namedNs
    return next
  }
  // It was renamed once more, and the next look finds it.
  await next?.close()
  return null
}

/** A file is missing while it is replaced. The next one will come. */
function ifMissing(error: NodeJS.ErrnoException): null {
  if (error.code === 'ENOENT') return null
  throw error
}

class TailedFile {
  readonly log: LogFile
  readonly #handle: FileHandle
  #offset = 0
  /** The last bytes read, just before #offset. */
  #memory = Buffer.alloc(0)

  private constructor(handle: FileHandle, stat: BigIntStats) {
    this.#handle = handle
    this.log = logFileOf(stat)
  }

  static async open(path: string): Promise<TailedFile | null> {
    const handle = await open(path, 'r').catch(ifMissing)
    return handle && new TailedFile(handle, await handle.stat({ bigint: true }))
  }

  get offset(): number {
    return this.#offset
  }

  async *unread(): AsyncGenerator<TailPart> {
    for (;;) {
      const buffer = Buffer.allocUnsafe(CHUNK_BYTES)
      const { bytesRead } = await this.#handle.read(buffer, 0, CHUNK_BYTES, this.#offset)
      if (bytesRead === 0) return
      const bytes = buffer.subarray(0, bytesRead)
      this.#offset += bytesRead
      this.#memory = Buffer.concat([this.#memory, bytes.subarray(-MEMORY_BYTES)]).subarray(
        -MEMORY_BYTES,
      )
      yield { type: 'bytes', bytes }
    }
  }

  async wasRewritten(): Promise<boolean> {
    const before = Buffer.alloc(this.#memory.length)
    const place = this.#offset - before.length
    const { bytesRead } = await this.#handle.read(before, 0, before.length, place)
    return bytesRead < before.length || !before.equals(this.#memory)
  }

  /** Goes back to its beginning. */
  opening(wasEmptied: boolean): TailPart {
    this.#offset = 0
    this.#memory = Buffer.alloc(0)
    return { type: 'open', file: this.log, descriptor: this.#handle.fd, wasEmptied }
  }

  close(): Promise<void> {
    return this.#handle.close()
  }
}
