// Finds out which channels with filters want a new event. It tests only those whose anchors the event has,
// and within whose bounds its numbers are.
//
// All live streams wait for these tests. So a channel that is too expensive is skipped, and its members read
// their events in the search lane.

import type { EventCursor } from '../../../machine/formats/command.ts'
import { type Anchor, Anchors, type Sieve } from '../../../machine/search/anchors.ts'
import { EventFilter } from '../../../machine/search/event-filter.ts'
import type { Filters } from '../../../machine/search/filters.ts'
import { EventRanges, meets, type Span } from '../../../machine/search/number-bounds.ts'
import type { Channel } from './channel.ts'
import { type Route, TopicRouter } from './topic-router.ts'

/** For the tests of one block, in bytes of events times terms. Beyond it, a channel has only its even share. */
const BLOCK_WORK_MAX = 32 * 1024 * 1024
/** A test of a tiny event costs as much as so many bytes. */
const TEST_WORK = 256
/** A larger event is tested term by term, and by a filter whose buffers are not kept. */
const SMALL_EVENT_BYTES_MAX = 16 * 1024
/** Of all channels together. A compiled term takes a few kB. */
const TERMS_MAX = 16_000
/** To test so few channels is cheaper than to look for anchors. */
const FEW_CHANNELS = 4

/** The channels of one topic or pattern and one format. */
interface Group<Member> extends Route {
  readonly all: Set<Entry<Member>>
  /** Under null are those without anchors and spans. */
  readonly byAnchor: Map<Anchor | null, Set<Entry<Member>>>
  readonly byPath: Map<string, Map<Span, Entry<Member>>>
}

interface Entry<Member> {
  readonly channel: Channel<Member>
  readonly filters: Filters
  readonly sieve: Sieve
  /** 0 if there was no room for them. */
  readonly terms: number
  filter: EventFilter | null
}

export class FilterRouter<Member> {
  readonly #topics = new TopicRouter<Group<Member>>()
  readonly #groups = new Map<string, Group<Member>>()
  readonly #entries = new Map<Channel<Member>, Entry<Member>>()
  readonly #anchors = new Anchors()
  #terms = 0
  #work = 0
  readonly #workOf = new Map<Entry<Member>, number>()

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  add(channel: Channel<Member>): void {
    const search = channel.search!
    const sieve = this.#anchors.add(search)
    const terms = this.#terms + search.terms > TERMS_MAX ? 0 : search.terms
    const { filters } = search
    const entry: Entry<Member> = { channel, filters, sieve, terms, filter: null }
    const { pattern, format, routeKey } = channel
    const group = this.#groups.getOrInsertComputed(routeKey, () => ({
      pattern,
      format,
      all: new Set(),
      byAnchor: new Map(),
      byPath: new Map(),
    }))
    if (group.all.size === 0) this.#topics.add(group)
    group.all.add(entry)
    for (const anchor of sieve.anchors ?? [null])
      group.byAnchor.getOrInsert(anchor, new Set()).add(entry)
    for (const span of sieve.spans) group.byPath.getOrInsert(span.path, new Map()).set(span, entry)
    this.#entries.set(channel, entry)
    this.#terms += terms
  }

  delete(channel: Channel<Member>): void {
    const entry = this.#entries.get(channel)!
    const group = this.#groups.get(channel.routeKey)!
    this.#entries.delete(channel)
    this.#workOf.delete(entry)
    this.#terms -= entry.terms
    this.#anchors.delete(entry.sieve)
    for (const anchor of new Set(entry.sieve.anchors ?? [null])) {
      const entries = group.byAnchor.get(anchor)!
      entries.delete(entry)
      if (entries.size === 0) group.byAnchor.delete(anchor)
    }
    for (const span of entry.sieve.spans) {
      const spans = group.byPath.get(span.path)!
      spans.delete(span)
      if (spans.size === 0) group.byPath.delete(span.path)
    }
    group.all.delete(entry)
    if (group.all.size > 0) return
    this.#groups.delete(channel.routeKey)
    this.#topics.delete(group)
  }

  beginBlock(): void {
    this.#work = 0
    this.#workOf.clear()
  }

  /** Returns the channels that want the event or are skipped. It yields where other work may come in between. */
  *route(event: EventCursor, position: number): Generator<void, Channel<Member>[]> {
    const found: Channel<Member>[] = []
    const bytes = event.end - event.start
    for (const entry of this.#candidates(event)) {
      const { channel, terms } = entry
      if (channel.isSkipped) continue
      if (terms === 0 || !this.#affords(entry, terms * (TEST_WORK + bytes))) {
        channel.isSkipped = true
        found.push(channel)
        continue
      }
      yield
      const matches =
        bytes > SMALL_EVENT_BYTES_MAX
          ? yield* matchesLarge(entry, event, position)
          : matchesSmall(entry, event, position)
      if (!matches) continue
      found.push(channel)
      // To send the event costs one pass anyway.
      this.#charge(entry, -(TEST_WORK + bytes))
    }
    return found
  }

  /** In the order of their formats. */
  #candidates(event: EventCursor): Set<Entry<Member>> {
    const candidates = new Set<Entry<Member>>()
    const ranges = event.end - event.start > SMALL_EVENT_BYTES_MAX ? null : new EventRanges(event)
    let found: ReadonlySet<Anchor> | undefined
    const offer = (entry: Entry<Member>): void => {
      if (ranges === null || entry.sieve.bounds?.(ranges, found!) !== false) candidates.add(entry)
    }
    for (const { all, byAnchor, byPath } of this.#topics.sortedByFormat(event)) {
      if (all.size <= FEW_CHANNELS) {
        for (const entry of all) candidates.add(entry)
        continue
      }
      found ??= this.#anchors.in(event)
      for (const anchor of [null, ...found]) byAnchor.get(anchor)?.forEach(offer)
      for (const [path, spans] of byPath) {
        const numbers = ranges?.at(path)
        for (const span of spans.keys())
          if (numbers === undefined || meets(numbers, span)) offer(spans.get(span)!)
      }
    }
    return candidates
  }

  #affords(entry: Entry<Member>, work: number): boolean {
    const own = (this.#workOf.get(entry) ?? 0) + work
    const isAfforded =
      this.#work + work <= BLOCK_WORK_MAX || own <= BLOCK_WORK_MAX / this.#entries.size
    if (isAfforded) this.#charge(entry, work)
    return isAfforded
  }

  #charge(entry: Entry<Member>, work: number): void {
    this.#work += work
    this.#workOf.set(entry, (this.#workOf.get(entry) ?? 0) + work)
  }
}

function matchesSmall(entry: Entry<unknown>, event: EventCursor, position: number): boolean {
  entry.filter ??= new EventFilter(entry.filters)
  return entry.filter.matchesAlone(event, position)
}

function matchesLarge({ filters }: Entry<unknown>, event: EventCursor, position: number) {
  const filter = new EventFilter(filters)
  filter.begin(event.bytes.subarray(0, event.end), event.start)
  return filter.matchesInSteps(event, position)
}
