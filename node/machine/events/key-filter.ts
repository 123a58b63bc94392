// A Bloom filter of all event ids in the database. With it, a node finds out quickly that an event
// is new. If the filter ever missed a stored id, that event could be stored twice.

import type { KeyRange, SortedStore } from '../../leveldb/sorted-store.ts'
import { CONTENT_RANGES } from './keys.ts'

const FIRST_TABLE_KEYS = 4_096
const TABLE_GROWTH = 4
/** 21 MB. A new table is resident almost at once, because keys spread over all of it. */
const TABLE_KEYS_MAX = 8 * 1024 * 1024
/** Together 56 MB, for 22 million keys. Further keys fill the last table more, so that it errs more often. */
const TABLES_MAX = 8
/**
 * A wrong "perhaps" costs more than its read: LevelDB compacts each file in which it has searched in
 * vain about a hundred times. With 10 bits, it wrote twice as much, and batches were a fifth slower.
 */
const BITS_PER_KEY = 20
const BLOCK_WORDS = 8
const READ_AT_ONCE = { keys: 4_000, bytes: 256 * 1024 }

const SALTS = [
  0x47b6137b, 0x44974d91, 0x8824ad5b, 0xa2b7289d, 0x705495c7, 0x2df1424b, 0x9efc4947, 0x5c6bfb31,
]

interface Table {
  readonly words: Int32Array
  readonly blocks: number
  readonly keysMax: number
  keys: number
}

export class KeyFilter {
  #tables: Table[] = []
  #keys = 0
  #successor: KeyFilter | null = null
  #complete = false
  #filling = false
  #abandoned = false

  /** Also those that are deleted since. */
  get keys(): number {
    return this.#keys
  }

  get isComplete(): boolean {
    return this.#complete
  }

  mayHold(key: Uint8Array): boolean {
    if (!this.#complete) return true
    rememberHashOf(key)
    for (const table of this.#tables) if (hasBits(table)) return true
    return false
  }

  add(key: Uint8Array): void {
    this.#successor?.add(key)
    this.#keys += 1
    rememberHashOf(key)
    setBits(this.#tableWithSpace())
  }

  async fill(store: SortedStore): Promise<void> {
    if (this.#filling) return
    this.#filling = true
    try {
      for await (const keys of keysIn(store, CONTENT_RANGES.dedup)) {
        if (this.#abandoned) return
        for (const key of keys) this.add(key)
      }
      this.#complete = !this.#abandoned
    } catch {
      // Without the filter, the node is only slower.
    }
  }

  /** After endRenewal(), the filter has only the keys that were added or kept from now on. */
  beginRenewal(): void {
    this.#successor = new KeyFilter()
  }

  keep(keys: readonly Uint8Array[]): void {
    for (const key of keys) this.#successor!.add(key)
  }

  endRenewal(): void {
    this.#tables = this.#successor!.#tables
    this.#keys = this.#successor!.#keys
    this.#successor = null
  }

  abandon(): void {
    this.#abandoned = true
    this.#complete = false
  }

  #tableWithSpace(): Table {
    const newest = this.#tables.at(-1)
    const isLast = this.#tables.length === TABLES_MAX
    if (newest !== undefined && (isLast || newest.keys < newest.keysMax)) return newest
    const grown = newest === undefined ? FIRST_TABLE_KEYS : TABLE_GROWTH * newest.keysMax
    const keysMax = Math.min(grown, TABLE_KEYS_MAX)
    const blocks = Math.ceil((keysMax * BITS_PER_KEY) / (32 * BLOCK_WORDS))
    const table = { words: new Int32Array(blocks * BLOCK_WORDS), blocks, keysMax, keys: 0 }
    this.#tables.push(table)
    return table
  }
}

/** Some keys at a time. The last key of one list is also the first of the next. */
export async function* keysIn(
  store: SortedStore,
  range: KeyRange,
  keysMax = READ_AT_ONCE.keys,
): AsyncGenerator<Uint8Array[]> {
  const limit = Math.min(keysMax + 1, READ_AT_ONCE.keys)
  const rest = { ...range, values: false, limit, highWaterMarkBytes: READ_AT_ONCE.bytes }
  for (;;) {
    // LevelDB compacts nothing that an open iterator could still read, so each list has its own.
    const iterator = store.iterator(rest)
    const pairs = await iterator.nextv(limit).finally(() => iterator.close())
    const keys = pairs.map(([key]) => key)
    yield keys
    if (keys.length <= 1) return
    rest.gte = keys.at(-1)!
  }
}

let lastBlockHash = 0
let lastBitsHash = 0

function rememberHashOf(key: Uint8Array): void {
  let a = 0x811c9dc5
  let b = 0x9747b28c
  for (let i = 0; i < key.length; i++) {
    const byte = key[i]!
    a = Math.imul(a ^ byte, 0x01000193)
    b = Math.imul(b + byte, 0x5bd1e995) ^ (b >>> 15)
  }
  a = Math.imul(a ^ (a >>> 16), 0x85ebca6b)
  lastBlockHash = (a ^ (a >>> 13)) & 0x7fffffff
  lastBitsHash = b ^ (b >>> 14)
}

function setBits(table: Table): void {
  table.keys += 1
  const { words, blocks } = table
  const block = (lastBlockHash % blocks) * BLOCK_WORDS
  for (let i = 0; i < BLOCK_WORDS; i++) {
    const at = block + i
    words[at] = words[at]! | (1 << (Math.imul(lastBitsHash, SALTS[i]!) >>> 27))
  }
}

function hasBits({ words, blocks }: Table): boolean {
  const block = (lastBlockHash % blocks) * BLOCK_WORDS
  for (let i = 0; i < BLOCK_WORDS; i++) {
    if ((words[block + i]! & (1 << (Math.imul(lastBitsHash, SALTS[i]!) >>> 27))) === 0) return false
  }
  return true
}
