// Renders the values of log records as plain JSON text, for all decoders. It is text from the start, so a
// 64-bit integer keeps its digits and `__proto__` is a key like any other.
//
// Lists are joined at their end. V8 keeps a string that grows piece by piece as a tree of the pieces,
// which takes ten times its length.

import { REQUEST_LIMITS } from '../../../client/contract/api/limits.ts'
import { Keys } from './keys.ts'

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
export class Attributes {
  characters = 0
  keys: Keys
  /** By the places of their keys. */
  readonly #values: string[] = []

  constructor(keys = new Keys()) {
    this.keys = keys
  }

  get size(): number {
    return this.#values.length
  }

  has(key: string): boolean {
    return this.get(key) !== undefined
  }

  get(key: string): string | undefined {
    const place = this.size === 0 ? undefined : this.keys.placeOf(key)
    return place === undefined ? undefined : this.#values[place]
  }

  set(key: string, value: string): void {
    const longer = this.keys.with(key)
    if (longer === null) this.#values[this.keys.placeOf(key)!] = value
    else {
      this.keys = longer
      this.#values.push(value)
    }
  }

  entries(): [key: string, value: string][] {
    return this.#values.map((value, place) => [this.keys.list[place]!, value])
  }

  /** With sorted keys, which the fingerprint of an event needs. */
  get json(): string {
    return this.jsonWithout('')
  }

  jsonWithout(key: string): string {
    const { list, order, labels } = this.keys
    const omitted = key === '' ? -1 : this.keys.placeOf(key)
    let json = ''
    for (const place of order) {
      if (place === omitted) continue
      json += json === '' ? `{${list[place]}:` : (labels?.[place] ?? `,${list[place]}:`)
      json += this.#values[place]!
    }
    return json === '' ? '{}' : [json, '}'].join('')
  }

  /** What JSON.parse would return, if no value has an escape. Null for a nested value, or the key `__proto__`. */
  get flatObject(): Record<string, unknown> | null {
    const { names } = this.keys
    const object: Record<string, unknown> = {}
    for (let place = 0; place < names.length; place++) {
      const value = this.#values[place]!
      const first = value[0]!
      if (first === '{' || first === '[' || names[place] === '__proto__') return null
      object[names[place]!] =
        first === '"' ? value.slice(1, -1) : first > '9' ? WORDS[value] : Number(value)
    }
    return object
  }

  /** A string or a number, as a name. Anything else is ''. */
  name(key: string): string {
    return this.text(`"${key}"`)
  }

  /** The same for a key that is JSON already. */
  text(key: string): string {
    const value = this.get(key)
    if (value === undefined) return ''
    if (value.startsWith('"')) return unquoted(value)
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

const WORDS: Readonly<Record<string, unknown>> = { true: true, false: false, null: null }

/** Shared, so never changed. */
export const NO_ATTRIBUTES = new Attributes()

const EXACT_DIGITS_MAX = 15
const NEEDS_ESCAPE = /[^ !#-[\]-\uffff]/

export const quoted = (text: string): string =>
  NEEDS_ESCAPE.test(text) ? JSON.stringify(text) : `"${text}"`

export const unquoted = (json: string): string =>
  json.includes('\\') ? JSON.parse(json) : json.slice(1, -1)

export const doubleJson = (value: number): string =>
  Number.isFinite(value) ? String(value) : `"${value}"`

/** For the values of one request. Gives up on one as soon as it cannot fit into an event, which bounds time and memory. */
export class ValueLimits {
  /** False once a value is written otherwise in the canonical form; see `MadeEvent`. */
  isCanonical = true
  readonly tooLarge: Unfit
  readonly #tooDeep = new Unfit(`is nested deeper than ${REQUEST_LIMITS.jsonDepthMax} levels`)
  readonly #bytesMax: number
  readonly #keys = Keys.shared()

  constructor(eventBytesMax: number) {
    this.#bytesMax = eventBytesMax
    this.tooLarge = new Unfit(
      `takes more than ${eventBytesMax} bytes (EVENT_BYTES_MAX) with its resource and scope`,
    )
  }

  newAttributes(): Attributes {
    return new Attributes(this.#keys)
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
    attributes.set(key, value)
    if (attributes.keys.hasSurrogate) this.isCanonical = false
    attributes.characters += key.length + value.length
    if (attributes.characters > this.#bytesMax) throw this.tooLarge
  }
}
