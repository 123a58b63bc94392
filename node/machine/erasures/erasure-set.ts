// Some erasures in memory, for the question whether one of them covers an event.

import type { Erasure } from './erasure.ts'
import { TopicCuts } from './topic-cuts.ts'

export class ErasureSet {
  /** By position, the number of the erasure. */
  readonly #events = new Map<number, number>()
  readonly #topics: (readonly [number: number, topic: string, to: number])[] = []
  readonly #cuts = new TopicCuts()

  /** Events and topics. */
  get size(): number {
    return this.#events.size + this.#topics.length
  }

  add(number: number, erasure: Erasure): void {
    if ('topic' in erasure) this.#addTopic([number, erasure.topic, erasure.to])
    else for (const [position] of erasure.events) this.#events.set(position, number)
  }

  has(topic: string, position: number): boolean {
    return this.#events.has(position) || position <= this.#cuts.upTo(topic)
  }

  positions(): Iterable<number> {
    return this.#events.keys()
  }

  cuts(): Iterable<readonly [scope: string, to: number]> {
    return this.#cuts.all()
  }

  /** A copy with the erasures that have a higher number. */
  after(last: number): ErasureSet {
    const later = new ErasureSet()
    for (const [position, number] of this.#events) {
      if (number > last) later.#events.set(position, number)
    }
    for (const topic of this.#topics) if (topic[0] > last) later.#addTopic(topic)
    return later
  }

  #addTopic(erased: readonly [number: number, topic: string, to: number]): void {
    this.#topics.push(erased)
    this.#cuts.move(erased[1], erased[2])
  }
}
