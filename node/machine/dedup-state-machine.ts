// The state machine of a node. The base class applies the log entries. This class adds the methods
// that read stored events.

import type { TopicsPage } from '../../client/contract/api/read.ts'
import type { KeptTopic } from '../../client/contract/api/retention.ts'
import { type Checkpoint, ORIGIN } from '../../raft/core/types.ts'
import { StoreBehindError } from '../../raft/ports.ts'
import { readMarks, type StoreMarks } from '../leveldb/marks.ts'
import type { Database, MakeDurable, SortedStore } from '../leveldb/sorted-store.ts'
import type { TimeRange } from './columns/head.ts'
import { digestText } from './digest-sum.ts'
import type { Cuts } from './erasures/cuts.ts'
import type { Scope } from './erasures/scope.ts'
import { EventJournal, type JournalOptions } from './event-journal.ts'
import { Survey } from './events/survey.ts'
import type { EventCursor } from './formats/command.ts'
import { topicOfId } from './formats/keys.ts'
import type { Totals } from './formats/totals.ts'
import { readRuns } from './ids/stored-ids.ts'
import { Maintenance } from './maintenance.ts'
import { StoreQueries } from './queries/queries.ts'
import {
  readDeferringTopics,
  readSchedule,
  type SchedulePage,
  type ScheduleQuery,
} from './queries/schedule.ts'
import type { RunSelect } from './queries/select.ts'
import { readTopicNames } from './queries/topics.ts'
import type {
  EventBlock,
  EventCount,
  EventId,
  EventReader,
  KeptTopicsQuery,
  Packing,
  Page,
  PageQuery,
  RenderEvent,
  ScanQuery,
  StoreStats,
  TopicAt,
  TopicsListener,
  Visitor,
} from './queries/types.ts'
import { ReplicatedState } from './replicated-state.ts'

export interface MachineOptions extends JournalOptions {
  readonly selectInThread?: RunSelect
}

export class DedupStateMachine extends ReplicatedState implements EventReader {
  readonly maintenance: Maintenance
  readonly #journal: EventJournal
  readonly #queries: StoreQueries
  readonly #store: SortedStore
  #stats: StoreStats | null = null
  #statsOf: Totals | null = null

  static async open(
    store: SortedStore,
    makeDurable: MakeDurable,
    options?: MachineOptions,
  ): Promise<DedupStateMachine> {
    const marks = await readMarks(store)
    const database = { store, makeDurable }
    const journal = new EventJournal(database, marks.format, options)
    return new DedupStateMachine(database, marks, journal, options)
  }

  private constructor(
    database: Database,
    marks: StoreMarks,
    journal: EventJournal,
    options?: MachineOptions,
  ) {
    super(database, marks, journal, options)
    this.#journal = journal
    journal.cuts = this.records.cuts
    const { store } = journal.packs
    const { cuts } = this.records
    this.#queries = new StoreQueries(store, journal.erasures, {
      cuts,
      segments: journal.segments,
      selectInThread: options?.selectInThread,
    })
    this.#store = store
    this.maintenance = new Maintenance({
      ...{ ...options, store, journal, records: this.records },
      appliedIndex: () => this.appliedIndex,
      recordedIndex: () => this.recordedIndex,
      generation: () => this.generation,
      hasInstall: () => this.hasInstall,
      hasForgotten: () => this.hasForgotten,
      read: (reading) => this.read(reading),
      change: (work) => this.change(work),
      betweenEntries: (work) => this.betweenEntries(work),
    })
  }

  stats(): StoreStats {
    const { totals } = this.#journal
    const { appliedIndex } = this
    if (this.#stats?.appliedIndex !== appliedIndex || this.#statsOf !== totals) {
      this.#statsOf = totals
      const duplicates = totals.duplicates + this.records.duplicates
      this.#stats = {
        appliedIndex,
        lastPosition: totals.position,
        received: totals.position + duplicates,
        unique: totals.position,
        duplicates,
        conflicts: totals.conflicts,
        topics: this.#journal.firstTopics,
        topicsTotal: totals.topics,
        digest: digestText(totals.digest),
        stateDigest: digestText(this.records.store.digest),
      }
    }
    return this.#stats
  }

  scan(query: ScanQuery, visitor: Visitor): Promise<number | null> {
    return this.read((position) => this.#queries.scan(query, visitor, position))
  }

  page(query: PageQuery): Promise<Page> {
    return this.read((position) => this.#queries.page(query, position))
  }

  timesIn(from: number, to: number): Promise<TimeRange> {
    return this.read(() => this.#queries.timesIn(from, to))
  }

  block(after: number, bytesMax: number): Promise<EventBlock | null> {
    return this.read((position) => this.#queries.block(after, bytesMax, position))
  }

  at(
    positions: readonly number[],
    render?: RenderEvent,
    admits?: (bytes: number) => boolean,
  ): Promise<readonly Uint8Array[]> {
    return this.read((position) => this.#queries.at(positions, position, render, admits))
  }

  onTopics(listener: TopicsListener): void {
    this.#journal.onTopics(listener)
  }

  flush(): Promise<void> {
    return this.read(async () => {})
  }

  columnShare(from: number, to: number): number {
    return this.#journal.segments.catalog.shareIn({ from, to })
  }

  positionsOf(ids: readonly EventId[], areMostlyNew = false): Promise<readonly (number | null)[]> {
    const mayHold = (key: Uint8Array): boolean => !areMostlyNew || this.#journal.filter.mayHold(key)
    return this.read((position) => this.#queries.positionsOf(ids, position, mayHold))
  }

  topicsAt(positions: readonly number[]): Promise<ReadonlyMap<number, string>> {
    return this.read(() => this.#queries.topicsAt(positions))
  }

  recentOriginal(event: EventCursor): number | null {
    return this.#journal.recentOriginal(event)
  }

  positionsInRuns(ids: readonly { readonly key: Uint8Array }[]): Promise<(number | null)[]> {
    return this.read(async (last) => {
      const mayHold = (key: Uint8Array): boolean => this.#journal.filter.mayHold(key)
      const runs = await readRuns(this.#store, ids, mayHold)
      return ids.map(({ key }, id) => {
        const position = runs.positionOf(id)
        if (position === undefined || position > last) return null
        return position > this.cuts.ids.upTo(topicOfId(key)) ? position : null
      })
    })
  }

  override empty(options?: { isAheadOfLog: boolean }): Promise<void> {
    return super.empty(options).then(() => this.maintenance.storeWasEmptied())
  }

  get idFilterFill(): number {
    const { keys, keysMax } = this.#journal.filter.size
    return keys / keysMax
  }

  summaries(): { built: number; pending: number } {
    return this.maintenance.summaries()
  }

  packing(): Packing {
    return this.maintenance.packing()
  }

  /** What is deleted whole is missing in an older state, too. */
  override async redoFrom(checkpoint: Checkpoint | null): Promise<void> {
    const { index } = checkpoint ?? ORIGIN
    const needed = await this.#journal.purge.neededIndex()
    if (index < needed) {
      throw new StoreBehindError(`the store needs records from index ${needed}, not ${index}`)
    }
    await super.redoFrom(checkpoint)
    await this.#noteForgottenIds()
  }

  override async restore(checkpoint: Checkpoint): Promise<void> {
    await super.restore(checkpoint)
    this.maintenance.snapshotWasRestored(checkpoint.index)
    await this.#noteForgottenIds()
  }

  /** The node that has sent the snapshot may have deleted them already. */
  async #noteForgottenIds(): Promise<void> {
    if (!this.cuts.ids.isEmpty) await this.#journal.purge.noteNeeded(this.appliedIndex)
  }

  get cuts(): Cuts {
    return this.records.cuts
  }

  get hasForgotten(): boolean {
    return !this.cuts.isEmpty || this.erasures > 0
  }

  get purgedIndex(): number {
    return this.#journal.purge.purgedIndex
  }

  get erasures(): number {
    return this.#journal.erasures.count
  }

  forgottenTo(scope: Scope): Promise<number> {
    return this.read(() => this.#queries.forgottenTo(scope))
  }

  async touchedTo(scope: Scope, after = 0): Promise<number> {
    const { erasures } = this.#journal
    if (erasures.count === 0) return this.cuts.touching(scope)
    return this.read(async () => {
      const erased = erasures.index.highest > after ? await erasures.index.touching(scope) : 0
      return Math.max(erased, this.cuts.touching(scope))
    })
  }

  erasureLines(after: number, last: number, bytesMax: number): Promise<string[]> {
    return this.read(() => this.#journal.erasures.part(after, last, bytesMax))
  }

  survey(): Survey {
    const { index } = this.#journal.erasures
    const read = <T>(reading: (position: number) => Promise<T>) => this.read(reading)
    return new Survey({ store: this.#store, cuts: this.cuts, index, read })
  }

  purgedTo(pattern: string): number {
    return this.#journal.purge.placeOf(pattern)
  }

  topics(
    after: string | null,
    limit: number,
    isWanted?: (topic: string) => boolean,
  ): Promise<TopicsPage> {
    return this.read((position) => this.#queries.topics(after, limit, position, isWanted))
  }

  countsUpTo(asked: readonly TopicAt[]): Promise<EventCount[]> {
    return this.read((last) => this.#queries.countsUpTo(asked, last))
  }

  cutsOf(topics: readonly string[]): Promise<number[]> {
    return this.read(() => this.#queries.cutsOf(topics))
  }

  keptTopics(query: KeptTopicsQuery): Promise<KeptTopic[]> {
    return this.read((last) => this.#queries.keptTopics(query, last))
  }

  topicNames(): Promise<readonly string[]> {
    return this.read(() => readTopicNames(this.#store))
  }

  get jumps(): number {
    return this.#journal.jumps
  }

  get dueToMs(): number {
    return this.#journal.dueToMs
  }

  schedule(query: ScheduleQuery): Promise<SchedulePage> {
    return this.read((last) => readSchedule(this.#store, this.cuts, query, last))
  }

  deferringTopics(): Promise<readonly string[]> {
    return this.read(() => readDeferringTopics(this.#store))
  }
}
