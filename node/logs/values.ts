// Renders the values of log records as plain JSON text, for all decoders. It is text from the start, so a
// 64-bit integer keeps its digits and `__proto__` is a key like any other.
//
// Lists are joined at their end. V8 keeps a string that grows piece by piece as a tree of the pieces,
// which takes ten times its length.

import { REQUEST_LIMITS } from '../../client/contract/limits.ts'

/** Why a record cannot be stored. It is thrown, but is no Error: a stack trace for each costs too much. */
export class Unfit {
  readonly reason: string

  constructor(reason: string) {
    this.reason = reason
  }
}

/** The nesting level, within the payload, of a body or of the attributes of a record or resource. */
export const FIELD_LEVEL = 2

/** Keys and values are JSON text. Of two equal keys the last one counts. */
export class Attributes extends Map<string, string> {
  characters = 0

  /** With sorted keys, which the fingerprint of an event needs. */
  get json(): string {
    const members = sorted([...this.keys()])
    for (let at = 0; at < members.length; at++) members[at] += `:${this.get(members[at]!)}`
    return `{${members.join()}}`
  }

  /** A string or a number, as a name. Anything else is ''. */
  name(key: string): string {
    return this.text(`"${key}"`)
  }

  /** The same for a key that is JSON already. */
  text(key: string): string {
    const value = this.get(key)
    if (value === undefined) return ''
    if (value.startsWith('"')) return value.includes('\\') ? JSON.parse(value) : value.slice(1, -1)
    return /^-?\d/.test(value) ? value : ''
  }
}

/** Of an array, each as JSON text. */
export class Items {
  readonly values: string[] = []
  characters = 0

  get json(): string {
    return `[${this.values.join()}]`
  }
}

const INSERTION_SORT_MAX = 16

/** For a few keys, a loop is several times faster than sort(). */
function sorted(keys: string[]): string[] {
  if (keys.length > INSERTION_SORT_MAX) return keys.sort()
  for (let next = 1; next < keys.length; next++) {
    const key = keys[next]!
    let hole = next
    for (; hole > 0 && keys[hole - 1]! > key; hole--) keys[hole] = keys[hole - 1]!
    keys[hole] = key
  }
  return keys
}

/** Shared, so never changed. */
export const NO_ATTRIBUTES = new Attributes()

const EXACT_DIGITS_MAX = 15
const SURROGATE = /[\ud800-\udfff]/
const NEEDS_ESCAPE = /[^ !#-[\]-\uffff]/

export const quoted = (text: string): string =>
  NEEDS_ESCAPE.test(text) ? JSON.stringify(text) : `"${text}"`

export const doubleJson = (value: number): string =>
  Number.isFinite(value) ? String(value) : `"${value}"`

/** For the values of one request. Gives up on one as soon as it cannot fit into an event, which bounds time and memory. */
export class ValueLimits {
  /** False once a value is written otherwise in the canonical form; see `MadeEvent`. */
  isCanonical = true
  readonly tooLarge: Unfit
  readonly #tooDeep = new Unfit(`is nested deeper than ${REQUEST_LIMITS.jsonDepthMax} levels`)
  readonly #bytesMax: number

  constructor(eventBytesMax: number) {
    this.#bytesMax = eventBytesMax
    this.tooLarge = new Unfit(
      `takes more than ${eventBytesMax} bytes (EVENT_BYTES_MAX) with its resource and scope`,
    )
  }

  /** Before an array or object at this level. */
  enter(level: number): void {
    if (level > REQUEST_LIMITS.jsonDepthMax) throw this.#tooDeep
  }

  /** A character takes at least a byte. The exact size is checked for the whole event. */
  fits(text: string): boolean {
    return text.length <= this.#bytesMax
  }

  fitting(text: string): string {
    if (!this.fits(text)) throw this.tooLarge
    return text
  }

  /** A number as it was written, or true, false or null. */
  literal(text: string): string {
    if (/^-?\d/.test(text) && String(Number(text)) !== text) this.isCanonical = false
    return text
  }

  integer(digits: string): string {
    if (digits.length > EXACT_DIGITS_MAX) this.isCanonical = false
    return digits
  }

  append(items: Items, value: string): void {
    items.characters += value.length + 1
    if (items.characters > this.#bytesMax) throw this.tooLarge
    items.values.push(value)
  }

  /** `key` is JSON, too. */
  set(attributes: Attributes, key: string, value: string): void {
    if (SURROGATE.test(key)) this.isCanonical = false
    attributes.characters += key.length + value.length
    if (attributes.characters > this.#bytesMax) throw this.tooLarge
    attributes.set(key, value)
  }
}
