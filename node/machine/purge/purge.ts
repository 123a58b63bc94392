// Takes the content of forgotten events out of the database of this node, part by part, so that the
// disk gets room. Until then, reads only hide these events. If their ids are forgotten, too, it deletes
// them whole.
//
// It touches only what was forgotten before the last checkpoint in the log. Otherwise, the node could
// start again with records that do not know yet why the content is missing. It never waits for a snapshot
// or a backup: a reader that it overtakes goes on with newer records (`touchedIndex`).

import type { Index } from '../../../raft/core/types.ts'
import {
  type KeyRange,
  type MakeDurable,
  prepareCompaction,
  type SortedStore,
} from '../../leveldb/sorted-store.ts'
import type { Segments } from '../columns/segments.ts'
import type { Cuts, IsForgotten } from '../erasures/cuts.ts'
import type { ErasureLog } from '../erasures/erasure-log.ts'
import { Scope } from '../erasures/scope.ts'
import { openCommand } from '../formats/command.ts'
import { EventGroups, type Step, type StepSpan } from '../formats/event-groups.ts'
import { PURGED_IDS_KEY, positionIn, positionValue } from '../formats/keys.ts'
import { schedulePairsOf } from '../formats/schedule-keys.ts'
import { type Fate, stripped } from '../formats/stripped.ts'
import type { Packs } from '../packs/packs.ts'
import { type BetweenEntries, Deletion, type OnDeletedIds, type Rewrite } from './deletion.ts'
import { planErasures } from './erasure-plan.ts'
import { PurgeProgress } from './purge-progress.ts'

/**
 * With more left, the purge hurries. If it always waited for clients, it would leave more and more on the
 * disk, or unpurged erasures in memory.
 */
const BEHIND = { events: 200_000, bytes: 256 * 1024 * 1024, erasures: 10_000 }
export const COMPACT_AFTER_BYTES = 64 * 1024 * 1024

/**
 * - done: nothing is left to purge.
 * - checkpoint: the log needs a new checkpoint first.
 * - behind: there is much more to purge, so do not pause.
 * - compact: the room of stripped events can be freed now.
 * - rest: all that was planned is purged, and more was forgotten meanwhile.
 */
export type PurgeStep = 'done' | 'checkpoint' | 'more' | 'behind' | 'compact' | 'rest'

export interface PurgeState {
  readonly cuts: Cuts
  readonly applied: Index
  /** The log format at `applied` compares short fingerprints. */
  readonly shortens?: boolean
  /** The last checkpoint that is in the log. */
  readonly recorded: Index
  readonly betweenEntries: BetweenEntries
  readonly stepEvents?: number | undefined
}

/** The events of a scope, up to a position. */
interface SpanTask {
  readonly type: 'span'
  readonly scope: Scope
  readonly to: number
  readonly fate: 'deleted' | 'stripped' | 'borrowed'
  from: number
}

/** Erased events in the values at these positions. */
interface PositionsTask {
  readonly type: 'positions'
  readonly isErased: IsForgotten
  /** Notes the progress at the end. */
  readonly done: () => void
  positions: readonly number[]
}

/** The erasures up to this number, in as many plans as they need. */
interface ErasuresTask {
  readonly type: 'erasures'
  readonly upTo: number
}

type Task = SpanTask | PositionsTask | ErasuresTask

export class Purge {
  /** Counts the steps that delete events whole, so that a reader can tell whether one ran beside it. */
  readonly deletions = { begun: 0, ended: 0 }
  /** The last complete round has purged what was forgotten up to this log index. */
  purgedIndex: Index = 0
  readonly #store: SortedStore
  readonly #packs: Packs
  readonly #makeDurable: MakeDurable
  readonly #erasures: ErasureLog
  readonly #segments: Segments
  readonly #groups: EventGroups
  readonly #onDeletedIds: OnDeletedIds
  #deletion: Deletion
  #progress = new PurgeProgress()
  #plannedVersion = -1
  #plannedIndex: Index = 0
  /** As of #plannedIndex, so no entry that compares whole fingerprints is applied again afterwards. */
  #shortens = false
  #touchedIndex: Index = 0
  #tasks: Task[] = []
  /** Read or written since the last compaction. Null if there was no step since then. */
  #bytes: number | null = null
  #bytesPerPosition = 0

  /** `onDeletedIds` runs while no log entry is applied. */
  constructor(
    { packs, makeDurable }: { packs: Packs; makeDurable: MakeDurable },
    erasures: ErasureLog,
    segments: Segments,
    onDeletedIds: OnDeletedIds,
  ) {
    const { store } = packs
    this.#store = store
    this.#packs = packs
    this.#makeDurable = makeDurable
    this.#erasures = erasures
    this.#segments = segments
    this.#groups = new EventGroups(store)
    this.#onDeletedIds = onDeletedIds
    this.#deletion = new Deletion(store, onDeletedIds)
  }

  placeOf(scope: string): number {
    const { contents, ids } = this.#progress
    return Math.max(contents.get(scope) ?? 0, ids.get(scope) ?? 0)
  }

  /** The positions by which it is behind the watermarks of rules. As their mean, it falls with work on any of them. */
  backlog(cuts: Cuts): number {
    const lags = this.#lags(cuts)
    return Math.ceil(lags.reduce((sum, lag) => sum + Math.max(0, lag) / lags.length, 0))
  }

  /** An estimate of whether rules have forgotten enough for a compaction. */
  hasMuchToFree(cuts: Cuts, lastPosition: number): boolean {
    const events = this.#lags(cuts).reduce((most, lag) => Math.max(most, lag), 0)
    const { logicalBytes, to } = this.#packs.progress
    const eventBytes = Math.max(this.#bytesPerPosition, logicalBytes / Math.max(1, to))
    const isMost = events > lastPosition / 2
    return isMost || events > BEHIND.events || events * eventBytes >= COMPACT_AFTER_BYTES
  }

  #lags(cuts: Cuts): number[] {
    return [
      ...[...cuts.all()].map(([scope, to]) => to - this.placeOf(scope)),
      ...[...cuts.ids.all()].map(([scope, to]) => to - (this.#progress.ids.get(scope) ?? 0)),
    ]
  }

  /** Erased content may still be in a table. */
  hasErasures(cuts: Cuts): boolean {
    return cuts.unpurged.size > 0 || cuts.singleAfter(this.#progress.single).length > 0
  }

  /** So many erasures wait that they would fill the memory. */
  hasManyErasures(cuts: Cuts): boolean {
    return cuts.unpurged.size > BEHIND.erasures
  }

  /** The number of the last erasure that is purged. */
  get erased(): number {
    return this.#progress.erased
  }

  /** The data on the disk need records that are at least as new as this log entry. */
  get touchedIndex(): Index {
    return this.#touchedIndex
  }

  /** The log entry that the records must know, so that nothing is missing without a reason. */
  async neededIndex(): Promise<Index> {
    const [found] = await this.#store.getMany([PURGED_IDS_KEY])
    return found === undefined ? 0 : positionIn(found)
  }

  async noteNeeded(index: Index): Promise<void> {
    const batch = this.#store.batch()
    batch.put(PURGED_IDS_KEY, positionValue(index))
    await batch.write()
  }

  /** Call this when the node has gone to a state. It then applies what comes after that. */
  async begin(position: number, erasures: number): Promise<void> {
    this.#deletion = new Deletion(this.#store, this.#onDeletedIds)
    this.#plannedVersion = -1
    this.purgedIndex = this.#plannedIndex = 0
    this.#tasks = []
    this.#progress = await PurgeProgress.read(this.#store)
    this.#bytes = this.#progress.uncompacted.length > 0 ? 0 : null
    if (!this.#progress.isBeyond(position, erasures)) return
    // The node has lost its log. It gets the events again, and they can be whole.
    this.#progress = new PurgeProgress()
    const batch = this.#store.batch()
    this.#progress.save(batch)
    await batch.write()
    await this.#makeDurable()
  }

  /** True if next() would begin a new round. */
  isBetweenRounds(cuts: Cuts): boolean {
    return this.#tasks.length === 0 && this.#plannedVersion !== cuts.version
  }

  async next(state: PurgeState): Promise<PurgeStep> {
    if (this.#tasks.length === 0 && this.#bytes === null) this.#plan(state)
    const [task] = this.#tasks
    const hasForgotten = !state.cuts.isEmpty || this.#erasures.count > 0
    if (task === undefined && hasForgotten) this.purgedIndex = this.#plannedIndex
    if ((this.#bytes ?? 0) >= COMPACT_AFTER_BYTES) return 'compact'
    if (task === undefined) return this.#bytes === null ? 'done' : 'compact'
    if (state.recorded < this.#plannedIndex) return 'checkpoint'
    this.#touchedIndex = this.#plannedIndex
    this.#bytes ??= 0
    const isBehind = this.#isBehind(task, state.cuts)
    const pace = { isBehind, eventsMax: state.stepEvents }
    if (task.type === 'span' && task.fate === 'deleted') this.deletions.begun += 1
    try {
      if (task.type === 'span') await this.#stepOfSpan(task, pace, state.betweenEntries)
      else if (task.type === 'positions') await this.#stepOfPositions(task, pace)
      else await this.#planErasures(task)
    } finally {
      this.deletions.ended = this.deletions.begun
    }
    return isBehind ? 'behind' : 'more'
  }

  /** Makes the ranges ready for their compaction, and returns them. */
  async toCompact(): Promise<readonly KeyRange[]> {
    const { uncompacted } = this.#progress
    const ranges = uncompacted.flatMap(([from, to]) => [
      this.#packs.keysOf(from, to),
      ...this.#segments.keysOf(from, to).slice(1),
    ])
    // The heads of all segments lie in a few tables, so they share one compaction.
    const ends = uncompacted.flat().sort((one, other) => one - other)
    if (ends.length > 0) ranges.push(this.#segments.keysOf(ends[0]!, ends.at(-1))[0]!)
    await prepareCompaction(this.#store, ranges)
    return ranges
  }

  /** Call this after the compaction. If a crash comes before it, this part is purged once more. */
  async compacted(cuts: Cuts): Promise<void> {
    // A power cut must not undo the stripping and leave the places.
    await this.#makeDurable()
    const batch = this.#store.batch()
    await this.#deletion.joinGaps(Math.max(0, ...this.#progress.ids.values()), batch)
    this.#progress.save(batch)
    await batch.write()
    this.#bytes = null
    if (cuts.unpurged.size > 0) cuts.unpurged = cuts.unpurged.after(this.#progress.erased)
  }

  #isBehind(task: Task, cuts: Cuts): boolean {
    if (this.hasManyErasures(cuts)) return true
    if (task.type !== 'span') return false
    const newest = (task.fate === 'deleted' ? cuts.ids : cuts).upToFor(task.scope)
    const events = Math.max(newest, task.to) - task.from
    return events > BEHIND.events || events * this.#bytesPerPosition > BEHIND.bytes
  }

  #plan({ cuts, applied, shortens = false }: PurgeState): void {
    if (this.#plannedVersion === cuts.version) return
    this.#plannedVersion = cuts.version
    this.#plannedIndex = applied
    this.#shortens = shortens
    this.#progress.inherit(cuts)
    const spansOf = (all: Iterable<readonly [string, number]>, fate: SpanTask['fate']) =>
      [...all].flatMap(([text, to]) => this.#spanOf(text, 0, to, fate))
    this.#tasks = [
      ...spansOf(cuts.ids.all(), 'deleted'),
      ...spansOf(cuts.all(), 'stripped'),
      ...spansOf(cuts.borrowed.all(), 'borrowed'),
    ]
    const singles = new Map(cuts.singleAfter(this.#progress.single))
    if (singles.size > 0) {
      const last = [...singles.values()].at(-1)!
      const positions = [...singles.keys()].sort((one, other) => one - other)
      const isErased: IsForgotten = (_, position) => singles.has(position)
      const done = () => this.#progress.noteSingle(last)
      this.#tasks.push({ type: 'positions', positions, isErased, done })
    }
    const upTo = this.#erasures.count
    if (upTo > this.#progress.erased) this.#tasks.push({ type: 'erasures', upTo })
    this.#progress.keepOnly([...cuts.all(), ...cuts.borrowed.all()].map(([text]) => text))
  }

  #spanOf(text: string, after: number, to: number, fate: SpanTask['fate']): SpanTask[] {
    const places = this.#progress[fate === 'deleted' ? 'ids' : 'contents']
    const from = Math.max(after, places.get(text) ?? 0) + 1
    return from > to ? [] : [{ type: 'span', scope: new Scope(text), from, to, fate }]
  }

  async #planErasures({ upTo }: ErasuresTask): Promise<void> {
    const wanted = { after: this.#progress.erased, upTo }
    const { last, erased, positions, spans } = await planErasures(
      this.#store,
      this.#erasures,
      wanted,
    )
    const done = () => {
      this.#progress.erased = last
    }
    if (last === upTo) this.#tasks.shift()
    this.#tasks.unshift(
      ...spans.flatMap(({ topic, from, to }) => this.#spanOf(topic, from, to, 'stripped')),
      { type: 'positions', positions, isErased: (topic, at) => erased.has(topic, at), done },
    )
  }

  async #stepOfSpan(task: SpanTask, pace: Pace, betweenEntries: BetweenEntries): Promise<void> {
    const { scope, from, to, fate } = task
    const span = { from, to, ...pace }
    const { reached, bytes } = await (fate === 'deleted'
      ? this.#deletion.next(scope, span, this.#plannedIndex, betweenEntries, this.#rewrite)
      : this.#strip(await this.#groups.step(scope, span), (topic, position) => {
          if (position < from || position > to) return 'stays'
          return scope.matches(topic) ? fate : 'stays'
        }))
    if (reached === null) return
    if (reached < from) throw new Error(`the purge gets no further than position ${reached}`)
    this.#bytes! += bytes
    this.#bytesPerPosition = bytes / (reached - from + 1)
    const places = this.#progress[fate === 'deleted' ? 'ids' : 'contents']
    places.set(scope.text, Math.max(reached, places.get(scope.text) ?? 0))
    task.from = reached + 1
    if (reached === to) this.#tasks.shift()
  }

  async #stepOfPositions(task: PositionsTask, pace: Pace): Promise<void> {
    const step = await this.#groups.stepAt(task.positions, pace)
    await this.#strip(step, (topic, at) => (task.isErased(topic, at) ? 'stripped' : 'stays'))
    this.#bytes! += step.bytes
    task.positions = task.positions.filter((position) => position > step.reached)
    if (task.positions.length > 0) return
    task.done()
    this.#tasks.shift()
  }

  async #strip(step: Step, fateOf: (topic: string, position: number) => Fate): Promise<Step> {
    const entries = new Map<number, Uint8Array>()
    const unscheduled: Uint8Array[] = []
    for (const { firstPosition, cursor } of step.groups) {
      const fateAt = (position: number): Fate => {
        const fate = fateOf(cursor.text(cursor.topicAt, cursor.eventIdAt), position)
        if (fate !== 'stays')
          for (const [key] of schedulePairsOf(cursor, position)) unscheduled.push(key)
        return fate
      }
      const value = stripped(cursor, firstPosition, fateAt, this.#shortens)
      if (value !== null) entries.set(firstPosition, value)
    }
    if (entries.size === 0) return step
    const write = await this.#rewrite(entries)
    const batch = this.#store.batch()
    for (const key of unscheduled) batch.del(key)
    await write(batch)
    return step
  }

  /** The one place where stored events lose content. Their segments go in the same write. */
  readonly #rewrite: Rewrite = async (entries) => {
    const replacement = await this.#packs.replacing(entries)
    const extents = [...entries].map(([from, value]) => ({
      from,
      to: from + openCommand(value).count - 1,
    }))
    const dropSegments = await this.#segments.dropping(extents)
    this.#bytes! += replacement.bytes
    return (batch, options) => {
      dropSegments(batch)
      for (const position of extents.flatMap(({ from, to }) => [from, to]))
        this.#progress.noteChanged(position)
      this.#progress.saveUncompacted(batch)
      return replacement.write(batch, options)
    }
  }
}

type Pace = Omit<StepSpan, 'from' | 'to'>
