// One derived value for each block of events: loads them, names those that are missing, and drops them.
// They are local and optional: no digest, snapshot or backup has them, and a search scans a block without one.
//
// Invariants:
// - Only a block that is wholly applied has a value.
// - A write that takes content out of a block deletes its value, and their compaction covers both.
//   Otherwise a Bloom filter could confirm a guess about a forgotten value.
// - No value is built beside such a write.

import { firstOf, type SortedStore, type StoreBatch } from '../../leveldb/sorted-store.ts'
import { DamagedValueError } from '../../leveldb/store-errors.ts'
import { type BlockKeys, type Blocks, blockIn } from '../columns/blocks.ts'
import type { BlockBuilder, Run } from './summarize-run.ts'

const LOADED_AT_ONCE = 128
const RUN_BLOCKS_MAX = 16_384

export interface IndexKind<Head> {
  readonly keys: BlockKeys
  readonly newBuilder: (blocks: Blocks) => BlockBuilder
  /** The part that stays in memory. Null for a value of another version. */
  readonly headOf: (value: Uint8Array) => Head | null
}

export class BlockIndex<Head> {
  readonly #store: SortedStore
  readonly #blocks: Blocks
  readonly #kind: IndexKind<Head>
  readonly #heads = new Map<number, Head>()
  /** Blocks below #unvisited whose value was dropped. */
  readonly #stale = new Set<number>()
  #unvisited = 0
  /** The first block whose stored value is not loaded yet. Null when all are. */
  #unloaded: number | null = 0

  constructor(store: SortedStore, blocks: Blocks, kind: IndexKind<Head>) {
    this.#store = store
    this.#blocks = blocks
    this.#kind = kind
  }

  headOf(block: number): Head | undefined {
    return this.#heads.get(block)
  }

  get count(): number {
    return this.#heads.size
  }

  get isLoaded(): boolean {
    return this.#unloaded === null
  }

  /** How many whole blocks up to this position have yet to be looked at. */
  pending(last: number): number {
    return this.#stale.size + Math.max(0, this.#blocks.of(last + 1) - this.#unvisited)
  }

  /** Call this when the blocks from `first` up to `next` are built, and these values are stored. */
  built(first: number, next: number, values: Iterable<readonly [number, Uint8Array]>): void {
    for (const [block, value] of values) this.#remember(block, value)
    for (let block = first; block < next; block++) this.#stale.delete(block)
    if (first <= this.#unvisited) this.#unvisited = Math.max(this.#unvisited, next)
  }

  /** Of the blocks with these positions, for a compaction. */
  keysOf(from: number, to?: number): { gte: Uint8Array; lte: Uint8Array } {
    return this.#kind.keys.range(this.#blocks.of(from), to && this.#blocks.of(to))
  }

  /** For the batch that rewrites these groups. */
  drop(batch: StoreBatch, groups: Iterable<readonly [from: number, to: number]>): void {
    const blocks = new Set<number>()
    for (const [from, to] of groups) {
      for (let block = this.#blocks.of(from); block <= this.#blocks.of(to); block++)
        blocks.add(block)
    }
    for (const block of blocks) {
      batch.del(this.#kind.keys.of(block))
      this.#forget(block)
    }
  }

  /** The events above this position will be written again, perhaps with other tombstones. */
  async dropAbove(position: number): Promise<void> {
    const first = this.#blocks.of(position + 1)
    for (const blocks of [this.#heads, this.#stale]) {
      for (const block of blocks.keys()) if (block >= first) blocks.delete(block)
    }
    this.#unvisited = Math.min(this.#unvisited, first)
    await this.#store.clear(this.#kind.keys.range(first))
  }

  /** The values of these blocks. It lacks those that were dropped meanwhile, and all if one is damaged. */
  async read(blocks: readonly number[]): Promise<Map<number, Uint8Array | undefined>> {
    if (blocks.length === 0) return new Map()
    const found = await this.#store.getMany(blocks.map(this.#kind.keys.of)).catch((error) => {
      this.#forget(damagedBlockOf(error))
      return []
    })
    return new Map(blocks.map((block, place) => [block, found[place]]))
  }

  #forget(block: number): void {
    this.#heads.delete(block)
    if (block < this.#unvisited) this.#stale.add(block)
  }

  /** New blocks come first: most searches are for recent events. */
  nextRun(forgottenTo: number, last: number): Run | null {
    const [readable, end] = [this.#blocks.of(forgottenTo + 1), this.#blocks.of(last + 1)]
    this.#unvisited = Math.max(this.#unvisited, Math.min(readable, end))
    while (this.#unvisited < end && this.#heads.has(this.#unvisited)) this.#unvisited += 1
    const isNew = (block: number) => block < end && !this.#heads.has(block)
    if (this.#unvisited < end) return runOf(this.#unvisited, isNew)
    for (const block of this.#stale) {
      if (block >= readable) return runOf(block, (next) => this.#stale.has(next))
      this.#stale.delete(block)
    }
    return null
  }

  async loadSome(): Promise<void> {
    if (this.#unloaded === null) return
    const range = this.#kind.keys.range(this.#unloaded)
    try {
      const pairs = await firstOf(this.#store, range, LOADED_AT_ONCE)
      for (const [key, value] of pairs) this.#remember(blockIn(key), value)
      while (this.#heads.has(this.#unvisited)) this.#unvisited += 1
      this.#unloaded = pairs.length < LOADED_AT_ONCE ? null : blockIn(pairs.at(-1)![0]) + 1
    } catch (error) {
      damagedBlockOf(error)
      const batch = this.#store.batch()
      batch.del((error as DamagedValueError).key)
      await batch.write()
    }
  }

  #remember(block: number, value: Uint8Array): void {
    const head = this.#kind.headOf(value)
    if (head !== null) this.#heads.set(block, head)
  }
}

function runOf(first: number, belongs: (block: number) => boolean): Run {
  let last = first
  while (last - first + 1 < RUN_BLOCKS_MAX && belongs(last + 1)) last++
  return { first, last }
}

/** A value with a wrong checksum is dropped. Any other error is the store's. */
function damagedBlockOf(error: unknown): number {
  if (error instanceof DamagedValueError) return blockIn(error.key)
  throw error
}
