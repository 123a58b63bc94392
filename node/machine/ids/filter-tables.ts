// A scalable Bloom filter: split-block tables, each larger than those before it, within a bound of memory.
// The hashes, salts and blocks are stored (saved-filter.ts), so a change needs a new VERSION there.

const MIB = 1024 * 1024
/** A new table is resident almost at once, because keys spread over all of it. The first eight take 56 MB. */
const TABLE_KEYS = [1 / 256, 1 / 64, 1 / 16, 1 / 4, 1, 4, 8, 8, 32, 64, 128, 256, 512].map(
  (millions) => millions * MIB,
)
/**
 * A wrong "perhaps" costs more than its read: LevelDB compacts each file in which it has searched in
 * vain about a hundred times. With 10 bits, it wrote twice as much, and batches were a fifth slower.
 */
const BYTES_PER_KEY = 20 / 8
const BLOCK_WORDS = 8
const BLOCK_BYTES = 4 * BLOCK_WORDS

const SALTS = Int32Array.of(
  ...[0x47b6137b, 0x44974d91, 0x8824ad5b, 0xa2b7289d],
  ...[0x705495c7, 0x2df1424b, 0x9efc4947, 0x5c6bfb31],
)

export interface Table {
  readonly words: Int32Array
  keys: number
}

/** The first chooses the block, and the second its bits. */
export type KeyHash = [block: number, bits: number]

const lastHash: KeyHash = [0, 0]

/** The next call changes the result. */
export function hashOfKey(key: Uint8Array): KeyHash {
  let a = 0x811c9dc5 | 0
  let b = 0x9747b28c | 0
  for (let i = 0; i < key.length; i++) {
    const byte = key[i]!
    a = Math.imul(a ^ byte, 0x01000193)
    b = Math.imul(b + byte, 0x5bd1e995) ^ (b >>> 15)
  }
  a = Math.imul(a ^ (a >>> 16), 0x85ebca6b)
  lastHash[0] = (a ^ (a >>> 13)) & 0x7fffffff
  lastHash[1] = b ^ (b >>> 14)
  return lastHash
}

export class FilterTables {
  readonly bytesMax: number
  readonly tables: Table[]
  /** So many of its keys were deleted from the store since. */
  deleted = 0

  constructor(bytesMax: number, tables: Table[] = []) {
    this.bytesMax = bytesMax
    this.tables = tables
  }

  get keys(): number {
    return this.tables.reduce((sum, { keys }) => sum + keys, 0)
  }

  get bytes(): number {
    return this.tables.reduce((sum, { words }) => sum + words.byteLength, 0)
  }

  /** With more keys, it errs more often. */
  get keysMax(): number {
    return Math.floor(this.bytesMax / BYTES_PER_KEY)
  }

  has(hash: KeyHash): boolean {
    for (const { words } of this.tables) if (hasBits(words, hash)) return true
    return false
  }

  add(hash: KeyHash): void {
    const table = this.#emptiest()
    const { words } = table
    const block = blockIn(words, hash)
    for (let i = 0; i < BLOCK_WORDS; i++) words[block + i]! |= bitOf(hash, i)
    table.keys += 1
  }

  #emptiest(): Table {
    const { tables } = this
    const newest = tables[tables.length - 1]
    if (newest !== undefined && loadOf(newest) < 1) return newest
    const wanted = (TABLE_KEYS[tables.length] ?? 0) * BYTES_PER_KEY
    const blocks = Math.floor(Math.min(wanted, this.bytesMax - this.bytes) / BLOCK_BYTES)
    if (blocks > 0) {
      tables.push({ words: new Int32Array(blocks * BLOCK_WORDS), keys: 0 })
      return tables.at(-1)!
    }
    // The errors of all tables add up, so only the large ones are worth overfilling.
    return tables.slice(-3).reduce((one, other) => (loadOf(other) < loadOf(one) ? other : one))
  }
}

const loadOf = ({ keys, words }: Table): number => (keys * BYTES_PER_KEY) / words.byteLength

const blockIn = (words: Int32Array, hash: KeyHash): number =>
  (hash[0] % ((words.length / BLOCK_WORDS) | 0)) * BLOCK_WORDS

const bitOf = (hash: KeyHash, word: number): number =>
  1 << (Math.imul(hash[1], SALTS[word]!) >>> 27)

function hasBits(words: Int32Array, hash: KeyHash): boolean {
  const block = blockIn(words, hash)
  for (let i = 0; i < BLOCK_WORDS; i++) if ((words[block + i]! & bitOf(hash, i)) === 0) return false
  return true
}
