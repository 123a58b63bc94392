// Reads on in the open files of one family, and closes those that are quiet.

import path from 'node:path'
import { BARRIER, type SourceItem } from '../outgoing.ts'
import { Family, type FamilyOptions } from './family.ts'
import { byAge, type FileInfo, filesIn, Listing, QUIET_POLL_MS } from './listing.ts'
import { isOutage, refusalOf } from './opening.ts'
import type { Match } from './patterns.ts'
import type { Shipment } from './shipment.ts'
import { HALF_LINE_MS_MAX, OPEN_QUIET_MS_MAX } from './sightings.ts'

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
}

/** A file is not opened again while it has this version, and this name if one is given, or until then. */
interface Rest {
  readonly version: string | null
  readonly name?: string
  readonly untilMs: number
  readonly isReported: boolean
  /** The next try may succeed although the file has not changed. */
  readonly mayPass?: boolean
}

type Batches<Result = void> = AsyncGenerator<readonly SourceItem[], Result>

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
  /** By key. */
  readonly #resting = new Map<string, Rest>()
  /** The last scan has told what each listed file is. */
  #isKnown = false
  #listedMs = Number.NEGATIVE_INFINITY
  #directoryChangedMs = 0

  constructor(match: Match, options: FamilyOptions) {
    this.#options = options
    this.family = new Family(match, options)
  }

  get isOver(): boolean {
    return this.#tails.length === 0 && this.family.matches.size === 0
  }

  get maySleep(): boolean {
    const { files, missesFiles } = this.family
    if (this.#tails.length > 0 || !this.#isKnown || missesFiles || this.#listedMs < 0) return false
    return files.every((file) => this.#isOld(file) && !this.#resting.get(file.key)?.mayPass)
  }

  /** No log can be written or rotated without a change of a listed file, unless it is missing. */
  mustWake(listing: Listing): boolean {
    const { files, matches, registry } = this.family
    const hasChanged = ({ name, key, version }: FileInfo): boolean => {
      const [now] = filesIn(registry.directory, [name])
      return now?.key !== key || now.version !== version
    }
    const lacksLog = files.filter(({ name }) => matches.has(name)).length < matches.size
    const mustWake =
      this.#options.nowMs() - this.#listedMs >= WAKE_EVERY_MS ||
      files.some(hasChanged) ||
      (lacksLog && this.#mayHaveNewFiles(listing))
    if (mustWake) this.#listedMs = Number.NEGATIVE_INFINITY
    return mustWake
  }

  #isOld(file: FileInfo): boolean {
    return this.family.sightings.quietMs(file) >= OPEN_QUIET_MS_MAX
  }

  #mayHaveNewFiles(listing: Listing): boolean {
    const { files, registry } = this.family
    const listed = new Set(files.map(({ name }) => name))
    return listing.namesOf(registry.directory, registry.family).some((name) => !listed.has(name))
  }

  /** Returns true if the log is new. */
  add(match: Match): boolean {
    const isNew = !this.family.matches.has(path.basename(match.realPath))
    this.family.add(match)
    if (isNew) this.#listedMs = Number.NEGATIVE_INFINITY
    return isNew
  }

  /** Returns true if there is more to read. */
  async *turn(listing: Listing): Batches<boolean> {
    const everyMs = Math.max(LIST_EVERY_MS, QUIET_POLL_MS * this.family.files.length)
    const isDue = this.#options.nowMs() - this.#listedMs >= everyMs
    const changedMs = listing.changedMs(this.family.registry.directory)
    if (isDue || changedMs !== this.#directoryChangedMs) yield* this.#scan(listing)
    this.#directoryChangedMs = changedMs
    let hasMore = false
    for (const tail of this.#tails) {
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
    return hasMore
  }

  /** Before the end: sends the records that wait for their next line, and names the half lines. */
  async *flush(): Batches {
    const names = [...this.family.unbegun.values()]
    for (const { shipment, hasCaughtUp } of this.#tails) {
      yield await shipment.flush()
      if (hasCaughtUp && shipment.hasHalfLine) names.push(shipment.entry.name)
    }
    for (const name of names)
      this.#options.destination.options.tell(
        `${this.family.matchOf(name).path} ends in a line without a newline, which is not published yet`,
      )
  }

  async *lookedUp(): Batches {
    for (const { shipment } of this.#tails) yield await shipment.lookedUp()
  }

  /** Only behind `lookedUp` and a barrier. */
  save(): void {
    const nowMs = this.#options.nowMs()
    this.family.registry.saveAgain()
    for (const tail of this.#tails) {
      const { shipment } = tail
      shipment.save()
      // The next fault of this file is then reported again.
      if (tail.hasCaughtUp && !shipment.hasFailed) this.#resting.delete(shipment.entry.key)
      const isListed = () =>
        filesIn(this.family.registry.directory, [shipment.entry.name])[0]?.key ===
        shipment.entry.key
      if (!shipment.hasFailed || nowMs - tail.openedMs < RESEND_MS || !isListed()) continue
      // The next scan opens it at its checkpoint.
      this.#close(tail)
      this.#listedMs = Number.NEGATIVE_INFINITY
    }
  }

  close(): void {
    for (const tail of this.#tails) this.#close(tail)
  }

  async *#scan(listing: Listing): Batches {
    const { family } = this
    const nowMs = this.#options.nowMs()
    const open = new Set(
      this.#tails.flatMap(({ shipment: { entry } }) => (entry.isEmptied ? [] : entry.key)),
    )
    const found: Tail[] = []
    let isKnown = true
    this.#listedMs = nowMs
    for (const info of family.list(listing)) {
      if (open.has(info.key) || isResting(this.#resting.get(info.key), info, nowMs)) continue
      if (
        this.#isOld(info) &&
        [...this.#tails, ...found].filter(isUnread).length >= OLD_FILES_AT_ONCE
      ) {
        isKnown = false
        this.#listedMs = Number.NEGATIVE_INFINITY
        break
      }
      try {
        const shipment = await family.open(info)
        if (shipment === 'later') isKnown = false
        else if (shipment === null)
          this.#resting.set(info.key, {
            version: info.version,
            untilMs: nowMs + RETRY_MS,
            isReported: false,
          })
        else found.push({ shipment, openedMs: nowMs, grownMs: nowMs, hasCaughtUp: false })
      } catch (error) {
        const isPassing =
          (/ (?:cannot be read \(ENOENT|is damaged or incomplete)/.test(String(error)) ||
            (isDenied(error) && info.size === 0)) &&
          !family.sightings.isSettled(info)
        if (isPassing) isKnown = false
        else yield this.#refusal(error, info)
      }
    }
    const isLog = ({ shipment: { entry } }: Tail): number => Number(entry.name === entry.log)
    found.sort((one, other) => byAge(one.shipment.file.info, other.shipment.file.info))
    this.#tails = [...this.#tails, ...found].sort((one, other) => isLog(one) - isLog(other))
    const keys = new Set(family.files.map(({ key }) => key))
    for (const key of this.#resting.keys()) if (!keys.has(key)) this.#resting.delete(key)
    this.#isKnown = isKnown
    const reading = new Set(this.#tails.map(({ shipment }) => shipment.entry))
    if (isKnown && (await family.account(reading, listing))) yield* this.#scan(new Listing())
  }

  /** Returns true if there is more to read. */
  async *#read(tail: Tail): Batches<boolean> {
    const { shipment } = tail
    const { file, entry } = shipment
    // It is taken before the last read, so that a later write changes it.
    const quiet = this.#isQuiet(tail) ? file.presentInfo() : null
    for (let chunks = 0; chunks < TURN_CHUNKS_MAX; chunks++) {
      const items = entry.isEmptied ? 'emptied' : await shipment.next()
      if (items === 'emptied') {
        yield* this.#emptied(tail)
        return true
      }
      if (items === 'end') {
        // Its lines come before those of the newer files.
        if (!tail.hasCaughtUp && tail !== this.#tails.at(-1)) yield await shipment.lookedUp()
        tail.hasCaughtUp = true
        if (quiet !== null && (chunks === 0 || file.isPacked)) yield* this.#finish(tail, quiet)
        else if (this.#isDormant(tail)) yield* this.#closeDormant(tail)
        else if (!this.#isReplaced(tail)) yield shipment.pause()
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

  async *#closeDormant(tail: Tail): Batches {
    const { shipment } = tail
    const { family } = this
    const info = family.files.find(({ key }) => key === shipment.entry.key)!
    if (this.#isQuiet({ ...tail, grownMs: info.changedMs })) return yield* this.#finish(tail, info)
    // The checkpoint must not be the half line, whose id changes if it is completed.
    yield [...(await shipment.flush()), BARRIER]
    shipment.save()
    yield [...(await shipment.end('published')), BARRIER]
    this.#close(tail)
    if (shipment.hasFailed) return this.#resendLater(info)
    shipment.noteAllStored()
    const { key, name, version } = info
    this.#resting.set(key, { name, version, untilMs: Number.POSITIVE_INFINITY, isReported: false })
    family.noteClosed(shipment.entry, info)
  }

  #resendLater({ key, version }: FileInfo): void {
    const untilMs = this.#options.nowMs() + RESEND_MS
    this.#resting.set(key, { version, untilMs, isReported: true, mayPass: true })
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

  async *#finish(tail: Tail, info: FileInfo): Batches {
    const { shipment } = tail
    yield [...(await shipment.end('published')), BARRIER]
    shipment.save()
    if (shipment.hasFailed) this.#resendLater(info)
    else {
      shipment.noteAllStored()
      this.family.finish(shipment.entry, info.version)
    }
    this.#close(tail)
  }

  async *#emptied(tail: Tail): Batches {
    const { shipment } = tail
    this.family.registry.save(shipment.entry, { isEmptied: true })
    yield [...(await shipment.flush()), BARRIER]
    shipment.save()
    this.#tails = this.#tails.filter((other) => other !== tail)
    try {
      yield* this.#scan(new Listing())
      // A copy has the rest of a line that was only half read.
      if (!shipment.entry.isCopied) yield await shipment.end('published')
    } finally {
      shipment.close()
    }
  }

  #close(tail: Tail): void {
    if (this.#tails.includes(tail)) tail.shipment.close()
    this.#tails = this.#tails.filter((other) => other !== tail)
  }

  #refusal(error: unknown, { key, name, version }: FileInfo): SourceItem[] {
    const items = refusalOf(
      error,
      this.family.matchOf(name),
      this.#options.destination,
      isDenied(error) || isOutage(error),
    )
    const { isReported = false } = this.#resting.get(key) ?? {}
    // Finding the damage again would take a pass over the whole file.
    const isLasting = / is damaged or incomplete/.test(String(error))
    const rest = isLasting
      ? { version, untilMs: Number.POSITIVE_INFINITY }
      : { version: null, untilMs: this.#options.nowMs() + RETRY_MS }
    this.#resting.set(key, { ...rest, isReported: true, mayPass: !isLasting && items.length > 0 })
    return isReported ? [] : items
  }
}
