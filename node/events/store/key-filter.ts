// A Bloom filter of all event ids in the database. With it, a node finds out quickly that an event
// is new. If the filter ever missed a stored id, that event could be stored twice.

import type { SortedStore } from '../../machine/sorted-store.ts'
import { CONTENT_RANGES } from './keys.ts'

const FIRST_TABLE_KEYS = 4_096
const TABLE_GROWTH = 4
/** Together 56 MB, for 22 million keys. Further keys fill the last table more, so that it errs more often. */
const TABLES_MAX = 7
/**
 * A wrong "perhaps" costs more than its read: LevelDB compacts each file in which it has searched in
 * vain about a hundred times. With 10 bits, it wrote twice as much, and batches were a fifth slower.
 */
const BITS_PER_KEY = 20
const BLOCK_WORDS = 8
const FILLED_AT_ONCE = { limit: 4_000, highWaterMarkBytes: 256 * 1024 }
/** A smaller filter is not worth the work. */
const RENEWED_KEYS_MIN = 1_000_000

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
  #deleted = 0
  #successor: KeyFilter | null = null
  #complete = false
  #filling = false
  #abandoned = false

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
    const range = { ...CONTENT_RANGES.dedup, values: false, ...FILLED_AT_ONCE }
    try {
      for (let isAll = false; !isAll; ) {
        // LevelDB compacts nothing that an open iterator could still read, so each part has its own.
        const iterator = store.iterator(range)
        const pairs = await iterator.nextv(range.limit).finally(() => iterator.close())
        if (this.#abandoned) return
        for (const [key] of pairs) this.add(key)
        isAll = pairs.length <= 1
        range.gte = pairs.at(-1)?.[0] ?? range.gte
      }
      this.#complete = true
    } catch {
      // Without the filter, the node is only slower.
    }
  }

  /**
   * A Bloom filter cannot forget a key. If more than half of its keys are deleted, it is built again.
   * Call this while nobody writes: a key must be in the store, or be added from now on.
   */
  noteDeleted(keys: number, store: SortedStore): void {
    this.#deleted += keys
    const isWorthIt = this.#keys >= RENEWED_KEYS_MIN && this.#deleted > this.#keys / 2
    if (isWorthIt && this.#complete && this.#successor === null) void this.#renew(store)
  }

  async #renew(store: SortedStore): Promise<void> {
    const successor = new KeyFilter()
    this.#successor = successor
    await successor.fill(store)
    if (successor.#complete) {
      this.#tables = successor.#tables
      this.#keys = successor.#keys
      this.#deleted = 0
    }
    this.#successor = null
  }

  abandon(): void {
    this.#successor?.abandon()
    this.#abandoned = true
    this.#complete = false
  }

  #tableWithSpace(): Table {
    const newest = this.#tables.at(-1)
    const isLast = this.#tables.length === TABLES_MAX
    if (newest !== undefined && (isLast || newest.keys < newest.keysMax)) return newest
    const keysMax = newest === undefined ? FIRST_TABLE_KEYS : TABLE_GROWTH * newest.keysMax
    const blocks = Math.ceil((keysMax * BITS_PER_KEY) / (32 * BLOCK_WORDS))
    const table = { words: new Int32Array(blocks * BLOCK_WORDS), blocks, keysMax, keys: 0 }
    this.#tables.push(table)
    return table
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
