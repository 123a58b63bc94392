// The work on stored events that each node does by itself, beside the log: purge, sweep, scrub,
// columns and packing. None of it changes a result of apply. node/background/ decides when a step runs.

import type { Entry, Index } from '../../raft/core/types.ts'
import { JOBS_LOG_FORMAT, PACKS_LOG_FORMAT, RUNS_LOG_FORMAT } from '../legacy/log-formats.ts'
import { isOfFilter } from '../leveldb/key-kinds.ts'
import {
  batchesOf,
  type KeyRange,
  prepareCompaction,
  type SortedStore,
} from '../leveldb/sorted-store.ts'
import { DamagedValueError } from '../leveldb/store-errors.ts'
import type { ColdWork } from './cold/cold-blocks.ts'
import { Scope } from './erasures/scope.ts'
import type { EventJournal } from './event-journal.ts'
import { Scrubber } from './events/scrubber.ts'
import type { Totals } from './formats/totals.ts'
import { IMAGE_KEYS } from './images.ts'
import { lastWithForgotten } from './purge/log-search.ts'
import { COMPACT_AFTER_BYTES as PURGE_AFTER_BYTES, type PurgeStep } from './purge/purge.ts'
import type { Packing } from './queries/types.ts'
import type { AddressedOp } from './records/contract.ts'
import type { ReplicatedRecords } from './records/replicated-records.ts'
import type { StateOptions } from './state-options.ts'

const ALL_TOPICS = new Scope('**')
/** While clients publish, each compaction first rewrites about 40 MB of new data. */
const COMPACT_AFTER_BYTES = 128 * 1024 * 1024
/** Large writes arrive packed. The few plain values between them are left to LevelDB's own compactions. */
const FREED_SHARE_MIN = 1 / 16

/**
 * How soon the next round of the purge is worth its compactions.
 * - much: it frees enough space or memory, or somebody waits for it.
 * - erased: the content of an erasure is still in the store.
 * - little: rules have forgotten little or nothing.
 */
export type PurgeNeed = 'much' | 'erased' | 'little'

/** What the state machine lends to its maintenance. The functions are those of ReplicatedState. */
export interface Maintained extends Pick<StateOptions, 'compact' | 'verifier' | 'purgeStepEvents'> {
  readonly store: SortedStore
  readonly journal: EventJournal
  readonly records: ReplicatedRecords
  readonly appliedIndex: () => Index
  readonly recordedIndex: () => Index
  readonly generation: () => number
  readonly hasInstall: () => boolean
  readonly hasForgotten: () => boolean
  readonly read: <T>(reading: (position: number) => Promise<T>) => Promise<T>
  readonly change: <T>(work: (position: number) => Promise<T>) => Promise<T>
  readonly betweenEntries: <T>(work: () => Promise<T>) => Promise<T>
}

export class Maintenance {
  /** What the compactions of the purge have written. */
  purgedBytes = 0
  /** Somebody waits for `cleanIndex` to reach this entry. */
  awaitedIndex: Index = 0
  readonly #state: Maintained
  readonly #scrubber: Scrubber
  /** `dueAt`: the images are compacted once the log has a checkpoint from there on. */
  #images: { expunges: number; dueAt: Index | null } = { expunges: 0, dueAt: 0 }
  /** Under steady erasures the purge is never done, so the images also get a turn after each compaction. */
  #isTurnOfImages = false
  /** At the end of the last round of the purge: what it has covered, and `acceptedBytes` of the journal. */
  #round = { index: 0, acceptedBytes: 0 }

  constructor(state: Maintained) {
    this.#state = state
    this.#scrubber = this.#newScrubber()
  }

  #newScrubber(): Scrubber {
    const { store, records, journal, verifier } = this.#state
    const mayHold = (key: Uint8Array): boolean => journal.filter.mayHold(key)
    return new Scrubber(store, records.cuts, journal.erasures.index, mayHold, verifier)
  }

  /**
   * Begins a round of its own, for a dispute (peers/dispute.ts). Each step first checks the given positions.
   * The last one returns the number of ids that are stored twice, and all others null.
   */
  audit(): (positions: readonly number[]) => Promise<number | null> {
    const { journal, change, generation } = this.#state
    const [scrubber, audited, { totals }] = [this.#newScrubber(), generation(), journal]
    return (positions) =>
      change(async (last) => {
        if (generation() !== audited) throw new Error('the audited store has been given up')
        await scrubber.checkAt(positions.filter((position) => position <= last))
        return (await this.#scrubNext(scrubber, totals)) ? scrubber.doubled : null
      })
  }

  recentDuplicates(): number[] {
    return this.#state.journal.recentDuplicates()
  }

  /** Checks the next part of the store, and calls `onTurn` once it has the lock. Returns true at the end of each round. */
  async scrub(onTurn?: () => void): Promise<boolean> {
    const { journal, change } = this.#state
    const { totals } = journal
    try {
      return await change(() => {
        onTurn?.()
        return this.#scrubNext(this.#scrubber, totals)
      })
    } catch (error) {
      this.#scrubber.restart()
      throw error
    }
  }

  async #scrubNext(scrubber: Scrubber, totals: Totals): Promise<boolean> {
    try {
      return await scrubber.next(totals)
    } catch (error) {
      if (!(error instanceof DamagedValueError && isOfFilter(error.key))) throw error
      await this.#state.journal.filter.dropSaved(this.#state.store, error)
      return false
    }
  }

  /** The part of the store that the present round has checked, from 0 to 1. */
  get scrubbed(): number {
    return this.#scrubber.progress
  }

  /** Loads a part of the catalog of segments. Returns false if it is complete. */
  async loadCatalog(): Promise<boolean> {
    const { segments } = this.#state.journal
    if (segments.isLoaded || !this.#coldWork().mayIndex) return false
    await this.#state.change(() => segments.loadSome())
    return true
  }

  #coldWork(last: number = this.#state.journal.position): ColdWork {
    const { format, cuts } = this.#state.records
    const { blocks } = this.#state.journal.segments
    const purgedSpans = new Set<number>()
    for (const [, to] of cuts.all()) purgedSpans.add(blocks.spanOf(to).from)
    return {
      last,
      mayIndex: format >= RUNS_LOG_FORMAT,
      forgottenTo: cuts.upToFor(ALL_TOPICS),
      purgedSpans,
    }
  }

  get mayPack(): boolean {
    return this.#state.records.format >= PACKS_LOG_FORMAT
  }

  summaries(): { built: number; pending: number } {
    const { segments, cold } = this.#state.journal
    const built = Math.floor(segments.catalog.size / segments.blocks.size)
    return { built, pending: cold.unindexed(this.#coldWork()) }
  }

  /**
   * Indexes and packs some blocks, or frees the room of those that are packed. Returns false if
   * there was nothing to do. `compactsNow`: even a little room is worth a compaction.
   */
  async pack({ compactsNow = true, mayGrow = true, isTight = false } = {}): Promise<boolean> {
    const { journal, records, change } = this.#state
    if (!this.mayPack) return false
    if (journal.packs.progress.uncompactedBytes > (compactsNow ? 0 : COMPACT_AFTER_BYTES))
      return this.#compactPacked().then(() => true)
    if (!mayGrow || this.packing().pendingBlocks === 0) return false
    if (await this.loadCatalog()) return true
    await change(async (last) => {
      const work = this.#coldWork(last)
      // No older release may open a store with columns: its purge would leave them behind.
      await journal.followLogFormat(records.format)
      await journal.cold.next({
        ...work,
        isTight,
        mayIndex: work.mayIndex && journal.segments.isLoaded,
      })
    })
    return true
  }

  packing(): Packing {
    const [{ packs, cold }, work] = [this.#state.journal, this.#coldWork()]
    const { logicalBytes, storedBytes } = packs.progress
    const unindexed = work.mayIndex ? cold.unindexed(work) : 0
    return {
      logicalBytes,
      storedBytes,
      pendingBlocks: Math.max(cold.unpacked(work.last), unindexed),
    }
  }

  /**
   * In events. Undefined while nothing may be packed. New events get their columns with their packs. Those
   * that an erasure or an upgrade has left without columns take no room, so publishers do not wait for them.
   */
  packBacklog(): number | undefined {
    const { cold, segments, position } = this.#state.journal
    return this.mayPack ? cold.unpacked(position) * segments.blocks.size : undefined
  }

  purgeBacklog(): number {
    const { journal, records } = this.#state
    return journal.purge.backlog(records.cuts)
  }

  purgeNeed(): PurgeNeed {
    const { journal, records } = this.#state
    const { purge, acceptedBytes } = journal
    // A size limit forgets as much as is published, however large the events are.
    const hasGrown = acceptedBytes - this.#round.acceptedBytes >= PURGE_AFTER_BYTES
    const isMuch =
      purge.hasMuchToFree(records.cuts, journal.position) || purge.hasManyErasures(records.cuts)
    if (isMuch || (hasGrown && this.hasNewCuts)) return 'much'
    if (!this.#hasErasedContent) return 'little'
    return this.awaitedIndex > this.#round.index ? 'much' : 'erased'
  }

  /** Something was forgotten since the last round of the purge began. */
  get hasNewCuts(): boolean {
    return this.#state.journal.purge.isBetweenRounds(this.#state.records.cuts)
  }

  get #hasErasedContent(): boolean {
    const { journal, records, hasForgotten } = this.#state
    const { dueAt, expunges } = this.#images
    const hasOldImages = dueAt !== null || expunges !== records.store.expunges
    return journal.purge.hasErasures(records.cuts) || (hasOldImages && hasForgotten())
  }

  /** No file of the store has what was erased up to this log entry. */
  get cleanIndex(): Index {
    return this.#hasErasedContent ? this.#round.index : this.#state.appliedIndex()
  }

  /** As of the log entry `index`. */
  get forgotten(): { readonly index: Index; readonly isAny: boolean; readonly erasures: number } {
    const { journal, records, hasForgotten, appliedIndex } = this.#state
    const erasures = journal.erasures.count + records.cuts.singles
    return { index: appliedIndex(), isAny: hasForgotten(), erasures }
  }

  /**
   * The index of the last of these applied entries that has forgotten content, or 0. `isForErasure`: an op that
   * may quote an event, and does not name it, counts as well.
   */
  lastWithForgotten(entries: readonly Entry[], isForErasure: boolean): Promise<Index> {
    const { store, journal, records, change } = this.#state
    const quotedBy = (op: AddressedOp): readonly number[] | true => {
      const quoted = records.quotes(op)
      return quoted === 'unnamed' ? isForErasure || [] : quoted
    }
    const searched = { store, cuts: records.cuts, erasures: journal.erasures.index, quotedBy }
    return change((last) => lastWithForgotten(entries, { ...searched, last }))
  }

  /** Reads the images of the records, which compares their checksums. */
  verifyImages(): Promise<void> {
    return this.#state.read(async () => {
      for await (const _ of batchesOf(this.#state.store, IMAGE_KEYS));
    })
  }

  async #compactPacked(): Promise<void> {
    const { store, journal, read, change, compact } = this.#state
    const { compactedTo, to, storedBytes, uncompactedBytes } = journal.packs.progress
    const rewrittenBytes = (storedBytes * (to - compactedTo)) / to
    if (uncompactedBytes >= rewrittenBytes * FREED_SHARE_MIN) {
      const keys = journal.packs.keysOf(compactedTo, to)
      await change(() => prepareCompaction(store, [keys]))
      await read(async () => compact?.(keys))
    }
    await change(() => journal.packs.compacted(to))
  }

  /** Takes the content out of some forgotten events. Call it until it returns `done`. */
  async purge(): Promise<PurgeStep> {
    const { journal, records, change, ...state } = this.#state
    const { purge } = journal
    if (this.#isTurnOfImages) {
      // A compaction of the images that fails has had its turn, and does not hold up the events.
      this.#isTurnOfImages = false
      this.#isTurnOfImages = (await this.#purgeImages()) === 'checkpoint'
      if (this.#isTurnOfImages) return 'checkpoint'
      if (purge.isBetweenRounds(records.cuts)) return 'rest'
    }
    const step = await change(() =>
      purge.next({
        cuts: records.cuts,
        applied: state.appliedIndex(),
        shortens: records.format >= JOBS_LOG_FORMAT,
        recorded: state.recordedIndex(),
        stepEvents: state.purgeStepEvents,
        betweenEntries: state.betweenEntries,
      }),
    )
    if (step === 'done') {
      this.#planImages()
      return this.#purgeImages()
    }
    if (step !== 'compact') return step
    for (const range of await change(() => purge.toCompact())) await this.#compactPurged(range)
    await change(() => purge.compacted(records.cuts))
    this.#planImages()
    this.#isTurnOfImages = true
    return 'more'
  }

  async #compactPurged(range: KeyRange): Promise<void> {
    const { read, compact } = this.#state
    const bytes = await read(async () => compact?.(range))
    this.purgedBytes += bytes ?? 0
  }

  #planImages(): void {
    const { records, appliedIndex } = this.#state
    const { expunges } = records.store
    if (this.#images.expunges !== expunges) this.#images = { expunges, dueAt: appliedIndex() }
  }

  /**
   * Older images of the records can quote forgotten events, as the reason of a dead letter does. The
   * checkpoint after an expunge() replaces them all. A start compacts them, too: a crash may have come between.
   */
  async #purgeImages(): Promise<PurgeStep> {
    const { journal, recordedIndex, hasForgotten } = this.#state
    const { dueAt } = this.#images
    if (dueAt !== null && hasForgotten()) {
      if (recordedIndex() < dueAt) return 'checkpoint'
      await this.#compactPurged(IMAGE_KEYS)
    }
    this.#images.dueAt = null
    this.#round = { index: journal.purge.purgedIndex, acceptedBytes: journal.acceptedBytes }
    return 'done'
  }

  /**
   * A record that is long gone may have quoted an event that a rule forgets later, so no op knows that an
   * image must go. Returns false if no checkpoint could replace the images now, or none needs to.
   */
  expungeImages(): boolean {
    const { records, appliedIndex, recordedIndex, hasForgotten } = this.#state
    if (!hasForgotten() || appliedIndex() <= recordedIndex()) return false
    records.store.expunges += 1
    return true
  }

  /** Saves a part of the filter of ids. Returns false if there was nothing to do. */
  async saveFilter(): Promise<boolean> {
    const { journal, change, hasInstall } = this.#state
    // The journal of a snapshot would outlast the save, and a start would count its ids twice.
    if (!journal.isFilterUnsaved || hasInstall()) return false
    await change((position) => journal.saveFilter(position))
    return true
  }

  /** Frees the room of some deleted ids. Returns false if there was nothing to do. */
  async sweep(): Promise<boolean> {
    const { journal, read, compact } = this.#state
    const { sweep } = journal
    if (!sweep.isUnderWay) return false
    const part = await read(() => sweep.next())
    if (part !== null) await read(async () => compact?.(part))
    return true
  }

  storeWasEmptied(): void {
    this.#scrubber.restart()
    this.#round.index = 0
  }

  snapshotWasRestored(index: Index): void {
    this.#images.dueAt = index
  }
}
