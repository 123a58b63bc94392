// Says how many events wait for a group, and for how long. To answer fast, it reads few events: the
// store knows how many events each topic has up to a position, the forgotten ones included.

import type { Backend } from '../../api.ts'
import { type RenderEvent, receivedAtMsOf } from '../../events/index.ts'
import { Scope } from '../../machine/erasures/scope.ts'
import type { Counted } from '../../machine/queries/types.ts'
import { parseTopicPattern, TopicPattern } from '../../util/topic-pattern.ts'
import type { GroupRecord } from '../replicated/bundle.ts'
import { BACKLOG_READ_MAX } from '../replicated/limits.ts'
import { readEach } from './due-events.ts'

const ALL_TOPICS: ReadonlySet<string> = new Set(['**', '>'])
const REMEMBERED_MAX = 20_000
const TOPICS_A_PAGE = 1_000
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

interface TopicTotal {
  readonly topic: string
  readonly events: number
  readonly lastPosition: number
}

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
  /** Stored events never change, so neither does a count up to a position. */
  readonly #counts = new Map<string, Promise<number>>()
  /** These two are by the version of the cuts, because forgetting changes them. */
  readonly #windows = new Map<string, Promise<Window>>()
  readonly #arrivals = new Map<string, Promise<number | null>>()
  #totals: { readonly at: string; readonly topics: Promise<readonly TopicTotal[]> } | null = null
  #deferring = new Map<string, Promise<readonly string[]>>()

  constructor(events: Backend['events']) {
    this.#events = events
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
    const all = await this.#countByCuts(parseTopicPattern(cursor.topic), reached, lastPosition)
    const deferred = await this.deferred(cursor.topic, reached, lastPosition)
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
    return uncut.length - near.length + (await readEach(this.#events, near, () => true)).size
  }

  /** The deferred events up to `last`. Those that were forgotten one by one are `unread`. */
  async deferred(pattern: string, after: number, last: number): Promise<BacklogCount> {
    const count = { unread: 0, passed: 0 }
    for (const topic of await this.#deferringTopics(parseTopicPattern(pattern), last)) {
      const all = await this.#countUpTo(topic, last, 'deferred')
      if (all === 0) continue
      const { cut } = await this.#cutOf(new TopicPattern(topic), after)
      const passed = await this.#countUpTo(topic, Math.min(cut, last), 'deferred')
      count.unread += all - passed
      count.passed += passed
    }
    return count
  }

  /**
   * A position up to which all matching events after `after` are deferred or forgotten. It searches the counts
   * of the topics, so that millions of scheduled events need not be read to reach the next plain one.
   */
  async skipDeferred(text: string, after: number): Promise<number> {
    const pattern = parseTopicPattern(text)
    let high = this.#events.stats().lastPosition
    const all = pattern.exact ? [{ topic: text, lastPosition: high }] : await this.#topicsAt(high)
    const topics = all.filter(
      ({ topic, lastPosition }) => lastPosition > after && pattern.matches(topic),
    )
    if (topics.length > TOPICS_SEARCHED_MAX) return after
    for (const { topic } of topics) {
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
    const all = await this.#events.countUpTo(topic, position)
    return all - (await this.#events.countUpTo(topic, position, 'deferred'))
  }

  async #deferringTopics(pattern: TopicPattern, last: number): Promise<readonly string[]> {
    const at = `${this.#events.generation} ${last}`
    if (!this.#deferring.has(at)) this.#deferring = new Map()
    const all = await remembered(this.#deferring, at, () => this.#events.deferringTopics())
    return all.filter((topic) => pattern.matches(topic))
  }

  /** When the oldest waiting event arrived: that at position `first`, or else the first unread one. */
  async oldestMs({ topic, frontier }: Cursor, first: number | undefined): Promise<number | null> {
    const key = `${this.#events.cuts.version} ${first ?? `after ${frontier} ${topic}`}`
    const arrival = await remembered(this.#arrivals, key, async () => {
      const [found] = first === undefined ? [] : await this.#events.at([first], receivedAt)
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
      const page = await this.#events.page({ topic, after, order: 'asc', render, ...limits })
      const keptDeferred = deferred.filter((position) => position <= page.reached).length
      return { kept: page.events.length, keptDeferred, reached: page.reached }
    })
  }

  async #countByCuts(
    pattern: TopicPattern,
    position: number,
    lastPosition: number,
  ): Promise<BacklogCount> {
    const { cut, isEven } = await this.#cutOf(pattern, position)
    if (isEven && ALL_TOPICS.has(pattern.text)) {
      return { unread: Math.max(0, lastPosition - cut), passed: cut }
    }
    if (pattern.exact) {
      const passed = await this.#countUpTo(pattern.text, cut)
      const all = await this.#countUpTo(pattern.text, Math.max(lastPosition, cut))
      return { unread: all - passed, passed }
    }
    let [unread, passed] = [0, 0]
    for (const { topic, events, lastPosition: last } of await this.#topicsAt(lastPosition)) {
      if (!pattern.matches(topic)) continue
      const own =
        isEven || last <= cut ? cut : (await this.#cutOf(new TopicPattern(topic), cut)).cut
      const before = last <= own ? events : await this.#countUpTo(topic, own)
      // The totals may be of a later moment, and the deferred events are counted up to `lastPosition`.
      const all = last > lastPosition ? await this.#countUpTo(topic, lastPosition) : events
      unread += Math.max(0, all - before)
      passed += before
    }
    return { unread, passed }
  }

  /**
   * All matching events up to `cut` are before `position` or forgotten. `isEven`: no matching topic has
   * a higher cut of its own.
   */
  async #cutOf(pattern: TopicPattern, position: number): Promise<{ cut: number; isEven: boolean }> {
    const scope = new Scope(pattern.text)
    const cut = Math.max(position, await this.#events.forgottenTo(scope))
    return { cut, isEven: pattern.exact || (await this.#events.touchedTo(scope, cut)) <= cut }
  }

  async #firstAfter(topic: string, frontier: number): Promise<number | null> {
    const { unread } = await this.deferred(topic, frontier, this.#events.stats().lastPosition)
    const after = unread === 0 ? frontier : await this.skipDeferred(topic, frontier)
    const query = { limit: 1, order: 'asc', render: receivedAt, scanMax: BACKLOG_READ_MAX } as const
    const {
      events: [found],
      next,
    } = await this.#events.page({ ...query, topic, after })
    if (found !== undefined) return Number(found)
    if (next === null) return null
    // The page has ended before a match. The index of each topic leads to it without a scan.
    const pattern = parseTopicPattern(topic)
    const arrivals: number[] = []
    for (const total of await this.#topicsAt(this.#events.stats().lastPosition)) {
      if (total.lastPosition <= next || !pattern.matches(total.topic)) continue
      const { events } = await this.#events.page({
        ...query,
        topic: total.topic,
        after: next,
        scanMax: Number.POSITIVE_INFINITY,
      })
      if (events.length > 0 && arrivals.push(Number(events[0])) === TOPICS_SEARCHED_MAX) break
    }
    return arrivals.length === 0 ? null : Math.min(...arrivals)
  }

  #countUpTo(topic: string, position: number, what: Counted = 'events'): Promise<number> {
    if (position === 0) return Promise.resolve(0)
    const count = () => this.#events.countUpTo(topic, position, what)
    return remembered(
      this.#counts,
      `${this.#events.generation} ${what} ${position} ${topic}`,
      count,
    )
  }

  #topicsAt(position: number): Promise<readonly TopicTotal[]> {
    const at = `${this.#events.generation} ${position}`
    if (this.#totals?.at !== at) {
      const topics = this.#readTopics()
      this.#totals = { at, topics }
      topics.catch(() => {
        this.#totals = null
      })
    }
    return this.#totals!.topics
  }

  async #readTopics(): Promise<readonly TopicTotal[]> {
    const totals: TopicTotal[] = []
    for (let after: string | null = null; ; ) {
      const { topics, next } = await this.#events.topics(after, TOPICS_A_PAGE)
      for (const { topic, events, last_position: lastPosition } of topics) {
        totals.push({ topic, events, lastPosition })
      }
      if (next === null) return totals
      after = next
    }
  }
}

function remembered<Value>(
  known: Map<string, Promise<Value>>,
  key: string,
  read: () => Promise<Value>,
): Promise<Value> {
  const before = known.get(key)
  if (before !== undefined) return before
  if (known.size >= REMEMBERED_MAX) known.clear()
  const value = read()
  known.set(key, value)
  value.catch(() => known.delete(key))
  return value
}
