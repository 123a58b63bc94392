// Reads on in the open files of one family, and closes those that are quiet. A single run closes each at its end.

import path from 'node:path'
import { SekaliError } from '../../../client/errors.ts'
import { NO_NEWLINE } from '../lines/line-events.ts'
import { BARRIER, type SourceItem } from '../outgoing.ts'
import { Family, type FamilyOptions } from './family.ts'
import { judge } from './judge.ts'
import { byAge, type FileInfo, filesIn, Listing, QUIET_POLL_MS } from './listing.ts'
import { faultOf, isOutage, refusalOf } from './opening.ts'
import type { Match } from './patterns.ts'
import { RESEND_MS, Rests } from './rests.ts'
import type { Shipment } from './shipment.ts'
import { OPEN_QUIET_MS_MAX } from './sightings.ts'
import { type Ending, Tail } from './tail.ts'
import { WARNINGS } from './warnings.ts'

/** Of at most 64 KiB each. Then it is the turn of the next file. */
const TURN_CHUNKS_MAX = 16
const LIST_EVERY_MS = 1_000
/** Of a family that sleeps, so that the entries of deleted files expire. */
const WAKE_EVERY_MS = 3_600_000
/** They are closed as soon as they are read, and then the next ones are opened. */
const OLD_FILES_AT_ONCE = 32

export type Batches<Result = void> = AsyncGenerator<readonly SourceItem[], Result>

/** logrotate creates a file first, and then gives it its owner and mode. */
const isDenied = (error: unknown): boolean => faultOf(error) === 'EACCES'

const isUnread = ({ hasCaughtUp }: Tail): boolean => !hasCaughtUp

export class Tails {
  readonly family: Family
  readonly #options: FamilyOptions
  readonly #follows: boolean
  /** The oldest first. */
  #tails: Tail[] = []
  /** Closed, but their last events are on their way. */
  readonly #ended: (Ending & { readonly shipment: Shipment })[] = []
  /** Of a single run: the listed files that wait to be opened. */
  #queue: FileInfo[] | undefined
  readonly #rests: Rests
  /** The last scan has told what each listed file is. */
  #isKnown = false
  #mustList = true
  #isIdle = false
  /** The paths were searched since the last poll, as they are after each change of a folder. */
  #mayHaveNewFiles = false
  #listedMs = 0
  #directoryChangedMs = 0

  constructor(match: Match, options: FamilyOptions) {
    this.#options = options
    this.#follows = options.mode === 'follow'
    this.#rests = new Rests(options)
    this.family = new Family(match, options)
  }

  get isAtEnd(): boolean {
    return this.#tails.length === 0 && this.#isKnown && !this.#mustList
  }

  /** It has no open file, and is only polled for a change. */
  get sleeps(): boolean {
    return this.#isIdle && !this.#mustList
  }

  poll(listing: Listing): void {
    const { files, registry } = this.family
    const hasChanged = ({ name, key, version }: FileInfo): boolean => {
      const [now] = filesIn(registry.directory, [name])
      return now?.key !== key || now.version !== version
    }
    const listed = new Set(files.map(({ name }) => name))
    const lacksLog = this.family.matches.keys().some((name) => !listed.has(name))
    const hasNewFiles =
      (this.#mayHaveNewFiles || lacksLog) &&
      this.family.namesIn(listing).some((name) => !listed.has(name))
    const isDue = this.#options.nowMs() - this.#listedMs >= WAKE_EVERY_MS
    this.#mustList = isDue || hasNewFiles || files.some(hasChanged)
    this.#mayHaveNewFiles = false
  }

  /** A restore may have lost their lines. Open files notice that by themselves. */
  recheckClosedFiles(): void {
    this.#rests.keepOnly([])
    this.#mustList = true
  }

  #isOld(file: FileInfo): boolean {
    return this.family.sightings.quietMs(file) >= OPEN_QUIET_MS_MAX
  }

  add(match: Match): void {
    if (!this.family.matches.has(path.basename(match.realPath))) {
      this.#mustList = true
      this.#rests.forgetVerdicts()
    }
    this.#mayHaveNewFiles = true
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
      if (isLog && !this.#follows && !this.#isKnown) continue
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
    const isDone = (file: FileInfo) => this.#isOld(file) && !this.#rests.mayPass(file)
    this.#isIdle = this.isAtEnd && losses.pending.size === 0 && files.every(isDone)
    return hasMore
  }

  /** Before the end: sends the records that wait for their next line, and names the half lines. */
  async *flush(): Batches {
    const { family } = this
    const { hasMany } = this.#options.destination
    for (const { name } of family.losses.unread.values().filter(({ isHalf }) => isHalf)) {
      const label = hasMany ? `${family.matchOf(name).path}: ` : ''
      if (this.#follows) family.tell(name, WARNINGS.halfLine)
      else yield [{ type: 'bad', place: `${label}line 1`, reason: NO_NEWLINE }]
    }
    for (const { shipment, hasCaughtUp } of this.#tails) {
      yield await shipment.flush()
      if (shipment.isTouched) family.tell(shipment.entry.name, WARNINGS.rewritten)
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
      if (!this.#follows) continue
      // The next fault of this file is then reported again.
      if (tail.hasCaughtUp && !shipment.hasFailed) this.#rests.end(shipment.entry)
      if (!shipment.hasFailed || nowMs - tail.openedMs < RESEND_MS || !tail.hasItsName()) continue
      // The next scan opens it at its checkpoint.
      this.#close(tail)
      this.#mustList = true
    }
  }

  close(): void {
    for (const tail of this.#tails) this.#close(tail)
  }

  /** Gets a verdict for each file that is due, and opens those that are to be read. */
  async *#scan(listing: Listing, due = this.family.list(listing)): Batches {
    const { family } = this
    const follows = this.#follows
    const open = new Set(
      this.#tails.flatMap(({ shipment: { entry } }) => (entry.isEmptied ? [] : entry.key)),
    )
    const found: Tail[] = []
    const isFull = () => [...this.#tails, ...found].filter(isUnread).length >= OLD_FILES_AT_ONCE
    let isKnown = true
    this.#listedMs = this.#options.nowMs()
    this.#mustList = false
    this.#queue = undefined
    for (const info of due) {
      if (open.has(info.key) || this.#rests.has(info)) continue
      if ((!follows || this.#isOld(info)) && isFull()) {
        this.#mustList = true
        if (!follows) this.#queue = due
        break
      }
      try {
        const { verdict, shipment } = await judge(family, info)
        if (verdict.warning) family.tell(info.name, WARNINGS[verdict.warning])
        if (shipment) found.push(new Tail(shipment, family))
        else if (verdict.action === 'later') isKnown = false
        else this.#rests.afterVerdict(info, verdict)
      } catch (error) {
        if (follows && this.#isPassing(error, info)) isKnown = false
        else yield this.#refusal(error, info)
      }
    }
    const isLog = ({ shipment: { entry } }: Tail): number => Number(entry.name === entry.log)
    found.sort((one, other) => byAge(one.shipment.file.info, other.shipment.file.info))
    this.#tails = [...this.#tails, ...found].sort((one, other) => isLog(one) - isLog(other))
    this.#rests.keepOnly(family.files)
    if (!follows && !isKnown) this.#mustList = true
    this.#isKnown = isKnown && !this.#mustList
    // An edit deletes the log and puts another file in its place.
    const kept = this.#tails.filter((one) => !one.isReplaced() || one.shipment.file.isLinked())
    const reading = new Set(kept.map(({ shipment }) => shipment.entry))
    if (this.#isKnown && (await family.account(reading, listing))) yield* this.#scan(new Listing())
  }

  /** A rotation that is under way explains it. */
  #isPassing(error: unknown, info: FileInfo): boolean {
    const isUnfinished = faultOf(error) === 'ENOENT' || faultOf(error) === 'damaged'
    const isNew = isDenied(error) && info.size === 0
    return (isUnfinished || isNew) && !this.family.sightings.isSettled(info)
  }

  /** Returns true if there is more to read. */
  async *#read(tail: Tail): Batches<boolean> {
    const { shipment } = tail
    const { file } = shipment
    // It is taken before the last read, so that a later write changes it.
    const quiet = !this.#follows || tail.isQuiet() ? file.presentInfo() : null
    for (let chunks = 0; chunks < TURN_CHUNKS_MAX; chunks++) {
      const items = await tail.next()
      if (items === 'emptied') {
        yield* this.#emptied(tail)
        return true
      }
      if (items !== 'end') {
        yield items
        continue
      }
      // Its lines come before those of the newer files.
      if (!tail.hasCaughtUp && tail !== this.#tails.at(-1)) yield await shipment.lookedUp()
      tail.hasCaughtUp = true
      const isOver = quiet && (chunks === 0 || file.isPacked) && !tail.isInDoubt
      if (!this.#follows) yield* this.#end(tail, tail.endOfRun(quiet!))
      else if (isOver) yield* this.#end(tail, { info: quiet, isFinal: true })
      else if (tail.isDormant()) yield* this.#end(tail, tail.dormantEnd())
      else if (!tail.isReplaced()) yield shipment.pause()
      else yield [...(await shipment.lookedUp()), ...shipment.pause(), ...shipment.pause()]
      return false
    }
    return true
  }

  async *#end(tail: Tail, ending: Ending): Batches {
    const { shipment } = tail
    shipment.noteRead()
    yield await shipment.flush({ mayGrow: ending.mayGrow ?? false })
    this.#close(tail)
    this.#ended.push({ shipment, ...ending })
    this.#rests.afterEnd(ending.info, ending.isFinal)
    // A barrier for each file would slow down a single run over many small ones.
    if (!this.#follows) return
    yield [BARRIER]
    this.#settle()
  }

  #settle(): void {
    for (const { shipment, info, isFinal } of this.#ended.splice(0)) {
      shipment.save()
      if (shipment.hasFailed) this.#rests.afterFailedEvents(info)
      else if (isFinal) this.family.finish(shipment.entry, info.version)
      else this.family.losses.closed.set(shipment.entry, info)
    }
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

  #refusal(error: unknown, info: FileInfo): SourceItem[] {
    const { family } = this
    const follows = this.#follows
    // Without a cluster, each further file would only wait for its deadline.
    if (!follows && error instanceof SekaliError) throw error
    const items = refusalOf(error, family.matchOf(info.name), this.#options.destination, {
      mayPass: follows && (isDenied(error) || isOutage(error)),
      isWanted: follows || family.matches.has(info.name),
    })
    // Finding the damage again would take a pass over the whole file.
    const isLasting = faultOf(error) === 'damaged'
    const isNews = this.#rests.afterFault(info, { isLasting, isError: items.length > 0 })
    return isNews ? items : []
  }
}
