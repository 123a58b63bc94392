// A pull parser for JSON. JSON.parse would round 64-bit integers, and would build a tree of
// hundreds of megabytes from 20 MiB of brackets before anything could be refused.

import { SekaliError } from '../../../../client/errors.ts'
import { quoted, Unfit, type ValueLimits } from '../values.ts'

const SPACE = /[ \t\r\n]*/y
/** A string without escapes. */
export const PLAIN = String.raw`"[ !#-[\]-\uffff]*"`
const PLAIN_STRING = new RegExp(PLAIN, 'y')
/** As JSON.stringify writes it. The bound spares the stack of the matcher. */
export const USUAL = String.raw`"[ !#-[\]-\uffff]*(?:\\["\\bfnrt][ !#-[\]-\uffff]*){0,256}"`
const USUAL_STRING = new RegExp(USUAL, 'y')
const ESCAPE = /\\(?:["\\/bfnrt]|u[\da-fA-F]{4})/y
const LITERAL = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y
export const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
export const OPEN_BRACKET = 0x5b
const BACKSLASH = 0x5c
const CLOSE_BRACKET = 0x5d
const LOWER_N = 0x6e
export const OPEN_BRACE = 0x7b
export const CLOSE_BRACE = 0x7d

/** It drops a byte order mark, and bytes that are not UTF-8 become U+FFFD. */
export const UTF8 = new TextDecoder()

/** Like Unfit, it is no Error: every line of a request may only look like JSON. */
export class Malformed {
  readonly expected: string

  constructor(expected: string) {
    this.expected = expected
  }
}

/** Reads a whole body. Throws `malformed_json`, which says that the body is not `what`. */
export function readJson<Value>(
  body: Uint8Array,
  what: string,
  read: (json: JsonReader) => Value,
): Value {
  const json = new JsonReader(textOf(body))
  try {
    const value = read(json)
    return json.isAtEnd ? value : json.fail('nothing more')
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    const offset = Buffer.byteLength(json.since(0))
    const fault = `at byte ${offset}: ${json.isAtEnd ? 'the text ends, ' : ''}expected ${error.expected}`
    throw new SekaliError('malformed_json', `the body is not ${what} in JSON, ${fault}`, { offset })
  }
}

export function textOf(body: Uint8Array): string {
  const [first, second] = body
  if (first === 0x1f && second === 0x8b) {
    throw new SekaliError('malformed_json', 'the body is compressed; add `content-encoding: gzip`')
  }
  if (first === 0xff || first === 0xfe || first === 0 || second === 0) {
    throw new SekaliError('malformed_json', 'the body is UTF-16 or binary; send it in UTF-8')
  }
  return UTF8.decode(body)
}

export class JsonReader {
  /** An index into the text. */
  at = 0
  /** Set by who reads an object whole. */
  hasRepeatedKey = false
  readonly #text: string

  constructor(text: string) {
    this.#text = text
  }

  /** The code of the next character that is no white space, or NaN at the end. */
  peek(): number {
    if (this.at >= this.#text.length) return Number.NaN
    const code = this.#text.charCodeAt(this.at)
    if (code > 0x20) return code
    this.#match(SPACE)
    return this.#text.charCodeAt(this.at)
  }

  get isAtEnd(): boolean {
    return Number.isNaN(this.peek())
  }

  /** The text that was consumed from this index on. */
  since(start: number): string {
    return this.#text.slice(start, this.at)
  }

  /** Enters an object, and goes on as `nextKey`. */
  firstKey(): string | null {
    this.expect(OPEN_BRACE)
    return this.takes(CLOSE_BRACE) ? null : (this.#key() ?? this.nextKey())
  }

  /** The caller then consumes the value. Members that are null count as absent. Null at the end. */
  nextKey(): string | null {
    while (this.nextMember()) {
      const key = this.#key()
      if (key !== null) return key
    }
    return null
  }

  nextMember(): boolean {
    if (this.takes(COMMA)) return true
    this.expect(CLOSE_BRACE)
    return false
  }

  /** Consumes its colon, too. */
  key(): string {
    const key = this.string()
    this.expect(COLON)
    return key
  }

  /** Enters an array. True if an item follows, which the caller then consumes. */
  firstItem(): boolean {
    this.expect(OPEN_BRACKET)
    return !this.takes(CLOSE_BRACKET)
  }

  nextItem(): boolean {
    if (this.takes(COMMA)) return true
    this.expect(CLOSE_BRACKET)
    return false
  }

  /** Consumes what this sticky pattern matches here. */
  take(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.at
    const match = pattern.exec(this.#text)
    if (match !== null) this.at = pattern.lastIndex
    return match
  }

  /** Half a surrogate pair becomes U+FFFD. */
  string(): string {
    if (this.peek() !== QUOTE) this.fail('a string')
    const text = this.#text
    const start = this.at
    if (this.#match(PLAIN_STRING)) return text.slice(start + 1, this.at - 1)
    if (this.#match(USUAL_STRING)) return JSON.parse(this.since(start))

    let end = start + 1
    // JSON.parse would throw an Error, whose stack trace costs more than all other work on a line.
    for (let code = text.charCodeAt(end); code !== QUOTE; code = text.charCodeAt(end)) {
      ESCAPE.lastIndex = end
      if (code >= 0x20 && code !== BACKSLASH) end += 1
      else if (ESCAPE.test(text)) end = ESCAPE.lastIndex
      else this.fail('a complete string with valid escapes')
    }
    this.at = end + 1
    return (JSON.parse(text.slice(start, this.at)) as string).toWellFormed()
  }

  /** A string as JSON. Throws Unfit. */
  quoted(limits: ValueLimits): string {
    this.peek()
    const start = this.at
    const written = this.#match(USUAL_STRING) ? this.since(start) : null
    if (written !== null && limits.fits(written)) return written
    this.at = start
    return quoted(limits.fitting(this.string()))
  }

  /** The content of a string, or a number or boolean as it is written. */
  scalar(): string {
    return this.peek() === QUOTE ? this.string() : this.#literal()
  }

  /** Skips a value of any depth. It checks the tokens and counts the brackets, nothing more. */
  skip(): void {
    let depth = 0
    do {
      const next = this.peek()
      if (next === OPEN_BRACE || next === OPEN_BRACKET) depth += 1
      else if (depth > 0 && (next === CLOSE_BRACE || next === CLOSE_BRACKET)) depth -= 1
      else if (depth === 0 || (next !== COMMA && next !== COLON)) {
        this.scalar()
        continue
      }
      this.at += 1
    } while (depth > 0)
  }

  /** Reads one value, or skips it. */
  orUnfit<Value>(read: () => Value): Value | Unfit {
    const start = this.at
    try {
      return read()
    } catch (error) {
      if (!(error instanceof Unfit)) throw error
      this.at = start
      this.skip()
      return error
    }
  }

  fail(expected: string): never {
    throw new Malformed(expected)
  }

  /** Null if the value is null, which is consumed then. */
  #key(): string | null {
    const key = this.key()
    if (this.peek() !== LOWER_N) return key
    this.#literal()
    return null
  }

  #literal(): string {
    const start = this.at
    if (!this.#match(LITERAL)) this.fail('a value')
    return this.#text.slice(start, this.at)
  }

  expect(code: number): void {
    if (!this.takes(code)) this.fail(`"${String.fromCharCode(code)}"`)
  }

  takes(code: number): boolean {
    if (this.peek() !== code) return false
    this.at += 1
    return true
  }

  #match(pattern: RegExp): boolean {
    pattern.lastIndex = this.at
    if (!pattern.test(this.#text)) return false
    this.at = pattern.lastIndex
    return true
  }
}
