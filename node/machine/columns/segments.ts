// The stored segments of this node. They are local and derived: no digest, snapshot or backup has them, and a
// search scans the events that lack one.
//
// Invariants:
// - Only applied events have a segment, and no segment crosses the border of a span.
// - A write that takes content out of an event deletes its segment, and their compaction covers both.
//   The keys to delete come from the store, because the catalog lacks damaged and outdated segments.
// - No segment is built beside such a write, and all writes are synced, so a power cut brings none back.
// - A segment becomes stale before its keys change, so a query never mixes the parts of two.

import {
  batchesOf,
  firstOf,
  type KeySpan,
  type SortedStore,
  type StoreBatch,
} from '../../leveldb/sorted-store.ts'
import { DamagedValueError } from '../../leveldb/store-errors.ts'
import { type Blocks, type Extent, overlap } from './blocks.ts'
import { Catalog, type Segment } from './catalog.ts'
import { decodeHead, HEAD_PART, NO_TIMES } from './head.ts'
import { extentIn, keyRanges, partKey } from './keys.ts'

const LOADED_AT_ONCE = 128

export interface Built extends Extent {
  /** None if all events are deleted: nothing would ever delete their segment. */
  readonly parts: readonly Uint8Array[]
}

export class Segments {
  readonly blocks: Blocks
  readonly catalog: Catalog
  readonly #store: SortedStore
  /** The heads that the catalog does not have yet. */
  #unloaded: KeySpan | null

  constructor(store: SortedStore, blocks: Blocks) {
    this.#store = store
    this.blocks = blocks
    this.catalog = new Catalog(blocks)
    this.#unloaded = keyRanges(blocks, 1)[0]
  }

  get isLoaded(): boolean {
    return this.#unloaded === null
  }

  async loadSome(): Promise<void> {
    const range = this.#unloaded
    if (range === null) return
    try {
      const pairs = await firstOf(this.#store, range, LOADED_AT_ONCE)
      for (const [key, value] of pairs) {
        const head = decodeHead(value)
        if (head !== null) this.catalog.add(extentIn(this.blocks, key), head)
      }
      this.#unloaded = pairs.length < LOADED_AT_ONCE ? null : { ...range, gte: pairs.at(-1)![0] }
    } catch (error) {
      const batch = this.#store.batch()
      batch.del(damagedKeyOf(error))
      await batch.write()
    }
  }

  /** It replaces all segments that it overlaps. */
  async save(built: Built): Promise<void> {
    const drop = await this.dropping([built])
    const batch = this.#store.batch()
    drop(batch)
    for (const [part, value] of built.parts.entries())
      batch.put(partKey(this.blocks, built, part), value)
    await batch.write({ sync: true })
    const head = built.parts[HEAD_PART]
    this.catalog.add(
      built,
      head ? decodeHead(head)! : { ...NO_TIMES, bytes: 0, storedBytes: 0, isProvisional: false },
    )
  }

  /** Null if one of the segments is gone or damaged. It is then stale. */
  async read(wanted: readonly (readonly [Segment, part: number])[]): Promise<Uint8Array[] | null> {
    const { catalog, blocks } = this
    const keys = wanted.map(([segment, part]) => partKey(blocks, segment, part))
    const found = await this.#store.getMany(keys).catch((error) => {
      catalog.markStale(extentIn(blocks, damagedKeyOf(error)))
      return null
    })
    if (found === null || !wanted.every(([segment]) => catalog.has(segment))) return null
    if (found.every((value) => value !== undefined)) return found
    catalog.markStale(wanted[found.indexOf(undefined)]![0])
    return null
  }

  /** Returns what deletes the segments of these positions in a batch. */
  async dropping(extents: readonly Extent[]): Promise<(batch: StoreBatch) => void> {
    const keys: Uint8Array[] = []
    for (const [from, own] of Map.groupBy(extents, ({ from }) => this.blocks.spanOf(from).from)) {
      for (const range of this.keysOf(from, Math.max(...own.map(({ to }) => to)))) {
        for await (const pairs of batchesOf(this.#store, { ...range, values: false })) {
          for (const [key] of pairs) {
            const stored = extentIn(this.blocks, key)
            if (own.some((extent) => overlap(extent, stored))) keys.push(key)
          }
        }
      }
    }
    return (batch) => {
      for (const extent of extents) this.catalog.markStale(extent)
      for (const key of keys) batch.del(key)
    }
  }

  /** The events above this position will be written again, perhaps with other tombstones. */
  async dropAbove(position: number): Promise<void> {
    this.catalog.remove({ from: position + 1, to: Infinity })
    for (const range of this.keysOf(position + 1)) {
      for await (const pairs of batchesOf(this.#store, { ...range, values: false })) {
        const above = pairs.filter(([key]) => extentIn(this.blocks, key).to > position)
        if (above.length === 0) continue
        const batch = this.#store.batch()
        for (const [key] of above) batch.del(key)
        await batch.write({ sync: true })
      }
    }
  }

  /** Of the segments that can have these positions. */
  keysOf(from: number, to?: number): KeySpan[] {
    return keyRanges(this.blocks, from, to)
  }
}

/** A value with a wrong checksum is dropped. Any other error is the store's. */
function damagedKeyOf(error: unknown): Uint8Array {
  if (error instanceof DamagedValueError) return error.key
  throw error
}
