// Takes the content of forgotten events out of the database of this node, part by part, so that the
// disk gets room. Until then, reads only hide these events. If their ids are forgotten, too, it deletes
// them whole.
//
// It touches only what was forgotten before the last checkpoint in the log. Otherwise, the node could
// start again with records that do not know yet why the content is missing. For the same reason, it waits
// while another node or a backup reads a snapshot with older records.

import type { Index } from '../../../raft/core/types.ts'
import type { Cuts } from '../../machine/records/cuts.ts'
import type { KeyRange, MakeDurable, SortedStore } from '../../machine/sorted-store.ts'
import { TopicPattern } from '../../topic-pattern.ts'
import { type BetweenEntries, Deletion, type OnDeletedIds } from './deletion.ts'
import { EventGroups, type StepSpan } from './event-groups.ts'
import { entryKey, PURGED_IDS_KEY, PURGED_KEY, positionIn, positionValue } from './keys.ts'
import { stripped } from './stripped.ts'

/**
 * With more left, the purge hurries. If it always waited for clients, it would leave more and more on the
 * disk.
 */
const BEHIND_EVENTS = 200_000
const COMPACT_AFTER_BYTES = 64 * 1024 * 1024
/**
 * While clients publish, each compaction first rewrites about 40 MB of new data. So events that are this
 * close to each other share one.
 */
const COMPACTED_TOGETHER_DISTANCE = 100_000

/**
 * - done: nothing is left to purge.
 * - checkpoint: the log needs a new checkpoint first.
 * - busy: somebody reads an older snapshot.
 * - behind: there is much more to purge, so do not pause.
 * - compact: the room of stripped events can be freed now.
 */
export type PurgeStep = 'done' | 'checkpoint' | 'busy' | 'more' | 'behind' | 'compact'

export interface PurgeState {
  readonly cuts: Cuts
  readonly applied: Index
  /** The last checkpoint that is in the log. */
  readonly recorded: Index
  /** The oldest snapshot that somebody reads now. */
  readonly offered: Index
  readonly betweenEntries: BetweenEntries
  readonly stepEvents?: number | undefined
}

interface Task {
  readonly deletes: boolean
  /** Null for a single event. */
  readonly pattern: TopicPattern | null
  readonly from: number
  readonly to: number
  /** What is noted at the end of the task. */
  readonly place: readonly [name: string, reached: number]
}

/** Stands for all single events. No topic has this name. */
const SINGLE = ''

interface Places {
  /** For each pattern, the last position that is purged. For single events, the last number. */
  readonly contents: Map<string, number>
  /** For each pattern, the last position whose events are deleted whole. */
  readonly ids: Map<string, number>
}

const noPlaces = (): Places => ({ contents: new Map(), ids: new Map() })

export class Purge {
  readonly #store: SortedStore
  readonly #makeDurable: MakeDurable
  readonly #groups: EventGroups
  readonly #onDeletedIds: OnDeletedIds
  #deletion: Deletion
  #places = noPlaces()
  #plannedVersion = -1
  #plannedIndex: Index = 0
  #touchedIndex: Index = 0
  #tasks: Task[] = []
  #ranges: { from: number; to: number }[] = []
  /** Read since the last compaction. */
  #bytes = 0

  /** `onDeletedIds` runs while no log entry is applied. */
  constructor(store: SortedStore, makeDurable: MakeDurable, onDeletedIds: OnDeletedIds) {
    this.#store = store
    this.#makeDurable = makeDurable
    this.#groups = new EventGroups(store)
    this.#onDeletedIds = onDeletedIds
    this.#deletion = new Deletion(store, onDeletedIds)
  }

  placeOf(pattern: string): number {
    const { contents, ids } = this.#places
    return Math.max(contents.get(pattern) ?? 0, ids.get(pattern) ?? 0)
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

  /** Call this when the node has gone to `position`. It then applies what comes after that. */
  async begin(position: number): Promise<void> {
    this.#places = noPlaces()
    this.#deletion = new Deletion(this.#store, this.#onDeletedIds)
    this.#plannedVersion = -1
    this.#tasks = []
    this.#ranges = []
    this.#bytes = 0
    const [found] = await this.#store.getMany([PURGED_KEY])
    if (found === undefined) return
    const { contents, ids }: Record<keyof Places, [string, number][]> = JSON.parse(
      Buffer.from(found).toString(),
    )
    const isBehind = contents.some(([name, place]) => name !== SINGLE && place > position)
    if (!isBehind) {
      this.#places = { contents: new Map(contents), ids: new Map(ids) }
      return
    }
    // The node has lost its log. It gets the events again, and they can be whole.
    await this.#store.clear({ gte: PURGED_KEY, lte: PURGED_KEY })
    await this.#makeDurable()
  }

  async next(state: PurgeState): Promise<PurgeStep> {
    if (this.#tasks.length === 0 && this.#bytes === 0) this.#plan(state)
    const [task] = this.#tasks
    if (this.#bytes >= COMPACT_AFTER_BYTES) return 'compact'
    if (task === undefined) return this.#bytes === 0 ? 'done' : 'compact'
    if (state.recorded < this.#plannedIndex) return 'checkpoint'
    if (state.offered < this.#plannedIndex) return 'busy'
    this.#touchedIndex = this.#plannedIndex
    const cuts = task.deletes ? state.cuts.ids : state.cuts
    const isBehind = task.pattern !== null && cuts.upToFor(task.pattern) - task.from > BEHIND_EVENTS
    const span = { from: task.from, to: task.to, isBehind, eventsMax: state.stepEvents }
    const reached = await (task.deletes
      ? this.#delete(task, span, state.betweenEntries)
      : this.#strip(task, span))
    if (reached < task.from) throw new Error(`the purge gets no further than position ${reached}`)
    const isEnd = reached === task.to
    const [name, end] = task.place
    this.#places[task.deletes ? 'ids' : 'contents'].set(name, isEnd ? end : reached)
    if (isEnd) this.#tasks.shift()
    else this.#tasks[0] = { ...task, from: reached + 1 }
    return isBehind ? 'behind' : 'more'
  }

  get rangesToCompact(): readonly KeyRange[] {
    return this.#ranges.map(({ from, to }) => ({ gte: entryKey(from), lte: entryKey(to) }))
  }

  /** Call this after the compaction. If a crash comes before it, this part is purged once more. */
  async compacted(): Promise<void> {
    // A power cut must not undo the stripping and leave the places.
    await this.#makeDurable()
    const batch = this.#store.batch()
    await this.#deletion.joinGaps(Math.max(0, ...this.#places.ids.values()), batch)
    const places = { contents: [...this.#places.contents], ids: [...this.#places.ids] }
    batch.put(PURGED_KEY, Buffer.from(JSON.stringify(places)))
    await batch.write()
    this.#ranges = []
    this.#bytes = 0
  }

  #plan({ cuts, applied }: PurgeState): void {
    if (this.#plannedVersion === cuts.version) return
    this.#plannedVersion = cuts.version
    this.#plannedIndex = applied
    this.#planUpTo(cuts.ids.all(), true)
    this.#planUpTo(cuts.all(), false)
    for (const [at, number] of cuts.singleAfter(this.placeOf(SINGLE))) {
      const place = [SINGLE, number] as const
      this.#tasks.push({ deletes: false, pattern: null, from: at, to: at, place })
    }
  }

  #planUpTo(cuts: Iterable<readonly [pattern: string, to: number]>, deletes: boolean): void {
    const places = this.#places[deletes ? 'ids' : 'contents']
    for (const [text, to] of cuts) {
      const from = (places.get(text) ?? 0) + 1
      if (from > to) continue
      this.#tasks.push({ deletes, pattern: new TopicPattern(text), from, to, place: [text, to] })
    }
  }

  async #delete(
    { pattern }: Task,
    span: StepSpan,
    betweenEntries: BetweenEntries,
  ): Promise<number> {
    const known = this.#plannedIndex
    const done = await this.#deletion.next(pattern!, span, known, betweenEntries)
    for (const position of done.changed) this.#noteToCompact(position)
    this.#bytes += done.bytes
    return done.reached
  }

  /** Returns the last position that it has reached. */
  async #strip({ pattern, from, to }: Task, span: StepSpan): Promise<number> {
    const { groups, reached, bytes } = await this.#groups.step(pattern, span)
    const batch = this.#store.batch()
    let isChanged = false
    for (const { firstPosition, cursor } of groups) {
      let isConcerned = false
      const value = stripped(cursor, firstPosition, (position) => {
        if (position < from || position > to) return 'stays'
        const isForgotten = pattern?.matches(cursor.text(cursor.topicAt, cursor.eventIdAt)) ?? true
        isConcerned ||= isForgotten
        return isForgotten ? 'stripped' : 'stays'
      })
      if (isConcerned) this.#noteToCompact(firstPosition)
      if (value !== null) batch.put(entryKey(firstPosition), value)
      isChanged ||= value !== null
    }
    if (isChanged) await batch.write()
    this.#bytes += bytes
    return reached
  }

  #noteToCompact(position: number): void {
    const last = this.#ranges.at(-1)
    const distance = last && Math.max(last.from - position, position - last.to)
    if (last !== undefined && distance! <= COMPACTED_TOGETHER_DISTANCE) {
      last.from = Math.min(last.from, position)
      last.to = Math.max(last.to, position)
    } else this.#ranges.push({ from: position, to: position })
  }
}
