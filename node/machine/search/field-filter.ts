// Tests the values at a path of a payload. Of a key that occurs twice, either value counts.

import { digitsOf } from '../../../client/contract/digits.ts'
import { isNumber, type Test } from '../../../client/contract/query.mjs'
import {
  CLOSE_BRACE,
  CLOSE_BRACKET,
  copyUnescaped,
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
import { fieldTokens, isNumberStart, numberToken } from './tokens.ts'

/** The objects whose fields a query finds as if they were at the top. */
export const PLACES = ['attributes', 'resource', 'data', 'fields'] as const
const PLACE_KEYS = PLACES.map((place) => Buffer.from(place))

/** `\u0041` is the longest spelling of a byte. */
const ESCAPE_BYTES = 6
const ZERO = 0x30
const EXACT_DIGITS = 15
const FOUND = -1
const NOWHERE = -1

const scratch = scratchOf(32 * 1024)

type Comparison = Exclude<Test, { is: 'present' }>

/** Gets the place of one JSON value. */
type ValueTest = (bytes: Uint8Array, from: number, to: number) => boolean

export class FieldFilter {
  /** A matching field has one of them. Null if summaries cannot tell. */
  readonly tokens: readonly number[] | null
  /** A text that each matching payload contains. A number has many spellings, so its key stands in. */
  readonly needle: string
  readonly #path: Buffer
  readonly #passes: ValueTest
  readonly #isWide: boolean

  /** `wide` is the reading of a query, which also looks into arrays and PLACES. `where` does not. */
  constructor(path: string, test: Test, reading: 'exact' | 'wide') {
    const value = test.is === '=' || test.is === 'prefix' ? test.value : ''
    const asNumber = test.is === '=' && isNumber(value)
    this.#path = Buffer.from(path)
    this.#passes = valueTest(test)
    this.#isWide = reading === 'wide'
    this.tokens = test.is === '=' ? fieldTokens(this.#path, Buffer.from(value), asNumber) : null
    this.needle = asNumber || value === '' ? path.slice(path.lastIndexOf('.') + 1) : value
  }

  holds(bytes: Uint8Array, from: number, to: number): boolean {
    return bytes[from] === OPEN_BRACE && this.#inObject(bytes, from, to, 0, this.#isWide) === FOUND
  }

  /**
   * Returns FOUND, or the end of the object, so that each byte is read once however long the path is.
   * `pathAt`: the keys of the enclosing objects have matched the path up to there.
   */
  #inObject(
    bytes: Uint8Array,
    from: number,
    to: number,
    pathAt: number,
    hasPlaces = false,
  ): number {
    let at = nextToken(bytes, from + 1)
    while (at < to && bytes[at] !== CLOSE_BRACE) {
      const keyEnd = endOfString(bytes, at + 1, to)
      const reached = endOfPrefix(bytes, at + 1, keyEnd, this.#path, pathAt)
      const valueAt = nextToken(bytes, keyEnd + 1)
      const isPlace =
        hasPlaces && bytes[valueAt] === OPEN_BRACE && isPlaceKey(bytes, at + 1, keyEnd)
      let valueEnd = isPlace ? this.#inObject(bytes, valueAt, to, 0) : null
      if (valueEnd === null || (valueEnd !== FOUND && reached !== NOWHERE)) {
        valueEnd = this.#inValue(bytes, valueAt, to, reached)
      }
      if (valueEnd === FOUND) return FOUND
      at = nextToken(bytes, valueEnd)
    }
    return at + 1
  }

  /** Likewise. The keys that lead to this value have matched the path up to `reached`. */
  #inValue(bytes: Uint8Array, from: number, to: number, reached: number): number {
    const path = this.#path
    const [isWhole, stepsIn] = [
      reached === path.length,
      reached !== NOWHERE && path[reached] === DOT,
    ]
    if (stepsIn && bytes[from] === OPEN_BRACE) return this.#inObject(bytes, from, to, reached + 1)
    if (isWhole && this.#passes === isPresent) return FOUND
    if ((isWhole || stepsIn) && this.#isWide && bytes[from] === OPEN_BRACKET) {
      let at = nextToken(bytes, from + 1)
      while (at < to && bytes[at] !== CLOSE_BRACKET) {
        const end = this.#inValue(bytes, at, to, reached)
        if (end === FOUND) return FOUND
        at = nextToken(bytes, end)
      }
      return at + 1
    }
    const end = endOfValue(bytes, from, to)
    const isScalar = bytes[from] === QUOTE || !isPunctuation(bytes[from]!)
    return isWhole && isScalar && this.#passes(bytes, from, end) ? FOUND : end
  }
}

const isPresent: ValueTest = () => true

function valueTest(test: Test): ValueTest {
  if (test.is === 'present') return isPresent
  if (test.is === '=') return equalTo(test.value)
  // An array can have half a million elements, so the usual ones must not each become a string.
  const passes = test.is === 'prefix' ? beginsWith(test.value) : comparesTo(test)
  return (bytes, from, to) => {
    const quotes = bytes[from] === QUOTE ? 1 : 0
    const text = scratch(to - from)
    return passes(text, copyUnescaped(bytes, from + quotes, to - quotes, text, 0))
  }
}

function beginsWith(prefix: string): (text: Buffer, length: number) => boolean {
  const wanted = Buffer.from(prefix)
  return (text, length) => {
    if (length < wanted.length) return false
    for (let at = 0; at < wanted.length; at++) if (text[at] !== wanted[at]) return false
    return true
  }
}

function comparesTo(test: Comparison): (text: Buffer, length: number) => boolean {
  const [passes, compares] = [textTest(test), numberTest(test)]
  return (text, length) => {
    if (length === 0 || !isNumberStart(text[0]!)) return false
    const number = wholeNumberIn(text, length)
    return number === null ? passes(text.toString('utf8', 0, length)) : compares(number)
  }
}

/** Null unless it is only digits, without a leading zero, and few enough to be exact. */
function wholeNumberIn(text: Buffer, length: number): number | null {
  if (length > EXACT_DIGITS || (length > 1 && text[0] === ZERO)) return null
  let number = 0
  for (let at = 0; at < length; at++) {
    const digit = text[at]! - ZERO
    if (digit < 0 || digit > 9) return null
    number = 10 * number + digit
  }
  return number
}

function numberTest({ is, value }: Comparison): (number: number) => boolean {
  const limit = Number(value)
  const [less, equal, greater] = [...'<=>'].map((sign) => is.includes(sign))
  return (number) => (number < limit ? less! : number > limit ? greater! : equal!)
}

/** For a value that is not in JSON. A text that spells a number compares as that number. */
export function textTest(test: Test): (text: string) => boolean {
  if (test.is === 'present') return (text) => text !== ''
  const { is, value } = test
  if (is === '=') return (text) => text === value
  if (is === 'prefix') return (text) => text.startsWith(value)
  const compares = numberTest(test)
  return (text) => compares(Number(text)) && isNumber(text)
}

/** As a string, or as the number, true, false or null that it spells. */
function equalTo(text: string): ValueTest {
  const value = Buffer.from(text)
  const token = isNumber(text) ? numberToken(0, value, 0, value.length) : null
  const digits = digitsOf(text)
  return (bytes, from, to) => {
    const first = bytes[from]!
    if (first === QUOTE) return endOfPrefix(bytes, from + 1, to - 1, value, 0) === value.length
    if (endOfPrefix(bytes, from, to, value, 0) === value.length) return true
    if (token === null || !isNumberStart(first)) return false
    if (numberToken(0, bytes, from, to) !== token) return false
    return digitsOf(Buffer.from(bytes.subarray(from, to)).toString()) === digits
  }
}

const isPlaceKey = (bytes: Uint8Array, from: number, to: number): boolean =>
  PLACE_KEYS.some((key) => endOfPrefix(bytes, from, to, key, 0) === key.length)

/** If `text` goes on at `textAt` with the content of this JSON string, where that ends. Else NOWHERE. */
function endOfPrefix(
  bytes: Uint8Array,
  from: number,
  to: number,
  text: Uint8Array,
  textAt: number,
): number {
  if (to - from > (text.length - textAt) * ESCAPE_BYTES) return NOWHERE
  const content = scratch(to - from)
  const length = copyUnescaped(bytes, from, to, content, 0)
  for (let i = 0; i < length; i++) if (content[i] !== text[textAt + i]) return NOWHERE
  return textAt + length
}
