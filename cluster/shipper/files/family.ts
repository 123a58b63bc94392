// The files of one family: the logs that the user has named, and all files that they may have been rotated to.
// It lists them and says what is known of each. Which of them are sent is up to decide.ts.

import path from 'node:path'
import type { Destination } from '../lines/destination.ts'
import type { Listed } from './decide.ts'
import type { Entry } from './entry.ts'
import { Exclusions } from './exclusions.ts'
import { type FileInfo, filesIn, isClosed, type Listing, namesIn, wholeSeconds } from './listing.ts'
import { Losses } from './losses.ts'
import { familyOf, logName, patternOf, unpackedName } from './names.ts'
import { type OldFollower, oldFollowerOf } from './old-follower.ts'
import type { Match } from './patterns.ts'
import { Registry } from './registry.ts'
import { Sightings } from './sightings.ts'
import { missed } from './warnings.ts'

/**
 * `once` stops at the present end of each file. `matched` does so too, but reads no rotated file, and resumes at no
 * checkpoint: it is that of `publish`, and of a run without the state directory.
 */
type Mode = 'follow' | 'once' | 'matched'

export interface RunOptions {
  /** Files, folders and globs. */
  readonly paths: readonly string[]
  readonly startedMs: number
  readonly mode: Mode
  /** Nobody writes to the files any more. So their last lines are whole, also without a newline. */
  readonly complete: boolean
  /** A file that was written again with the same bytes has new lines; see lives.ts. */
  readonly emptied: boolean
  readonly nowMs: () => number
}

export interface FamilyOptions extends RunOptions {
  readonly destination: Destination
  /** When this command was first started. Files that were rotated before are history. */
  readonly sinceMs: number
  /** When the last search of the paths began. */
  readonly searchedMs: () => number
  /** The command follows the family that this file's name belongs to. */
  readonly hasFamily: (file: Match) => boolean
}

export class Family {
  readonly options: FamilyOptions
  readonly registry: Registry
  /** By the names of their files. A name stays while its file is missing. */
  readonly matches = new Map<string, Match>()
  /** At the last listing, the oldest first. */
  files: FileInfo[] = []
  readonly sightings: Sightings
  readonly losses: Losses
  /** The cluster's history in which each finished file was last judged. */
  readonly judged = new WeakMap<Entry, string>()
  /** By key: the files that have had the name of a log. An outage can keep them from getting an entry. */
  #former = new Map<string, { readonly log: string; readonly name: string }>()
  #old: OldFollower | null = null

  constructor(match: Match, options: FamilyOptions) {
    this.options = options
    this.sightings = new Sightings(options.nowMs)
    this.losses = new Losses(this, options.nowMs)
    this.registry = Registry.of(match, options.destination)
  }

  /** Other commands may follow other logs of the family. */
  get entries(): Entry[] {
    return this.registry.entries.filter(
      ({ log, name }) => this.matches.has(log) || this.matches.has(name),
    )
  }

  add(match: Match): void {
    const name = path.basename(match.realPath)
    if (!this.matches.has(name)) {
      this.#old ??= oldFollowerOf(match, this.options.destination)
      const other = [...this.matches].findLast(([, known]) => known.path === match.path)
      if (other !== undefined) this.#addBetween(name, other[0], match)
      if (match.backlog) this.#former.set(match.backlog.key, { name, log: name })
      for (const file of filesIn(this.registry.directory, [name])) {
        this.#former.set(file.key, { name, log: name })
        if (file.size > 0) this.losses.unread.set(file.key, file)
      }
    }
    this.matches.set(name, match)
  }

  /** A link, as that of rotatelogs, may have led to further files while nobody looked. */
  #addBetween(one: string, other: string, link: Match): void {
    const { directory } = this.registry
    const order = (name: string, end: string): number =>
      name.localeCompare(end, 'en', { numeric: true })
    const files = filesIn(
      directory,
      namesIn(directory).filter((name) => patternOf(name) === patternOf(one)),
    )
    const [from, to] = files.filter(({ name }) => name === one || name === other)
    for (const { name, changedMs } of files) {
      const isInTime = from && to && from.changedMs < changedMs && changedMs <= to.changedMs
      if (
        name === one ||
        name === other ||
        (!isInTime && order(name, one) * order(name, other) > 0)
      )
        continue
      this.matches.set(name, { ...link, realPath: path.join(directory, name), isNamed: false })
    }
  }

  /** The names in its folder that could belong to it. */
  namesIn(listing: Listing): string[] {
    const { directory, family } = this.registry
    return listing.namesOf(directory, family).filter((name) => !this.#isOfOther(name))
  }

  /** Such a file gets its verdict there, unless this family knows its inode. */
  #isOfOther(name: string): boolean {
    const isOwn = this.matches.has(name) || familyOf(name) === this.registry.family
    return !isOwn && this.options.hasFamily(this.matchOf(name))
  }

  /** Returns the files that need a verdict. A log comes before its copies, so that they can be recognised. */
  list(listing: Listing): FileInfo[] {
    const { registry, matches } = this
    const { directory, family, destination } = registry
    if (this.options.mode !== 'follow') registry.load()
    const entries = new Map(this.entries.flatMap((one) => (one.isEmptied ? [] : [[one.key, one]])))
    const former = this.#former
    const known = [...former.values(), ...entries.values()].map(({ name }) => name)
    this.files = filesIn(
      directory,
      new Set([...matches.keys(), ...known, ...this.namesIn(listing)]),
    ).filter(({ key, name }) => entries.has(key) || former.has(key) || !this.#isOfOther(name))
    const files = this.sightings.note(this.#considered())
    this.#former = new Map()
    for (const { key, name } of files) {
      const entry = entries.get(key)
      const log = former.get(key)?.log ?? entry?.name ?? name
      if (matches.has(log)) this.#former.set(key, { log, name })
      if (entry === undefined) continue
      if (entry.name !== name || entry.goneAtMs) registry.save(entry, { name, goneAtMs: undefined })
      this.losses.pending.delete(entry)
    }
    const hasVerdict = ({ key, version }: FileInfo): boolean => {
      const entry = entries.get(key)
      const isFinished = entry?.status === 'finished' && entry.version === version
      return isFinished && this.judged.get(entry) === destination.history
    }
    const rank = ({ key, name }: FileInfo): number =>
      entries.has(key) ? 0 : name === family ? 1 : logName(name) === name ? 2 : 3
    return files.filter((file) => !hasVerdict(file)).sort((one, other) => rank(one) - rank(other))
  }

  /** If no rotated file is read, a log that has gone since the search stays listed, so that opening it fails. */
  #considered(): FileInfo[] {
    if (this.options.mode !== 'matched') return this.files
    const names = new Set(this.files.map(({ name }) => name))
    const gone = this.losses.unread.values().filter(({ name }) => !names.has(name))
    this.files = [...this.files, ...gone]
    return this.files.filter(({ name }) => this.matches.has(name))
  }

  matchOf(name: string): Match {
    const file = path.join(this.registry.directory, name)
    return this.matches.get(name) ?? { path: file, realPath: file, isNamed: false }
  }

  tell(name: string, text: string): void {
    this.options.destination.options.tell(`${this.matchOf(name).path} ${text}`)
  }

  /** Only for a file of the last listing. */
  factsOf(info: FileInfo): Listed {
    const { destination, mode, sinceMs, searchedMs } = this.options
    const { matches, entries, files, sightings, registry } = this
    const formerLog = this.#former.get(info.key)?.log
    const isLog = matches.has(info.name) || formerLog !== undefined
    const { exclude } = destination.options
    return {
      ...{ info, sinceMs, logs: matches, entries, files, formerLog, old: this.#old },
      follows: mode === 'follow',
      isExcluded: !isLog && new Exclusions(exclude).hasLogOf(registry.directory, info.name),
      isSearched: mode !== 'follow' || sightings.foundMs(info) <= searchedMs(),
      isOld: this.#isOld(info, entries),
      activity: sightings.activityOf(info),
    }
  }

  /** Compressing keeps the time of the last write, so a young file with the time of a log may be its copy. */
  #isOld({ key, bornMs, changedMs }: FileInfo, entries: readonly Entry[]): boolean {
    const { sinceMs } = this.options
    const mayBeOriginal = ({ backlog: log }: Match): boolean =>
      log !== undefined &&
      log.key !== key &&
      (Math.abs(changedMs - log.changedMs) < 1 || changedMs === wholeSeconds(log.changedMs))
    if ((bornMs === 0 || bornMs >= sinceMs) && this.matches.values().some(mayBeOriginal))
      return false
    if (changedMs >= Math.min(sinceMs, this.#old?.sinceMs ?? sinceMs)) return false
    return entries.every(({ createdMs }) => changedMs < createdMs)
  }

  finish(entry: Entry, version: string): void {
    const { nodesHash, history } = this.options.destination
    this.registry.save(entry, { status: 'finished', version, finishedFor: nodesHash })
    this.judged.set(entry, history)
    if (!this.files.some(({ key }) => key === entry.key)) this.losses.noteGone(entry)
  }

  /** When every log is listed, and every listed file is known. Returns true if it has found a file under an unexpected name. */
  async account(reading: ReadonlySet<Entry>, listing: Listing): Promise<boolean> {
    const { registry } = this
    const readsRotated = this.options.mode !== 'matched'
    if (!readsRotated) registry.prune()
    if (!readsRotated || (this.files.length === 0 && isClosed(registry.directory))) return false
    const renamed = this.losses.findUnread(listing)
    if (renamed !== undefined) {
      this.#former.set(renamed.file.key, { name: renamed.file.name, log: renamed.log })
      return true
    }
    this.#forgetGoneLogs()
    const old = this.#old
    if (old && !registry.entries.some(({ fileId }) => fileId === old.fileId))
      this.tell(old.log, missed(old.fileId))
    old?.forget()
    this.#old = null
    return this.losses.account(reading)
  }

  #forgetGoneLogs(): void {
    const used = new Set([
      ...this.files.flatMap(({ name }) => [name, unpackedName(name), logName(name)]),
      ...this.#former.values().map(({ log }) => log),
      ...this.registry.entries.map(({ log }) => log),
    ])
    for (const [name, { isNamed }] of this.matches)
      if (!isNamed && !used.has(name)) this.matches.delete(name)
  }
}
