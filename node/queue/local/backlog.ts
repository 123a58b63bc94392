// Says how many events wait for a group, and for how long. To answer fast, it reads few events: the
// store knows how many events each topic has up to a position, the forgotten ones included.

import type { Backend } from '../../api.ts'
import { type RenderEvent, receivedAtMsOf } from '../../events/index.ts'
import { Scope } from '../../machine/erasures/scope.ts'
import { parseTopicPattern, TopicPattern } from '../../util/topic-pattern.ts'
import type { GroupRecord } from '../replicated/bundle.ts'
import { BACKLOG_READ_MAX } from '../replicated/limits.ts'

const ALL_TOPICS: ReadonlySet<string> = new Set(['**', '>'])
const REMEMBERED_MAX = 20_000
const TOPICS_A_PAGE = 1_000
/** If the oldest waiting event is far from the frontier, so many topics are searched for it. */
const TOPICS_SEARCHED_MAX = 100
const COPIED_BYTES_MAX = 32 * 1024

const receivedAt: RenderEvent = ({ bytes }) => Buffer.from(String(receivedAtMsOf(bytes)))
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

/** Together, these are all events that match the topic of a group. */
export interface BacklogCount {
  /** After the frontier, and not forgotten. */
  readonly unread: number
  /** Up to the frontier, or forgotten. */
  readonly passed: number
}

/** The next events after a frontier: so many up to `reached` are not forgotten. */
interface Window {
  readonly kept: number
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

  constructor(events: Backend['events']) {
    this.#events = events
  }

  /** Only a read shows events that were forgotten one by one. Beyond the window, they are `unread`. */
  async count(cursor: Cursor): Promise<BacklogCount> {
    const { kept, reached } = await this.#windowAfter(cursor)
    const { unread, passed } = await this.#countByCuts(parseTopicPattern(cursor.topic), reached)
    return { unread: unread + kept, passed: passed - kept }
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
    if (!hasForgotten) return Promise.resolve({ kept: 0, reached: after })
    return remembered(this.#windows, `${cuts.version} ${after} ${topic}`, async () => {
      const limits = { limit: BACKLOG_READ_MAX, scanMax: BACKLOG_READ_MAX }
      const page = await this.#events.page({ topic, after, order: 'asc', render: whole, ...limits })
      return { kept: page.events.length, reached: page.reached }
    })
  }

  async #countByCuts(pattern: TopicPattern, position: number): Promise<BacklogCount> {
    const { lastPosition } = this.#events.stats()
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
      unread += events - before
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

  async #firstAfter(topic: string, after: number): Promise<number | null> {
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

  #countUpTo(topic: string, position: number): Promise<number> {
    if (position === 0) return Promise.resolve(0)
    const count = () => this.#events.countUpTo(topic, position)
    return remembered(this.#counts, `${this.#events.generation} ${position} ${topic}`, count)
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
