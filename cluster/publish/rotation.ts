// Finds the files that a followed log was rotated to. A command that is stopped, or slow, misses
// rotations, and the lines in those files would never be published.
//
// A small file in the user's directory names the oldest file whose lines may not all be stored.

import { hash } from 'node:crypto'
import {
  type BigIntStats,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
} from 'node:fs'
import path from 'node:path'
import { replaceFile } from '../cli/durable.ts'
import { bornAt, stateDirectory } from './lives.ts'

export interface LogFile {
  /** The inode number. */
  readonly id: string
  /** When it was created, or else last written. It orders the files of one log. */
  readonly sinceNs: string
  /** False if the system does not say when it was created. */
  readonly isBirth: boolean
  /** Its last write before it was last seen under the log's name. An older sibling is a copy, as from copytruncate. */
  namedNs?: string | undefined
}

interface Sibling extends LogFile {
  readonly path: string
  /** Its name after the stem of the log's name, with 0 for each number: `.log.0`. Null with another stem. */
  readonly shape: string | null
}

export function logFileOf(stat: BigIntStats): LogFile {
  const born = bornAt(stat)
  return { id: String(stat.ino), sinceNs: born ?? String(stat.mtimeNs), isBirth: born !== null }
}

export class Rotation {
  readonly #path: string
  readonly #memory: string
  readonly #tell: (text: string) => void

  constructor(
    log: string,
    topic: string,
    tell: (text: string) => void,
    directory = stateDirectory(),
  ) {
    const name = hash('sha256', `${path.resolve(log)}\n${topic}`).slice(0, 32)
    this.#path = log
    this.#memory = path.join(directory, `follow-${name}.json`)
    this.#tell = tell
  }

  /** The rotated file to begin with. Undefined if that is `present`, the file that has the log's name. */
  first(present: LogFile): Sibling | undefined {
    const unfinished = this.#recall()
    if (unfinished === null || isSame(unfinished, present)) return undefined
    const found = this.#siblings().find((sibling) => isRenamed(unfinished, sibling))
    if (found !== undefined) return { ...found, namedNs: unfinished.namedNs }
    this.#tell(
      `${this.#path} was rotated while nobody followed it, and the old file is gone or compressed. ` +
        `Its last lines may be missing: publish a copy with --file-id ${unfinished.id}`,
    )
    return this.after(unfinished, present)
  }

  /** The rotated file that came next. Undefined if there is none between the two. */
  after(done: LogFile, present: LogFile | null): Sibling | undefined {
    const siblings = this.#siblings()
    const renamed = siblings.find((sibling) => isRenamed(done, sibling))
    const { ext } = path.parse(this.#realPath())
    const shapes = [renamed?.shape ?? '', `${ext}.0`, `${ext}-0`]
    const fromNs = BigInt((renamed ?? done).sinceNs)
    const namedNs = BigInt(done.namedNs ?? 0)
    const untilNs = present?.isBirth ? BigInt(present.sinceNs) : Number.POSITIVE_INFINITY
    return siblings
      .filter(
        ({ id, shape }) => id !== present?.id && shape?.includes('0') && shapes.includes(shape),
      )
      .filter(({ sinceNs }) => fromNs < BigInt(sinceNs) && BigInt(sinceNs) <= untilNs)
      .filter(({ sinceNs }) => namedNs <= BigInt(sinceNs))
      .sort((one, other) => Number(BigInt(one.sinceNs) - BigInt(other.sinceNs)))[0]
  }

  /** All lines of earlier files are stored. */
  remember({ id, sinceNs, isBirth, namedNs }: LogFile): void {
    try {
      mkdirSync(path.dirname(this.#memory), { recursive: true, mode: 0o700 })
      replaceFile(this.#memory, JSON.stringify({ id, sinceNs, isBirth, namedNs }))
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      this.#tell(
        `${this.#memory} cannot be written (${code}), so a restart may miss a rotated file`,
      )
    }
  }

  #recall(): LogFile | null {
    try {
      const file: LogFile = JSON.parse(readFileSync(this.#memory, 'utf8'))
      return /^\d+ \d+$/.test(`${file.sinceNs} ${file.namedNs ?? 0}`) ? file : null
    } catch {
      return null // The log was never followed, or the memory is damaged.
    }
  }

  /** A rotation renames one file after the other, so a listing counts only when the next one agrees. */
  #siblings(): Sibling[] {
    const namesOf = (siblings: Sibling[]) => siblings.map(({ id, path }) => id + path).join()
    let [earlier, later] = [this.#list(), this.#list()]
    for (let tries = 0; tries < LISTINGS && namesOf(earlier) !== namesOf(later); tries++) {
      ;[earlier, later] = [later, this.#list()]
    }
    return later
  }

  #list(): Sibling[] {
    const { dir, name: stem } = path.parse(this.#realPath())
    return orElse([], () => readdirSync(dir)).flatMap((name) => {
      const file = path.join(dir, name)
      const stat = orElse(null, () => statSync(file, { bigint: true }))
      const rest = name.startsWith(stem) ? name.slice(stem.length) : ''
      const shape = /^[._-]/.test(rest) ? rest.replaceAll(/\d+/g, '0') : null
      return stat?.isFile() ? [{ ...logFileOf(stat), path: file, shape }] : []
    })
  }

  /** Kubernetes names its logs by symbolic links. */
  #realPath(): string {
    return orElse(path.resolve(this.#path), () => realpathSync(this.#path))
  }
}

const LISTINGS = 10

/** A new file may get the inode number of a deleted one. */
export const isSame = (one: LogFile, other: LogFile): boolean =>
  one.id === other.id && (!one.isBirth || one.sinceNs === other.sinceNs)

const isRenamed = (file: LogFile, sibling: Sibling): boolean =>
  isSame(file, sibling) && (file.isBirth || /0(?:\.log)?$/.test(sibling.shape ?? ''))

/** Files come and go, and a directory may not be listable. */
function orElse<Value, Other>(other: Other, read: () => Value): Value | Other {
  try {
    return read()
  } catch {
    return other
  }
}
