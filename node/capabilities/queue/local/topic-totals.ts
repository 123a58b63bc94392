// Adds up the counts of the topics of a pattern. It reads the topic index, and no events.

import { Scope } from '../../../machine/erasures/scope.ts'
import type { EventCount, TopicAt } from '../../../machine/queries/types.ts'
import { TopicPattern } from '../../../util/topic-pattern.ts'
import type { EventReader } from '../../events/index.ts'

const REMEMBERED_MAX = 20_000
const NONE: EventCount = { events: 0, deferred: 0, lastPosition: 0 }

/** `passed`: up to a position, or forgotten by a cut. */
interface Split {
  unread: number
  passed: number
}

type Splits = Record<'events' | 'deferred', Split>

/** Values that hold until their basis changes. */
class Memo<Value> {
  #basis = ''
  #values = new Map<string, Promise<Value>>()

  at(basis: string): Map<string, Promise<Value>> {
    if (basis !== this.#basis) this.#values = new Map()
    this.#basis = basis
    return this.#values
  }
}

export class TopicTotals {
  readonly #events: EventReader
  readonly #names = new Memo<readonly string[]>()
  readonly #deferring = new Memo<readonly string[]>()
  readonly #totals = new Memo<EventCount>()
  readonly #counting = new Map<string, Promise<readonly EventCount[]>>()

  constructor(events: EventReader) {
    this.#events = events
  }

  /** The events up to `last`. */
  async split(pattern: string, after: number, last: number): Promise<Splits> {
    const { topics, cut } = await this.toCount(pattern, after)
    const splits = await this.#split(topics, after, last)
    if (cut === undefined) return splits
    return { ...splits, events: { unread: Math.max(0, last - cut), passed: cut } }
  }

  async splitDeferred(pattern: string, after: number, last: number): Promise<Split> {
    return (await this.#split(await this.#deferringOf(pattern), after, last)).deferred
  }

  /** If the pattern matches all topics and they share one `cut`, positions count the events. */
  async toCount(
    pattern: string,
    after: number,
  ): Promise<{ topics: readonly string[]; cut?: number }> {
    const scope = new Scope(pattern)
    if (scope.pattern.matchesAll) {
      const cut = Math.max(after, await this.#events.forgottenTo(scope))
      if ((await this.#events.touchedTo(scope, cut)) <= cut)
        return { topics: await this.#deferringOf(pattern), cut }
    }
    return { topics: await this.#namesOf(pattern) }
  }

  /** The matching topics that may have a plain event after this position. */
  async activeAfter(pattern: string, after: number): Promise<string[]> {
    const { lastPosition } = this.#events.stats()
    const topics = await this.#namesOf(pattern)
    const totals = await this.#totalsOf(topics, lastPosition)
    return topics.filter((_, place) => {
      const total = totals[place]!
      return total.lastPosition > after && total.events > total.deferred
    })
  }

  async #split(topics: readonly string[], after: number, last: number): Promise<Splits> {
    const totals = await this.#totalsOf(topics, last)
    const cuts = this.#events.hasForgotten ? await this.#events.cutsOf(topics) : []
    const passed = new Map<string, EventCount>()
    const divided: TopicAt[] = []
    for (const [place, topic] of topics.entries()) {
      const cut = Math.max(after, cuts[place] ?? 0)
      if (cut >= Math.min(last, totals[place]!.lastPosition)) passed.set(topic, totals[place]!)
      else if (cut > 0) divided.push([topic, cut])
    }
    const counts = divided.length === 0 ? [] : await this.#countsUpTo(divided)
    for (const [place, [topic]] of divided.entries()) passed.set(topic, counts[place]!)
    const sumOf = (what: keyof Splits): Split => {
      const sum = { unread: 0, passed: 0 }
      for (const [place, topic] of topics.entries()) {
        const before = (passed.get(topic) ?? NONE)[what]
        sum.passed += before
        sum.unread += Math.max(0, totals[place]![what] - before)
      }
      return sum
    }
    return { events: sumOf('events'), deferred: sumOf('deferred') }
  }

  /** A position within a batch costs a read of that batch, so groups at the same position share it. */
  #countsUpTo(asked: readonly TopicAt[]): Promise<readonly EventCount[]> {
    const key = `${this.#events.generation} ${JSON.stringify(asked)}`
    return this.#counting.getOrInsertComputed(key, () =>
      this.#events.countsUpTo(asked).finally(() => this.#counting.delete(key)),
    )
  }

  /** Groups that are counted together share these reads. */
  #totalsOf(topics: readonly string[], last: number): Promise<EventCount[]> {
    const known = this.#totals.at(`${this.#events.generation} ${last}`)
    const unknown = topics.filter((topic) => !known.has(topic))
    if (unknown.length > 0) {
      const read = this.#events.countsUpTo(unknown.map((topic) => [topic, last]))
      for (const [place, topic] of unknown.entries())
        known.set(
          topic,
          read.then((all) => all[place]!),
        )
      read.catch(() => known.clear())
    }
    return Promise.all(topics.map((topic) => known.get(topic)!))
  }

  #namesOf(pattern: string): Promise<readonly string[]> {
    const known = this.#names.at(`${this.#events.generation} ${this.#events.stats().topicsTotal}`)
    return matching(known, pattern, () => this.#events.topicNames())
  }

  #deferringOf(pattern: string): Promise<readonly string[]> {
    const known = this.#deferring.at(
      `${this.#events.generation} ${this.#events.stats().lastPosition}`,
    )
    return matching(known, pattern, () => this.#events.deferringTopics())
  }
}

async function matching(
  known: Map<string, Promise<readonly string[]>>,
  text: string,
  readAll: () => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const pattern = new TopicPattern(text)
  if (pattern.exact) return [text]
  const all = await remembered(known, '', readAll)
  return remembered(known, text, async () => all.filter((topic) => pattern.matches(topic)))
}

export function remembered<Value>(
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
