// The state machine of a node. It applies log entries, which change the events in the database and
// the records in memory (locks, queue and cache). It also makes checkpoints, and sends and receives
// snapshots.

import { SekaliError } from '../../client/errors.ts'
import {
  type Checkpoint,
  type Entry,
  type EntryId,
  type Index,
  ORIGIN,
  type Term,
} from '../../raft/core/types.ts'
import { decodePins } from '../../raft/core/voters.ts'
import { type StateMachine, StoreBehindError } from '../../raft/ports.ts'
import {
  APPLIED_MARK,
  encodeAppliedMark,
  encodeInstallMark,
  FORMAT_VERSION,
  INSTALL_MARK,
  type InstallMark,
  REFILL_MARK,
  type StoreMarks,
} from '../leveldb/marks.ts'
import type { Database, MakeDurable, SortedStore } from '../leveldb/sorted-store.ts'
import { ForeignStoreError, StoreDamagedError } from '../leveldb/store-errors.ts'
import { OneAtATime } from '../util/one-at-a-time.ts'
import { BasisCheck, basesIn } from './basis.ts'
import { DigestRing } from './digest-ring.ts'
import { digestText } from './digest-sum.ts'
import { erasureTotalsIn } from './erasures/erasure.ts'
import type { EventJournal } from './event-journal.ts'
import type { Decision } from './events/decide.ts'
import { type ResumePoint, receivingMark, resumePointIn } from './events/resume-point.ts'
import type { Chunk } from './events/snapshot-chunk.ts'
import { damageIfMalformed } from './formats/damage.ts'
import { type Content, commandsIn, openEntry, type Request } from './formats/entry.ts'
import type { Answered, Digests, EntryOutcome, EntryResult } from './formats/results.ts'
import { decodeState, encodeState } from './formats/state.ts'
import { Images, isImageOf } from './images.ts'
import { Install, type Offered, readOffer, usablePart } from './install.ts'
import { NO_EVENTS, Refusal } from './records/contract.ts'
import { ReplicatedRecords } from './records/replicated-records.ts'
import type { StateOptions } from './state-options.ts'

const LONG_APPLY_BYTES = 256 * 1024

const hasOps = (content: Content | null): boolean => content?.type === 'requests'

function rethrow(error: unknown): never {
  throw error
}

export class ReplicatedState implements StateMachine<EntryResult> {
  readonly records: ReplicatedRecords
  readonly #store: SortedStore
  readonly #makeDurable: MakeDurable
  readonly #journal: EventJournal
  readonly #ring: DigestRing
  readonly #nextTurn: (() => Promise<void>) | undefined
  readonly #pause: (() => Promise<unknown>) | undefined
  readonly #images: Images
  readonly #options: StateOptions
  readonly #offered = new WeakMap<Checkpoint, Offered & { emptied: number }>()
  readonly #emptyCheckpoint: Checkpoint

  #shownApplied: EntryId
  #damagedMarks: StoreDamagedError | null
  /** The same as in the database: a snapshot that is not in use yet, or a store to be emptied. */
  #mark: InstallMark | null
  #index: Index = 0
  #term: Term = 0
  /** True until a checkpoint has made the new content of an emptied store durable. */
  #refilling: boolean
  #install: Install | null = null
  /** If this changes during a read, the read has failed: it may have missed events. */
  #timesEmptied = 0
  #emptiedWhenVerified = 0
  #recorded: Index = 0
  /** Of the present apply. */
  #bases: BasisCheck | null = null
  readonly #changing = new OneAtATime()
  readonly #writing = new OneAtATime()

  protected constructor(
    { store, makeDurable }: Database,
    marks: StoreMarks,
    journal: EventJournal,
    options: StateOptions = {},
  ) {
    const { tenants = {}, digestsNoted, newestFormat, onFault = rethrow } = options
    this.records = new ReplicatedRecords(tenants, onFault, newestFormat)
    this.#options = options
    this.#store = store
    this.#images = new Images(store)
    this.#makeDurable = makeDurable
    this.#journal = journal
    this.#ring = new DigestRing(digestsNoted)
    this.#nextTurn = options.nextTurn
    this.#pause = options.pause
    this.#emptyCheckpoint = { ...ORIGIN, state: this.#stateWith(journal.emptyState) }
    this.#shownApplied = marks.applied
    this.#damagedMarks = marks.damage
    this.#mark = marks.install
    this.#refilling = marks.refilling
  }

  shownApplied(): EntryId {
    return this.#shownApplied
  }

  async redoFrom(checkpoint: Checkpoint | null): Promise<void> {
    if (this.#damagedMarks !== null) throw this.#damagedMarks
    await this.stored()
    const start = checkpoint ?? this.#emptyCheckpoint
    const { events, records } = decodeState(start.state)
    this.records.mustKnow(records.format)
    const position = this.#journal.positionIn(events)
    if (this.#mark?.phase === 'emptying') {
      // Only the caller knows whether anything can replace a store that has a checkpoint.
      if (start.index > 0) throw new StoreBehindError('the store was found to be wrong')
      await this.empty()
    }
    const lines = await this.#images.read(start.index)
    if (!(await this.#holds(start)) || !isImageOf(start, lines)) {
      throw new StoreBehindError(
        `the log promises position ${position} at index ${start.index}; the store, which shows ` +
          `index ${this.#shownApplied.index}, does not hold it`,
      )
    }
    this.#install = null
    const { packs } = this.#journal
    await this.#changing.run(() => packs.load())
    // A part of a snapshot stays for the next offer, unless an entry is applied first.
    const mayResume = resumePointIn(this.#mark)?.start === position
    // The node has sometimes died before it could use a complete snapshot. Then it does not need that one.
    if (this.#mark !== null && !this.#verified(start) && !mayResume) {
      await this.#changing.run(() => this.#dropUnchecked(position, start.index))
    }
    // The log writes the later groups again, one by one.
    if (!mayResume) await this.#changing.run(() => packs.unpackAbove(position))
    await this.#images.deleteAfter(start.index)
    await this.#changing.run(() => this.#goTo(start, lines))
    this.#recorded = start.index
  }

  async resumeRebuild(): Promise<boolean> {
    if (!this.#refilling || resumePointIn(this.#mark)?.start !== 0) return false
    await this.redoFrom(null)
    return true
  }

  empty({ isAheadOfLog } = { isAheadOfLog: false }): Promise<void> {
    this.#timesEmptied += 1
    return this.#changing.run(() => this.#empty(isAheadOfLog))
  }

  async #empty(isAheadOfLog: boolean): Promise<void> {
    this.#install = null
    // A failed write of the damaged database does not matter any more.
    await this.stored().catch(() => {})
    this.#damagedMarks = null
    // An unfinished replacement has nothing but what the log or a peer has given it.
    await this.#options.replaceFiles?.(this.#refilling && !isAheadOfLog ? 'discard' : 'keep')
    await this.#goTo(this.#emptyCheckpoint, [])
    await this.#setRefilling(true)
    await this.#setMark({ phase: 'emptying', offer: this.#emptyCheckpoint })
    await this.#journal.clear()
    await this.#images.deleteAfter(0)
    await this.#makeDurable()

    const batch = this.#store.batch()
    batch.del(APPLIED_MARK)
    batch.del(INSTALL_MARK)
    await batch.write()
    this.#mark = null
    this.#shownApplied = ORIGIN
  }

  apply(entries: readonly Entry[]): Promise<readonly (EntryResult | null)[]> {
    return this.#writing.run(() => this.#apply(entries))
  }

  async #apply(entries: readonly Entry[]): Promise<readonly (EntryResult | null)[]> {
    const last = entries.at(-1)
    if (last === undefined) return []
    if (entries[0]!.index !== this.#index + 1) {
      throw new Error(`apply of index ${entries[0]!.index} after index ${this.#index}`)
    }
    const overtakesSnapshot = this.#mark?.phase === 'verified'
    if (this.#mark !== null) await this.#settleInstall(last.index)

    const contents = entries.map(({ type, data }) => (type === 'normal' ? openEntry(data) : null))
    if (overtakesSnapshot) await this.#journal.unpackFor(contents.flatMap(commandsIn))
    await this.#journal.followLogFormat(this.records.format)
    const bases = contents.flatMap(basesIn)
    const digestAt = (index: Index) => this.digestsAt(index)?.events
    this.#bases = bases.length > 0 ? await BasisCheck.prepare(bases, this.#journal, digestAt) : null
    const step = await this.#emptyAtNextStartIfForeign(
      this.#journal.prepare(contents.flatMap(commandsIn), contents.some(hasOps)),
    )
    const isLong = entries.reduce((sum, { data }) => sum + data.length, 0) > LONG_APPLY_BYTES
    const onlyEvents = entries.every(
      ({ type }, place) => type === 'noop' || contents[place]?.type === 'events',
    )
    // Pause after much work, so that heartbeats are sent in time. But if locks or the queue have
    // changed, go on without a pause. Otherwise, clients could read an incomplete change.
    const nextTurn = isLong && onlyEvents ? this.#nextTurn : undefined
    const outcomes = await this.#emptyAtNextStartIfForeign(
      this.#decide(entries, contents, step, nextTurn),
    )
    if (nextTurn) await nextTurn()
    const { index, term } = last
    const value = encodeAppliedMark({ index, term, state: this.#stateWith(step.state) })
    this.#journal.advance(step, { key: APPLIED_MARK, value })
    this.#journal.dueToMs = this.records.dueToMs

    this.#index = index
    this.#term = term
    this.#shownApplied = { index, term }
    this.#restartInstall()
    this.records.store.tellWatchers()
    // The results release the next proposal, which may be as long.
    if (nextTurn) await nextTurn()
    return outcomes
  }

  stored(): Promise<void> {
    return this.#journal.stored()
  }

  async checkpoint(): Promise<Checkpoint | null> {
    const checkpoint = this.#present()
    const { position, packs } = this.#journal
    const image = this.#images.next(this.records.store)
    const emptied = this.#timesEmptied
    try {
      await this.stored()
      await this.#images.write(checkpoint.index, image, this.#pause)
      await this.#makeDurable()
      if (emptied !== this.#timesEmptied) return null
      packs.durableTo = position
      if (this.#refilling) {
        await this.#setRefilling(false)
        // If a power cut brought the mark back, the next start would empty the store without need.
        await this.#makeDurable()
      }
    } catch (error) {
      if (emptied === this.#timesEmptied) throw error
      return null
    }
    return checkpoint
  }

  offer(): Checkpoint {
    const offer = this.#present()
    const erasures = this.#journal.erasures.count
    this.#offered.set(offer, {
      records: this.records.store.lines(),
      erasures,
      emptied: this.#timesEmptied,
    })
    return offer
  }

  async recorded(index: Index): Promise<void> {
    await this.#images.recorded(index)
    this.#recorded = index
    if (!this.#refilling) await this.#options.dropOlderCopies?.()
  }

  async readChunk(offer: Checkpoint, after: number, bytesMax: number): Promise<Chunk> {
    const emptied = this.#timesEmptied
    // An offer of an earlier store is outdated: this one may lack events, or come from a peer that has purged more.
    if ((this.#offered.get(offer)?.emptied ?? emptied) < emptied)
      return { next: after, data: new Uint8Array(0) }
    try {
      await this.stored()
      const read = () => readOffer(this.#journal, offer, this.#offered.get(offer), after, bytesMax)
      const { ended } = this.#journal.purge.deletions
      const chunk = await read()
      // A pack can be newer than the iterator that led to it. The chunk would then lack deleted events, and
      // also the later tombstone that has their count.
      return this.#journal.purge.deletions.begun === ended ? chunk : await this.#changing.run(read)
    } catch (error) {
      if (emptied === this.#timesEmptied) throw damageIfMalformed(error)
      throw new StoreDamagedError('the store was emptied while it was read')
    }
  }

  async beginInstall(offer: Checkpoint, sender = ''): Promise<number> {
    await this.stored()
    if (this.#install?.retarget(offer, sender) !== true) {
      const { position } = this.#journal
      const arrived = this.#install === null ? resumePointIn(this.#mark) : this.#install.point
      this.#install = null
      const point = await usablePart(this.#journal, arrived, offer)
      // Also events from before a restart: the snapshot would not replace those that it has deleted.
      await this.#changing.run(() =>
        point === null ? this.#dropUnchecked(position) : this.#rewind(offer, point),
      )
      this.#install = new Install(this.#journal, offer, sender, point)
    }
    return this.#install!.position
  }

  async installChunk(data: Uint8Array): Promise<number> {
    if (this.#install === null) return this.#journal.position
    const install = this.#install
    const point = await install.durablePoint(this.#makeDurable, this.#options.unsavedBytesMax)
    this.#mark = receivingMark(install.offer, point)
    const mark = { key: INSTALL_MARK, value: encodeInstallMark(this.#mark) }
    await this.#journal.followLogFormat(decodeState(install.offer.state).records.format)
    await this.betweenEntries(() => install.add(data, mark))
    return install.position
  }

  async dropSavedInstall(): Promise<void> {
    if (this.#install === null && resumePointIn(this.#mark) !== null) await this.dropInstall()
  }

  async dropInstall(): Promise<void> {
    this.#install = null
    if (this.#mark?.phase !== 'receiving') return
    await this.#changing.run(() => this.#dropUnchecked(this.#journal.position))
  }

  /** The last event of a snapshot that has arrived. Null while none is on its way. */
  get copiedTo(): number | null {
    return this.#install?.point?.reached.totals.position ?? null
  }

  installComplete(): boolean {
    return this.#install?.complete === true
  }

  installDiverges(): boolean {
    return this.#journal.position > 0 && this.#install?.hasOtherEvents === true
  }

  async verifyInstall(): Promise<boolean> {
    if (this.#install === null) throw new Error('no install is under way')
    await this.stored()
    if (!this.#install.agrees()) {
      await this.#setMark({ phase: 'emptying', offer: this.#emptyCheckpoint })
      return false
    }
    const { offer, lines } = this.#install
    await this.#images.install(offer.index, lines)
    await this.#setMark({ phase: 'verified', offer })
    this.#emptiedWhenVerified = this.#timesEmptied
    return true
  }

  async restore(checkpoint: Checkpoint): Promise<void> {
    if (this.#emptiedWhenVerified < this.#timesEmptied)
      throw new StoreDamagedError('the store was emptied before its snapshot could be used')
    if (!this.#verified(checkpoint)) throw new Error('restore of what was not verified')
    this.#install = null
    await this.stored()
    const lines = await this.#images.read(checkpoint.index)
    await this.#changing.run(() => this.#goTo(checkpoint, lines))
  }

  async close(): Promise<void> {
    this.#journal.close()
    await this.#changing.done
    await this.stored().catch(() => {}) // The next start applies the entries again.
    const point = this.#mark?.phase === 'receiving' ? this.#install?.point : null
    // If this fails, the transfer resumes at an earlier point.
    if (point) await this.#savePoint(this.#mark!.offer, point).catch(() => {})
    await this.#store.close()
  }

  get appliedIndex(): Index {
    return this.#index
  }

  get generation(): number {
    return this.#timesEmptied
  }

  /** The store has events of a snapshot that is not in use yet. */
  protected get hasInstall(): boolean {
    return this.#mark !== null
  }

  /** The last checkpoint that is in the log. */
  protected get recordedIndex(): Index {
    return this.#recorded
  }

  digestsAt(index: Index): Digests | null {
    const sums = this.#ring.at(index)
    return sums && { events: digestText(sums.events), records: digestText(sums.records) }
  }

  protected async read<T>(reading: (position: number) => Promise<T>): Promise<T> {
    const { isReadable = () => true, onDamage } = this.#options
    const emptied = this.#timesEmptied
    const { position } = this.#journal
    const wasReadable = isReadable()
    const [ended] = await Promise.allSettled([this.stored().then(() => reading(position))])
    if (emptied !== this.#timesEmptied || !wasReadable || !isReadable()) {
      throw new SekaliError('rebuilding', 'this node is building its store again; ask another')
    }
    if (ended.status === 'fulfilled') return ended.value
    const error = damageIfMalformed(ended.reason)
    if (!(error instanceof StoreDamagedError)) throw error
    onDamage?.(error)
    throw new SekaliError('rebuilding', 'this node has a damaged store; ask another')
  }

  /** For work on old events beside the log. Nobody empties or closes the store in the middle of it. */
  protected change<T>(work: (position: number) => Promise<T>): Promise<T> {
    return this.#changing.run(() => this.read(work))
  }

  /** For changes of what apply() reads, and writes later. */
  protected betweenEntries<T>(work: () => Promise<T>): Promise<T> {
    return this.#writing.run(() => this.stored().then(work))
  }

  async #decide(
    entries: readonly Entry[],
    contents: readonly (Content | null)[],
    step: Decision,
    nextTurn: StateOptions['nextTurn'],
  ): Promise<readonly (EntryResult | null)[]> {
    const results: (EntryResult | null)[] = []
    for (const [place, entry] of entries.entries()) {
      const content = contents[place]!
      this.#bases?.note(step.totals)
      if (entry.index === 1) this.records.firstEntryTerm = entry.term
      if (nextTurn && content?.type === 'events') {
        const steps = step.decideInSteps(this.records.dueToMs, this.records.format)
        let last = steps.next()
        for (; !last.done; last = steps.next()) await nextTurn()
        results.push(last.value)
      } else results.push(this.#decideOne(entry, content, step))
      this.#ring.note(entry.index, { events: step.digest, records: this.records.store.digest })
    }
    return results
  }

  #decideOne(entry: Entry, content: Content | null, step: Decision): EntryResult | null {
    const { term, type, data } = entry
    if (type === 'config') this.records.configure(decodePins(data).map(({ node }) => node))
    switch (content?.type) {
      case 'events':
        return step.decide(this.records.dueToMs, this.records.format)
      case 'requests':
        return content.requests.map((request) => this.#carryOut(request, step))
      case 'clock':
        // After an election, an entry of the old leader may come late. Its time is no longer right.
        if (content.term === term) this.records.passTime(content)
        return null
      case 'raise':
        if (content.term === term) this.records.raise(content.format)
        return null
      default:
        return null
    }
  }

  #carryOut({ ops, command }: Request, step: Decision): Answered<EntryOutcome> {
    const answers =
      this.#bases?.refusal(ops, step.totals) ??
      this.records.carryOut(ops, command === null ? NO_EVENTS : step.look())
    if (answers instanceof Refusal) {
      if (command !== null) step.skip()
      return answers
    }
    return {
      answers,
      outcome: command === null ? null : step.decide(this.records.dueToMs, this.records.format),
    }
  }

  async #emptyAtNextStartIfForeign<T>(work: Promise<T>): Promise<T> {
    try {
      return await work
    } catch (error) {
      if (error instanceof ForeignStoreError) {
        await this.#setMark({ phase: 'emptying', offer: this.#emptyCheckpoint })
      }
      throw error
    }
  }

  #present(): Checkpoint {
    const state = this.#stateWith(this.#journal.state)
    return { index: this.#index, term: this.#term, state }
  }

  #stateWith(events: Uint8Array): Uint8Array {
    return encodeState({ records: this.records.totals, events })
  }

  async #holds(checkpoint: Checkpoint): Promise<boolean> {
    const applied = this.#shownApplied.index >= checkpoint.index
    const durable = !this.#refilling || checkpoint.index === 0
    const gotThere = (applied && durable) || this.#verified(checkpoint)
    return gotThere && (await this.#journal.endsAt(decodeState(checkpoint.state).events))
  }

  #verified({ index, term, state }: Checkpoint): boolean {
    if (this.#mark?.phase !== 'verified') return false
    const { offer } = this.#mark
    return offer.index === index && offer.term === term && Buffer.compare(offer.state, state) === 0
  }

  async #goTo(checkpoint: Checkpoint, lines: readonly string[]): Promise<void> {
    const { index, term, state } = checkpoint
    if (this.#verified(checkpoint)) {
      // These changes are in one batch, so that one of the two marks always shows this checkpoint.
      const batch = this.#store.batch()
      batch.put(APPLIED_MARK, encodeAppliedMark(checkpoint))
      batch.del(INSTALL_MARK)
      batch.del(REFILL_MARK)
      await batch.write()
      this.#mark = null
      this.#refilling = false
      this.#shownApplied = { index, term }
    }
    const { records, events } = decodeState(state)
    await this.#journal.goTo(events, erasureTotalsIn(lines).count)
    this.records.load(lines, records)
    this.#journal.dueToMs = this.records.dueToMs
    this.#index = index
    this.#term = term
    this.#ring.forget()
    this.#ring.note(index, { events: this.#journal.digest, records: records.digest })
  }

  /**
   * New events could pass for duplicates of those in an incomplete snapshot. So that one goes first. A
   * complete one stays until this node has applied as much.
   */
  async #settleInstall(index: Index): Promise<void> {
    if (this.#mark?.phase === 'receiving') {
      await this.#dropUnchecked(this.#journal.position)
    } else if (this.#mark !== null) {
      if (index >= this.#mark.offer.index) await this.#setMark(null)
      this.#install = null
    }
  }

  /** The parts that had arrived are gone. The transfer goes on after the newest event of this node. */
  #restartInstall(): void {
    if (this.#install === null || this.#mark !== null) return
    const { offer, sender } = this.#install
    const { events } = decodeState(offer.state)
    const isStillUseful = this.#journal.positionIn(events) >= this.#journal.position
    this.#install = isStillUseful ? new Install(this.#journal, offer, sender) : null
  }

  async #savePoint(offer: Checkpoint, point: ResumePoint): Promise<void> {
    await this.#makeDurable()
    await this.#setMark(receivingMark(offer, point))
  }

  async #rewind(offer: Checkpoint, point: ResumePoint): Promise<void> {
    await this.#savePoint(offer, point)
    await this.#journal.dropAbove(point.reached.totals.position)
    if (this.#index === 0) await this.#journal.erasures.clear()
    await this.#makeDurable()
  }

  async #dropUnchecked(position: number, index: Index = this.#index): Promise<void> {
    // First, or a crash could leave a resume point without its events.
    if (resumePointIn(this.#mark) !== null)
      await this.#setMark(receivingMark(this.#mark!.offer, null))
    await this.#journal.dropAbove(position)
    if (index === 0) await this.#journal.erasures.clear()
    await this.#makeDurable()
    await this.#setMark(null)
  }

  async #setMark(mark: InstallMark | null): Promise<void> {
    await this.#putOrDelete(INSTALL_MARK, mark && encodeInstallMark(mark))
    this.#mark = mark
    if (mark !== null) await this.#makeDurable()
  }

  async #setRefilling(refilling: boolean): Promise<void> {
    await this.#putOrDelete(REFILL_MARK, refilling ? Uint8Array.of(FORMAT_VERSION) : null)
    this.#refilling = refilling
  }

  async #putOrDelete(key: Uint8Array, value: Uint8Array | null): Promise<void> {
    const batch = this.#store.batch()
    if (value === null) batch.del(key)
    else batch.put(key, value)
    await batch.write()
  }
}
