// The entries of one family of files, in memory and in the state directory. A renamed file is known by its inode.
//
// Invariant: an entry has a file's id and first lines before any of these lines is sent.

import { rmdirSync, rmSync } from 'node:fs'
import path from 'node:path'
import { DEFAULT_TOPIC, type Destination } from '../lines/destination.ts'
import type { Entry } from './entry.ts'
import { FirstLine } from './first-lines.ts'
import { beginsWith, type Head, headOf } from './head.ts'
import { type FileInfo, filesIn, namesIn, orElse } from './listing.ts'
import { LogFile } from './log-file.ts'
import { familyOf, hasReason, originOf, unpackedName } from './names.ts'
import type { Match } from './patterns.ts'
import { nameFor, recall, remember, stateDirectory } from './state-files.ts'

/** Of files that are gone, so many entries wait for a copy to appear. */
const GONE_ENTRIES_MAX = 100

export function topicOf({ path: file }: Match, { options }: Destination): string {
  const { container } = originOf(file)
  return (
    options.topic ?? (container === undefined ? DEFAULT_TOPIC : `${DEFAULT_TOPIC}.${container}`)
  )
}

const OPEN = new WeakMap<Destination, Map<string, WeakRef<Registry>>>()

export class Registry {
  readonly directory: string
  readonly family: string
  readonly topic: string
  readonly destination: Destination
  readonly #folder: string
  readonly #match: Match
  /** They could not be written, as on a full disk. */
  readonly #unsaved = new Set<Entry>()
  readonly #entries = new Map<string, Entry>()

  /** One for each family, so that no two overwrite each other's entries. */
  static of(match: Match, destination: Destination): Registry {
    const open = OPEN.get(destination) ?? new Map<string, WeakRef<Registry>>()
    OPEN.set(destination, open)
    const folder = Registry.folderOf(match, destination)
    const registry = open.get(folder)?.deref() ?? new Registry(match, destination)
    open.set(folder, new WeakRef(registry))
    return registry
  }

  private constructor(match: Match, destination: Destination) {
    this.#match = match
    this.directory = path.dirname(match.realPath)
    this.family = familyOf(path.basename(match.realPath))
    this.topic = topicOf(match, destination)
    this.destination = destination
    this.#folder = Registry.folderOf(match, destination)
    this.load()
  }

  static folderOf(match: Match, destination: Destination): string {
    const { dir, base } = path.parse(match.realPath)
    const name = nameFor(
      dir,
      familyOf(base),
      topicOf(match, destination),
      destination.options.fileId,
    )
    return path.join(stateDirectory(), 'files', name)
  }

  get entries(): Entry[] {
    return [...this.#entries.values()]
  }

  /** Adds the entries that other commands have made. */
  load(): void {
    for (const name of namesIn(this.#folder)) {
      const isKnown = name.startsWith('.') || this.#entries.has(name)
      const entry = isKnown ? null : recall<Entry>(path.join(this.#folder, name))
      if (entry !== null) this.#entries.set(name, entry)
    }
  }

  save(entry: Entry, change: Partial<Entry> = {}): Entry {
    const name = nameOf(Object.assign(entry, change))
    const isNew = this.#unsaved.delete(entry) || !this.#entries.has(name)
    const fault = remember(path.join(this.#folder, name), entry, isNew && entry.life !== null)
    const unlisted = isNew ? this.#index(entry) : null
    this.#entries.set(name, entry)
    const note = fault ?? unlisted
    if (note !== null) {
      this.#unsaved.add(entry)
      this.destination.options.tell(note)
    }
    return entry
  }

  /** Returns what the user must know if that fails. */
  #index({ head, key, life }: Entry): string | null {
    const add = (copyKey?: string): string | null =>
      new FirstLine(this.topic, head[0]!, copyKey).add(this.#folder, this.#match)
    return add() ?? (life === null ? add(key) : null)
  }

  saveAgain(): void {
    for (const entry of [...this.#unsaved]) this.save(entry)
  }

  remove(entry: Entry): void {
    this.#unsaved.delete(entry)
    this.#entries.delete(nameOf(entry))
    if (!this.entries.some(({ head }) => head[0] === entry.head[0]))
      new FirstLine(this.topic, entry.head[0]!).remove(this.#folder)
    if (entry.life === null)
      new FirstLine(this.topic, entry.head[0]!, entry.key).remove(this.#folder)
    orElse(null, () => {
      rmSync(path.join(this.#folder, nameOf(entry)))
      if (this.#entries.size === 0) rmdirSync(this.#folder)
    })
  }

  prune(): void {
    if (this.#entries.size <= GONE_ENTRIES_MAX) return
    const keys = new Set(filesIn(this.directory).map(({ key }) => key))
    const gone = this.entries.filter(({ key, isEmptied }) => isEmptied || !keys.has(key))
    gone.sort((one, other) => other.createdMs - one.createdMs)
    for (const entry of gone.slice(GONE_ENTRIES_MAX)) this.remove(entry)
  }

  /** The entry of this very file, unless it has other lines by now. */
  own({ key, name }: FileInfo, head: Head | null): Entry | undefined {
    if (hasReason(name)) this.#adopt(unpackedName(name))
    const lives = this.entries.filter((entry) => entry.key === key && !entry.isEmptied)
    for (const entry of lives) {
      if (!beginsWith(head?.checksums ?? [], entry.head))
        this.save(entry, { isEmptied: true, name: entry.log })
    }
    return lives.findLast(({ isEmptied }) => !isEmptied)
  }

  /** In the state of release 856617d, such a file is a family of its own. */
  #adopt(family: string): void {
    const { fileId } = this.destination.options
    const folder = path.join(
      this.#folder,
      '..',
      nameFor(this.directory, family, this.topic, fileId),
    )
    for (const name of namesIn(folder)) {
      const entry = this.#entries.has(name) ? null : recall<Entry>(path.join(folder, name))
      if (entry !== null) this.save(entry)
    }
  }

  /** The file that still has the lines of this entry, whatever it is called by now. */
  async find(entry: Entry): Promise<FileInfo | undefined> {
    const isIt = ({ key }: FileInfo): boolean => key === entry.key
    if (entry.isEmptied) return undefined
    const info =
      filesIn(this.directory, [entry.name]).find(isIt) ?? filesIn(this.directory).find(isIt)
    if (info !== undefined) await this.look(info.name)
    return entry.isEmptied ? undefined : info
  }

  /** Notes if the file was emptied. Null if it cannot be read, which whoever publishes it reports. */
  async look(name: string): Promise<Head | null> {
    const file = orElse(null, () => new LogFile(path.join(this.directory, name)))
    if (file === null) return null
    const head = await headOf(file).catch(() => undefined)
    file.close()
    if (head !== undefined) this.own(file.info, head)
    return head ?? null
  }
}

const nameOf = ({ key, life, head }: Entry): string => nameFor(key, life, head[0])
