// Types for reading stored events.

import type { SeenRequest, TopicsPage } from '../../../client/contract/api/read.ts'
import type { KeptTopic } from '../../../client/contract/api/retention.ts'
import type { Index } from '../../../raft/core/types.ts'
import type { TimeRange } from '../columns/head.ts'
import type { Cuts } from '../erasures/cuts.ts'
import type { Scope } from '../erasures/scope.ts'
import type { Survey } from '../events/survey.ts'
import type { EventCursor } from '../formats/command.ts'
import type { Digests } from '../formats/results.ts'
import type { Filters } from '../search/filters.ts'
import type { SchedulePage, ScheduleQuery } from './schedule.ts'
import type { Selection, SelectTask } from './select.ts'

export type EventId = SeenRequest['ids'][number]

export type RenderEvent = (cursor: EventCursor, position: number) => Uint8Array

export interface ScanQuery extends Filters {
  /** With an `eventId`, also set `topic`. For a CloudEvent, set `source` instead of `topic`. */
  readonly eventId?: string | undefined
  readonly after?: number | undefined
  /** Only these, which are ascending. */
  readonly positions?: readonly number[]
  /** About so many matches are wanted. */
  readonly limit?: number
  readonly order: 'asc' | 'desc'
  /**
   * Makes the read one short step, which looks at this many stored events at most; those that columns decide
   * do not count. So the page can have few events, or none.
   */
  readonly scanMax?: number
  readonly upTo?: number
  /** Once it is true, nobody waits for the result. The scan then ends at once, and its result means nothing. */
  readonly isGone?: () => boolean
  /** Delays long work while this turn of the event loop is used up. */
  readonly turns?: { run<T>(work: () => T): Promise<T> }
}

export interface Visitor {
  /** Gets the matches in the order of the scan. It must not keep the cursor. */
  event(cursor: EventCursor, position: number): 'go on' | 'end soon' | 'stop'
  /** It wants only the next few matches. */
  readonly stopsSoon?: boolean
  /** For a visitor that needs no events: it then gets only those that columns cannot decide, and must take all. */
  readonly fold?: {
    query(): NonNullable<SelectTask['fold']>
    add(selection: Selection): 'go on' | 'stop'
  }
}

export interface PageQuery extends ScanQuery {
  readonly limit: number
  readonly bytesMax?: number
  /**
   * A full page ends without a look ahead. How far that look gets depends on the columns and sizes of
   * all topics, so `next` would tell about those that the reader may not read.
   */
  readonly endsWhenFull?: boolean
  readonly render?: RenderEvent
}

export interface Page {
  readonly events: readonly Uint8Array[]
  readonly next: number | null
  /** The position at which this query ended. To read new events later, use it as `after`. */
  readonly reached: number
}

export interface EventBlock {
  readonly upTo: number
  /** The iterator may reuse `cursor` for the next event, so do not keep it. */
  events(): Iterable<{ readonly cursor: EventCursor; readonly position: number }>
}

export interface StoreStats {
  readonly appliedIndex: Index
  readonly lastPosition: number
  readonly received: number
  readonly unique: number
  readonly duplicates: number
  readonly conflicts: number
  readonly topics: readonly string[]
  readonly topicsTotal: number
  readonly digest: string
  /** A checksum of all locks, the queue and the cache. */
  readonly stateDigest: string
}

export interface Packing {
  /** The size of the events that are packed, and what their packs take. */
  readonly logicalBytes: number
  readonly storedBytes: number
  /** Cold blocks that wait to be packed, or for their columns. */
  readonly pendingBlocks: number
}

/** `topics` decodes the names, which only some listeners need. `firstRunAtMs`: of the deferred events, or infinite. */
export type TopicsListener = (topics: () => readonly string[], firstRunAtMs: number) => void

export type TopicAt = readonly [topic: string, position: number]

export interface EventCount {
  /** With the deferred ones. */
  events: number
  deferred: number
  /** None of them is after this position. */
  readonly lastPosition: number
}

export interface KeptTopicsQuery {
  /** No other names are read. */
  readonly prefix: string
  readonly after: string | null
  readonly limit: number
  readonly isWanted: (topic: string) => boolean
}

export interface EventReader {
  /** Changes when the store is given up. What was read before may have had wrong positions. */
  readonly generation: number
  /** Changes when events have come of which no listener has heard, as with a snapshot. */
  readonly jumps: number
  stats(): StoreStats
  /**
   * The checksums of all data, right after the log entry `index` was applied. Null if the entry is
   * too old, or not applied yet.
   */
  digestsAt(index: Index): Digests | null
  /** Returns the `after` of the next step, or null at the end. */
  scan(query: ScanQuery, visitor: Visitor): Promise<number | null>
  page(query: PageQuery): Promise<Page>
  /** Bounds of the timestamps of all events from `from` to `to`. They may be infinite. */
  timesIn(from: number, to: number): Promise<TimeRange>
  block(after: number, bytesMax: number): Promise<EventBlock | null>
  /**
   * The positions must be in ascending order. If the events are too large for one answer, only the
   * first ones are returned, but at least one. The read also ends before an event whose size `admits`
   * refuses, even before the first.
   */
  at(
    positions: readonly number[],
    render?: RenderEvent,
    admits?: (bytes: number) => boolean,
  ): Promise<readonly Uint8Array[]>
  onTopics(listener: TopicsListener): void
  /** The position of an applied event with this id and content, if its id is in memory. It may have expired. */
  recentOriginal(event: EventCursor): number | null
  /** `areMostlyNew`: the filter of ids is asked first, as for a publish. */
  positionsOf(ids: readonly EventId[], areMostlyNew?: boolean): Promise<readonly (number | null)[]>
  /** By position. Forgotten events have theirs, too, while their ids are known. */
  topicsAt(positions: readonly number[]): Promise<ReadonlyMap<number, string>>
  /** Unwanted topics cost no read of their counts, but count towards the limit. */
  topics(
    after: string | null,
    limit: number,
    isWanted?: (topic: string) => boolean,
  ): Promise<TopicsPage>
  /** Reads leave out what the cluster has forgotten. `version` changes whenever that grows. */
  readonly cuts: Pick<
    Cuts,
    'version' | 'all' | 'ids' | 'logged' | 'borrow' | 'borrowed' | 'unpurged' | 'isIncomplete'
  >
  readonly hasForgotten: boolean
  /** The number of the last erasure. */
  readonly erasures: number
  /** What was forgotten up to this log index is purged. 0 if nothing is forgotten. */
  readonly purgedIndex: number
  /** By the keys of ids. Null for an id that is in no run, or has expired. */
  positionsInRuns(ids: readonly { readonly key: Uint8Array }[]): Promise<(number | null)[]>
  /** Writes what is applied to the store now. A crash of the process then does not undo it. */
  flush(): Promise<void>
  /** All events of the scope up to this position are forgotten. */
  forgottenTo(scope: Scope): Promise<number>
  /** Up to this position, some topics of the scope are forgotten. Exact only above `after`. */
  touchedTo(scope: Scope, after?: number): Promise<number>
  /** The next erasures after the number `after`, up to `last`, as they are stored. */
  erasureLines(after: number, last: number, bytesMax: number): Promise<string[]>
  survey(): Survey
  /** Blocks that have columns, and those that wait for them. */
  summaries(): { readonly built: number; readonly pending: number }
  packing(): Packing
  /** The stored size of the columns of these positions, as a share of the bytes of their events. */
  columnShare(from: number, to: number): number
  /** The keys in the filter of ids, as a share of those that its memory is meant for. */
  readonly idFilterFill: number
  /** Up to this position, this node has deleted the content of forgotten events. */
  purgedTo(pattern: string): number
  /** How many events each topic has up to its position. It takes as long for many events as for few. */
  countsUpTo(asked: readonly TopicAt[]): Promise<EventCount[]>
  /** `forgottenTo` for each of these topics. */
  cutsOf(topics: readonly string[]): Promise<number[]>
  /** The next topics in the order of their names, with the events that are not forgotten. */
  keptTopics(query: KeptTopicsQuery): Promise<KeptTopic[]>
  topicNames(): Promise<readonly string[]>
  /** The watermark of time. A read that begins now finds all deferred events up to it, and no more can come. */
  readonly dueToMs: number
  /** Deferred events, by their `run_at`. */
  schedule(query: ScheduleQuery): Promise<SchedulePage>
  /** All topics that have had deferred events. */
  deferringTopics(): Promise<readonly string[]>
}
