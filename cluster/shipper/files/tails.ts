// Reads on in the open files of one family, and closes those that are quiet. A single run closes each at its end.

import path from 'node:path'
import { SekaliError } from '../../../client/errors.ts'
import { NO_NEWLINE } from '../lines/line-events.ts'
import { BARRIER, type SourceItem } from '../outgoing.ts'
import { Family, type FamilyOptions } from './family.ts'
import { byAge, type FileInfo, filesIn, Listing, QUIET_POLL_MS } from './listing.ts'
import { isOutage, refusalOf } from './opening.ts'
import type { Match } from './patterns.ts'
import type { Shipment } from './shipment.ts'
import { HALF_LINE_MS_MAX, OPEN_QUIET_MS_MAX } from './sightings.ts'
import { WARNINGS } from './warnings.ts'

/** Of at most 64 KiB each. Then it is the turn of the next file. */
const TURN_CHUNKS_MAX = 16
const LIST_EVERY_MS = 1_000
/** Of a family that sleeps, so that the entries of deleted files expire. */
const WAKE_EVERY_MS = 3_600_000
/** They are closed as soon as they are read, and then the next ones are opened. */
const OLD_FILES_AT_ONCE = 32
/** A file that could not be read, or had no line, is tried again so often. */
const RETRY_MS = 5_000
/** A file with failed events is read again so often. */
const RESEND_MS = 60_000
/** A rotated file is closed when it has been quiet for so long, and opened again if it grows. */
const ROTATED_QUIET_MS = 5_000
/** A file that was deleted, or moved to another directory, cannot be opened again. */
const DELETED_QUIET_MS = 60_000
/** For files such as `app-2026-03-04.log`, which are never renamed. */
const DATED_QUIET_MS = 86_400_000

interface Tail {
  readonly shipment: Shipment
  readonly openedMs: number
  grownMs: number
  hasCaughtUp: boolean
  /** Its name at the last read that found its lines. It may be emptied first and renamed then. */
  intactName: string
}

const tailOf = (shipment: Shipment, nowMs: number): Tail => ({
  shipment,
  openedMs: nowMs,
  grownMs: nowMs,
  hasCaughtUp: false,
  intactName: shipment.entry.name,
})

/** A file is not opened again while it has this version, and this name if one is given, or until then. */
interface Rest {
  readonly version: string | null
  readonly name?: string
  readonly untilMs: number
  readonly isReported?: boolean
  /** The next try may succeed although the file has not changed. */
  readonly mayPass?: boolean
}

const FOR_EVER = Number.POSITIVE_INFINITY

export type Batches<Result = void> = AsyncGenerator<readonly SourceItem[], Result>

/** logrotate creates a file first, and then gives it its owner and mode. */
const isDenied = (error: unknown): boolean => String(error).includes('EACCES')

const isUnread = ({ hasCaughtUp }: Tail): boolean => !hasCaughtUp

function isResting(rest: Rest | undefined, { name, version }: FileInfo, nowMs: number): boolean {
  if (rest === undefined || nowMs >= rest.untilMs) return false
  return (rest.version ?? version) === version && (rest.name ?? name) === name
}

export class Tails {
  readonly family: Family
  readonly #options: FamilyOptions
  /** The oldest first. */
  #tails: Tail[] = []
  /** Closed, but their last events are on their way. */
  readonly #ended: { shipment: Shipment; info: FileInfo; isFinal: boolean }[] = []
  /** Of a single run: the listed files that wait to be opened. */
  #queue: FileInfo[] | undefined
  /** By key. */
  readonly #resting = new Map<string, Rest>()
  /** The last scan has told what each listed file is. */
  #isKnown = false
  #mustList = true
  #isIdle = false
  #listedMs = 0
  #directoryChangedMs = 0

  constructor(match: Match, options: FamilyOptions) {
    this.#options = options
    this.family = new Family(match, options)
  }

  get isAtEnd(): boolean {
    return this.#tails.length === 0 && this.#isKnown && !this.#mustList
  }

  /** It has no open file, and is only polled for a change. */
  get sleeps(): boolean {
    return this.#isIdle && !this.#mustList
  }

  /** No log can be written or rotated without a change of a listed file, unless it is missing. */
  poll(listing: Listing): void {
    const { files, matches, registry } = this.family
    const hasChanged = ({ name, key, version }: FileInfo): boolean => {
      const [now] = filesIn(registry.directory, [name])
      return now?.key !== key || now.version !== version
    }
    const listed = new Set(files.map(({ name }) => name))
    const lacksLog = matches.keys().some((name) => !listed.has(name))
    const hasNewFiles = () =>
      listing.namesOf(registry.directory, registry.family).some((name) => !listed.has(name))
    const isDue = this.#options.nowMs() - this.#listedMs >= WAKE_EVERY_MS
    this.#mustList = isDue || files.some(hasChanged) || (lacksLog && hasNewFiles())
  }

  #isOld(file: FileInfo): boolean {
    return this.family.sightings.quietMs(file) >= OPEN_QUIET_MS_MAX
  }

  add(match: Match): void {
    this.#mustList ||= !this.family.matches.has(path.basename(match.realPath))
    this.family.add(match)
  }

  /** Returns true if there is more to read. */
  async *turn(listing: Listing): Batches<boolean> {
    const everyMs = Math.max(LIST_EVERY_MS, QUIET_POLL_MS * this.family.files.length)
    const isDue = this.#mustList || this.#options.nowMs() - this.#listedMs >= everyMs
    const changedMs = listing.changedMs(this.family.registry.directory)
    if (isDue || changedMs !== this.#directoryChangedMs) yield* this.#scan(listing, this.#queue)
    this.#directoryChangedMs = changedMs
    this.#isIdle = false
    let hasMore = false
    for (const tail of this.#tails) {
      // In a single run, the log waits for the rotated files that are not open yet.
      const isLog = tail.shipment.entry.name === this.family.registry.family
      if (isLog && !this.#options.follow && !this.#isKnown) continue
      try {
        if (!(yield* this.#read(tail))) continue
        // The rest of a rotated file comes before the lines of its successor.
        if (!tail.hasCaughtUp) return true
        hasMore = true
      } catch (error) {
        yield await tail.shipment.flush()
        this.#close(tail)
        yield this.#refusal(error, tail.shipment.file.info)
      }
    }
    const { files, losses } = this.family
    const isDone = (file: FileInfo) => this.#isOld(file) && !this.#resting.get(file.key)?.mayPass
    this.#isIdle = this.isAtEnd && losses.pending.size === 0 && files.every(isDone)
    return hasMore
  }

  /** Before the end: sends the records that wait for their next line, and names the half lines. */
  async *flush(): Batches {
    const { family } = this
    const { follow, destination } = this.#options
    for (const { name } of family.unread.values().filter(({ isHalf }) => isHalf)) {
      const label = destination.hasMany ? `${family.matchOf(name).path}: ` : ''
      if (follow) family.tell(name, WARNINGS.halfLine)
      else yield [{ type: 'bad', place: `${label}line 1`, reason: NO_NEWLINE }]
    }
    for (const { shipment, hasCaughtUp } of this.#tails) {
      yield await shipment.flush()
      if (hasCaughtUp && shipment.hasHalfLine) family.tell(shipment.entry.name, WARNINGS.halfLine)
    }
  }

  async *lookedUp(): Batches {
    for (const { shipment } of this.#tails) yield await shipment.lookedUp()
  }

  /** Only behind `lookedUp` and a barrier. */
  save(): void {
    const nowMs = this.#options.nowMs()
    this.family.registry.saveAgain()
    this.#settle()
    for (const tail of this.#tails) {
      const { shipment } = tail
      shipment.noteRead()
      shipment.save()
      if (!this.#options.follow) continue
      // The next fault of this file is then reported again.
      if (tail.hasCaughtUp && !shipment.hasFailed) this.#resting.delete(shipment.entry.key)
      const isListed = () =>
        filesIn(this.family.registry.directory, [shipment.entry.name])[0]?.key ===
        shipment.entry.key
      if (!shipment.hasFailed || nowMs - tail.openedMs < RESEND_MS || !isListed()) continue
      // The next scan opens it at its checkpoint.
      this.#close(tail)
      this.#mustList = true
    }
  }

  close(): void {
    for (const tail of this.#tails) this.#close(tail)
  }

  async *#scan(listing: Listing, due = this.family.list(listing)): Batches {
    const { family } = this
    const { follow } = this.#options
    const nowMs = this.#options.nowMs()
    const open = new Set(
      this.#tails.flatMap(({ shipment: { entry } }) => (entry.isEmptied ? [] : entry.key)),
    )
    const found: Tail[] = []
    let isKnown = true
    this.#listedMs = nowMs
    this.#mustList = false
    this.#queue = undefined
    for (const info of due) {
      if (open.has(info.key) || isResting(this.#resting.get(info.key), info, nowMs)) continue
      const isFull = () => [...this.#tails, ...found].filter(isUnread).length >= OLD_FILES_AT_ONCE
      if ((!follow || this.#isOld(info)) && isFull()) {
        this.#mustList = true
        if (!follow) this.#queue = due
        break
      }
      try {
        const shipment = await family.open(info)
        if (shipment === 'later') isKnown = false
        else if (shipment === null)
          this.#rest(info.key, { version: info.version, untilMs: nowMs + RETRY_MS })
        else found.push(tailOf(shipment, nowMs))
      } catch (error) {
        const isPassing =
          (/ (?:cannot be read \(ENOENT|is damaged or incomplete)/.test(String(error)) ||
            (isDenied(error) && info.size === 0)) &&
          !family.sightings.isSettled(info)
        if (follow && isPassing) isKnown = false
        else yield this.#refusal(error, info)
      }
    }
    const isLog = ({ shipment: { entry } }: Tail): number => Number(entry.name === entry.log)
    found.sort((one, other) => byAge(one.shipment.file.info, other.shipment.file.info))
    this.#tails = [...this.#tails, ...found].sort((one, other) => isLog(one) - isLog(other))
    const keys = new Set(family.files.map(({ key }) => key))
    for (const key of this.#resting.keys()) if (!keys.has(key)) this.#resting.delete(key)
    if (!follow && !isKnown) this.#mustList = true
    this.#isKnown = isKnown && !this.#mustList
    // An edit deletes the log and puts another file in its place.
    const kept = this.#tails.filter((one) => !this.#isReplaced(one) || one.shipment.file.isLinked())
    const reading = new Set(kept.map(({ shipment }) => shipment.entry))
    if (this.#isKnown && (await family.account(reading, listing))) yield* this.#scan(new Listing())
  }

  /** Returns true if there is more to read. */
  async *#read(tail: Tail): Batches<boolean> {
    const { shipment } = tail
    const { file, entry } = shipment
    // It is taken before the last read, so that a later write changes it.
    const quiet = !this.#options.follow || this.#isQuiet(tail) ? file.presentInfo() : null
    for (let chunks = 0; chunks < TURN_CHUNKS_MAX; chunks++) {
      const { name } = entry
      const items = entry.isEmptied ? 'emptied' : await shipment.next()
      if (items === 'emptied') {
        yield* this.#emptied(tail)
        return true
      }
      tail.intactName = name
      if (items === 'end') {
        // Its lines come before those of the newer files.
        if (!tail.hasCaughtUp && tail !== this.#tails.at(-1)) yield await shipment.lookedUp()
        tail.hasCaughtUp = true
        if (!this.#options.follow) yield* this.#endRun(tail, quiet!)
        else if (quiet && (chunks === 0 || file.isPacked)) yield* this.#end(tail, quiet, true)
        else if (this.#isDormant(tail)) {
          const info = this.family.files.find(({ key }) => key === entry.key)!
          yield* this.#end(tail, info, this.#isQuiet({ ...tail, grownMs: info.changedMs }))
        } else if (!this.#isReplaced(tail)) yield shipment.pause()
        else yield [...(await shipment.lookedUp()), ...shipment.pause(), ...shipment.pause()]
        return false
      }
      tail.grownMs = this.#options.nowMs()
      yield items
    }
    return true
  }

  /** Then its last record does not wait, and comes before the lines of the next file. */
  #isReplaced({ shipment: { entry } }: Tail): boolean {
    return this.family.files.some(
      ({ name, key, size }) => name === entry.log && key !== entry.key && size > 0,
    )
  }

  /** At the end of the file. The listing is older than the last read, so an equal version means that all is read. */
  #isDormant({ shipment: { file, entry, hasHalfLine } }: Tail): boolean {
    const { sightings } = this.family
    const msMax = hasHalfLine ? HALF_LINE_MS_MAX : OPEN_QUIET_MS_MAX
    return (
      sightings.quietMs({ key: entry.key }) >= msMax &&
      sightings.quietMs(file.presentInfo()) >= msMax
    )
  }

  #isQuiet({ shipment: { file, entry }, grownMs }: Tail): boolean {
    const nowMs = this.#options.nowMs()
    if (file.isPacked || nowMs - grownMs < ROTATED_QUIET_MS) return file.isPacked
    const { files, registry } = this.family
    const own = files.find(({ key }) => key === entry.key)
    const log = files.find(({ name }) => name === entry.log)
    if (own !== undefined && own === log)
      return own.name !== registry.family && nowMs - own.changedMs > DATED_QUIET_MS
    // Until the program opens the new file, it writes to the old one, perhaps half a line at a time.
    if (entry.life !== null && log?.size === 0) return false
    return (own !== undefined && log !== undefined) || nowMs - grownMs >= DELETED_QUIET_MS
  }

  /** A single run cannot wait for a last line to end, but it trusts that of a rotated file which has long been quiet. */
  #endRun(tail: Tail, info: FileInfo): Batches {
    const { file, entry, hasHalfLine } = tail.shipment
    const { complete, readsRotated } = this.#options
    const isRotated = readsRotated && entry.name !== entry.log
    const isComplete = file.isPacked || complete
    const quietMs = this.family.sightings.quietMs(info)
    const mayGrow = hasHalfLine && !isComplete && !(isRotated && quietMs >= HALF_LINE_MS_MAX)
    const isFinal = isComplete || isRotated || quietMs > DATED_QUIET_MS
    return this.#end(tail, info, isFinal && !mayGrow && readsRotated, mayGrow)
  }

  /** `isFinal`: no more lines are expected, so nobody is told when the file goes. */
  async *#end(tail: Tail, info: FileInfo, isFinal: boolean, mayGrow = false): Batches {
    const { shipment } = tail
    shipment.noteRead()
    yield await shipment.flush({ mayGrow })
    this.#close(tail)
    this.#ended.push({ shipment, info, isFinal })
    const { key, name, version } = info
    this.#rest(key, { name, version, untilMs: isFinal ? 0 : FOR_EVER })
    // A barrier for each file would slow down a single run over many small ones.
    if (!this.#options.follow) return
    yield [BARRIER]
    this.#settle()
  }

  #settle(): void {
    for (const { shipment, info, isFinal } of this.#ended.splice(0)) {
      const { key, version } = info
      const untilMs = this.#options.nowMs() + RESEND_MS
      shipment.save()
      if (shipment.hasFailed) this.#rest(key, { version, untilMs, isReported: true, mayPass: true })
      else if (isFinal) this.family.finish(shipment.entry, version)
      else this.family.losses.closed.set(shipment.entry, info)
    }
  }

  /** A single run opens no file twice. */
  #rest(key: string, rest: Rest): void {
    this.#resting.set(key, this.#options.follow ? rest : { version: null, untilMs: FOR_EVER })
  }

  async *#emptied(tail: Tail): Batches {
    const { shipment, intactName } = tail
    if (!shipment.entry.isEmptied)
      this.family.registry.save(shipment.entry, { isEmptied: true, name: intactName })
    yield [...(await shipment.flush()), BARRIER]
    shipment.save()
    this.#tails = this.#tails.filter((other) => other !== tail)
    try {
      yield* this.#scan(new Listing())
      // A copy has the rest of a line that was only half read.
      if (!shipment.entry.isCopied) yield await shipment.flush({ mayGrow: false })
    } finally {
      shipment.close()
    }
  }

  #close(tail: Tail): void {
    if (!this.#tails.includes(tail)) return
    tail.shipment.close()
    this.#tails = this.#tails.filter((other) => other !== tail)
  }

  #refusal(error: unknown, { key, name, version }: FileInfo): SourceItem[] {
    const { follow, destination } = this.#options
    // Without a cluster, each further file would only wait for its deadline.
    if (!follow && error instanceof SekaliError) throw error
    const mayPass = follow && (isDenied(error) || isOutage(error))
    const isWanted = follow || this.family.matches.has(name)
    const items = refusalOf(error, this.family.matchOf(name), destination, { mayPass, isWanted })
    const { isReported = false } = this.#resting.get(key) ?? {}
    // Finding the damage again would take a pass over the whole file.
    const isLasting = / is damaged or incomplete/.test(String(error))
    const rest = isLasting
      ? { version, untilMs: FOR_EVER }
      : { version: null, untilMs: this.#options.nowMs() + RETRY_MS }
    this.#rest(key, { ...rest, isReported: true, mayPass: !isLasting && items.length > 0 })
    return isReported ? [] : items
  }
}
