// Says how many events wait for a group, and for how long. To answer fast, it reads few events: the
// store knows how many events each topic has up to a position, the forgotten ones included.

import type { Backend } from '../../../front/api.ts'
import { Scope } from '../../../machine/erasures/scope.ts'
import type { EventCursor } from '../../../machine/formats/command.ts'
import { COUNTING_READS_AT_ONCE } from '../../../machine/queries/topics.ts'
import { FewAtATime } from '../../../util/few-at-a-time.ts'
import { parseTopicPattern } from '../../../util/topic-pattern.ts'
import { type RenderEvent, receivedAtMsOf } from '../../events/index.ts'
import type { GroupRecord } from '../replicated/bundle.ts'
import { BACKLOG_READ_MAX } from '../replicated/limits.ts'
import { readEach } from './due-events.ts'
import { remembered, TopicTotals } from './topic-totals.ts'

/** If the oldest waiting event is far from the frontier, so many topics are searched for it. */
const TOPICS_SEARCHED_MAX = 100
const COPIED_BYTES_MAX = 32 * 1024

/** A scheduled event waits only from its `run_at` on. */
const receivedAt: RenderEvent = ({ bytes, runAtMs }) =>
  Buffer.from(String(Math.max(receivedAtMsOf(bytes), runAtMs ?? 0)))
/** With its size, a page of large events ends early. A view of a small one would keep its pack in memory. */
const whole: RenderEvent = ({ bytes, start, end }) =>
  end - start < COPIED_BYTES_MAX
    ? Buffer.from(bytes.subarray(start, end))
    : bytes.subarray(start, end)

type Cursor = Pick<GroupRecord, 'topic' | 'frontier'>

/** Together, these are all plain events, or all deferred ones, that match the topic of a group. */
export interface BacklogCount {
  /** After the frontier, and not forgotten. */
  readonly unread: number
  /** Up to the frontier, or forgotten. */
  readonly passed: number
}

/** The next events after a frontier: so many up to `reached` are not forgotten. */
interface Window {
  readonly kept: number
  readonly keptDeferred: number
  readonly reached: number
}

export class Backlog {
  readonly #events: Backend['events']
  readonly #totals: TopicTotals
  /** These two are by the version of the cuts, because forgetting changes them. */
  readonly #windows = new Map<string, Promise<Window>>()
  readonly #arrivals = new Map<string, Promise<number | null>>()
  /** For reads of events, because all groups are counted at once. */
  readonly #turns = new FewAtATime(COUNTING_READS_AT_ONCE)

  constructor(events: Backend['events']) {
    this.#events = events
    this.#totals = new TopicTotals(events)
  }

  /** How many topics `count` has to look up. */
  async costOf({ topic, frontier }: Cursor): Promise<number> {
    return (await this.#totals.toCount(topic, frontier)).topics.length
  }

  /**
   * Only a read shows events that were forgotten one by one. Beyond the window, they are `unread`.
   * The plain events at the `discarded` positions count as passed.
   */
  async count(
    cursor: Cursor,
    discarded: readonly number[] = [],
  ): Promise<BacklogCount & { readonly passedDeferred: number }> {
    const { kept, keptDeferred, reached } = await this.#windowAfter(cursor)
    const { lastPosition } = this.#events.stats()
    const { events: all, deferred } = await this.#totals.split(cursor.topic, reached, lastPosition)
    const passedDeferred = deferred.passed - keptDeferred
    const skipped = await this.#countKept(cursor.topic, discarded, reached)
    return {
      unread: Math.max(0, all.unread + kept - deferred.unread - keptDeferred - skipped),
      passed: all.passed - kept - passedDeferred + skipped,
      passedDeferred,
    }
  }

  async #countKept(topic: string, positions: readonly number[], readTo: number): Promise<number> {
    if (positions.length === 0) return 0
    const cut = await this.#events.forgottenTo(new Scope(topic))
    const uncut = positions.filter((position) => position > cut)
    const near = uncut.filter((position) => position <= readTo)
    const kept = await this.#turns.run(() => readEach(this.#events, near, () => true))
    return uncut.length - near.length + kept.size
  }

  /** The deferred events up to `last`. Those that were forgotten one by one are `unread`. */
  deferred(pattern: string, after: number, last: number): Promise<BacklogCount> {
    return this.#totals.splitDeferred(pattern, after, last)
  }

  /**
   * A position up to which all matching events after `after` are deferred or forgotten. It searches the counts
   * of the topics, so that millions of scheduled events need not be read to reach the next plain one.
   */
  async skipDeferred(text: string, after: number): Promise<number> {
    const pattern = parseTopicPattern(text)
    let high = this.#events.stats().lastPosition
    const topics = pattern.exact ? [text] : await this.#totals.activeAfter(text, after)
    if (topics.length > TOPICS_SEARCHED_MAX) return after
    for (const topic of topics) {
      const { version } = this.#events.cuts
      const before = await this.#plainUpTo(topic, after)
      for (let low = after, probe = high; low < high; probe = Math.ceil((low + high) / 2)) {
        if ((await this.#plainUpTo(topic, probe)) === before) low = probe
        else high = probe - 1
      }
      // Expired ids move the counts below them, so these may not have been comparable.
      if (version !== this.#events.cuts.version) return after
    }
    return Math.max(after, high)
  }

  async #plainUpTo(topic: string, position: number): Promise<number> {
    const [count] = await this.#events.countsUpTo([[topic, position]])
    return count!.events - count!.deferred
  }

  /** When the oldest waiting event arrived: that at position `first`, or else the first unread one. */
  async oldestMs({ topic, frontier }: Cursor, first: number | undefined): Promise<number | null> {
    const key = `${this.#events.cuts.version} ${first ?? `after ${frontier} ${topic}`}`
    const arrival = await remembered(this.#arrivals, key, async () => {
      const [found] =
        first === undefined ? [] : await this.#turns.run(() => this.#events.at([first], receivedAt))
      return found?.length ? Number(found) : this.#firstAfter(topic, frontier)
    })
    if (arrival === null) this.#arrivals.delete(key) // The event may come later.
    return arrival
  }

  #windowAfter({ topic, frontier: after }: Cursor): Promise<Window> {
    const { hasForgotten, cuts } = this.#events
    if (!hasForgotten) return Promise.resolve({ kept: 0, keptDeferred: 0, reached: after })
    return remembered(this.#windows, `${cuts.version} ${after} ${topic}`, async () => {
      const limits = { limit: BACKLOG_READ_MAX, scanMax: BACKLOG_READ_MAX }
      const deferred: number[] = []
      const render: RenderEvent = (event, position) => {
        if (event.isDeferred) deferred.push(position)
        return whole(event, position)
      }
      const query = { topic, after, order: 'asc', render, ...limits } as const
      const page = await this.#turns.run(() => this.#events.page(query))
      const keptDeferred = deferred.filter((position) => position <= page.reached).length
      return { kept: page.events.length, keptDeferred, reached: page.reached }
    })
  }

  /** Of the first plain event. */
  async #firstAfter(topic: string, frontier: number): Promise<number | null> {
    const { arrivalMs, next } = await this.#firstOfPage(topic, frontier)
    if (arrivalMs !== null || next === null) return arrivalMs
    // The page has ended before a match. The index of each topic leads to it without a scan.
    const arrivals: number[] = []
    const topics = await this.#totals.activeAfter(topic, next)
    for (const name of topics.slice(0, TOPICS_SEARCHED_MAX)) {
      let own = await this.#firstOfPage(name, next)
      if (own.arrivalMs === null && own.next !== null)
        own = await this.#firstOfPage(name, await this.skipDeferred(name, own.next))
      if (own.arrivalMs !== null) arrivals.push(own.arrivalMs)
    }
    return arrivals.length === 0 ? null : Math.min(...arrivals)
  }

  async #firstOfPage(
    topic: string,
    after: number,
  ): Promise<{ arrivalMs: number | null; next: number | null }> {
    let arrivalMs: number | null = null
    const event = ({ isDeferred, bytes, runAtMs }: EventCursor): 'stop' | 'go on' => {
      if (isDeferred) return 'go on'
      arrivalMs = Math.max(receivedAtMsOf(bytes), runAtMs ?? 0)
      return 'stop'
    }
    const query = { topic, after, order: 'asc', scanMax: BACKLOG_READ_MAX } as const
    const next = await this.#turns.run(() => this.#events.scan(query, { event }))
    return { arrivalMs, next }
  }
}
