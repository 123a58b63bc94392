// Whether an event is printed with a text that spans its keys and values: as JSON, or as the
// `items[0].sku=7` of the explorer (node/capabilities/page/explorer/fields.mjs).

import { unescaped } from '../../../client/contract/logs/log-text.ts'
import { copyUncoloured } from './colour-bytes.ts'
import {
  CLOSE_BRACE,
  CLOSE_BRACKET,
  DOT,
  endOfString,
  endOfValue,
  isPunctuation,
  nextToken,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
  scratchOf,
} from './json-bytes.ts'
import { Matcher } from './matcher.ts'

/** An escape, an index, and what joins keys and values. */
const JOINT = /\\[\\\w]*|\[\d*|["{}\],=]|(?<!\d)\.|\.(?!\d)/
/** The first alternative passes whole escapes. */
const CUT_ESCAPE = /(\\[^u])|\\(?:u[\da-f]{0,3}|ud[89ab]..(?:\\u?[\da-f]{0,3})?)?$/gi
const WORDS_MAX = 4
const SPACE = 0x20
const ZERO = 0x30
const EQUALS = 0x3d
const FOUND = -1

const scratch = scratchOf(32 * 1024)

export class PrintedText {
  /** The longest first. An event that is printed with the text has each within one key or value. */
  readonly words: readonly string[]
  readonly #exact: Matcher
  /** For JSON that has other spaces or escapes than the stored one. */
  readonly #respelled: Matcher | null

  constructor(text: string) {
    const words = text.split(JOINT).map((word) => word.replace(/^[\s:]+/, '').trimEnd())
    words.sort((one, other) => other.length - one.length)
    this.words = words.filter(Boolean).slice(0, WORDS_MAX)
    this.#exact = new Matcher(Buffer.from(text))
    const json = squeezed(Buffer.from(unescaped(text.replaceAll(CUT_ESCAPE, '$1'))))
    this.#respelled = /["\\[\]]/.test(text) && json.length > 0 ? new Matcher(json) : null
  }

  isIn(json: Uint8Array): boolean {
    const [exact, respelled] = [this.#exact, this.#respelled]
    if (exact.isFound(exact.steps(0, json)) || this.#inValue(json, 0, 0) === FOUND) return true
    if (respelled === null) return false
    const out = scratch(json.length)
    const plain = out.subarray(0, copyUncoloured(json, 0, json.length, out, 0))
    return respelled.isFound(respelled.steps(0, squeezed(plain)))
  }

  /**
   * Returns FOUND, or the end of the value. `path` is the state of the matcher behind the path of the
   * value: to write out every path would take quadratic time.
   */
  #inValue(json: Uint8Array, from: number, path: number, endsInDigit = false): number {
    const exact = this.#exact
    const first = json[from]
    let state = exact.step(path, EQUALS)
    if (first === OPEN_BRACE || first === OPEN_BRACKET) {
      const at = nextToken(json, from + 1)
      if (json[at] === CLOSE_BRACE || json[at] === CLOSE_BRACKET) {
        return exact.isFound(exact.step(exact.step(state, first), json[at]!)) ? FOUND : at + 1
      }
      if (first === OPEN_BRACKET) return this.#inElements(json, at, path)
      return this.#inMembers(json, at, path, endsInDigit)
    }
    const end = endOfValue(json, from, json.length)
    if (first === QUOTE) {
      const text = scratch(end - from)
      state = exact.steps(state, text, 0, copyUncoloured(json, from + 1, end - 1, text, 0))
    } else state = exact.steps(state, json, from, end)
    return exact.isFound(state) ? FOUND : end
  }

  #inElements(json: Uint8Array, from: number, path: number): number {
    const opened = this.#exact.step(path, OPEN_BRACKET)
    let at = from
    for (let index = 0; json[at] !== CLOSE_BRACKET; index++) {
      const own = this.#exact.step(this.#behindNumber(opened, index), CLOSE_BRACKET)
      const end = this.#inValue(json, at, own)
      if (end === FOUND) return FOUND
      at = nextToken(json, end)
    }
    return at + 1
  }

  #behindNumber(state: number, number: number): number {
    const before = number < 10 ? state : this.#behindNumber(state, (number / 10) | 0)
    return this.#exact.step(before, ZERO + (number % 10))
  }

  #inMembers(json: Uint8Array, from: number, path: number, endsInDigit: boolean): number {
    const exact = this.#exact
    let at = from
    while (json[at] !== CLOSE_BRACE) {
      const keyEnd = endOfString(json, at + 1, json.length)
      const key = scratch(keyEnd - at)
      const length = copyUncoloured(json, at + 1, keyEnd, key, 0)
      const isQuoted = endsInDigit && length > 0 && isDigit(key[0])
      let own = isQuoted ? exact.step(exact.step(path, OPEN_BRACKET), QUOTE) : exact.step(path, DOT)
      own = exact.steps(own, key, 0, length)
      if (isQuoted) own = exact.step(exact.step(own, QUOTE), CLOSE_BRACKET)
      const valueAt = nextToken(json, keyEnd + 1)
      const end = this.#inValue(json, valueAt, own, !isQuoted && isDigit(key[length - 1]))
      if (end === FOUND) return FOUND
      at = nextToken(json, end)
    }
    return at + 1
  }
}

const isDigit = (byte = 0): boolean => byte >= ZERO && byte <= ZERO + 9

/** Keeps white space only between two words. It works in place. */
function squeezed(bytes: Buffer): Buffer {
  let written = 0
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!
    const isDropped =
      byte <= SPACE &&
      (isPunctuation(bytes[written - 1] ?? SPACE) || isPunctuation(bytes[at + 1] ?? SPACE))
    if (!isDropped) bytes[written++] = byte
  }
  return bytes.subarray(0, written)
}
