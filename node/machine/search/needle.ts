// The quick search in raw bytes that spares most payloads a closer look.

import { BACKSLASH } from './json-bytes.ts'

/** The quick search takes the end of a longer text. */
const SOUGHT_BYTES_MAX = 48
/** Backtracking can read a stored byte once for each time that the sought text has its own first two bytes. */
const OVERLAPS_MAX = 4
/** A string of this size is still allocated in V8's young generation. */
const WINDOW_BYTES = 64 * 1024

function overlapsOf(text: Buffer): number {
  const isAlike = (one: number, other: number) => (text[one]! | 0x20) === (text[other]! | 0x20)
  let overlaps = 0
  for (let at = 1; at < text.length; at++) if (isAlike(at - 1, 0) && isAlike(at, 1)) overlaps++
  return overlaps
}

/** A text, and the escapes behind which JSON may hide it. ASCII letters match in any case. */
export class Needle {
  /** For bytes as Latin-1 characters. V8 searches for it three times as fast as we could fold the case. */
  readonly #expression: RegExp
  readonly #length: number
  readonly #isWhole: boolean
  readonly #escapes: readonly Buffer[]
  #group: Buffer = Buffer.alloc(0)
  #window = ''
  #windowAt = 0
  /** Where the text, and each escape, next occurs in the group. */
  #textAt = -1
  readonly #escapesAt: number[]

  constructor(text: string) {
    let sought = Buffer.from(text).subarray(-SOUGHT_BYTES_MAX)
    while (overlapsOf(sought) > OVERLAPS_MAX) sought = sought.subarray(1)
    this.#expression = new RegExp(sought.toString('hex').replace(/../g, '\\x$&'), 'gi')
    this.#length = sought.length
    // Beyond ASCII, the expression also folds bytes that are no letters.
    this.#isWhole = sought.toString('latin1') === text
    // Each colour code has this escape, too, so a text that one interrupts is not missed.
    const escapes = new Set([Buffer.byteLength(text) === text.length ? '\\u00' : '\\u'])
    for (const character of text) {
      const written = character === '/' ? '\\/' : JSON.stringify(character).slice(1, -1)
      if (written.length === 2 && written.charCodeAt(0) === BACKSLASH) escapes.add(written)
    }
    this.#escapes = [...escapes].map((written) => Buffer.from(written))
    this.#escapesAt = this.#escapes.map(() => -1)
  }

  begin(group: Buffer): void {
    this.#group = group
    this.#window = ''
    this.#windowAt = 0
    this.#textAt = -1
    this.#escapesAt.fill(-1)
  }

  /** False if the text is not there. `from` only ascends, so each byte is searched once. */
  mayBeIn(from: number, to: number): boolean {
    if (this.#textAt < from) this.#textAt = this.#find(from)
    if (this.#textAt < to) return true
    const places = this.#escapesAt
    for (let i = 0; i < places.length; i++) {
      if (places[i]! < from) {
        const place = this.#group.indexOf(this.#escapes[i]!, from)
        places[i] = place === -1 ? this.#group.length : place
      }
      if (places[i]! < to) return true
    }
    return false
  }

  /** Right after mayBeIn(): true if it has found the whole text, before `to` and not within an escape such as \n. */
  isBefore(to: number): boolean {
    const at = this.#textAt
    return this.#isWhole && at + this.#length <= to && this.#group[at - 1] !== BACKSLASH
  }

  #find(from: number): number {
    const expression = this.#expression
    for (let at = from; at + this.#length <= this.#group.length;) {
      if (at + this.#length > this.#windowAt + this.#window.length) {
        this.#window = this.#group.toString('latin1', at, at + WINDOW_BYTES)
        this.#windowAt = at
      }
      expression.lastIndex = at - this.#windowAt
      if (expression.test(this.#window)) return this.#windowAt + expression.lastIndex - this.#length
      at = this.#windowAt + this.#window.length - this.#length + 1
    }
    return this.#group.length
  }
}
