// Reads stored events in groups, in the order of their positions. The database has one value for all
// events that a log entry has brought together.

import { type KeyRange, lastOf, pairsOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import { StoreDamagedError } from '../../leveldb/store-errors.ts'
import type { TopicMatcher } from '../erasures/scope.ts'
import { type EventCursor, openCommand } from './command.ts'
import { entryKey, entryPosition, topicKey, topicPosition } from './keys.ts'
import { countToFetch, LARGE_GROUP_BYTES, noteGroup } from './large-groups.ts'

/** A group can have megabytes. So a read begins with one, and takes more at once while they are small. */
const AT_ONCE = { groups: 16, growth: 4 }
export const READ_TOGETHER_DISTANCE_MAX = 16
/** The purge puts one value in the place of several, perhaps just after we have looked for one of them. */
const LOOKS_MAX = 3
/**
 * The most that the purge takes at once. Each of its reads and writes waits for a turn of a busy node,
 * so smaller steps fall behind the publishers. Larger ones would make the turns too long.
 */
const STEP_MAX = { groups: 2_000, events: 10_000, bytes: 4 * 1024 * 1024 }
/** Unless the purge is behind, it takes so many times less, and clients hardly notice a step. */
const GENTLE_STEPS = 8
const STEP_READ_BYTES = 1024 * 1024

export interface EventGroup {
  readonly firstPosition: number
  readonly cursor: EventCursor
}

export interface Span {
  readonly from: number
  readonly to: number
  readonly descending: boolean
  /** How much one read of the database brings. By default, little. */
  readonly readBytes?: number
  readonly prefetch?: boolean
  readonly groupsAtOnce?: number | undefined
}

export interface StepSpan {
  readonly from: number
  readonly to: number
  readonly isBehind: boolean
  /** Replaces the most events of a step. */
  readonly eventsMax?: number | undefined
}

export interface Step {
  readonly groups: readonly EventGroup[]
  /** No matching event up to this position is left out. */
  readonly reached: number
  readonly bytes: number
}

export class EventGroups {
  readonly #store: SortedStore

  constructor(store: SortedStore) {
    this.#store = store
  }

  /** By position, in any order, and without deleted events. It reads each of their groups once, and no other. */
  async topicsAt(positions: readonly number[]): Promise<Map<number, string>> {
    const wanted = new Set(positions)
    const topics = new Map<number, string>()
    let reached = 0
    for (const from of positions.toSorted((a, b) => a - b)) {
      if (from <= reached) continue
      for await (const { firstPosition, cursor } of this.all({
        from,
        to: from,
        descending: false,
      })) {
        reached = firstPosition + cursor.count - 1
        while (cursor.next()) {
          const position = firstPosition + cursor.seen - 1
          if (wanted.has(position))
            topics.set(position, cursor.text(cursor.topicAt, cursor.eventIdAt))
        }
      }
    }
    return topics
  }

  /** All groups that can have matching events. */
  for(pattern: TopicMatcher, span: Span): AsyncGenerator<EventGroup> {
    return pattern.exact ? this.ofTopic(Buffer.from(pattern.text), span) : this.all(span)
  }

  /** The first groups from `from` to `to` that can have matching events. */
  async step(pattern: TopicMatcher, wanted: StepSpan): Promise<Step> {
    const { from, to, isBehind } = wanted
    const readBytes = STEP_READ_BYTES / (isBehind ? 1 : GENTLE_STEPS)
    return stepOf(this.for(pattern, { from, to, descending: false, readBytes }), wanted)
  }

  /** The first groups that have one of these ascending positions. */
  stepAt(positions: readonly number[], pace: Omit<StepSpan, 'from' | 'to'>): Promise<Step> {
    return stepOf(this.at(positions), { ...pace, to: positions.at(-1) ?? 0 })
  }

  /** Each group that has one of these ascending positions, and some between them. */
  async *at(positions: readonly number[]): AsyncGenerator<EventGroup> {
    let reached = 0
    for (let place = 0; place < positions.length; place += 1) {
      const from = positions[place]!
      if (from <= reached) continue
      while (positions[place + 1]! - positions[place]! <= READ_TOGETHER_DISTANCE_MAX) place += 1
      for await (const group of this.all({ from, to: positions[place]!, descending: false })) {
        reached = group.firstPosition + group.cursor.count - 1
        yield group
      }
    }
  }

  async *all(span: Span): AsyncGenerator<EventGroup> {
    const { from, to, descending, readBytes } = span
    let due = descending ? to : from
    let looks = 0
    while (from <= due && due <= to) {
      // A damaged key is not found, so its events would be missing without any error.
      if (looks === LOOKS_MAX) throw missing(due)
      looks += 1
      const rest = { from: descending ? from : due, to: descending ? due : to, descending }
      const range: KeyRange =
        from === to
          ? { gte: entryKey(0), lte: entryKey(from), reverse: true, limit: 1 }
          : await this.#range(rest, entryKey)
      if (readBytes !== undefined) range.highWaterMarkBytes = readBytes
      if (span.groupsAtOnce) range.pairsMax = span.groupsAtOnce
      if (span.prefetch) range.prefetch = true
      for await (const [key, value] of pairsOf(this.#store, range)) {
        const firstPosition = entryPosition(key)
        const cursor = openCommand(value)
        const next = firstPosition + cursor.count
        if (due < firstPosition || due >= next) break
        due = descending ? firstPosition - 1 : next
        looks = 0
        yield { firstPosition, cursor }
      }
    }
  }

  async *ofTopic(
    topic: Uint8Array,
    span: Span,
    limit = AT_ONCE.groups,
  ): AsyncGenerator<EventGroup> {
    if (span.from > span.to) return
    const range = await this.#range(span, (position) => topicKey(topic, position))
    const iterator = this.#store.iterator(range)
    try {
      let waiting: number[] = []
      for (let count = 1; ;) {
        if (waiting.length === 0) {
          waiting = (await iterator.nextv(count)).map(([key]) => topicPosition(key))
        }
        if (waiting.length === 0) return
        const firsts = waiting.splice(0, countToFetch(this.#store, waiting))
        const values = await this.#store.getMany(firsts.map(entryKey))
        const sizes = values.map((value) => value?.length ?? 0)
        for (const [i, size] of sizes.entries()) noteGroup(this.#store, firsts[i]!, size)
        const areSmall = sizes.every((size) => size < LARGE_GROUP_BYTES)
        count = areSmall ? Math.min(limit, AT_ONCE.groups, count * AT_ONCE.growth) : 1
        for (const [i, value] of values.entries()) {
          if (value === undefined) {
            // Perhaps the purge has deleted both since the index was read.
            const [indexed] = await this.#store.getMany([topicKey(topic, firsts[i]!)])
            if (indexed === undefined) continue
            throw missing(firsts[i]!)
          }
          const cursor = openCommand(value)
          // The topic's last group before the span is read only because it may reach into it.
          if (firsts[i]! + cursor.count > span.from) yield { firstPosition: firsts[i]!, cursor }
        }
      }
    } finally {
      await iterator.close()
    }
  }

  async #range(span: Span, keyOf: (position: number) => Uint8Array): Promise<KeyRange> {
    const upToStart = { gte: keyOf(0), lte: keyOf(span.from), values: false }
    const groupAtStart = await lastOf(this.#store, upToStart)
    const gte = groupAtStart === undefined ? keyOf(span.from) : groupAtStart[0]
    return { gte, lte: keyOf(span.to), reverse: span.descending }
  }
}

async function stepOf(
  found: AsyncIterable<EventGroup>,
  wanted: Omit<StepSpan, 'from'>,
): Promise<Step> {
  const { to, isBehind, eventsMax = STEP_MAX.events } = wanted
  const times = isBehind ? 1 : GENTLE_STEPS
  const groups: EventGroup[] = []
  let [events, bytes] = [0, 0]
  for await (const group of found) {
    const { firstPosition, cursor } = group
    bytes += heldBytes(cursor.bytes, groups.at(-1)?.cursor.bytes)
    groups.push(group)
    events += cursor.count
    const shares = [groups.length / STEP_MAX.groups, events / eventsMax, bytes / STEP_MAX.bytes]
    if (times * Math.max(...shares) >= 1)
      return { groups, reached: Math.min(to, firstPosition + cursor.count - 1), bytes }
  }
  return { groups, reached: to, bytes }
}

/** The groups of a pack share a buffer. A step of the purge holds all of it, and writes all of it again. */
export function heldBytes({ buffer, length }: Uint8Array, previous?: Uint8Array): number {
  if (buffer.byteLength <= Buffer.poolSize) return length
  return buffer === previous?.buffer ? 0 : buffer.byteLength
}

export const missing = (position: number) =>
  new StoreDamagedError(`position ${position} is missing`)

/** Nobody wants this event to be forgotten. */
export const lacksContent = (position: number) =>
  new StoreDamagedError(`the event at position ${position} has lost its content`)

/** Moves the cursor to each event in the span that is not deleted, and yields the event's position. */
export function* positionsIn({ firstPosition, cursor }: EventGroup, span: Span): Generator<number> {
  const places: number[] = []
  const starts: number[] = []
  while (cursor.next()) {
    const place = cursor.seen - 1
    if (firstPosition + place < span.from || firstPosition + place > span.to) continue
    places.push(place)
    starts.push(cursor.start)
  }
  for (let i = 0; i < places.length; i++) {
    const number = span.descending ? places.length - 1 - i : i
    cursor.goTo(places[number]!, starts[number]!)
    yield firstPosition + places[number]!
  }
}
