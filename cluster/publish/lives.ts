// Notices when a log file begins anew. Many programs write the same first lines each time, and no time
// of day. Then the new lines would have the ids of the old ones, and would be taken for duplicates.
//
// A file keeps its inode number when it is emptied, and a new file may get the number of a deleted one.
// So for each published file, a small file in the user's directory remembers how it looked.
// Commands that publish the same file at once share this memory, and agree on its life.

import { hash } from 'node:crypto'
import {
  type BigIntStats,
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  statSync,
} from 'node:fs'
import { homedir } from 'node:os'
import path from 'node:path'
import { replaceFile } from '../cli/durable.ts'
import { FileLock, LEASE_MS } from '../cli/file-lock.ts'

interface Memory {
  /** It becomes a part of the ids. Empty unless an earlier life of the file began in the same way. */
  readonly life: string
  /** The hash of the first line of each life whose ids have no such part. */
  readonly firstLines: readonly string[]
  /** When the file was created. Null if the system does not say it. */
  readonly born: string | null
  readonly changed: string
  /** How long the file was, and a hash of the last bytes of that. */
  readonly size: number
  readonly end: string
}

const END_BYTES = 256
const FIRST_LINES_KEPT = 100

/** Old systems do not know when a file was created, and answer with the time of its last change. */
const KNOWS_BIRTH = (() => {
  const { birthtimeNs, ctimeNs } = statSync(process.execPath, { bigint: true })
  return birthtimeNs !== ctimeNs
})()

export interface LivesOptions {
  /** If the file was written since, but ends as before, it was emptied and has the same lines again. */
  readonly emptied: boolean
  readonly directory?: string
  readonly nowMs?: () => number
}

export class Lives {
  readonly #path: string
  readonly #emptied: boolean
  readonly #directory: string
  readonly #nowMs: () => number
  #present: { readonly inode: string; readonly memory: Memory } | null = null
  /** Of the file that is read, if the reader has it open: its name may be another file's by now. */
  #descriptor: number | undefined
  /** From this offset on, the file has grown since it was last read. */
  newFrom = Number.POSITIVE_INFINITY
  /** What the user should know at the end. */
  note: string | null = null

  constructor(path: string, options: LivesOptions) {
    const { emptied, directory = stateDirectory(), nowMs = Date.now } = options
    this.#path = path
    this.#emptied = emptied
    this.#directory = directory
    this.#nowMs = nowMs
  }

  use(descriptor: number): void {
    this.#descriptor = descriptor
  }

  /**
   * Called with the first line of the file. Returns the id of the file, which the ids of its lines
   * are made from. `isNew`: it was emptied while it was read.
   */
  begin(inode: string, firstLine: Uint8Array, isNew: boolean): string {
    const stat = this.#stat()
    // Another file has taken its place in this moment.
    if (stat === undefined || String(stat.ino) !== inode) return inode
    const memory = this.#update(stat, (known) => this.#lifeOf(stat, known, firstLine, isNew))
    this.#present = { inode, memory }
    return memory.life === '' ? inode : `${inode}@${memory.life}`
  }

  #lifeOf(stat: BigIntStats, known: Memory | null, firstLine: Uint8Array, isNew: boolean): Memory {
    // Another command that follows the file may have begun the new life already.
    const isNews = isNew && (known === null || isSameLife(known, this.#present?.memory ?? known))
    this.newFrom = known !== null && stat.size > known.size ? known.size : Number.POSITIVE_INFINITY
    let { life = '', firstLines = [] } = known ?? {}
    if (known === null || isNews || this.#isNew(known, stat)) {
      const line = hash('sha256', firstLine).slice(0, 32)
      const isRepeated = firstLines.includes(line)
      life = isRepeated ? String(Math.max(this.#nowMs(), Number(life) + 1)) : ''
      if (!isRepeated) firstLines = [line, ...firstLines].slice(0, FIRST_LINES_KEPT)
    }
    const [size, changed] = [Number(stat.size), String(stat.mtimeNs)]
    return { life, firstLines, born: bornAt(stat), changed, size, end: this.#endAt(size) }
  }

  /** Called when so many bytes of the file have been read. */
  read(size: number): void {
    if (this.#present === null || this.note !== null) return
    const { inode, memory } = this.#present
    const stat = this.#stat()
    if (stat === undefined || String(stat.ino) !== inode || size === memory.size) return
    const now = { ...memory, changed: String(stat.mtimeNs), size, end: this.#endAt(size) }
    this.#present = { inode, memory: now }
    this.#update(stat, (known) => (known === null || isSameLife(known, now) ? now : known))
  }

  #isNew({ born, size, end, changed }: Memory, stat: BigIntStats): boolean {
    const birth = bornAt(stat)
    if (born !== null && birth !== null && born !== birth) return true
    if (stat.size < size || this.#endAt(size) !== end) return true
    if (size === 0 || stat.size > size || String(stat.mtimeNs) === changed) return false
    if (!this.#emptied) {
      this.note =
        `${this.#path} was written since the last time, but has the same lines. They count as duplicates. ` +
        'If the file was emptied and these are new lines, publish it with --emptied'
    }
    return this.#emptied
  }

  #stat(): BigIntStats | undefined {
    return this.#descriptor === undefined
      ? statSync(this.#path, { bigint: true, throwIfNoEntry: false })
      : fstatSync(this.#descriptor, { bigint: true })
  }

  /** A hash of the last bytes before this place. */
  #endAt(size: number): string {
    const bytes = Buffer.alloc(Math.min(size, END_BYTES))
    const descriptor = this.#descriptor ?? openSync(this.#path, 'r')
    try {
      const length = readSync(descriptor, bytes, 0, bytes.length, size - bytes.length)
      return hash('sha256', bytes.subarray(0, length)).slice(0, 32)
    } finally {
      if (descriptor !== this.#descriptor) closeSync(descriptor)
    }
  }

  #fileFor({ dev, ino }: BigIntStats): string {
    return path.join(this.#directory, `${dev}-${ino}.json`)
  }

  #recall(stat: BigIntStats): Memory | null {
    try {
      return JSON.parse(readFileSync(this.#fileFor(stat), 'utf8'))
    } catch {
      return null // The file was never published, or the memory is damaged.
    }
  }

  /** Returns what `next` makes of the stored memory, also if that cannot be stored. */
  #update(stat: BigIntStats, next: (known: Memory | null) => Memory): Memory {
    const file = this.#fileFor(stat)
    const lock = this.#writing(() => {
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 })
      return FileLock.take(this.#directory, path.basename(file), { patienceMs: 2 * LEASE_MS })
    })
    try {
      const memory = next(this.#recall(stat))
      this.#writing(() => replaceFile(file, JSON.stringify(memory)))
      return memory
    } finally {
      lock?.release()
    }
  }

  /** After a note, the memory stays as it is, so that the next command can act on the note. */
  #writing<Result>(write: () => Result): Result | null {
    if (this.note !== null) return null
    try {
      return write()
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      this.note =
        `${this.#directory} cannot be written (${code ?? `locked by ${message}`}). So the first lines of ` +
        'a new file may be taken for duplicates. Set XDG_STATE_HOME to another directory'
      return null
    }
  }
}

function isSameLife(one: Memory, other: Memory): boolean {
  return one.life === other.life && one.firstLines[0] === other.firstLines[0]
}

export function bornAt({ birthtimeNs }: BigIntStats): string | null {
  return KNOWS_BIRTH && birthtimeNs > 0n ? String(birthtimeNs) : null
}

export function stateDirectory(): string {
  const { XDG_STATE_HOME } = process.env
  return path.join(XDG_STATE_HOME || path.join(homedir(), '.local', 'state'), 'sekali', 'published')
}
