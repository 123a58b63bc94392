// Gives each file of one family the id from which the ids of its lines are made. A renamed file is known
// by its inode, and a copy, compressed or not, by its first lines: it takes the id of its original.
//
// Invariant: an entry has a file's id and first lines before any of these lines is sent. A wrong match
// can cost only equal first lines, but a missed one doubles the whole file.

import { hash } from 'node:crypto'
import { rmdirSync, rmSync } from 'node:fs'
import path from 'node:path'
import { DEFAULT_TOPIC, type Destination } from '../lines/destination.ts'
import { LineIds } from '../lines/line.ts'
import type { Checkpoint } from '../lines/line-events.ts'
import { FirstLine } from './first-lines.ts'
import { beginsWith, type Head, headOf } from './head.ts'
import { type FileInfo, filesIn, namesIn, orElse } from './listing.ts'
import { inodesByFirstLine, type Lives } from './lives.ts'
import { LogFile } from './log-file.ts'
import { familyOf, isNamedAfter, logName, originOf, unpackedName } from './names.ts'
import type { Match } from './patterns.ts'
import { nameFor, recall, remember, stateDirectory } from './state-files.ts'

/** One life of one file. */
export interface Entry extends Pick<FileInfo, 'key' | 'bornMs'> {
  /** As lives.ts calls it. Null for a copy. */
  readonly life: string | null
  readonly fileId: string
  readonly topic: string
  readonly createdMs: number
  /** The name under which the program has written these lines. */
  readonly log: string
  /** The file's own name, when it was last seen. */
  name: string
  head: number[]
  /** No event has a line behind this offset as its rest. */
  joinedTo: number
  checkpoint?: (Checkpoint & { readonly scope: string }) | undefined
  /** Whether a follower must still publish lines of it. `skipped`: it was rotated before the first start. */
  status: 'published' | 'followed' | 'finished' | 'skipped'
  /** Of the file, when it was finished or skipped. */
  version?: string
  isEmptied?: boolean
  /** Another file has all lines that were read from this one. */
  isCopied?: boolean
  goneAtMs?: number | undefined
}

export interface Original {
  readonly entry: Entry
  readonly registry: Registry
  /** Its own file still has the lines, so the copy may be only half written. */
  readonly isThere: boolean
}

/** Workers that start in the same second may write a few equal lines. */
const UNMISTAKABLE_LINES = 20
/** Of files that are gone, so many entries wait for a copy to appear. */
const GONE_ENTRIES_MAX = 100

export function topicOf({ path: file }: Match, { options }: Destination): string {
  const { container } = originOf(file)
  return (
    options.topic ?? (container === undefined ? DEFAULT_TOPIC : `${DEFAULT_TOPIC}.${container}`)
  )
}

interface Shared {
  readonly open: Map<string, WeakRef<Registry>>
  inodes?: ReadonlyMap<string, string>
}

const SHARED = new WeakMap<Destination, Shared>()

function sharedBy(destination: Destination): Shared {
  if (!SHARED.has(destination)) SHARED.set(destination, { open: new Map() })
  return SHARED.get(destination)!
}

export class Registry {
  readonly directory: string
  readonly family: string
  readonly #topic: string
  readonly #folder: string
  readonly #match: Match
  /** Their first lines could not be noted, as on a full disk. */
  readonly #unlisted = new WeakSet<Entry>()
  readonly #destination: Destination
  readonly #entries = new Map<string, Entry>()

  /** One for each family, so that no two overwrite each other's entries. */
  static of(match: Match, destination: Destination): Registry {
    const { open } = sharedBy(destination)
    const folder = Registry.folderOf(match, destination)
    const registry = open.get(folder)?.deref() ?? new Registry(match, destination)
    open.set(folder, new WeakRef(registry))
    return registry
  }

  private constructor(match: Match, destination: Destination) {
    this.#match = match
    this.directory = path.dirname(match.realPath)
    this.family = familyOf(path.basename(match.realPath))
    this.#topic = topicOf(match, destination)
    this.#destination = destination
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
    const fault = remember(
      path.join(this.#folder, name),
      entry,
      entry.life !== null && !this.#entries.has(name),
    )
    const unlisted =
      this.#entries.has(name) && !this.#unlisted.delete(entry)
        ? null
        : new FirstLine(this.#topic, entry.head[0]!).add(this.#folder, this.#match)
    this.#entries.set(name, entry)
    if (unlisted !== null) this.#unlisted.add(entry)
    for (const note of [fault, unlisted]) if (note !== null) this.#destination.options.tell(note)
    return entry
  }

  remove(entry: Entry): void {
    this.#entries.delete(nameOf(entry))
    if (!this.entries.some(({ head }) => head[0] === entry.head[0]))
      new FirstLine(this.#topic, entry.head[0]!).remove(this.#folder)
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
  own({ key }: FileInfo, head: Head | null): Entry | undefined {
    const lives = this.entries.filter((entry) => entry.key === key && !entry.isEmptied)
    for (const entry of lives) {
      if (!beginsWith(head?.checksums ?? [], entry.head))
        this.save(entry, { isEmptied: true, name: entry.log })
    }
    return lives.findLast(({ isEmptied }) => !isEmptied)
  }

  /** Of a file without an entry. */
  async originalOf(file: FileInfo, head: Head): Promise<Original | undefined> {
    const { name } = file
    const logs = [unpackedName(name), logName(name), this.family].filter((log) => log !== name)
    const shared = (entry: Entry): number => Math.min(entry.head.length, head.checksums.length)
    const alike = this.entries
      .filter(
        (entry) =>
          logs.includes(entry.log) || (entry.name !== name && entry.name === unpackedName(name)),
      )
      .filter((entry) => areAlike(entry.head, head.checksums))
      .sort(
        (a, b) =>
          shared(b) - shared(a) ||
          Number(!!a.isCopied) - Number(!!b.isCopied) ||
          a.createdMs - b.createdMs,
      )
    for (const entry of alike) {
      const original = { entry, registry: this, isThere: (await this.find(entry)) !== undefined }
      if (isCopy(file, head, shared(entry), original)) return original
    }
    return head.timeAt === -1 ? undefined : this.#originalElsewhere(file, head)
  }

  /** The family does not explain it, so the file must have all lines that are known of the original, and their time. */
  async #originalElsewhere({ key, name }: FileInfo, head: Head): Promise<Original | undefined> {
    for (const match of new FirstLine(this.#topic, head.checksums[0]!).matches()) {
      const registry = Registry.of(match, this.#destination)
      const isBelow = (this.directory + path.sep).startsWith(registry.directory + path.sep)
      for (const entry of registry.entries) {
        const { length } = entry.head
        if (entry.key === key || length <= head.timeAt || !beginsWith(head.checksums, entry.head))
          continue
        const isUnique = length >= head.uniqueLines
        const isLong = isUnique && length >= UNMISTAKABLE_LINES
        const isRotated = name !== entry.name && isNamedAfter(name, entry.log)
        const isKin = isRotated && (isBelow || (isLong && entry.name === entry.log))
        if (!(isUnique ? isLong || isBelow || isRotated : isKin && name !== entry.log)) continue
        const isThere = (await registry.find(entry)) !== undefined
        const isBeside =
          isKin && isUnique && (isPacking(name, entry) || length >= UNMISTAKABLE_LINES)
        if (isThere ? isBeside : !entry.isCopied) return { entry, registry, isThere }
      }
    }
    return undefined
  }

  /** Of a rotated file without an original. Release be81193 has kept only the first line for each inode. */
  #inodeOf(
    { name }: FileInfo,
    { first, timeAt, checksums }: Head,
    log: string,
  ): string | undefined {
    const isRotated = unpackedName(name) !== name || (logName(name) !== name && log !== name)
    if (name === this.family || timeAt !== 0) return undefined
    if (new FirstLine(this.#topic, checksums[0]!).matches().length > 0) return undefined
    const shared = sharedBy(this.#destination)
    shared.inodes ??= inodesByFirstLine()
    const inode = shared.inodes.get(hash('sha256', first.bytes).slice(0, 32))
    const isOfLog = filesIn(this.directory, [this.family])[0]?.key.startsWith(`${inode}-`)
    return isRotated || isOfLog ? inode : undefined
  }

  /** The file that still has the lines of this entry, whatever it is called by now. */
  async find(entry: Entry): Promise<FileInfo | undefined> {
    const isIt = ({ key }: FileInfo): boolean => key === entry.key
    if (entry.isEmptied) return undefined
    const info =
      filesIn(this.directory, [entry.name]).find(isIt) ?? filesIn(this.directory).find(isIt)
    if (info !== undefined) await this.#look(info.name)
    return entry.isEmptied ? undefined : info
  }

  /** Whether its log begins alike at this moment. Then it may be a copy of a life that has no entry yet. */
  async isLikeItsLog({ name }: FileInfo, { checksums }: Head): Promise<boolean> {
    for (const log of filesIn(this.directory, new Set([logName(name), this.family]))) {
      const head = log.name === name ? null : await this.#look(log.name)
      if (head !== null && areAlike(head.checksums, checksums)) return true
    }
    return false
  }

  /** Notes if the file was emptied. Null if it cannot be read, which whoever publishes it reports. */
  async #look(name: string): Promise<Head | null> {
    const file = orElse(null, () => new LogFile(path.join(this.directory, name)))
    if (file === null) return null
    const head = await headOf(file).catch(() => undefined)
    file.close()
    if (head !== undefined) this.own(file.info, head)
    return head ?? null
  }

  addCopy(
    info: FileInfo,
    head: Head,
    { entry: original, registry, isThere }: Original,
    ownLog?: string,
  ): Entry {
    const { fileId, topic, joinedTo, checkpoint } = original
    const log = registry === this ? original.log : (ownLog ?? info.name)
    const copy = this.save(entryOf(info, head, { fileId, topic, log, life: null }), {
      joinedTo,
      checkpoint,
    })
    // The copy shows how the original went on, so no later file with the same banner is taken for it.
    if (!isThere && copy.head.length > original.head.length) original.head = [...copy.head]
    registry.save(original, { isCopied: true })
    return copy
  }

  /** For a file that is no copy. `log`: the name under which it was written. */
  async enter(info: FileInfo, head: Head, lives: Lives, log: string): Promise<Entry> {
    const { key, name } = info
    const own = this.own(info, head)
    const isKnown = lives.isKnown()
    const seen = { name, head: [...head.checksums] }
    // The number of a device, by which lives are kept, may change at a reboot.
    if (own !== undefined && (own.life === null || !lives.hasMemory())) return this.save(own, seen)

    const inode = own || isKnown ? undefined : this.#inodeOf(info, head, log)
    const ended = this.entries.filter(
      (one) => one.key === key && one.isEmptied && one.head[0] === head.checksums[0],
    )
    const life = lives.begin(
      head.first.bytes,
      ended.map((one) => one.life),
    )
    if (own?.life === life) return this.save(own, seen)
    if (own !== undefined) this.save(own, { isEmptied: true, name: own.log })
    const ids = await this.#idsOf(inode ?? life, head, isKnown || inode !== undefined)
    return this.save(entryOf(info, head, { ...ids, life, log }))
  }

  async #idsOf(
    life: string,
    { first }: Head,
    isKnown: boolean,
  ): Promise<Pick<Entry, 'fileId' | 'topic'>> {
    const destination = this.#destination
    const { source, fileId, topic: named } = destination.options
    // The file of a pod stays in the default topic if it has begun there.
    const firstId = new LineIds(fileId ?? life).next(first)
    const hasBegun =
      named === null &&
      this.#topic !== DEFAULT_TOPIC &&
      (await destination.has(DEFAULT_TOPIC, firstId))
    const topic = hasBegun ? DEFAULT_TOPIC : this.#topic
    if (fileId !== null || source === '' || isKnown) return { topic, fileId: fileId ?? life }
    // Machines that were made from one image give their files the same inode numbers.
    const stored = await destination.sourceOf(topic, life, first)
    return { topic, fileId: stored && stored !== source ? `${life}@${source}` : life }
  }
}

export function entryOf(
  { key, bornMs, name }: FileInfo,
  { checksums }: Head,
  names: Pick<Entry, 'life' | 'fileId' | 'topic' | 'log'>,
): Entry {
  return {
    ...names,
    key,
    bornMs,
    name,
    head: [...checksums],
    joinedTo: 0,
    status: 'published',
    createdMs: Date.now(),
  }
}

const areAlike = (one: readonly number[], other: readonly number[]): boolean =>
  beginsWith(one, other) || beginsWith(other, one)

const isPacking = (name: string, original: Entry): boolean =>
  unpackedName(name) !== name && unpackedName(original.name) === original.name

const nameOf = ({ key, life, head }: Entry): string => nameFor(key, life, head[0])

/** Without times, another run of the program may have written the same lines. Then a rotation must explain the copy. */
function isCopy(
  file: FileInfo,
  head: Head,
  sharedLines: number,
  { entry, isThere }: Original,
): boolean {
  const isRotated = logName(file.name) === entry.log
  const sharesTime = head.timeAt !== -1 && head.timeAt < sharedLines
  if (sharesTime && (isRotated || sharedLines >= Math.max(UNMISTAKABLE_LINES, head.uniqueLines)))
    return true
  if (!isThere) return !entry.isCopied && (isPacking(file.name, entry) || entry.name === entry.log)
  if (isPacking(file.name, entry) && unpackedName(file.name) === entry.name) return true
  return (
    isRotated &&
    entry.name === entry.log &&
    file.bornMs > entry.bornMs &&
    file.changedMs > entry.bornMs
  )
}
