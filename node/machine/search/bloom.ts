// A Bloom filter of 32-bit tokens, sized when all of them are known.

const HASHES = 8
const RECENT_SLOTS = 16_384

/** Collects the tokens of one filter. It is reused for the next. */
export class BloomBuilder {
  /** Direct-mapped. A repeat that it misses only makes the filter larger. */
  readonly #recent = new Int32Array(RECENT_SLOTS)
  readonly #tokens: Int32Array
  #count = 0

  constructor(tokensMax: number) {
    this.#tokens = new Int32Array(tokensMax)
    this.clear()
  }

  get isOverfull(): boolean {
    return this.#count > this.#tokens.length
  }

  clear(): void {
    this.#count = 0
    this.mark()
  }

  /** How many tokens it has, for between(). From here on, it takes each token once more. */
  mark(): number {
    // No slot may begin with a token that belongs to it.
    this.#recent.fill(0)[slotOf(0)] = 1
    return this.#count
  }

  /** The tokens that were added between two marks. */
  between(from: number, to = this.#count): Int32Array {
    return this.#tokens.subarray(from, to)
  }

  add(token: number): void {
    const slot = slotOf(token)
    if (this.#recent[slot] === token) return
    this.#recent[slot] = token
    if (this.#count < this.#tokens.length) this.#tokens[this.#count] = token
    this.#count++
  }

  /** Each token once. */
  distinct(): Int32Array {
    const sorted = this.between(0).toSorted()
    let count = Math.min(1, sorted.length)
    for (let place = 1; place < sorted.length; place++)
      if (sorted[place] !== sorted[count - 1]) sorted[count++] = sorted[place]!
    return sorted.subarray(0, count)
  }

  /** With too many tokens, a filter without bytes, which excludes nothing. */
  build(bytesPerToken: number, bytesMax: number): Uint8Array {
    if (this.isOverfull) return new Uint8Array(0)
    const bytes = Math.min(this.#count * bytesPerToken + 1, Math.ceil(bytesMax))
    return bloomOf(this.between(0), bytes)
  }
}

export function bloomOf(tokens: Int32Array, bytes: number): Uint8Array {
  const filter = new Uint8Array(bytes)
  addTo(filter, tokens)
  return filter
}

export function addTo(filter: Uint8Array, tokens: Int32Array, hashes = HASHES): void {
  for (const token of tokens) {
    for (let round = 0; round < hashes; round++) {
      const bit = bitOf(token, round, filter.length)
      filter[bit >>> 3]! |= 1 << (bit & 7)
    }
  }
}

/** The filter is the part of these bytes between `from` and `to`. */
export function mayHave(
  bytes: Uint8Array,
  token: number,
  from = 0,
  to = bytes.length,
  hashes = HASHES,
): boolean {
  if (from === to) return true
  for (let round = 0; round < hashes; round++) {
    const bit = bitOf(token, round, to - from)
    if ((bytes[from + (bit >>> 3)]! & (1 << (bit & 7))) === 0) return false
  }
  return true
}

const slotOf = (token: number): number => (Math.imul(token, 0x9e3779b1) >>> 18) % RECENT_SLOTS

/** Mixed anew for each round: with double hashing, small filters have too many false positives. */
function bitOf(token: number, round: number, bytes: number): number {
  let hash = token + Math.imul(round, 0x9e3779b1)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return ((hash ^ (hash >>> 16)) & 0x7fffffff) % (bytes * 8)
}
