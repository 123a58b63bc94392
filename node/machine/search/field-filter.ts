// Tests the values at a path of a payload. Of a key that occurs twice, either value counts.

import { digitsOf } from '../../../client/contract/digits.ts'
import { isNumber, type Test } from '../../../client/contract/query/query.mjs'
import type { ValueTest } from './column.ts'
import {
  BACKSLASH,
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
import { rankOf, turningRank, writtenExponentOf } from './number-rank.ts'
import { isNumberStart, numberToken } from './tokens.ts'

/** The objects whose fields a query finds as if they were at the top. */
export const PLACES = ['attributes', 'resource', 'data', 'fields'] as const
const PLACE_KEYS = PLACES.map((place) => Buffer.from(place))

/** `\u0041` is the longest spelling of a byte. */
const ESCAPE_BYTES = 6
/** More than a double loses of an exponent that is read digit by digit. */
const ROUNDING_SHARE_MAX = 1e-13
const FOUND = -1
const NOWHERE = -1

const scratch = scratchOf(32 * 1024)

type Comparison = Exclude<Test, { is: 'present' }>

export class FieldFilter {
  readonly passes: ValueTest
  /** While `passes` runs: where the array elements around its value begin, and how much of the path leads to each. */
  readonly elements: { at: number; readonly pathBytes: number }[] = []
  readonly #path: Buffer
  /** Is in each shape that has the path. */
  readonly #word: string
  readonly #isWide: boolean

  /** `wide` is the reading of a query, which also looks into arrays and PLACES. `where` does not. */
  constructor(path: string, test: Test | ValueTest, reading: 'exact' | 'wide') {
    this.passes = typeof test === 'function' ? test : valueTest(test)
    this.#path = Buffer.from(path)
    this.#word = /\w*/.exec(lastKeyOf(path))![0]
    this.#isWide = reading === 'wide'
  }

  holdsFor(shape: string): boolean {
    if (!shape.includes(this.#word)) return false
    const bytes = Buffer.from(shape)
    return this.holds(bytes, 0, bytes.length)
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
    const isWhole = reached === path.length
    const stepsIn = !isWhole && reached !== NOWHERE && path[reached] === DOT
    if (stepsIn && bytes[from] === OPEN_BRACE) return this.#inObject(bytes, from, to, reached + 1)
    if (isWhole && this.passes === isPresent) return FOUND
    if ((isWhole || stepsIn) && this.#isWide && bytes[from] === OPEN_BRACKET)
      return this.#inArray(bytes, from, to, reached)
    const end = endOfValue(bytes, from, to)
    const isScalar = bytes[from] === QUOTE || !isPunctuation(bytes[from]!)
    return isWhole && isScalar && this.passes(bytes, from, end) ? FOUND : end
  }

  #inArray(bytes: Uint8Array, from: number, to: number, reached: number): number {
    const element = { at: nextToken(bytes, from + 1), pathBytes: reached }
    this.elements.push(element)
    while (element.at !== FOUND && element.at < to && bytes[element.at] !== CLOSE_BRACKET) {
      const end = this.#inValue(bytes, element.at, to, reached)
      element.at = end === FOUND ? FOUND : nextToken(bytes, end)
    }
    this.elements.pop()
    return element.at === FOUND ? FOUND : element.at + 1
  }
}

/** It is in the payload however keys split the path. */
export const lastKeyOf = (path: string): string => path.slice(path.lastIndexOf('.') + 1)

const isPresent: ValueTest = () => true

function valueTest(test: Test): ValueTest {
  if (test.is === 'present') return isPresent
  if (test.is === '=') return equalTo(test.value)
  const passes = test.is === 'prefix' ? beginsWith(test.value) : comparesTo(test)
  return (bytes, from, to) => {
    if (bytes[from] !== QUOTE) return passes(bytes, from, to)
    const text = scratch(to - from)
    return passes(text, 0, copyUnescaped(bytes, from + 1, to - 1, text, 0))
  }
}

function beginsWith(prefix: string): ValueTest {
  const wanted = Buffer.from(prefix)
  return (text, from, to) => {
    if (to - from < wanted.length) return false
    for (let at = 0; at < wanted.length; at++) if (text[from + at] !== wanted[at]) return false
    return true
  }
}

function comparesTo(test: Comparison): ValueTest {
  const compares = numberTest(test)
  const turning = turningRank(compares)
  const [below, above] = [compares(Number.NEGATIVE_INFINITY), compares(Number.POSITIVE_INFINITY)]
  return (text, from, to) => {
    const rank = rankOf(text, from, to)
    if (rank === turning) return compares(Number(numberIn(text, from, to)))
    return rank < turning ? below : rank > turning && above
  }
}

function numberIn(bytes: Uint8Array, from: number, to: number): string {
  const text = scratch(to - from)
  return text.toString('latin1', 0, copyUnescaped(bytes, from, to, text, 0))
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
  const rank = rankOf(value, 0, value.length)
  const isExact = rank % 2 === 0
  const token = numberToken(value, 0, value.length)
  const exponent = writtenExponentOf(value, 0, value.length)
  const digits = digitsOf(text)
  return (bytes, from, to) => {
    const first = bytes[from]!
    if (first === QUOTE) return endOfPrefix(bytes, from + 1, to - 1, value, 0) === value.length
    if (!isNumberStart(first)) return endOfPrefix(bytes, from, to, value, 0) === value.length
    if (rankOf(bytes, from, to) !== rank) return false
    if (isExact) return true
    // Neither ranks nor tokens tell huge exponents apart. Zeros make up for one power of ten each.
    const other = writtenExponentOf(bytes, from, to)
    const roundingMax = Math.min(Math.abs(exponent), Math.abs(other)) * ROUNDING_SHARE_MAX
    if (Math.abs(exponent - other) > value.length + to - from + roundingMax) return false
    return numberToken(bytes, from, to) === token && digitsOf(numberIn(bytes, from, to)) === digits
  }
}

const isPlaceKey = (bytes: Uint8Array, from: number, to: number): boolean =>
  from < to && PLACE_KEYS.some((key) => endOfPrefix(bytes, from, to, key, 0) === key.length)

/** If `text` goes on at `textAt` with the content of this JSON string, where that ends. Else NOWHERE. */
function endOfPrefix(
  bytes: Uint8Array,
  from: number,
  to: number,
  text: Uint8Array,
  textAt: number,
): number {
  if (to - from > (text.length - textAt) * ESCAPE_BYTES) return NOWHERE
  if (from < to && bytes[from] !== BACKSLASH && bytes[from] !== text[textAt]) return NOWHERE
  const content = scratch(to - from)
  const length = copyUnescaped(bytes, from, to, content, 0)
  for (let i = 0; i < length; i++) if (content[i] !== text[textAt + i]) return NOWHERE
  return textAt + length
}
