// Frees the room of deleted ids, on the disk and in the filter of ids.
//
// LevelDB deletes a key by writing a tombstone. Both stay until a compaction reaches the deepest level,
// which may be gigabytes later. Ids are in no order of time, so the purge cannot name their range. And a
// Bloom filter cannot forget a key. So when more than half of the ids are deleted, a round goes through
// all indexes: it reads the keys that are left, for a new filter, and has each part compacted.

import type { KeyRange, SortedStore, StoreBatch } from '../../leveldb/sorted-store.ts'
import { CONTENT_RANGES } from '../formats/keys.ts'
import { type KeyFilter, keysIn } from '../ids/key-filter.ts'

/** About 20 MB. A whole round at once would halve the speed of publishing for a minute. */
const PART_KEYS = 400_000
const STEP_KEYS = 40_000
/** Fewer ids are not worth the work. */
const PARTS_MIN = 3

const IDS = CONTENT_RANGES.dedup
/** All keys after the events. Most of them are the index of topics. */
const OTHERS = { gte: CONTENT_RANGES.gap.gte, lte: CONTENT_RANGES.topic.lte }

export class Sweep {
  readonly #store: SortedStore
  readonly #filter: KeyFilter
  readonly #partKeys: number
  /** What is left of this round. */
  #ranges: (typeof IDS)[] = []
  /** What is read of the present part. */
  #part: { readonly gte: Uint8Array; keys: number } | null = null

  constructor(store: SortedStore, filter: KeyFilter, partKeys = PART_KEYS) {
    this.#store = store
    this.#filter = filter
    this.#partKeys = partKeys
  }

  get isUnderWay(): boolean {
    return this.#ranges.length > 0
  }

  /** Call this while nobody writes: an id must be in the store, or be added to the filter later. */
  noteDeleted(ids: number, batch?: StoreBatch): void {
    this.#filter.countDeleted(ids, batch)
    const { keys, deleted } = this.#filter.size
    const isWorthIt = keys >= PARTS_MIN * this.#partKeys && deleted > keys / 2
    if (!isWorthIt || !this.#filter.isComplete || this.isUnderWay) return
    this.#ranges = [IDS, OTHERS]
    this.#filter.beginRenewal()
  }

  /** Reads the next keys of the round. At the end of a part, it returns that, to be compacted. */
  async next(): Promise<KeyRange | null> {
    const { gte, lte } = this.#ranges[0]!
    const areIds = lte === IDS.lte
    this.#part ??= { gte, keys: 0 }
    const part = this.#part
    const keysMax = Math.min(part.keys + STEP_KEYS, this.#partKeys)
    for await (const keys of keysIn(this.#store, { gte, lte }, this.#partKeys)) {
      if (areIds) this.#filter.keep(keys)
      part.keys += keys.length
      if (part.keys < keysMax) continue
      const last = keys.at(-1)!
      this.#ranges[0] = { gte: last, lte }
      if (part.keys < this.#partKeys) return null
      this.#part = null
      return { gte: part.gte, lte: last }
    }
    if (areIds) this.#filter.endRenewal()
    this.#ranges.shift()
    this.#part = null
    return { gte: part.gte, lte }
  }
}
