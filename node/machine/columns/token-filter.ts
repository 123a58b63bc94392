// Which pages of a segment may have a token (search/tokens.ts): a Bloom filter of pairs of a token and a page.
// The token alone chooses the partition, so a probe reads one small value for all pages.

import type { TokenSink } from '../search/tokens.ts'

/** One in 120 other pairs passes. */
export const TOKEN_BYTES = 1.25
const HASHES = 6
const PARTITION_BYTES = 4_000
const RECENT_BITS = 15

/** Collects the tokens of one page after the other. */
export class TokenSet implements TokenSink {
  /** Direct-mapped. A repeat that it misses only makes the filter larger. */
  readonly #recent = new Int32Array(2 ** RECENT_BITS)
  readonly #tokens: Int32Array
  #count = 0
  #isOverfull = false

  constructor(tokensMax: number) {
    this.#tokens = new Int32Array(tokensMax)
  }

  get isOverfull(): boolean {
    return this.#isOverfull
  }

  add(token: number): void {
    const slot = slotOf(token)
    if (this.#recent[slot] === token && token !== 0) return
    this.#isOverfull = this.#count === this.#tokens.length
    if (this.#isOverfull) return
    this.#recent[slot] = token
    this.#tokens[this.#count++] = token
  }

  /** Null if there were too many. */
  take(): Int32Array | null {
    const tokens = this.#isOverfull ? null : this.#tokens.slice(0, this.#count)
    while (this.#count > 0) this.#recent[slotOf(this.#tokens[--this.#count]!)] = 0
    this.#isOverfull = false
    return tokens
  }
}

/** `pages`: the tokens of each, by its part. */
export function partitionsOf(pages: ReadonlyMap<number, Int32Array>): Uint8Array[] {
  const bytes = [...pages.values()].reduce((sum, { length }) => sum + length * TOKEN_BYTES, 8)
  const length = Math.ceil(bytes / PARTITION_BYTES)
  const partitions = Array.from({ length }, () => new Uint8Array(Math.ceil(bytes / length)))
  for (const [part, tokens] of pages) {
    for (let place = 0; place < tokens.length; place++) {
      const partition = partitions[partitionOf(tokens[place]!, length)]!
      for (let round = 0, hash = seedOf(tokens[place]!, part); round < HASHES; round++) {
        hash = mixed(hash)
        const bit = bitOf(hash, partition)
        partition[bit >>> 3]! |= 1 << (bit & 7)
      }
    }
  }
  return partitions
}

export const partitionOf = (token: number, partitions: number): number =>
  (mixed(token) >>> 1) % partitions

export function mayHave(partition: Uint8Array, token: number, part: number): boolean {
  for (let round = 0, hash = seedOf(token, part); round < HASHES; round++) {
    hash = mixed(hash)
    const bit = bitOf(hash, partition)
    if ((partition[bit >>> 3]! & (1 << (bit & 7))) === 0) return false
  }
  return true
}

const slotOf = (token: number): number => Math.imul(token, 0x9e3779b1) >>> (32 - RECENT_BITS)

const seedOf = (token: number, part: number): number => token ^ Math.imul(part, 0x9e3779b1)

const bitOf = (hash: number, { length }: Uint8Array): number => ((hash >>> 13) * length) >>> 16

/** The finalizer of MurmurHash3. */
function mixed(number: number): number {
  let hash = Math.imul(number ^ (number >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return hash ^ (hash >>> 16)
}
