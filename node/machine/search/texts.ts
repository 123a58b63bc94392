// The keys and values of a JSON text without their escapes, in one buffer that is searched for several texts.

import { foldCase } from '../../../client/contract/query/query.mjs'
import { copyUncoloured } from './colour-bytes.ts'
import { foldToStart } from './fold-bytes.ts'
import { COLON, copyUnescaped, endOfString, isPunctuation, QUOTE } from './json-bytes.ts'
import { Matcher } from './matcher.ts'

/** Is in no UTF-8 text, so no match spans two keys or values. */
const SEPARATOR = 0xff
const SPACE = 0x20

/** Buffer#includes uses Boyer-Moore for only this much of a text. Beyond it, its time is quadratic. */
const INCLUDES_BYTES_MAX = 250
const FIRST_BYTES = 4 * 1024

const LOWER = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte,
)

export interface TextsOptions {
  readonly withKeys: boolean
  readonly withColours?: boolean
  /** Which letters match in any case. */
  readonly fold: 'none' | 'ascii' | 'all'
}

export class Texts {
  readonly #options: TextsOptions
  /** Many are never read, but live as long as a stream. */
  #buffer = Buffer.alloc(0)
  #length = 0

  constructor(options: TextsOptions) {
    this.#options = options
  }

  /** What was read last. */
  get folded(): Buffer {
    return this.#buffer.subarray(0, this.#length)
  }

  /** In the form that has() takes. */
  wanted(text: string): Buffer {
    const { fold } = this.#options
    const bytes = Buffer.from(fold === 'all' ? foldCase(text) : text)
    if (fold === 'ascii') lowerAscii(bytes, bytes.length)
    return bytes
  }

  read(bytes: Uint8Array, from: number, to: number): void {
    const { withKeys, withColours, fold } = this.#options
    const copy = withColours ? copyUnescaped : copyUncoloured
    // In lower case, a letter of two bytes can have three.
    const start = fold === 'all' ? (to - from) >> 1 : 0
    const room = start + to - from
    if (this.#buffer.length < room)
      this.#buffer = Buffer.allocUnsafeSlow(Math.max(room, FIRST_BYTES))
    const out = this.#buffer
    let end = start
    for (let at = from; at < to; at++) {
      const byte = bytes[at]!
      out[end++] = isPunctuation(byte) ? SEPARATOR : byte
      if (byte !== QUOTE) continue
      const first = at + 1
      at = endOfString(bytes, first, to)
      if (withKeys || !isKeyEnd(bytes, at)) end = copy(bytes, first, at, out, end)
    }
    if (fold === 'ascii') lowerAscii(out, end)
    this.#length = fold === 'all' ? foldToStart(out, start, end) : end
  }

  /** `skipped`: so many of the first texts that are not empty do not count. */
  has(text: Buffer, skipped = 0): boolean {
    const [buffer, length] = [this.#buffer, this.#length]
    let from = 0
    for (let left = skipped; left > 0; left--) {
      while (from < length && buffer[from] === SEPARATOR) from++
      while (from < length && buffer[from] !== SEPARATOR) from++
    }
    return includes(buffer.subarray(from, length), text)
  }
}

export function isKeyEnd(bytes: Uint8Array, quoteAt: number): boolean {
  let at = quoteAt + 1
  while (bytes[at]! <= SPACE) at++
  return bytes[at] === COLON
}

function lowerAscii(bytes: Buffer, length: number): void {
  for (let at = 0; at < length; at++) bytes[at] = LOWER[bytes[at]!]!
}

function includes(bytes: Buffer, text: Buffer): boolean {
  if (text.length <= INCLUDES_BYTES_MAX) return bytes.includes(text)
  if (!bytes.includes(text.subarray(-INCLUDES_BYTES_MAX))) return false
  const matcher = new Matcher(text)
  return matcher.isFound(matcher.steps(0, bytes))
}
