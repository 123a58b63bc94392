// Stores the events of a node. It also sends them to other nodes in a snapshot, and receives them.
// A `state` sums up all events to a position: the position itself, a digest and counters.

import { SekaliError } from '../../client/errors.ts'
import { JOBS_LOG_FORMAT, RUNS_LOG_FORMAT } from '../legacy/log-formats.ts'
import { FORMAT_WITH_RUNS, FORMAT_WITH_SCHEDULE } from '../leveldb/marks.ts'
import type { Database, SortedStore } from '../leveldb/sorted-store.ts'
import { TimeSlices } from '../util/time-slices.ts'
import { ColdBlocks } from './cold/cold-blocks.ts'
import { Pass, type RunPass } from './cold/pass.ts'
import { Blocks } from './columns/blocks.ts'
import { Segments } from './columns/segments.ts'
import type { DigestSum } from './digest-sum.ts'
import { Cuts } from './erasures/cuts.ts'
import { ErasureLog } from './erasures/erasure-log.ts'
import { clearContent, dropAbove, endsAt } from './events/content.ts'
import type { Decision } from './events/decide.ts'
import { EventWriter, type Mark } from './events/event-writer.ts'
import { FirstTopics } from './events/first-topics.ts'
import { Install } from './events/install.ts'
import type { ResumePoint } from './events/resume-point.ts'
import { type Chunk, readChunk } from './events/snapshot-chunk.ts'
import { type EventCursor, openCommand } from './formats/command.ts'
import { rethrowFromStore } from './formats/damage.ts'
import { CONTENT_RANGES } from './formats/keys.ts'
import { decodeTotals, EMPTY_TOTALS, encodeTotals, type Totals } from './formats/totals.ts'
import { KeyFilter } from './ids/key-filter.ts'
import { Packs } from './packs/packs.ts'
import { ZSTD_IN_PLACE } from './packs/zstd.ts'
import { Purge } from './purge/purge.ts'
import { Sweep } from './purge/sweep.ts'
import type { TopicsListener } from './queries/types.ts'
import type { StateOptions } from './state-options.ts'

const ORIGINALS_REMEMBERED = 4_096

export interface JournalOptions extends StateOptions {
  readonly passInThread?: RunPass
}

export class EventJournal {
  readonly emptyState = encodeTotals(EMPTY_TOTALS)
  readonly #store: SortedStore
  readonly #options: StateOptions
  readonly #sweptKeys: number | undefined
  readonly #compact: StateOptions['compact']
  readonly #firstTopics = new FirstTopics()
  readonly #originals = new Float64Array(ORIGINALS_REMEMBERED)
  #originalsMet = 0
  #isClosed = false
  #filter: KeyFilter
  readonly #database: Database
  #writer: EventWriter
  readonly #slices: TimeSlices
  readonly #listeners: TopicsListener[] = []

  readonly packs: Packs
  readonly erasures: ErasureLog
  readonly segments: Segments
  readonly cold: ColdBlocks
  readonly purge: Purge
  sweep: Sweep
  /** What is forgotten. The records know it. */
  cuts = new Cuts()
  /** That of the records, but it moves only together with the events. */
  dueToMs = 0
  /** Counts the calls of goTo(). */
  jumps = 0
  /** The size of all events that this process has accepted. */
  acceptedBytes = 0

  constructor(database: Database, storeFormat: number, options: JournalOptions = {}) {
    const { sweptKeys, compact, zstd = ZSTD_IN_PLACE } = options
    const { makeDurable } = database
    this.packs = new Packs(database, storeFormat, zstd)
    this.#database = database
    this.#filter = new KeyFilter(options)
    const { store } = this.packs
    this.#compact = compact
    this.#sweptKeys = sweptKeys
    this.#options = options
    this.#slices = new TimeSlices(options)
    this.#store = store
    this.erasures = new ErasureLog(store)
    this.segments = new Segments(store, new Blocks(options.blockPositions, options.spanBlocks))
    const pass = options.passInThread ?? new Pass(zstd, () => this.#nextTurn()).run
    this.cold = new ColdBlocks(this.packs, this.segments, (stored, task) => {
      this.#refuseIfClosed()
      return pass(stored, task)
    })
    this.purge = new Purge(
      { packs: this.packs, makeDurable },
      this.erasures,
      this.segments,
      (keys, batch) => {
        this.sweep.noteDeleted(keys, batch)
        this.#writer.forgetRecentIds()
      },
    )
    this.sweep = new Sweep(store, this.#filter, sweptKeys)
    this.#writer = new EventWriter(this.packs, this.#filter, EMPTY_TOTALS, options)
  }

  get totals(): Totals {
    return this.#writer.totals
  }

  get firstTopics(): readonly string[] {
    return this.#firstTopics.names()
  }

  get state(): Uint8Array {
    return encodeTotals(this.totals)
  }

  get position(): number {
    return this.totals.position
  }

  get digest(): DigestSum {
    return this.totals.digest
  }

  get filter(): Pick<KeyFilter, 'mayHold' | 'size' | 'dropSaved'> {
    return this.#filter
  }

  get isFilterUnsaved(): boolean {
    return this.packs.format.has(FORMAT_WITH_RUNS) && this.#filter.isSaveDue
  }

  async saveFilter(position: number): Promise<void> {
    if (this.isFilterUnsaved) await this.#filter.save(this.#database, position)
  }

  /** Call this before events are written. The store gets runs once no older release can open it. */
  async followLogFormat(logFormat: number): Promise<void> {
    const { format } = this.packs
    const needed = logFormat >= JOBS_LOG_FORMAT ? FORMAT_WITH_SCHEDULE : FORMAT_WITH_RUNS
    if (logFormat >= RUNS_LOG_FORMAT && !format.has(needed)) await format.raise(needed)
  }

  positionIn(state: Uint8Array): number {
    return decodeTotals(state).position
  }

  /** For commands whose events a snapshot has brought already, and which are now written once more. */
  async unpackFor(commands: readonly Uint8Array[]): Promise<void> {
    // The snapshot has added members to runs, which a remembered value would overwrite.
    await this.#writer.stored()
    this.#writer.forgetRecentIds()
    const events = commands.reduce((sum, command) => sum + openCommand(command).count, 0)
    return this.packs.unpackAbove(this.position, this.position + events)
  }

  /** Looks up the ids of these lists of events. `besideOps`: between them, operations change the records. */
  async prepare(commands: readonly Uint8Array[], besideOps = false): Promise<Decision> {
    const { ids } = this.cuts
    return this.#writer.prepare(commands.map(openCommand), ids, besideOps || !ids.isEmpty)
  }

  /** Only prepare() sees the changes at once. They go to the database when stored() is called. */
  advance(decision: Decision, mark: Mark): void {
    this.#firstTopics.add(decision.newTopics)
    this.#writer.advance(decision, mark)
    this.acceptedBytes += decision.groupBytes
    for (const position of decision.originals)
      this.#originals[this.#originalsMet++ % ORIGINALS_REMEMBERED] = position
    this.erasures.append(this.cuts)
    if (this.#listeners.length > 0 && decision.topics.length > 0) {
      const topics = () => decision.topics.map(({ bytes }) => Buffer.from(bytes).toString())
      for (const listener of this.#listeners) listener(topics, decision.firstRunAtMs)
    }
  }

  recentOriginal(event: EventCursor): number | null {
    return this.#writer.recentOriginal(event)
  }

  /** The positions that the last duplicates have met, the newest first. */
  recentDuplicates(): number[] {
    const length = Math.min(this.#originalsMet, ORIGINALS_REMEMBERED)
    const back = (steps: number) => (this.#originalsMet - 1 - steps) % ORIGINALS_REMEMBERED
    return [...new Set(Array.from({ length }, (_, steps) => this.#originals[back(steps)]!))]
  }

  stored(): Promise<void> {
    const [events, erasures] = [this.#writer.stored(), this.erasures.stored()]
    return erasures === null ? events : Promise.all([events, erasures]).then(() => {})
  }

  onTopics(listener: TopicsListener): void {
    this.#listeners.push(listener)
  }

  endsAt(state: Uint8Array): Promise<boolean> {
    return endsAt(this.#store, this.positionIn(state)).catch(rethrowFromStore)
  }

  /** `erasures`: how many that state has. */
  async goTo(state: Uint8Array, erasures: number): Promise<void> {
    const totals = decodeTotals(state)
    await this.packs.load()
    this.packs.durableTo = totals.position
    await this.segments.dropAbove(totals.position)
    await this.#firstTopics.load(this.#store, totals.position)
    await this.purge.begin(totals.position, erasures)
    await this.erasures.load(this.cuts, erasures, this.purge.erased)
    if (this.packs.format.has(FORMAT_WITH_RUNS)) await this.#filter.load(this.#store)
    this.#writer = new EventWriter(this.packs, this.#filter, totals, this.#options)
    this.jumps += 1
  }

  /** If a crash interrupts this or clear(), the caller must call the same method at the next start. */
  async dropAbove(position: number): Promise<void> {
    await this.segments.dropAbove(position)
    await dropAbove(this.packs, position).catch(rethrowFromStore)
    // These events can come back as tombstones. The purge then has nothing to strip, and compacts nothing.
    const { gte } = this.packs.keysOf(position + 1, position + 1)
    await this.#compact?.({ gte, lte: CONTENT_RANGES.entry.lte })
    for (const keys of this.segments.keysOf(position + 1)) await this.#compact?.(keys)
  }

  async clear(): Promise<void> {
    this.#filter.abandon()
    await clearContent(this.#store)
    this.#filter = new KeyFilter(this.#options)
    this.sweep = new Sweep(this.#store, this.#filter, this.#sweptKeys)
    await this.goTo(this.emptyState, 0)
    await this.packs.format.reset()
  }

  close(): void {
    this.#isClosed = true
    this.#filter.abandon()
  }

  /** Building a segment can take longer than a stop may. */
  async #nextTurn(): Promise<void> {
    await this.#slices.yieldIfOver()
    this.#refuseIfClosed()
  }

  #refuseIfClosed(): void {
    if (this.#isClosed) throw new SekaliError('stopping', 'this node stops')
  }

  /** Returns at least one event, even if it has more than `bytesMax` bytes. */
  readChunk(after: number, state: Uint8Array, bytesMax: number): Promise<Chunk> {
    return readChunk(this.#store, after, this.positionIn(state), bytesMax)
  }

  install(state: Uint8Array, from: ResumePoint): Install {
    return new Install(this.packs, this.#filter, from, state, this.#options)
  }
}
