// Keeps 1,000 topics in memory for GET /stats: the first ones in alphabetical order.

import { pairsOf, type SortedStore } from '../../leveldb/sorted-store.ts'
import { CONTENT_RANGES, nameIn, positionIn } from '../formats/keys.ts'
import type { TouchedTopic } from '../formats/read-set.ts'

const TOPICS_SHOWN_MAX = 1_000

export class FirstTopics {
  #keys: string[] = []

  async load(store: SortedStore, position: number): Promise<void> {
    this.#keys = []
    if (position === 0) return
    for await (const [key, value] of pairsOf(store, CONTENT_RANGES.name)) {
      const isInUnfinishedSnapshot = positionIn(value) > position
      if (isInUnfinishedSnapshot) continue
      this.#keys.push(Buffer.from(nameIn(key)).toString('latin1'))
      if (this.#keys.length === TOPICS_SHOWN_MAX) break
    }
  }

  add(topics: readonly TouchedTopic[]): void {
    if (topics.length === 0) return
    const last = this.#keys[TOPICS_SHOWN_MAX - 1]
    const keys = [...this.#keys, ...topics.flatMap(({ key }) => (last && key > last ? [] : key))]
    // The keys are latin1 text: each character stands for one byte. So sort() gives the same order
    // as the database.
    this.#keys = keys.sort().slice(0, TOPICS_SHOWN_MAX)
  }

  names(): string[] {
    return this.#keys.map((key) => Buffer.from(key, 'latin1').toString())
  }
}
