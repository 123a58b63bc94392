// Finds each group's oldest event that has yet to become a message: an unread one, or a scheduled one. The
// records do not have these, and `decide` cannot read events, so a vote brings the result.
//
// An event that a group has reached stays reached, and new ones get higher positions. So a result is never
// too high, however late it is applied. Replays and redrives make messages, which `decide` sees by itself.

import type { Node } from '../../front/api.ts'
import type { Visitor } from '../../machine/queries/types.ts'
import type { Consumer } from '../../machine/records/contract.ts'

const STEP_EVENTS = 10_000

export interface Reached {
  /** By the number of the group. */
  readonly byGroup: ReadonlyMap<number, number>
  /** False if the time was over before each search had ended. */
  readonly isAll: boolean
}

export class ReachedSearch {
  readonly #around: Pick<Node, 'backend' | 'monotonicMs'>
  /** So that each event is read once for each group. A reload makes new consumers, which begin anew. */
  readonly #known = new WeakMap<Consumer, number>()

  constructor(around: Pick<Node, 'backend' | 'monotonicMs'>) {
    this.#around = around
  }

  /** Searches for each group up to its position. Each gets one step, even after `searchMs`. */
  async upTo(wanted: ReadonlyMap<Consumer, number>, searchMs: number): Promise<Reached> {
    const { backend, monotonicMs } = this.#around
    const untilMs = monotonicMs() + searchMs
    const byGroup = new Map<number, number>()
    if (wanted.size === 0) return { byGroup, isAll: true }
    // Before the read, so that it finds the topic of each deferred event below them.
    const frontiers = new Map(wanted.keys().map((consumer) => [consumer, consumer.frontier]))
    const deferring = await backend.events.deferringTopics()
    let isAll = true
    for (const [consumer, to] of wanted) {
      const mayHaveScheduled = deferring.some((topic) => consumer.pattern.matches(topic))
      this.#note(consumer, mayHaveScheduled ? 0 : frontiers.get(consumer)!)
      let isDone = await this.#step(consumer, to)
      while (!isDone && monotonicMs() < untilMs) isDone = await this.#step(consumer, to)
      isAll &&= isDone
      byGroup.set(consumer.number, this.#known.get(consumer)!)
    }
    return { byGroup, isAll }
  }

  /** Returns true if the search has ended. */
  async #step(consumer: Consumer, to: number): Promise<boolean> {
    const { events } = this.#around.backend
    const after = this.#known.get(consumer)!
    const upTo = Math.min(to, events.stats().lastPosition)
    if (after >= upTo) return true
    let ahead: number | undefined
    const event: Visitor['event'] = ({ isDeferred, runAtMs }, position) => {
      if (!consumer.isAhead(position, isDeferred ? runAtMs! : undefined)) return 'go on'
      ahead = position
      return 'stop'
    }
    const query = { topic: consumer.pattern.text, after, upTo, scanMax: STEP_EVENTS }
    const next = await events.scan({ ...query, order: 'asc' }, { event })
    this.#note(consumer, ahead === undefined ? (next ?? upTo) : ahead - 1)
    return ahead !== undefined || next === null
  }

  #note(consumer: Consumer, reachedTo: number): void {
    this.#known.set(consumer, Math.max(reachedTo, this.#known.get(consumer) ?? 0))
  }
}
