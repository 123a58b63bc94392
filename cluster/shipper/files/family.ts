// The files of one family: the logs that the user has named, and those that they were rotated to.
// It lists and opens them, and carries out the verdicts of decide.ts.

import path from 'node:path'
import { CommandError } from '../../commands/common/args.ts'
import type { Destination } from '../lines/destination.ts'
import { decide, type Listed } from './decide.ts'
import type { Entry } from './entry.ts'
import { Exclusions } from './exclusions.ts'
import { enter } from './file-ids.ts'
import type { Head } from './head.ts'
import { type FileInfo, filesIn, isClosed, type Listing, namesIn } from './listing.ts'
import { Lives } from './lives.ts'
import type { LogFile } from './log-file.ts'
import { Losses } from './losses.ts'
import { logName, patternOf, unpackedName } from './names.ts'
import { observe } from './observe.ts'
import { type OldFollower, oldFollowerOf } from './old-follower.ts'
import { openLog } from './opening.ts'
import type { Match } from './patterns.ts'
import { Registry } from './registry.ts'
import { Shipment } from './shipment.ts'
import { Sightings } from './sightings.ts'
import { missed, WARNINGS } from './warnings.ts'

export interface RunOptions {
  /** Files, folders and globs. */
  readonly paths: readonly string[]
  readonly startedMs: number
  /** Otherwise it stops at the present end of each file. */
  readonly follow: boolean
  /** Otherwise it reads only what the paths match now, and expects none of it to grow. */
  readonly readsRotated: boolean
  /** Nobody writes to the files any more. So their last lines are whole, also without a newline. */
  readonly complete: boolean
  /** The file was emptied since the last time; see lives.ts. */
  readonly emptied: boolean
  readonly nowMs: () => number
}

export interface FamilyOptions extends RunOptions {
  readonly destination: Destination
  /** When this command was first started. Files that were rotated before are history. */
  readonly sinceMs: number
}

export class Family {
  readonly registry: Registry
  /** By the names of their files. A name stays while its file is missing. */
  readonly matches = new Map<string, Match>()
  /** At the last listing, the oldest first. */
  files: FileInfo[] = []
  readonly sightings: Sightings
  readonly losses: Losses
  /** By key: the logs that have text, but no entry yet. `isHalf`: it is only half a line. */
  readonly unread = new Map<string, FileInfo & { readonly isHalf?: true }>()
  readonly #options: FamilyOptions
  /** By key: the files that have had the name of a log. An outage can keep them from getting an entry. */
  #former = new Map<string, { readonly log: string; readonly name: string }>()
  /** The cluster's history in which each finished file was last judged. */
  readonly #judged = new WeakMap<Entry, string>()
  #old: OldFollower | null = null

  constructor(match: Match, options: FamilyOptions) {
    this.#options = options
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
      this.#old ??= oldFollowerOf(match, this.#options.destination)
      const other = [...this.matches].findLast(([, known]) => known.path === match.path)
      if (other !== undefined) this.#addBetween(name, other[0], match)
      if (match.backlog) this.#former.set(match.backlog.key, { name, log: name })
      for (const file of filesIn(this.registry.directory, [name])) {
        this.#former.set(file.key, { name, log: name })
        if (file.size > 0) this.unread.set(file.key, file)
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

  /** Returns the files that may have unpublished lines. A log comes before its copies, so that they can be recognised. */
  list(listing: Listing): FileInfo[] {
    const { registry, matches } = this
    const { directory, family, destination } = registry
    if (!this.#options.follow) registry.load()
    const entries = new Map(this.entries.flatMap((one) => (one.isEmptied ? [] : [[one.key, one]])))
    const former = this.#former
    const known = [...former.values(), ...entries.values()].map(({ name }) => name)
    const names = [...matches.keys(), ...known, ...listing.namesOf(directory, family)]
    this.files = filesIn(directory, new Set(names))
    this.#former = new Map()
    const due = this.sightings.note(this.#considered()).filter(({ key, name, version }) => {
      const entry = entries.get(key)
      const log = former.get(key)?.log ?? entry?.name ?? name
      if (matches.has(log)) this.#former.set(key, { log, name })
      if (entry === undefined)
        return [log, name, logName(name), family].some((one) => matches.has(one))
      if (entry.name !== name || entry.goneAtMs) registry.save(entry, { name, goneAtMs: undefined })
      this.losses.pending.delete(entry)
      if (entry.version !== version) return true
      if (entry.status === 'skipped') return matches.has(name)
      return entry.status !== 'finished' || this.#judged.get(entry) !== destination.history
    })
    const isCopy = ({ key, name }: FileInfo): number =>
      entries.has(key) ? 0 : name === family ? 1 : logName(name) === name ? 2 : 3
    return due.sort((one, other) => isCopy(one) - isCopy(other))
  }

  /** If no rotated file is read, a log that has gone since the search stays listed, so that opening it fails. */
  #considered(): FileInfo[] {
    if (this.#options.readsRotated) return this.files
    const names = new Set(this.files.map(({ name }) => name))
    this.files = this.files.concat([...this.unread.values()].filter(({ name }) => !names.has(name)))
    return this.files.filter(({ name }) => this.matches.has(name))
  }

  matchOf(name: string): Match {
    const file = path.join(this.registry.directory, name)
    return this.matches.get(name) ?? { path: file, realPath: file, isNamed: false }
  }

  tell(name: string, text: string): void {
    this.#options.destination.options.tell(`${this.matchOf(name).path} ${text}`)
  }

  /** `later`: it cannot be told yet what this file is. Null if it has nothing for us while it stays as it is. */
  async open(listed: FileInfo): Promise<Shipment | 'later' | null> {
    const { destination, follow, sinceMs } = this.#options
    const { name, key } = listed
    // An archive can only be opened when it is whole, and an old one may have a format that we cannot read.
    if (unpackedName(name) !== name) {
      const isPacking = this.files.some((other) => other.name === unpackedName(name))
      if (follow && isPacking && !this.sightings.isSettled(listed)) return 'later'
      const isNeeded = this.entries.some(
        (one) => one.key === key || (one.status === 'followed' && one.createdMs < sinceMs),
      )
      if (!isNeeded && !this.#former.has(key) && this.#isOld(listed)) return this.#skipped(name)
    }
    if (follow) this.registry.load()
    const { file, head } = await openLog(this.matchOf(name))
    let shipment: Shipment | 'later' | null = null
    try {
      if (follow && file.isPacked && this.matchOf(name).isNamed && !destination.hasMany)
        throw new CommandError(`${file.name} is compressed, so it cannot be followed`)
      if (file.info.key !== key) return 'later'
      if (head === null) this.registry.own(file.info, head)
      else shipment = await this.#judge(file, head)
      return shipment
    } finally {
      if (!(shipment instanceof Shipment)) file.close()
    }
  }

  async #judge(file: LogFile, head: Head): Promise<Shipment | 'later' | null> {
    const { registry } = this
    const { destination, emptied, follow: follows } = this.#options
    const { info } = file
    const lives = new Lives(file, { emptied, tell: destination.options.tell })
    const observed = await observe(this.#listed(file, head), registry, lives)
    const verdict = decide(observed)

    if (verdict.warning) this.tell(info.name, WARNINGS[verdict.warning])
    if (observed.own) this.#judged.set(observed.own.entry, destination.history)
    if (verdict.action === 'unbegun') this.unread.set(info.key, { ...info, isHalf: true })
    else if (this.unread.get(info.key)?.isHalf) this.unread.delete(info.key)
    if (!('log' in verdict)) return verdict.action === 'later' ? 'later' : null
    const entry = await enter(registry, observed, verdict, lives)
    if (verdict.action === 'history') {
      registry.save(entry, { status: 'skipped', version: info.version })
      return verdict.original ? null : this.#skipped(info.name)
    }
    // Once its event is sent again, the checkpoint would vouch for earlier ones that have failed.
    const checkpoint = verdict.warning === 'lacking' ? undefined : entry.checkpoint
    if (entry.status !== 'followed' || checkpoint !== entry.checkpoint)
      registry.save(entry, { status: 'followed', checkpoint })
    this.losses.closed.delete(entry)
    const beside = path.join(this.matchOf(info.name).path, '..', entry.log)
    const logPath = this.matches.get(entry.log)?.path ?? beside
    const resumes = verdict.from === checkpoint
    return new Shipment({ file, entry, lives, registry, logPath, follows, resumes })
  }

  #listed({ info, isPacked }: LogFile, head: Head): Listed {
    const { destination, follow, readsRotated, complete } = this.#options
    const formerLog = this.#former.get(info.key)?.log
    const isLog = this.matches.has(info.name) || formerLog !== undefined
    const { exclude } = destination.options
    return {
      info,
      head,
      follows: follow,
      readsRotated,
      logs: this.matches,
      entries: this.entries,
      files: this.files,
      formerLog,
      isExcluded: !isLog && new Exclusions(exclude).hasLogOf(this.registry.directory, info.name),
      isOld: this.#isOld(info),
      isComplete: isPacked || complete,
      activity: this.sightings.activityOf(info),
      old: this.#old,
    }
  }

  /** Compressing keeps the time of the last write, so a young file with the time of a log may be its copy. */
  #isOld({ key, bornMs, changedMs }: FileInfo): boolean {
    const { sinceMs } = this.#options
    const mayBeOriginal = ({ backlog: log }: Match): boolean =>
      log !== undefined &&
      log.key !== key &&
      (Math.abs(changedMs - log.changedMs) < 1 || changedMs === wholeSeconds(log.changedMs))
    if ((bornMs === 0 || bornMs >= sinceMs) && this.matches.values().some(mayBeOriginal))
      return false
    if (changedMs >= Math.min(sinceMs, this.#old?.sinceMs ?? sinceMs)) return false
    return this.entries.every(({ createdMs }) => changedMs < createdMs)
  }

  finish(entry: Entry, version: string): void {
    const { nodesHash, history } = this.#options.destination
    this.registry.save(entry, { status: 'finished', version, finishedFor: nodesHash })
    this.#judged.set(entry, history)
    if (!this.files.some(({ key }) => key === entry.key)) this.losses.noteGone(entry)
  }

  /** When every log is listed, and every listed file is known. Returns true if it has found a file under an unexpected name. */
  async account(reading: ReadonlySet<Entry>, listing: Listing): Promise<boolean> {
    const { registry } = this
    if (!this.#options.readsRotated) registry.prune()
    const isHidden = this.files.length === 0 && isClosed(registry.directory)
    if (isHidden || !this.#options.readsRotated) return false
    if (this.#findUnread(listing)) return true
    const used = new Set([
      ...this.files.flatMap(({ name }) => [name, logName(name)]),
      ...this.#former.values().map(({ log }) => log),
      ...registry.entries.map(({ log }) => log),
    ])
    for (const [name, { isNamed }] of this.matches)
      if (!isNamed && !used.has(name)) this.matches.delete(name)
    const old = this.#old
    if (old && !registry.entries.some(({ fileId }) => fileId === old.fileId))
      this.tell(old.log, missed(old.fileId))
    old?.forget()
    this.#old = null
    return this.losses.account(reading)
  }

  #findUnread(listing: Listing): boolean {
    for (const [key, log] of this.unread) {
      const listed = this.files.find((file) => file.key === key)
      if (listed && log.isHalf) continue
      this.unread.delete(key)
      if (listed ? listed.size >= log.size : this.entries.some((one) => one.key === key)) continue
      const renamed = listed ? undefined : listing.fileOf(this.registry.directory, key)
      if (renamed !== undefined) {
        this.#former.set(key, { name: renamed.name, log: log.name })
        return true
      }
      if (!this.files.some((file) => mayBeCopyOf(file, log))) this.tell(log.name, WARNINGS.unread)
    }
    return false
  }

  #skipped(name: string): null {
    const { follow, destination } = this.#options
    const isNews = follow || this.entries.every(({ checkpoint }) => checkpoint === undefined)
    if (isNews && this.matches.has(logName(name))) destination.options.tell(OF_HISTORY)
    return null
  }
}

/** Only by its name and time, because the lines of an unread log are not known. */
function mayBeCopyOf({ name, changedMs }: FileInfo, log: FileInfo): boolean {
  const isRotated = name !== logName(name) && logName(name) === logName(log.name)
  return isRotated && name !== log.name && changedMs >= wholeSeconds(log.changedMs)
}

/** Some programs give a copy only these. */
const wholeSeconds = (ms: number): number => Math.floor(ms / 1_000) * 1_000

const OF_HISTORY =
  "files that were rotated before the first start of this command are not published; to add them, name them, as in 'app.log.*'"
