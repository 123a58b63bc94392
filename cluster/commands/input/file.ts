// Opens a file that a command reads, or standard input. Its text arrives in UTF-8, however it was
// saved: with gzip or zstd, or in UTF-16, as many Windows programs do.

import { fstatSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { CommandError } from '../common/args.ts'
import { encodingOf, NO_TEXT, type Unreadable } from './encoding.ts'
import { DamagedError, unpacked } from './unpack.ts'

export interface InputFile {
  /** For messages. */
  readonly name: string
  /** The inode number. Null for a stream, such as the output of a program. */
  readonly id: string | null
  /** Can be read once. */
  text(): AsyncGenerator<Buffer>
  /** Only if text() is not called. */
  close(): Promise<void>
  /** How much has been read, from 0 to 1. Null if nobody knows how long it is. */
  share(): number | null
}

/** `path`: `-` means standard input. `stopped`: ends the reading, even while the input is silent. */
export async function openInput(path: string, stopped?: Promise<unknown>): Promise<InputFile> {
  const name = path === '-' ? 'standard input' : path
  let isStopped = false
  let read = 0
  try {
    const file = path === '-' ? null : await open(path)
    const stat = file === null ? fstatSync(0, { bigint: true }) : await file.stat({ bigint: true })
    if (stat.isDirectory()) {
      await file?.close()
      throw new CommandError(`${name} is a directory`)
    }
    async function* chunks(): AsyncGenerator<Buffer> {
      const stream = file === null ? process.stdin : file.createReadStream()
      void stopped?.then(() => {
        isStopped = true
        stream.destroy()
      })
      for await (const chunk of stream) {
        read += chunk.length
        yield chunk
      }
    }
    return {
      name,
      id: stat.isFile() ? String(stat.ino) : null,
      async *text() {
        const source = chunks()
        try {
          yield* textOf(source, name)
        } catch (error) {
          if (!isStopped) throw explained(error, name)
        } finally {
          // Closes the input. Not awaited, because a read from a silent pipe may be pending.
          void source.return(undefined)
        }
      },
      close: async () => file?.close(),
      share: () => (stat.isFile() ? read / Number(stat.size) : null),
    }
  } catch (error) {
    throw explained(error, name)
  }
}

/** A file cannot be read, or not to its end. */
export class FileError extends CommandError {
  /** The message without the name of the file. */
  readonly reason: string
  /** `damaged`, `binary`, `unsupported`, or the code of the system's error. */
  readonly fault: string

  constructor(name: string, reason: string, fault: string) {
    super(`${name} ${reason}`)
    this.reason = reason
    this.fault = fault
  }
}

export const unreadableFile = (name: string, found: Unreadable): FileError =>
  new FileError(name, found.unreadable, found === NO_TEXT ? 'binary' : 'unsupported')

export function explained(error: unknown, name: string): unknown {
  const damaged = (how: string) =>
    new FileError(name, `is damaged or incomplete (${how})`, 'damaged')
  if (error instanceof DamagedError) return damaged(error.message)
  const { code } = error as NodeJS.ErrnoException
  if (code === undefined || error instanceof CommandError) return error
  return /^Z(STD)?_/.test(code)
    ? damaged(code)
    : new FileError(name, `cannot be read (${code})`, code)
}

export async function* textOf(
  chunks: AsyncGenerator<Buffer>,
  name: string,
): AsyncGenerator<Buffer> {
  let head = Buffer.alloc(0)
  let encoding: ReturnType<typeof encodingOf> = null
  for (let isWhole = false; encoding === null;) {
    const next = await chunks.next()
    isWhole = next.done === true
    if (!isWhole) head = Buffer.concat([head, next.value as Buffer])
    encoding = encodingOf(head, isWhole)
  }
  async function* all(): AsyncGenerator<Buffer> {
    yield head
    yield* chunks
  }
  if (encoding === 'gzip' || encoding === 'zstd') {
    return yield* textOf(unpacked(all(), encoding), name)
  }
  if (typeof encoding === 'object') throw unreadableFile(name, encoding)
  // UTF-8 stays exactly as it is, because the ids of lines depend on each byte.
  if (encoding === 'utf-8') return yield* all()
  const decoder = new TextDecoder(encoding)
  for await (const chunk of all()) yield Buffer.from(decoder.decode(chunk, { stream: true }))
  yield Buffer.from(decoder.decode())
}
