// Knuth-Morris-Pratt over bytes that come in pieces. Its state is the length that has matched so far.
//
// A caller may go on from one state many times, so no single step may be slow. With Knuth's table, a
// step takes at most logarithmic time in the length of the text.

export class Matcher {
  readonly #text: Uint8Array
  /** For each state, its longest border that goes on with another byte, or -1. */
  readonly #fallbacks: Int32Array

  constructor(text: Uint8Array) {
    const fallbacks = new Int32Array(text.length).fill(-1)
    for (let at = 1, border = 0; at < text.length; at++, border++) {
      fallbacks[at] = text[at] === text[border] ? fallbacks[border]! : border
      while (border >= 0 && text[at] !== text[border]) border = fallbacks[border]!
    }
    this.#text = text
    this.#fallbacks = fallbacks
  }

  isFound(state: number): boolean {
    return state === this.#text.length
  }

  /** Once the text is found, it stays so. */
  step(state: number, byte: number): number {
    if (this.isFound(state)) return state
    let matched = state
    while (matched >= 0 && this.#text[matched] !== byte) matched = this.#fallbacks[matched]!
    return matched + 1
  }

  steps(state: number, bytes: Uint8Array, from = 0, to = bytes.length): number {
    const first = this.#text[0]
    let matched = state
    for (let at = from; at < to; at++) {
      if (matched > 0 || bytes[at] === first) matched = this.step(matched, bytes[at]!)
    }
    return matched
  }
}
