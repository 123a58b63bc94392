// Splits payloads into cells, with one column for each path. Members whose paths get none (paths.ts), and the ends
// of long arrays, go into the opaque column, each within the keys that lead to it. It refuses a payload that
// repeats a key, because columns do not keep the order of members.

import { MESSAGE_PATHS } from '../../../client/contract/logs/log-record.mjs'
import type { EventCursor } from '../formats/command.ts'
import type { ColumnKind } from '../search/column.ts'
import { ECHO_SHAPE, echoesFields } from '../search/echo.ts'
import {
  CLOSE_BRACE,
  CLOSE_BRACKET,
  endOfLiteral,
  endOfString,
  endOfValue,
  nextToken,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
} from '../search/json-bytes.ts'
import { mayHaveKeys, valuesUpToCopy } from '../search/line-copy.ts'
import type { Cells } from './cells.ts'
import { OPAQUE } from './names.ts'
import { type Path, Paths } from './paths.ts'

const PAYLOAD_BYTES_MAX = 64 * 1024
/** Once a payload has so many cells, further elements of arrays are opaque. */
const PAYLOAD_CELLS_MAX = 1_024
const REFUSED = -1

/** The forms of a value. One path has a column for each. */
const [SCALAR, COPY, EMPTY_OBJECT, EMPTY_ARRAY] = [0, 1, 2, 3]
const ECHO = 4
const ECHOED_MESSAGE = 5
const PLACEHOLDERS = ['""', '""', '{}', '[]', '""', '""']
const KINDS: readonly ColumnKind[] = ['field', 'copy', 'field', 'field', 'echo', 'echoed-message']
const NO_TEXT = Buffer.from('""')
/** The paths that come before `line` as the message of a record, as Path#before spells them. */
const BETTER_MESSAGES = new Set(
  MESSAGE_PATHS.slice(
    0,
    MESSAGE_PATHS.findIndex(([key]) => key === 'line'),
  ).map((keys) => keys.map((key) => `{"${key}":`).join('')),
)
/** The forms of what is opaque: values at a path, and members of the object at a path. */
const VALUES = 6
const MEMBERS = 7

/** For one segment. */
export class Shredder {
  readonly #cells: Cells
  readonly #paths = new Paths()
  #objects = 0
  /** The rest is about the present event. */
  #topic = 0
  /** Of the keys that are repeated around opaque parts. */
  #repeatedBytes = 0
  readonly #found: { path: Path; form: number; from: number; to: number }[] = []
  #count = 0

  constructor(cells: Cells) {
    this.#cells = cells
  }

  /** Returns false, and adds nothing, if it refuses the payload. `topic`: the number of its value. */
  add(event: EventCursor, row: number, topic: number): boolean {
    const { bytes, payloadAt, end } = event
    const copies = valuesUpToCopy(event)
    if (end - payloadAt > PAYLOAD_BYTES_MAX || bytes[payloadAt] !== OPEN_BRACE || copies > 1)
      return false
    this.#topic = topic
    this.#count = 0
    this.#repeatedBytes = 0
    if (this.#walk(event, payloadAt, this.#paths.root) === REFUSED) return false
    if (this.#repeatedBytes > 2 * (end - payloadAt)) return false
    const [cells, first] = [this.#cells, this.#found[0]!]
    if (copies > 0 && first.form === SCALAR && mayHaveKeys(bytes, first.from, first.to))
      first.form = this.#formOfCopy(event)
    for (let place = 0; place < this.#count; place++) {
      const { path, form, from, to } = this.#found[place]!
      if (form >= VALUES) {
        const json = form === MEMBERS ? `{${event.text(from, to)}}` : event.text(from, to)
        cells.add(row, cells.intern(OPAQUE, Buffer.from(path.before + json + path.behind)))
        continue
      }
      if (path.columns[form] === -1) {
        const shape = path.before + PLACEHOLDERS[form] + path.behind
        path.columns[form] = cells.addColumn({ kind: KINDS[form]!, shape })
      }
      const column = path.columns[form]!
      cells.add(
        row,
        form >= ECHO ? cells.intern(column, NO_TEXT) : cells.intern(column, bytes, from, to),
      )
    }
    return true
  }

  #formOfCopy(event: EventCursor): number {
    const copy = this.#found[0]!
    if (!ECHO_SHAPE.startsWith(copy.path.before) || !echoesFields(event, copy.from, copy.to))
      return COPY
    for (let place = 1; place < this.#count; place++) {
      const { path, form, from, to } = this.#found[place]!
      const isText = form === SCALAR && event.bytes[from] === QUOTE && to - from > NO_TEXT.length
      if (isText && BETTER_MESSAGES.has(path.before)) return ECHO
    }
    return ECHOED_MESSAGE
  }

  /** Returns the end of the value, or REFUSED. */
  #walk(event: EventCursor, from: number, path: Path): number {
    const { bytes, end } = event
    const first = bytes[from]
    if (first === QUOTE)
      return this.#note(path, SCALAR, from, endOfString(bytes, from + 1, end) + 1)
    if (first !== OPEN_BRACE && first !== OPEN_BRACKET)
      return this.#note(path, SCALAR, from, endOfLiteral(bytes, from, end))
    const at = nextToken(bytes, from + 1)
    if (bytes[at] === CLOSE_BRACE) return this.#note(path, EMPTY_OBJECT, from, at + 1)
    if (bytes[at] === CLOSE_BRACKET) return this.#note(path, EMPTY_ARRAY, from, at + 1)
    if (first === OPEN_BRACE) return this.#walkMembers(event, at, path)
    const inner = this.#paths.childOf(path, null, path.key, this.#topic)
    return inner === null
      ? this.#noteOpaque(bytes, path, VALUES, from, endOfValue(bytes, from, end))
      : this.#walkElements(event, at, inner)
  }

  #walkMembers(event: EventCursor, from: number, parent: Path): number {
    const { bytes, end } = event
    const object = ++this.#objects
    let at = from
    for (let previous: Path | null = null; bytes[at] !== CLOSE_BRACE;) {
      let path: Path | null = previous === null ? parent.firstChild : previous.nextSibling
      if (path?.isAt(bytes, at)) at += path.key.length
      else {
        const keyEnd = endOfString(bytes, at + 1, end) + 1
        const name = JSON.parse(event.text(at, keyEnd))
        path = this.#paths.childOf(parent, name, bytes.subarray(at, keyEnd), this.#topic)
        if (path === null) {
          const to = endOfValue(bytes, nextToken(bytes, keyEnd), end)
          at = nextToken(bytes, this.#noteOpaque(bytes, parent, MEMBERS, at, to))
          continue
        }
        if (previous === null) parent.firstChild = path
        else previous.nextSibling = path
        at = keyEnd
      }
      if (path.seenIn === object) return REFUSED
      path.seenIn = object
      previous = path
      at = this.#walk(event, nextToken(bytes, at), path)
      if (at === REFUSED) return REFUSED
      at = nextToken(bytes, at)
    }
    return at + 1
  }

  #walkElements(event: EventCursor, from: number, path: Path): number {
    const { bytes, end } = event
    let at = from
    while (bytes[at] !== CLOSE_BRACKET) {
      at =
        this.#count < PAYLOAD_CELLS_MAX
          ? this.#walk(event, at, path)
          : this.#noteOpaque(bytes, path, VALUES, at, endOfValue(bytes, at, end))
      if (at === REFUSED) return REFUSED
      at = nextToken(bytes, at)
    }
    return at + 1
  }

  #note(path: Path, form: number, from: number, to: number): number {
    if (this.#count === this.#found.length) this.#found.push({ path, form, from, to })
    const found = this.#found[this.#count++]!
    found.path = path
    found.form = form
    found.from = from
    found.to = to
    return to
  }

  /** Neighbours share one cell. */
  #noteOpaque(bytes: Uint8Array, path: Path, form: number, from: number, to: number): number {
    const last = this.#found[this.#count - 1]
    if (last?.path === path && last.form === form && nextToken(bytes, last.to) === from) {
      last.to = to
      return to
    }
    this.#repeatedBytes += path.before.length
    return this.#note(path, form, from, to)
  }
}
