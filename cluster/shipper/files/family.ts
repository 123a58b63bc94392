// Decides which files of one family a follower reads: the logs that the user has named, and the files
// that they were rotated to. It tells the user of lines that no file has any more.

import path from 'node:path'
import { CommandError } from '../../commands/common/args.ts'
import type { Destination, DestinationOptions } from '../lines/destination.ts'
import { addCopy, covers, hasMoved, isLikeItsLog, originalOf } from './copies.ts'
import { type Entry, entryOf } from './entry.ts'
import { Exclusions } from './exclusions.ts'
import { enter } from './file-ids.ts'
import { FormerLogs, mayBeCopyOf } from './former-logs.ts'
import type { Head } from './head.ts'
import { type FileInfo, filesIn, isClosed, type Listing, namesIn } from './listing.ts'
import { Lives } from './lives.ts'
import type { LogFile } from './log-file.ts'
import { hasReason, logName, patternOf, unpackedName } from './names.ts'
import { type OldFollower, oldFollowerOf } from './old-follower.ts'
import { openLog } from './opening.ts'
import type { Match } from './patterns.ts'
import { Registry } from './registry.ts'
import { Shipment } from './shipment.ts'
import { HALF_LINE_MS_MAX, Sightings } from './sightings.ts'
import { nameFor } from './state-files.ts'

export interface FamilyOptions {
  readonly destination: Destination
  readonly emptied: boolean
  /** When this command was first started. Files that were rotated before are history. */
  readonly sinceMs: number
  readonly nowMs: () => number
}

/** A closed file that is deleted after so long has been cleaned up, and is not reported. */
const ABANDONED_MS = 86_400_000
/** The entry of a file that is gone waits so long for the file, or a copy, to turn up. */
const GONE_MS_MAX = 86_400_000

export class Family {
  readonly registry: Registry
  /** By the names of their files. A name stays while its file is missing. */
  readonly matches = new Map<string, Match>()
  /** At the last listing, the oldest first. */
  files: FileInfo[] = []
  readonly sightings: Sightings
  /** By key: the names of the logs that have nothing but half a line so far. */
  readonly unbegun = new Map<string, string>()
  readonly #options: FamilyOptions
  /** When each of the files that were closed for being quiet has last changed. */
  readonly #closed = new WeakMap<Entry, number>()
  /** Since when the file of each is gone with lines that may be unread. Its copy may yet be found elsewhere. */
  readonly #missed = new Map<Entry, number>()
  /** The logs that were added since the last listing, which cannot have their files. */
  readonly #unlisted = new Set<string>()
  readonly #former: FormerLogs
  /** The logs that had lines when they were found, until their first turn. */
  readonly #unread = new Set<FileInfo>()
  readonly #cluster: string
  #old: OldFollower | null = null

  constructor(match: Match, options: FamilyOptions) {
    this.#options = options
    this.sightings = new Sightings(options.nowMs)
    this.#former = new FormerLogs(options.sinceMs)
    this.#cluster = nameFor(options.destination.options.nodes)
    this.registry = Registry.of(match, options.destination)
  }

  get missesFiles(): boolean {
    return this.#missed.size > 0
  }

  add(match: Match): void {
    const name = path.basename(match.realPath)
    if (!this.matches.has(name)) this.#old ??= oldFollowerOf(match, this.#options.destination)
    const other = this.matches.has(name)
      ? undefined
      : [...this.matches].findLast(([, known]) => known.path === match.path)
    if (other !== undefined) this.#addBetween(name, other[0], match)
    if (!this.matches.has(name)) {
      this.#unlisted.add(name)
      for (const file of filesIn(this.registry.directory, [name])) {
        this.#former.add(file, name)
        if (file.size > 0) this.#unread.add(file)
      }
    }
    this.#former.addBacklog(name, match)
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

  /** Returns the files that may have unpublished lines. A log comes before its copies, so that they can be recognised. */
  list(listing: Listing): FileInfo[] {
    const { registry } = this
    const entries = new Map(
      this.#ownEntries().flatMap((entry) => (entry.isEmptied ? [] : [[entry.key, entry]])),
    )
    const names = [
      ...this.matches.keys(),
      ...this.#former.names,
      ...[...entries.values()].map(({ name }) => name),
    ]
    this.files = filesIn(
      registry.directory,
      new Set([...names, ...listing.namesOf(registry.directory, registry.family)]),
    )
    this.#unlisted.clear()
    this.#former.noteListed(this.files, (file) => {
      const { name } = entries.get(file.key) ?? file
      return this.matches.has(name) ? name : undefined
    })
    const due = this.sightings.note(this.files).filter((file) => {
      const { key, name, version } = file
      const entry = entries.get(key)
      if (entry === undefined)
        return (
          [name, logName(name), registry.family].some((log) => this.matches.has(log)) ||
          this.#formerLogOf(file) !== undefined
        )
      if (entry.name !== name || entry.goneAtMs) registry.save(entry, { name, goneAtMs: undefined })
      this.#missed.delete(entry)
      if (entry.status === 'finished' && (entry.finishedFor ?? this.#cluster) !== this.#cluster)
        this.#options.destination.options.tell(ofOtherNodes(this.#options.destination.options))
      const isDone =
        entry.status === 'finished' || (entry.status === 'skipped' && !this.matches.has(name))
      return !(isDone && entry.version === version)
    })
    const isCopy = ({ key, name }: FileInfo): number =>
      entries.has(key) ? 0 : name === registry.family ? 1 : logName(name) === name ? 2 : 3
    return due.sort((one, other) => isCopy(one) - isCopy(other))
  }

  matchOf(name: string): Match {
    const file = path.join(this.registry.directory, name)
    return this.matches.get(name) ?? { path: file, realPath: file, isNamed: false }
  }

  /** `later`: it cannot be told yet what this file is. Null if it has nothing for us while it stays as it is. */
  async open(listed: FileInfo): Promise<Shipment | 'later' | null> {
    const { registry } = this
    const { destination, emptied } = this.#options
    const { name } = listed
    if (unpackedName(name) !== name) {
      if (
        this.files.some((other) => other.name === unpackedName(name)) &&
        !this.sightings.isSettled(listed)
      )
        return 'later'
      const mayHoldRest = this.#ownEntries().some(
        ({ status, createdMs }) => status === 'followed' && createdMs < this.#options.sinceMs,
      )
      if (
        this.#isHistory(listed) &&
        !mayHoldRest &&
        !registry.entries.some(({ key }) => key === listed.key)
      )
        return this.#skipped(name)
    }
    registry.load()
    const { file, head } = await openLog(this.matchOf(name))
    let entry: Entry | 'later' | null = 'later'
    try {
      if (file.isPacked && this.matchOf(name).isNamed && !destination.hasMany) {
        throw new CommandError(`${file.name} is compressed, so it cannot be followed`)
      }
      const lives = new Lives(file, { emptied, tell: destination.options.tell })
      if (file.info.key === listed.key) entry = await this.#entryOf(file, head, lives)
      if (entry === null || entry === 'later') return entry
      registry.save(entry, { status: 'followed' })
      this.#closed.delete(entry)
      return new Shipment({
        file,
        entry,
        lives,
        registry,
        destination,
        path: this.matchOf(entry.log).path,
        follows: true,
      })
    } finally {
      if (entry === null || entry === 'later') file.close()
    }
  }

  /** When every listed file is known. Returns true if it has found a file under an unexpected name. */
  async account(reading: ReadonlySet<Entry>, listing: Listing): Promise<boolean> {
    const { registry } = this
    if (this.files.length === 0 && isClosed(registry.directory)) return false
    if (this.#accountForUnread(listing)) return true
    const nowMs = this.#options.nowMs()
    const keys = new Set(this.files.map(({ key }) => key))
    for (const [key, name] of this.unbegun) {
      if (keys.has(key)) continue
      this.unbegun.delete(key)
      this.#options.destination.options.tell(`${this.matchOf(name).path} ${GONE_UNBEGUN}`)
    }
    for (const entry of this.#ownEntries()) {
      if (reading.has(entry) || (keys.has(entry.key) && !entry.isEmptied)) continue
      // Its copy knows all that it knew, and the next life of its file has a name.
      const hasNext = () =>
        registry.entries.some(({ key, isEmptied }) => key === entry.key && !isEmptied)
      if (
        entry.isCopied &&
        this.#copiesOf(entry).length > 0 &&
        entry.goneAtMs !== undefined &&
        (!entry.isEmptied || hasNext())
      )
        registry.remove(entry)
      else if (entry.goneAtMs === undefined) {
        const isMissed = entry.status === 'followed' && !entry.isCopied
        const found = isMissed ? await registry.find(entry) : undefined
        if (found) {
          registry.save(entry, { name: found.name })
          return true
        }
        if (isMissed && !this.#wasComplete(entry))
          this.#missed.set(entry, this.#missed.get(entry) ?? nowMs)
        else this.#noteGone(entry)
      } else if (nowMs - entry.goneAtMs > GONE_MS_MAX) registry.remove(entry)
    }
    const old = this.#old
    if (old && !registry.entries.some(({ fileId }) => fileId === old.fileId))
      this.#tellMissed(old.log, old.fileId)
    old?.forget()
    this.#old = null
    const used = new Set([
      ...this.#unlisted,
      ...this.files.flatMap(({ name }) => [name, logName(name)]),
      ...registry.entries.map(({ log }) => log),
    ])
    for (const [name, { isNamed }] of this.matches)
      if (!isNamed && !used.has(name)) this.matches.delete(name)
    return false
  }

  /** As `account`, for the logs that have gone before they got an entry. */
  #accountForUnread(listing: Listing): boolean {
    if (this.#unread.size === 0) return false
    const sizes = new Map(this.files.map(({ key, size }) => [key, size]))
    const entered = new Set(this.registry.entries.map(({ key }) => key))
    const byLog = Map.groupBy(this.files, ({ name }) => logName(name))
    let isFound = false
    for (const log of this.#unread) {
      if (this.#unlisted.has(log.name)) continue
      this.#unread.delete(log)
      if ((sizes.get(log.key) ?? 0) >= log.size) continue
      if (!sizes.has(log.key) && entered.has(log.key)) continue
      const renamed = sizes.has(log.key)
        ? undefined
        : listing.fileOf(this.registry.directory, log.key)
      if (renamed !== undefined) {
        this.#former.add(renamed, log.name)
        isFound = true
      } else if (!byLog.get(logName(log.name))?.some((file) => mayBeCopyOf(file, log)))
        this.#options.destination.options.tell(`${this.matchOf(log.name).path} ${GONE_UNREAD}`)
    }
    return isFound
  }

  /** Unlike a finished file, it is verified against the cluster at the next start. */
  noteClosed(entry: Entry, { changedMs }: FileInfo): void {
    this.#closed.set(entry, changedMs)
  }

  finish(entry: Entry, version: string): void {
    this.registry.save(entry, { status: 'finished', version, finishedFor: this.#cluster })
  }

  /** Tells of the files that were gone before `searchedMs`, when all folders were searched. */
  giveUp(searchedMs: number): void {
    for (const [entry, sinceMs] of this.#missed) {
      if (sinceMs >= searchedMs) continue
      // Another command may have entered the copy.
      const isCopied = entry.isCopied || this.#copiesOf(entry).some((copy) => covers(copy, entry))
      if (!isCopied && !hasMoved(this.registry, entry)) this.#tellMissed(entry.log, entry.fileId)
      this.#noteGone(entry, { isCopied })
    }
  }

  /** Whether nothing suggests that a file which was closed got more lines before it went. */
  #wasComplete(entry: Entry): boolean {
    const changedMs = this.#closed.get(entry)
    if (changedMs === undefined) return false
    // A file that had only half a line looks emptied when that line is completed.
    if (entry.isEmptied) return entry.checkpoint === undefined
    return entry.name !== entry.log || this.#options.nowMs() - changedMs > ABANDONED_MS
  }

  #noteGone(entry: Entry, change: Partial<Entry> = {}): void {
    this.#missed.delete(entry)
    this.registry.save(entry, { ...change, goneAtMs: this.#options.nowMs() })
    this.registry.prune()
  }

  /** Among the listed files. */
  #copiesOf(entry: Entry): Entry[] {
    return this.registry.entries.filter(
      ({ key, fileId, head }) =>
        key !== entry.key &&
        fileId === entry.fileId &&
        head[0] === entry.head[0] &&
        this.files.some((file) => file.key === key),
    )
  }

  async #entryOf(
    { info, isPacked }: LogFile,
    head: Head | null,
    lives: Lives,
  ): Promise<Entry | 'later' | null> {
    const { registry } = this
    const { name } = info
    const own = registry.own(info, head)
    const log =
      this.#logOf(name) ??
      this.#formerLogOf(info) ??
      (info.key.startsWith(`${this.#old?.inode}-`) ? this.#old?.log : undefined)
    this.unbegun.delete(info.key)
    if (head === null) return null
    if (!head.isWhole && !isPacked) {
      if (log === name && this.sightings.quietMs(info) < HALF_LINE_MS_MAX) {
        this.unbegun.set(info.key, name)
        return null
      }
      if (!this.sightings.isSettled(info)) return 'later'
    }

    const isKnown = own !== undefined || lives.isKnown()
    const original = isKnown ? undefined : await originalOf(registry, info, head)
    const mayBeHalf =
      original?.isThere || (!isKnown && !original && (await isLikeItsLog(registry, info, head)))
    if (mayBeHalf && this.sightings.mayBeCopying(info)) return 'later'
    // Two logs can share a header, so only a line with a time proves that an excluded file is a copy.
    const isCopy = original && head.timeAt !== -1 && head.timeAt < original.entry.head.length
    const source = isCopy ? original.entry : own
    if (!(source && this.#wasFollowedLog(source)) && this.#isExcluded(info)) return null
    let entry: Entry
    if (original && (log !== undefined || !original.isThere))
      entry = addCopy(registry, info, head, original, log)
    else if (log === undefined && !(own && this.matches.has(own.log))) return this.#passedOver(info)
    else if (
      this.#old?.isWanting &&
      !isKnown &&
      log !== name &&
      info.changedMs >= this.#old.sinceMs
    ) {
      this.#old.isWanting = false
      const { fileId, topic } = this.#old
      entry = registry.save(entryOf(info, head, { fileId, topic, life: null, log: log! }))
    } else entry = await enter(registry, info, head, lives, log ?? name)

    const isNeverFollowed =
      entry.status !== 'followed' &&
      entry.status !== 'finished' &&
      original?.entry.status !== 'followed'
    const isOfSkipped = original?.entry.status === 'skipped' && !this.matches.has(name)
    if (!(isOfSkipped || (isNeverFollowed && this.#isHistory(info)))) return entry
    registry.save(entry, { status: 'skipped', version: info.version })
    return isOfSkipped ? null : this.#skipped(name)
  }

  /** The name under which such a file was written. Undefined if it may be another program's, as `app-2.log` beside `app.log`. */
  #logOf(name: string): string | undefined {
    if (this.matches.has(logName(name))) return logName(name)
    if (this.matches.has(name)) return unpackedName(name)
    const pattern = patternOf(name)
    return this.#ownEntries().find(
      (entry) => entry.name !== entry.log && patternOf(entry.name) === pattern,
    )?.log
  }

  #formerLogOf(info: FileInfo): string | undefined {
    const log = this.#former.logOf(info)
    return log !== undefined && this.matches.has(log) ? log : undefined
  }

  #isOrWasLog(info: FileInfo): boolean {
    return this.matches.has(info.name) || this.#former.logOf(info) !== undefined
  }

  /** A log that is only guessed from the name does not count: `syslog-514` need not be a rotated `syslog`. */
  #wasFollowedLog({ log, name, status }: Entry): boolean {
    return status !== 'skipped' && this.matches.has(log) && (name === log || logName(name) !== log)
  }

  #isExcluded(info: FileInfo): boolean {
    const { exclude } = this.#options.destination.options
    return (
      !this.#isOrWasLog(info) &&
      new Exclusions(exclude).hasLogOf(this.registry.directory, info.name)
    )
  }

  #isHistory(info: FileInfo): boolean {
    const { changedMs } = info
    return (
      !this.#isOrWasLog(info) &&
      !this.#former.hasTimeOfBacklog(info) &&
      changedMs < Math.min(this.#options.sinceMs, this.#old?.sinceMs ?? Number.POSITIVE_INFINITY)
    )
  }

  /** Other commands may follow other logs of the family. */
  #ownEntries(): Entry[] {
    return this.registry.entries.filter(
      ({ log, name }) => this.matches.has(log) || this.matches.has(name),
    )
  }

  #passedOver(info: FileInfo): null {
    const note = `${this.matchOf(info.name).path} is not published. If it is a rotated file, add a path or a glob that matches it`
    // Release 856617d has read such a file before it was compressed, and kept no entry of the copy.
    const isOfOldRelease =
      hasReason(info.name) &&
      this.#ownEntries().every(({ createdMs }) => createdMs > info.changedMs)
    if (!this.#isHistory(info) && !isOfOldRelease) this.#options.destination.options.tell(note)
    return null
  }

  #skipped(name: string): null {
    if (this.#logOf(name) !== undefined) this.#options.destination.options.tell(OF_HISTORY)
    return null
  }

  #tellMissed(log: string, fileId: string): void {
    this.#options.destination.options.tell(
      `${this.matchOf(log).path} was emptied, moved or deleted, and no rotated copy was found in its folder. ` +
        `Its last lines may be missing. If you have a copy, publish it with --file-id ${shellWord(fileId)}`,
    )
  }
}

const shellWord = (text: string): string =>
  /^[\w@.-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`

const GONE_UNREAD =
  'was rotated or deleted before it could be read. Its lines are published only if one of the given paths matches the rotated file'

const GONE_UNBEGUN = 'is gone, and its only line was not published, because it had no newline'

const ofOtherNodes = ({ isShip }: DestinationOptions): string =>
  'rotated files that were sent to other --nodes are not sent again. If this is another cluster, ' +
  (isShip ? 'ship them with --once' : 'publish them once without --follow') +
  '. To follow the same files for several clusters, give each command its own XDG_STATE_HOME'

const OF_HISTORY =
  "files that were rotated before the first start of this command are not published; to add them, name them, as in 'app.log.*'"
