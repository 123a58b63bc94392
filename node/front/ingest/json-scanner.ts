// Reads JSON directly from its UTF-8 bytes, and checks it as strictly as JSON.parse. It also writes
// a copy without white space and with sorted keys. So the copy is the same when a client sends
// the event again with its keys in another order. Equal numbers are written in the same way.

import { NAME_CODE_POINTS_MAX, REQUEST_LIMITS } from '../../../client/contract/api/limits.ts'
import { digitsOf } from '../../../client/contract/digits.ts'
import { isExact } from '../../util/exact-number.ts'
import { checkEncoding, eventTooLarge, invalidEvent, malformed } from './faults.ts'
import { compareKeys, sortByKey } from './key-order.ts'

const LENGTH_BYTES = 2
const UTF8_BYTES_MAX = 4
const SOURCE_AND_TOPIC_BYTES_MAX = 2 * (LENGTH_BYTES + UTF8_BYTES_MAX * NAME_CODE_POINTS_MAX)
export const CANONICAL_AT = SOURCE_AND_TOPIC_BYTES_MAX
const CANONICAL_GROWTH_MAX = Math.ceil(String(1e20).length / '1e20'.length)

/**
 * Requests share this buffer, so never `await` while a scanner is in use. It is enough for values of
 * 1 MiB and for most larger ones, and takes memory only as far as it has been written.
 */
const SHARED_OUT = Buffer.allocUnsafeSlow(13 * 1024 * 1024)

const QUOTE = 0x22
const BACKSLASH = 0x5c
const COMMA = 0x2c
const COLON = 0x3a
const OPEN_BRACE = 0x7b
const CLOSE_BRACE = 0x7d
const OPEN_BRACKET = 0x5b
const CLOSE_BRACKET = 0x5d
const MINUS = 0x2d
const DOT = 0x2e
const ZERO = 0x30
const SLASH = 0x2f

const TRUE = Buffer.from('true')
const FALSE = Buffer.from('false')
const NULL = Buffer.from('null')

export class JsonScanner {
  text: Uint8Array
  at = 0
  textAt = 0
  eventIndex = 0
  field: string | null = null
  stringStart = 0
  stringEnd = 0
  stringEscaped = false
  #stringNeedsRewriting = false
  hasLoneSurrogate = false
  /** True after a number that JavaScript would round. */
  hasLongNumber = false
  /** Write the copy as the first releases did, which rounded long numbers. */
  roundsNumbers = false
  #hasLineBreaks = false
  out: Buffer
  outEnd = CANONICAL_AT

  /** A stack, with three numbers for each member: where its name begins and ends, and where it ends. */
  readonly #members: number[] = []
  #membersEnd = 0
  readonly #valueBytesMax: number
  /** Of the longest value that this text can have within that limit. */
  readonly #valueBytes: number

  constructor(text: Uint8Array, valueBytesMax: number) {
    checkEncoding(text)
    this.text = text
    this.at = startOf(text)
    this.#valueBytesMax = valueBytesMax
    this.#valueBytes = Math.min(text.length, valueBytesMax)
    this.out = SHARED_OUT
    this.#leaveSharedIfTight()
  }

  /** Afterwards, `out` has room to sort its content, or for the rest of a value that does not grow. */
  #leaveSharedIfTight(): void {
    if (this.out !== SHARED_OUT || 2 * this.outEnd + this.#valueBytes <= SHARED_OUT.length) return
    const copyBytes = CANONICAL_GROWTH_MAX * this.#valueBytes
    const sortingBytes = copyBytes
    const outBytes = CANONICAL_AT + copyBytes + sortingBytes
    if (outBytes <= SHARED_OUT.length) return
    this.out = Buffer.allocUnsafe(outBytes)
    SHARED_OUT.copy(this.out, 0, 0, this.outEnd)
  }

  skipSpace(): void {
    for (let byte = this.text[this.at]; isSpace(byte); byte = this.text[++this.at]) {
      if (byte !== 0x20) this.#hasLineBreaks = true
    }
  }

  expect(byte: number): void {
    if (this.text[this.at] !== byte) this.fail(`"${String.fromCharCode(byte)}"`)
    this.at++
  }

  wholeText<T>(readValue: () => T): T {
    this.skipSpace()
    const value = readValue()
    this.skipSpace()
    if (this.at < this.text.length) this.fail('nothing more')
    return value
  }

  array(readItem: () => void): void {
    this.#list(OPEN_BRACKET, 0, readItem)
  }

  object(readMember: () => void): void {
    this.#list(OPEN_BRACE, 0, readMember)
  }

  colon(): void {
    this.skipSpace()
    this.expect(COLON)
    this.skipSpace()
  }

  #list(open: number, depth: number, readItem?: () => void): void {
    const close = open === OPEN_BRACE ? CLOSE_BRACE : CLOSE_BRACKET
    this.expect(open)
    this.out[this.outEnd++] = open
    this.skipSpace()
    if (this.text[this.at] !== close) {
      for (;;) {
        if (readItem !== undefined) readItem()
        else if (open === OPEN_BRACE) this.#member(depth)
        else this.#value(depth)
        this.skipSpace()
        const byte = this.text[this.at]
        if (byte === close) break
        if (byte !== COMMA) this.fail(`"," or "${String.fromCharCode(close)}"`)
        this.at++
        this.out[this.outEnd++] = COMMA
        this.skipSpace()
      }
    }
    this.at++
    this.out[this.outEnd++] = close
  }

  fail(expected: string): never {
    const end = this.at >= this.text.length ? 'the text ends, ' : ''
    throw malformed(this.textAt + this.at, `${end}expected ${expected}`, this.eventIndex)
  }

  get hasLineBreaks(): boolean {
    return this.#hasLineBreaks
  }

  lineFrom(from: number): Uint8Array {
    const text = this.text.subarray(from, this.at)
    if (!this.#hasLineBreaks) return text
    const line = Buffer.from(text)
    // Replace line breaks and tabs with spaces. JSON allows them only between values.
    for (let i = 0; i < line.length; i++) if (line[i]! < 0x20) line[i] = 0x20
    return line
  }

  lastString(): string {
    return JSON.parse(viewOf(this.text).toString('utf8', this.stringStart - 1, this.stringEnd + 1))
  }

  string(): void {
    this.expect(QUOTE)
    const text = this.text
    let at = this.at
    let escaped = false
    this.#stringNeedsRewriting = false
    this.stringStart = at
    for (;;) {
      const byte = text[at]!
      if (byte === QUOTE) break
      if (byte === BACKSLASH) {
        escaped = true
        at = this.#endOfEscape(at)
      } else if (byte >= 0x20) {
        at++
      } else {
        this.at = at
        this.fail('the end of a string')
      }
    }
    this.stringEnd = at
    this.stringEscaped = escaped
    this.at = at + 1
  }

  value(depth: number): void {
    this.outEnd = CANONICAL_AT
    this.#value(depth)
  }

  #value(depth: number): void {
    switch (this.text[this.at]) {
      case QUOTE:
        return this.#canonicalString()
      case OPEN_BRACE:
        return this.#object(depth + 1)
      case OPEN_BRACKET:
        this.#checkDepth(depth + 1)
        return this.#list(OPEN_BRACKET, depth + 1)
      case 0x74:
        return this.#word(TRUE)
      case 0x66:
        return this.#word(FALSE)
      case 0x6e:
        return this.#word(NULL)
      default:
        return this.#number()
    }
  }

  #checkDepth(depth: number): void {
    const { jsonDepthMax } = REQUEST_LIMITS
    if (depth <= jsonDepthMax) return
    throw invalidEvent(this.eventIndex, this.field, `is nested deeper than ${jsonDepthMax} levels`)
  }

  #object(depth: number): void {
    this.#checkDepth(depth)
    const first = this.#membersEnd
    const outStart = this.outEnd
    this.#list(OPEN_BRACE, depth)
    this.#sortMembers(first, outStart)
    this.#membersEnd = first
  }

  #member(depth: number): void {
    const start = this.outEnd
    this.#canonicalString()
    const keyEnd = this.outEnd
    this.colon()
    this.out[this.outEnd++] = COLON
    this.#value(depth)
    const members = this.#members
    members[this.#membersEnd++] = start
    members[this.#membersEnd++] = keyEnd
    members[this.#membersEnd++] = this.outEnd
  }

  #sortMembers(firstMember: number, objectStart: number): void {
    const members = this.#members
    let isSorted = true
    for (let m = firstMember + 3; m < this.#membersEnd && isSorted; m += 3) {
      isSorted = compareKeys(this.out, members, m - 3, m) < 0
    }
    if (isSorted) return

    this.#makeRoom()
    const { out } = this
    const unsortedAt = this.outEnd
    const shift = unsortedAt - objectStart
    out.copyWithin(unsortedAt, objectStart, this.outEnd)
    const order: number[] = []
    for (let m = firstMember; m < this.#membersEnd; m += 3) {
      members[m]! += shift
      members[m + 1]! += shift
      members[m + 2]! += shift
      order.push(m)
    }
    sortByKey(order, out, members)

    let to = objectStart + 1
    for (let i = 0; i < order.length; i++) {
      const m = order[i]!
      const next = order[i + 1]
      if (next !== undefined && compareKeys(out, members, m, next) === 0) continue
      to = move(out, members[m]!, members[m + 2]!, to)
      out[to++] = COMMA
    }
    out[to - 1] = CLOSE_BRACE
    this.outEnd = to
  }

  /** Copies a string that has only short escapes while it looks for its end. Returns false for any other. */
  #plainString(): boolean {
    const { text, out } = this
    let from = this.at
    let to = this.outEnd
    if (text[from++] !== QUOTE) return false
    out[to++] = QUOTE
    while (from < text.length) {
      const byte = text[from++]!
      if (byte < 0x20) break
      out[to++] = byte
      if (byte === BACKSLASH) {
        if (from === text.length || IS_SHORT_ESCAPE[text[from]!] !== 1) break
        out[to++] = text[from++]!
      }
      if (byte !== QUOTE) continue
      this.at = from
      this.outEnd = to
      return true
    }
    return false
  }

  #canonicalString(): void {
    if (this.#plainString()) return
    this.string()
    if (this.#stringNeedsRewriting) this.#makeRoom()
    const text = this.text
    const out = this.out
    let to = this.outEnd
    if (this.#stringNeedsRewriting) {
      const raw = viewOf(text).toString('utf8', this.stringStart - 1, this.at)
      to += out.write(JSON.stringify(JSON.parse(raw)), to)
    } else {
      for (let at = this.stringStart - 1; at < this.at; at++) out[to++] = text[at]!
    }
    this.outEnd = to
  }

  #endOfEscape(at: number): number {
    const kind = this.text[at + 1]
    if (kind !== undefined && IS_SHORT_ESCAPE[kind] === 1) return at + 2
    this.#stringNeedsRewriting = true
    if (kind === SLASH) return at + 2

    const unit = this.#hexEscape(at)
    if (unit === null) {
      this.at = at
      this.fail('a valid escape')
    }
    if (unit < 0xd800 || unit > 0xdfff) return at + 6

    const second = unit < 0xdc00 ? this.#hexEscape(at + 6) : null
    if (second !== null && second >= 0xdc00 && second <= 0xdfff) return at + 12
    this.hasLoneSurrogate = true
    return at + 6
  }

  #hexEscape(at: number): number | null {
    const text = this.text
    if (text[at] !== BACKSLASH || text[at + 1] !== 0x75) return null
    let unit = 0
    for (let i = at + 2; i < at + 6; i++) {
      const byte = text[i]!
      const lower = byte | 0x20
      if (isDigit(byte)) unit = unit * 16 + byte - ZERO
      else if (lower >= 0x61 && lower <= 0x66) unit = unit * 16 + lower - 0x57
      else return null
    }
    return unit
  }

  #word(word: Buffer): void {
    for (let i = 0; i < word.length; i++) {
      if (this.text[this.at + i] !== word[i]) this.fail('a value')
      this.out[this.outEnd++] = word[i]!
    }
    this.at += word.length
  }

  #number(): void {
    const text = this.text
    const start = this.at
    const intStart = text[start] === MINUS ? start + 1 : start
    let at = intStart
    if (text[at] === ZERO) at++
    else at = this.#digits(at)
    const intEnd = at
    if (text[at] === DOT) at = this.#digits(at + 1)
    const fractionEnd = at
    if ((text[at]! | 0x20) === 0x65) {
      const sign = text[at + 1]
      at = this.#digits(sign === MINUS || sign === 0x2b ? at + 2 : at + 1)
    }
    this.at = at

    // Is the number written as JSON.stringify() would write it? For example, 1.50 is not.
    const hasFraction = fractionEnd > intEnd
    const zero = text[intStart] === ZERO
    const isCanonical =
      at === fractionEnd &&
      fractionEnd - intStart <= 15 &&
      (hasFraction ? text[at - 1] !== ZERO : !zero || intStart === start) &&
      !(hasFraction && zero && text[intEnd + 1] === ZERO)
    if (isCanonical) {
      for (let i = start; i < at; i++) this.out[this.outEnd++] = text[i]!
    } else {
      this.#makeRoom()
      const source = viewOf(text).toString('latin1', start, at)
      this.outEnd += this.out.write(this.#canonicalNumber(source), this.outEnd, 'latin1')
    }
  }

  #canonicalNumber(source: string): string {
    const isLong = !isExact(source)
    this.hasLongNumber ||= isLong
    if (isLong && !this.roundsNumbers) return digitsOf(source)
    const value = Number(source)
    return Number.isFinite(value) ? String(value) : 'null'
  }

  /** Call this before `out.write()` and `copy()`, because they fail if `out` is full. Its second half is for sorting. */
  #makeRoom(): void {
    this.#leaveSharedIfTight()
    if (2 * this.outEnd - CANONICAL_AT <= this.out.length) return
    throw eventTooLarge(this.eventIndex, this.#valueBytesMax)
  }

  #digits(from: number): number {
    let at = from
    while (isDigit(this.text[at])) at++
    if (at === from) {
      this.at = at
      this.fail('a value')
    }
    return at
  }
}

const IS_SHORT_ESCAPE = new Uint8Array(256)
for (const byte of Buffer.from('"\\bfnrt')) IS_SHORT_ESCAPE[byte] = 1

const FASTER_IN_LOOP_BYTES_MAX = 40
/** Unlike set(), it needs no subarray. */
const copyNatively = Buffer.prototype.copy as Buffer['copy']

export function copy(
  from: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  at: number,
): number {
  if (end - start > FASTER_IN_LOOP_BYTES_MAX) copyNatively.call(from, to, at, start, end)
  else for (let i = start, o = at; i < end; i++, o++) to[o] = from[i]!
  return at + end - start
}

/** Within one buffer, copyWithin() costs less than copy(). */
function move(bytes: Uint8Array, start: number, end: number, at: number): number {
  if (end - start > FASTER_IN_LOOP_BYTES_MAX) bytes.copyWithin(at, start, end)
  else for (let i = start, o = at; i < end; i++, o++) bytes[o] = bytes[i]!
  return at + end - start
}

/** Windows programs save files with a byte order mark, which is not a part of the JSON text. */
export function startOf(text: Uint8Array): number {
  return text[0] === 0xef && text[1] === 0xbb && text[2] === 0xbf ? 3 : 0
}

function isDigit(byte: number | undefined): boolean {
  return byte !== undefined && byte >= 0x30 && byte <= 0x39
}

function isSpace(byte: number | undefined): boolean {
  return byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09
}

function viewOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}
