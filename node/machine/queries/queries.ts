// Reads stored events from the database. Events that arrive during a read are not in its answer.

import type { TopicsPage } from '../../../client/contract/api/read.ts'
import type { KeptTopic } from '../../../client/contract/api/retention.ts'
import { SekaliError } from '../../../client/errors.ts'
import { pairsOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import { FewAtATime } from '../../util/few-at-a-time.ts'
import type { TimeRange } from '../columns/head.ts'
import type { Cuts } from '../erasures/cuts.ts'
import type { ErasureLog } from '../erasures/erasure-log.ts'
import { Scope } from '../erasures/scope.ts'
import { topicStateAt } from '../events/topic-counts.ts'
import { type EventCursor, KEY_SPACE_SOURCE, KEY_SPACE_TOPIC } from '../formats/command.ts'
import {
  type EventGroup,
  EventGroups,
  lacksContent,
  missing,
  positionsIn,
  READ_TOGETHER_DISTANCE_MAX,
  type Span,
} from '../formats/event-groups.ts'
import { eventJson } from '../formats/event-json.ts'
import { CONTENT_RANGES, idKey, nameIn, nameKey, positionIn } from '../formats/keys.ts'
import { positionsOfIds } from '../ids/stored-ids.ts'
import { Scan, type Scanned } from './scan.ts'
import { COUNTING_READS_AT_ONCE, countEvents, wantedTopicNames } from './topics.ts'
import type {
  EventBlock,
  EventCount,
  EventId,
  KeptTopicsQuery,
  Page,
  PageQuery,
  RenderEvent,
  ScanQuery,
  TopicAt,
  Visitor,
} from './types.ts'

export const PAGE_BYTES_MAX = 8 * 1024 * 1024
/** A seek costs about as much as passing `gapBytes`, or `gapGroups`. */
const LONG_READ = {
  events: 100,
  bytes: 256 * 1024,
  gapBytes: 64 * 1024,
  gapGroups: 16,
  gapEvents: 256,
}

/** If the next groups are like this one. */
function distanceWorthReading({ bytes, count }: { bytes: Uint8Array; count: number }): number {
  const groups = Math.min(LONG_READ.gapGroups, LONG_READ.gapBytes / bytes.length)
  return Math.min(LONG_READ.gapEvents, groups * count)
}
const FORGOTTEN = new Uint8Array(0)

export class StoreQueries {
  readonly #store: SortedStore
  readonly #groups: EventGroups
  readonly #cuts: Cuts
  readonly #erasures: ErasureLog
  readonly #scanned: Scanned
  readonly #countTurns = new FewAtATime(COUNTING_READS_AT_ONCE)

  constructor(store: SortedStore, erasures: ErasureLog, others: Omit<Scanned, 'groups'>) {
    this.#erasures = erasures
    this.#store = store
    this.#groups = new EventGroups(store)
    this.#cuts = others.cuts
    this.#scanned = { ...others, groups: this.#groups }
  }

  async scan(query: ScanQuery, visitor: Visitor, stored: number): Promise<number | null> {
    const isForgotten = this.#hiding()
    const last = Math.min(stored, query.upTo ?? stored)
    const descending = query.order === 'desc'
    const after = query.after ?? (descending ? last + 1 : 0)
    const [from, to] = descending ? [1, Math.min(last, after - 1)] : [after + 1, last]
    // Everything up to there is forgotten. It may be millions of events, so the search leaves them out.
    const forgottenTo = await this.forgottenTo(new Scope(query.topic ?? '**'), from)
    let span = { from: Math.max(from, forgottenTo + 1), to, descending }
    if (query.eventId !== undefined) {
      const position = await this.#positionOf(query, span)
      if (position === null) return null
      span = { from: position, to: position, descending }
    }
    const event: Visitor['event'] = (cursor, position) =>
      isForgotten(cursor, position) ? 'go on' : visitor.event(cursor, position)
    const reached = await new Scan(this.#scanned, query, { ...visitor, event }).run(span)
    return reached === (descending ? span.from : span.to) ? null : reached
  }

  async page(query: PageQuery, stored: number): Promise<Page> {
    const { render = eventJson, bytesMax = PAGE_BYTES_MAX, limit, upTo = stored, after = 0 } = query
    const events: Uint8Array[] = []
    let [lastTaken, bytes, isFull] = [0, 0, false]
    const event: Visitor['event'] = (cursor, position) => {
      const json = events.length < limit ? render(cursor, position) : undefined
      bytes += json?.length ?? 0
      isFull = json === undefined || (bytes > bytesMax && events.length > 0)
      if (isFull) return 'stop'
      events.push(json!)
      lastTaken = position
      if (query.endsWhenFull) isFull = events.length === limit || bytes >= bytesMax
      return isFull ? 'stop' : events.length === limit ? 'end soon' : 'go on'
    }
    const scannedTo = await this.scan(query, { event, stopsSoon: true }, stored)
    const next = isFull || (scannedTo !== null && events.length === limit) ? lastTaken : scannedTo
    const end = query.order === 'desc' ? 1 : Math.max(Math.min(stored, upTo), after)
    return { events, next, reached: next ?? end }
  }

  async timesIn(from: number, to: number): Promise<TimeRange> {
    const forgottenTo = await this.forgottenTo(new Scope('**'), from)
    return this.#scanned.segments.catalog.timesIn({ from: Math.max(from, forgottenTo + 1), to })
  }

  async block(after: number, bytesMax: number, last: number): Promise<EventBlock | null> {
    const isForgotten = this.#hiding()
    const groups: EventGroup[] = []
    let bytes = 0
    for await (const group of this.#groups.all({ from: after + 1, to: last, descending: false })) {
      groups.push(group)
      bytes += group.cursor.bytes.length
      if (bytes >= bytesMax) break
    }
    const end = groups.at(-1)
    if (end === undefined) return null
    const upTo = Math.min(last, end.firstPosition + end.cursor.count - 1)
    const span = { from: after + 1, to: upTo, descending: false }
    return {
      upTo,
      *events() {
        for (const group of groups) {
          const { cursor } = group
          for (const position of positionsIn(group, span)) {
            if (!isForgotten(cursor, position)) yield { cursor, position }
          }
        }
      },
    }
  }

  async at(
    positions: readonly number[],
    last: number,
    render: RenderEvent = eventJson,
    admits?: (bytes: number) => boolean,
  ): Promise<Uint8Array[]> {
    const isForgotten = this.#hiding()
    const events: Uint8Array[] = []
    let bytes = 0
    let distanceMax = READ_TOGETHER_DISTANCE_MAX
    while (events.length < positions.length) {
      const first = events.length
      let end = first + 1
      while (positions[end]! - positions[end - 1]! <= distanceMax) end += 1
      const span = { from: positions[first]!, to: positions[end - 1]!, descending: false }
      const isLong = end - first > LONG_READ.events
      for await (const group of this.#groups.all(
        isLong ? { ...span, readBytes: LONG_READ.bytes } : span,
      )) {
        const { firstPosition, cursor } = group
        if (positions.length > LONG_READ.events) distanceMax = distanceWorthReading(cursor)
        const passDeletedBefore = (end: number): void => {
          while (positions[events.length]! < end) events.push(FORGOTTEN)
        }
        // A group is read once, however far apart its wanted positions are.
        for (const position of positionsIn(group, { ...span, to: positions.at(-1)! })) {
          passDeletedBefore(position)
          if (position !== positions[events.length]) continue
          const isKept = !isForgotten(cursor, position)
          if (isKept && admits?.(cursor.size) === false) return events
          const event = isKept ? render(cursor, position) : FORGOTTEN
          bytes += event.length
          if (bytes > PAGE_BYTES_MAX && events.length > 0) return events
          events.push(event)
        }
        passDeletedBefore(firstPosition + cursor.count)
      }
      if (events.length < end || positions[events.length - 1]! > last) {
        throw missing(positions[events.length]!)
      }
    }
    return events
  }

  async positionsOf(
    ids: readonly EventId[],
    last: number,
    mayHold?: (key: Uint8Array) => boolean,
  ): Promise<(number | null)[]> {
    const keys = ids.map((id) =>
      'id' in id
        ? idKey(KEY_SPACE_SOURCE, id.source, id.id)
        : idKey(KEY_SPACE_TOPIC, id.topic, id.event_id),
    )
    const found = await positionsOfIds(
      this.#store,
      keys.map((key) => ({ key })),
      mayHold,
    )
    const positions = found.map((all, i) =>
      isWellFormed(ids[i]!) ? (all.find((position) => position <= last) ?? null) : null,
    )
    return this.#cuts.ids.isEmpty ? positions : this.#withoutForgotten(ids, positions)
  }

  topicsAt(positions: readonly number[]): Promise<ReadonlyMap<number, string>> {
    return this.#groups.topicsAt(positions)
  }

  async #withoutForgotten(
    ids: readonly EventId[],
    positions: readonly (number | null)[],
  ): Promise<(number | null)[]> {
    const ofCloudEvents = positions.flatMap((position, i) =>
      position === null || 'topic' in ids[i]! ? [] : position,
    )
    const topics = await this.#groups.topicsAt(ofCloudEvents)
    return positions.map((position, i) => {
      if (position === null) return null
      const id = ids[i]!
      const topic = 'topic' in id ? id.topic : topics.get(position)
      return topic === undefined || position <= this.#cuts.ids.upTo(topic) ? null : position
    })
  }

  async topics(
    after: string | null,
    limit: number,
    last: number,
    isWanted?: (topic: string) => boolean,
  ): Promise<TopicsPage> {
    const range = { ...CONTENT_RANGES.name }
    if (after !== null) range.gte = nameKey(Buffer.from(after))
    const topics: TopicsPage['topics'] = []
    let [seen, next] = [0, after]
    for await (const [key, value] of pairsOf(this.#store, range)) {
      const name = nameIn(key)
      const topic = Buffer.from(name).toString()
      if (topic === after || positionIn(value) > last) continue
      if (seen++ === limit) return { topics, next }
      next = topic
      if (isWanted?.(topic) === false) continue
      const { events, lastPosition } = await topicStateAt(this.#store, name, last)
      topics.push({ topic, events, last_position: lastPosition })
    }
    return { topics, next: null }
  }

  countsUpTo(asked: readonly TopicAt[], last: number): Promise<EventCount[]> {
    // What comes before the cut of a topic's ids may be deleted.
    const kept = asked.map(([topic, position]): TopicAt => {
      return [topic, Math.max(Math.min(position, last), this.#cuts.ids.upTo(topic))]
    })
    return countEvents(this.#store, this.#groups, kept, this.#countTurns)
  }

  async cutsOf(topics: readonly string[]): Promise<number[]> {
    const { index } = this.#erasures
    const scopes = topics.map((topic) => new Scope(topic))
    const erased = index.highest === 0 ? [] : await index.upTo(scopes)
    return scopes.map((scope, place) => Math.max(this.#cuts.upToFor(scope), erased[place] ?? 0))
  }

  /** By the running totals of the topic index, so the time depends on the topics and the single erasures. */
  async keptTopics(query: KeptTopicsQuery, last: number): Promise<KeptTopic[]> {
    const topics = await wantedTopicNames(this.#store, query, last)
    if (topics.length === 0) return []
    const cuts = await this.cutsOf(topics)
    const [all, cut] = await Promise.all([
      this.countsUpTo(
        topics.map((topic) => [topic, last]),
        last,
      ),
      this.countsUpTo(
        topics.map((topic, place) => [topic, cuts[place]!]),
        last,
      ),
    ])
    const kept = topics.map((topic, place) => ({
      topic,
      events: all[place]!.events - cut[place]!.events,
    }))
    const places = new Map(topics.map((topic, place) => [topic, place]))
    const subtract = (position: number, topic: string): void => {
      const place = places.get(topic)
      if (place !== undefined && position > cuts[place]!) kept[place]!.events -= 1
    }
    for await (const erased of this.#erasures.index.eventsAfter(Math.min(...cuts), last))
      for (const [position, , topic] of erased) subtract(position, topic)
    const ofFormatTwo = this.#cuts.singleAfter(0).map(([position]) => position)
    for (const [position, topic] of await this.#groups.topicsAt(ofFormatTwo))
      subtract(position, topic)
    // An expiry of ids during this read takes events out of the totals that are subtracted again.
    return kept.map(({ topic, events }) => ({ topic, events: Math.max(0, events) }))
  }

  /** All events of the scope up to there are forgotten. Exact only if that is `from` or later. */
  async forgottenTo(scope: Scope, from = 1): Promise<number> {
    const { index } = this.#erasures
    const [erased = 0] = index.highest < from ? [] : await index.upTo([scope])
    return Math.max(this.#cuts.upToFor(scope), erased)
  }

  /** For a read that begins now. */
  #hiding(): (cursor: EventCursor, position: number) => boolean {
    if (this.#cuts.isIncomplete) {
      throw new SekaliError(
        'behind',
        'this node lacks an erasure, since its disk was full; ask another',
      )
    }
    const cuts = this.#cuts
    const atStart = cuts.logged()
    const hides = (topic: string, position: number) =>
      atStart === null
        ? cuts.has(topic, position)
        : atStart(topic, position) || position <= cuts.borrowed.upTo(topic)
    return (cursor, position) => {
      // Only the scrubber looks on the disk for the erasure that explains a tombstone.
      if (cursor.isStripped && (this.#erasures.count > 0 || cursor.isBorrowed)) return true
      const mayHide = atStart !== null || !cuts.isEmpty
      const isForgotten = mayHide && hides(cursor.text(cursor.topicAt, cursor.eventIdAt), position)
      if (cursor.isStripped && !isForgotten) throw lacksContent(position)
      return isForgotten
    }
  }

  async #positionOf({ topic, source, eventId }: ScanQuery, span: Span): Promise<number | null> {
    const id =
      topic === undefined ? { source: source!, id: eventId! } : { topic, event_id: eventId! }
    const [position = null] = await this.positionsOf([id], span.to)
    return position !== null && position >= span.from ? position : null
  }
}

/**
 * False for an id with a broken character, such as half an emoji. No stored event has such an id.
 */
function isWellFormed(id: EventId): boolean {
  return 'id' in id
    ? id.source.isWellFormed() && id.id.isWellFormed()
    : id.topic.isWellFormed() && id.event_id.isWellFormed()
}
