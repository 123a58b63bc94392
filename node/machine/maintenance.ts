// The work on stored events that each node does by itself, beside the log: purge, sweep, scrub, block
// summaries and packing. None of it changes a result of apply. node/background/ decides when a step runs.

import type { Index } from '../../raft/core/types.ts'
import { prepareCompaction, type SortedStore } from '../leveldb/sorted-store.ts'
import { Scope } from './erasures/scope.ts'
import type { EventJournal } from './event-journal.ts'
import { Scrubber } from './events/scrubber.ts'
import { PACKS_LOG_FORMAT } from './formats/log-format.ts'
import { IMAGE_KEYS } from './images.ts'
import type { PurgeStep } from './purge/purge.ts'
import type { Packing } from './queries/types.ts'
import type { ReplicatedRecords } from './records/replicated-records.ts'
import type { IndexName } from './search/summaries.ts'
import type { StateOptions } from './state-options.ts'

const ALL_TOPICS = new Scope('**')
/** An older release can open a store below this log format, and its purge would leave summaries behind. */
const FORMAT_OF_SUMMARIES = 3
/** While clients publish, each compaction first rewrites about 40 MB of new data. */
const COMPACT_AFTER_BYTES = 128 * 1024 * 1024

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
  readonly #state: Maintained
  readonly #scrubber: Scrubber
  /** `dueAt`: the images are compacted once the log has a checkpoint from there on. */
  #images: { expunges: number; dueAt: Index | null } = { expunges: 0, dueAt: 0 }
  /** Under steady erasures the purge is never done, so the images also get a turn after each compaction. */
  #isTurnOfImages = false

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
        return (await scrubber.next(totals)) ? scrubber.doubled : null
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
        return this.#scrubber.next(totals)
      })
    } catch (error) {
      this.#scrubber.restart()
      throw error
    }
  }

  /** The part of the store that the present round has checked, from 0 to 1. */
  get scrubbed(): number {
    return this.#scrubber.progress
  }

  /** Loads or builds the next summaries of blocks. Returns false if there was nothing to do. */
  async summarize({ mayWrite } = { mayWrite: true }): Promise<boolean> {
    if (this.#state.records.format < FORMAT_OF_SUMMARIES) return false
    if (await this.#loadIndexes()) return true
    return mayWrite && this.summaries().pending > 0 && this.#workOnBlocks(['fields'], false)
  }

  /** Returns false if they are all loaded. */
  async #loadIndexes(): Promise<boolean> {
    const { fields, texts } = this.#state.journal.summaries
    const unloaded = (this.mayPack ? [fields, texts] : [fields]).find((index) => !index.isLoaded)
    if (unloaded !== undefined) await this.#state.change(() => unloaded.loadSome())
    return unloaded !== undefined
  }

  #workOnBlocks(indexes: readonly IndexName[], mayPack: boolean): Promise<boolean> {
    const { journal, records, change } = this.#state
    return change((last) =>
      journal.cold.next({ indexes, mayPack, last, forgottenTo: records.cuts.upToFor(ALL_TOPICS) }),
    )
  }

  get mayPack(): boolean {
    return this.#state.records.format >= PACKS_LOG_FORMAT
  }

  summaries(): { built: number; pending: number } {
    const { summaries, position } = this.#state.journal
    return { built: summaries.fields.count, pending: summaries.fields.pending(position) }
  }

  /**
   * Indexes and packs some blocks, or frees the room of those that are packed. Returns false if
   * there was nothing to do. `compactsNow`: even a little room is worth a compaction.
   */
  async pack({ compactsNow = true, mayGrow = true } = {}): Promise<boolean> {
    const { packs } = this.#state.journal
    if (!this.mayPack) return false
    if (packs.progress.uncompactedBytes > (compactsNow ? 0 : COMPACT_AFTER_BYTES))
      return this.#compactPacked().then(() => true)
    if (!mayGrow || this.packing().pendingBlocks === 0) return false
    if (!(await this.#loadIndexes())) await this.#workOnBlocks(['fields', 'texts'], true)
    return true
  }

  packing(): Packing {
    const { packs, cold, summaries, position } = this.#state.journal
    const { logicalBytes, storedBytes } = packs.progress
    const unindexed = [summaries.fields, summaries.texts].map((index) => index.pending(position))
    const pendingBlocks = Math.max(cold.unpacked(position), ...unindexed)
    return { logicalBytes, storedBytes, pendingBlocks }
  }

  /** In events. Undefined while nothing may be packed, and while all blocks seem to lack their indexes. */
  packBacklog(): number | undefined {
    const { blocks, fields, texts } = this.#state.journal.summaries
    const isKnown = this.mayPack && fields.isLoaded && texts.isLoaded
    return isKnown ? this.packing().pendingBlocks * blocks.size : undefined
  }

  purgeBacklog(): number {
    const { journal, records } = this.#state
    return journal.purge.backlog(records.cuts)
  }

  async #compactPacked(): Promise<void> {
    const { store, journal, read, change, compact } = this.#state
    const { compactedTo, to } = journal.packs.progress
    const keys = journal.packs.keysOf(compactedTo, to)
    await change(() => prepareCompaction(store, [keys]))
    await read(async () => compact?.(keys))
    await change(() => journal.packs.compacted(to))
  }

  /** Takes the content out of some forgotten events. Call it until it returns `done`. */
  async purge(): Promise<PurgeStep> {
    const { journal, records, read, change, compact, ...state } = this.#state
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
    for (const range of await change(() => purge.toCompact()))
      await read(async () => compact?.(range))
    await change(() => purge.compacted(records.cuts))
    this.#planImages()
    this.#isTurnOfImages = true
    return 'more'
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
    const { recordedIndex, hasForgotten, read, compact } = this.#state
    const { dueAt } = this.#images
    if (dueAt === null || !hasForgotten()) return 'done'
    if (recordedIndex() < dueAt) return 'checkpoint'
    await read(async () => compact?.(IMAGE_KEYS))
    this.#images.dueAt = null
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
  }

  snapshotWasRestored(index: Index): void {
    this.#images.dueAt = index
  }
}
