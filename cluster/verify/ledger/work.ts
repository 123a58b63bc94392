// Judges the queue. A node gives each message to a worker, and the worker publishes one result. In
// the end, each message must have exactly one result, from the last worker that got the message.
//
// If a worker is too slow, a node gives its message to another worker. The node numbers what it
// gives out, and these numbers (tokens) rise. So the last worker has the highest one.

import type { EventFacts, Facts } from './facts.ts'
import type { Done, SentEvent, Taken } from './history.ts'
import { topicMatches } from './lists.ts'
import { named } from './violations.ts'

export interface WorkDone {
  readonly messages: number
  /** Messages without a result that their group still has. They are late, not lost. */
  readonly unfinished: number
  /** How many messages were given to workers once, twice and so on. */
  readonly deliveries: readonly (readonly [times: number, messages: number])[]
}

interface Message {
  /** The number that the last worker got with this message. */
  token: number
  deliveries: number
  readonly results: { readonly event: EventFacts; readonly token: number }[]
}

export class Work {
  readonly #facts: Facts
  readonly #messages = new Map<number, Message>()
  readonly #queued = new Set<number>()
  #topic: string | null = null

  constructor(facts: Facts) {
    this.#facts = facts
  }

  /** That of the workers. Null if there were none. */
  get topic(): string | null {
    return this.#topic
  }

  taken({ topic, token, messages }: Taken): void {
    this.#topic = topic
    for (const { position, deliveries } of messages) {
      const message = this.#messageAt(position)
      message.token = Math.max(message.token, token)
      message.deliveries = Math.max(message.deliveries, deliveries)
    }
  }

  /** Called before a worker sends these results: one for each position, in the same order. */
  ending({ token, positions }: Done, results: readonly SentEvent[]): void {
    for (const [place, position] of positions.entries()) {
      const { topic, eventId } = results[place]!
      const event = this.#facts.of(topic, eventId)
      const known = this.#messageAt(position).results
      if (!known.some((result) => result.event === event)) known.push({ event, token })
    }
  }

  /** At the end, the group still has this message. */
  queued(position: number): void {
    this.#queued.add(position)
  }

  /** Called once, at the end, when it is known which results are stored. Null: no workers. */
  finish(): WorkDone | null {
    const topic = this.#topic
    if (topic === null) return null
    const deliveries = new Map<number, number>()
    let messages = 0
    let unfinished = 0
    for (const event of this.#facts.all()) {
      if (event.position === 0 || !topicMatches(topic, event.topic)) continue
      const message = this.#messageAt(event.position)
      messages += 1
      deliveries.set(message.deliveries, (deliveries.get(message.deliveries) ?? 0) + 1)
      const hasResult = message.results.some((result) => result.event.position > 0)
      if (!hasResult && this.#queued.has(event.position)) unfinished += 1
      else this.#judge(event, message)
    }
    const byTimes = [...deliveries].sort(([one], [other]) => one - other)
    return { messages, unfinished, deliveries: byTimes }
  }

  #judge(event: EventFacts, { token, results }: Message): void {
    const stored = results.filter((result) => result.event.position > 0)
    const what = `${named(event)} at position ${event.position}`
    if (stored.length === 0) {
      this.#facts.violations.add('no-result', `${what} has no result, and its group has lost it.`)
    }
    if (stored.length > 1) {
      const places = stored.map((result) => result.event.position).join(' and ')
      this.#facts.violations.add('two-results', `${what} has results at the positions ${places}.`)
    }
    const late = stored.find((result) => result.token < token)
    if (late === undefined) return
    this.#facts.violations.add(
      'taken-over',
      `${what} was ended under token ${late.token}, but it was given out again under ${token}.`,
    )
  }

  #messageAt(position: number): Message {
    let message = this.#messages.get(position)
    if (message === undefined) {
      message = { token: 0, deliveries: 0, results: [] }
      this.#messages.set(position, message)
    }
    return message
  }
}
