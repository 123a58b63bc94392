// A set of event numbers. A full outbox has millions of them, mostly in a row, so each takes one bit.

/** A word stays a small integer, which needs no object on the heap. */
const WORD_BITS = 30

export class NumberSet {
  size = 0
  readonly #words = new Map<number, number>()

  has(number: number): boolean {
    return ((this.#words.get(wordOf(number)) ?? 0) & bitOf(number)) !== 0
  }

  add(number: number): void {
    if (this.has(number)) return
    const key = wordOf(number)
    this.#words.set(key, (this.#words.get(key) ?? 0) | bitOf(number))
    this.size += 1
  }

  /** Returns false if the set does not have it. */
  delete(number: number): boolean {
    if (!this.has(number)) return false
    const key = wordOf(number)
    const word = this.#words.get(key)! & ~bitOf(number)
    if (word === 0) this.#words.delete(key)
    else this.#words.set(key, word)
    this.size -= 1
    return true
  }

  copy(): NumberSet {
    const copy = new NumberSet()
    for (const [key, word] of this.#words) copy.#words.set(key, word)
    copy.size = this.size
    return copy
  }
}

const wordOf = (number: number): number => Math.floor(number / WORD_BITS)
const bitOf = (number: number): number => 1 << (number % WORD_BITS)
