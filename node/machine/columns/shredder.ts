// Splits payloads into cells, with one column for each path. It refuses a payload that would bring too many
// columns, and one that repeats a key, because columns do not keep the order of members.

import type { EventCursor } from '../formats/command.ts'
import {
  CLOSE_BRACE,
  CLOSE_BRACKET,
  endOfLiteral,
  endOfString,
  nextToken,
  OPEN_BRACE,
  OPEN_BRACKET,
  QUOTE,
} from '../search/json-bytes.ts'
import { mayHaveKeys, valuesUpToCopy } from '../search/line-copy.ts'
import type { Cells } from './cells.ts'

const PAYLOAD_MAX = { bytes: 64 * 1024, values: 1_024, pathLength: 512 }
/** In one segment. A topic with ids as its keys must not take the columns of all others. */
const PATHS_MAX = { all: 1_024, ofTopic: 256 }
const REFUSED = -1

/** The forms of a value. One path has a column for each. */
const [SCALAR, COPY, EMPTY_OBJECT, EMPTY_ARRAY] = [0, 1, 2, 3]
const PLACEHOLDERS = ['""', '""', '{}', '[]']

class Path {
  /** The JSON around a value at this path. */
  readonly before: string
  readonly behind: string
  /** Its last key with the quotes, as the first event has spelled it. */
  readonly key: Uint8Array
  /** Null stands for the elements of an array. */
  readonly children = new Map<string | null, Path>()
  readonly columns = [-1, -1, -1, -1]
  /** Events mostly have their keys in the order of the last one. */
  firstChild: Path | null = null
  nextSibling: Path | null = null
  /** The last object that had this key. */
  seenIn = 0
  isDropped = false

  constructor(before: string, behind: string, key: Uint8Array) {
    this.before = before
    this.behind = behind
    this.key = key
  }

  isAt(bytes: Uint8Array, from: number): boolean {
    const { key } = this
    for (let at = 1; at < key.length; at++) if (key[at] !== bytes[from + at]) return false
    return !this.isDropped
  }
}

/** For one segment. */
export class Shredder {
  readonly #cells: Cells
  readonly #root = new Path('', '', new Uint8Array(0))
  readonly #pathsByTopic = new Map<number, number>()
  #paths = 0
  #objects = 0
  /** The rest is about the present event. */
  #topic = 0
  readonly #newPaths: (readonly [parent: Path, name: string | null])[] = []
  readonly #found: { path: Path; form: number; from: number; to: number }[] = []
  #count = 0

  constructor(cells: Cells) {
    this.#cells = cells
  }

  /** Returns false, and adds nothing, if it refuses the payload. `topic`: the number of its value. */
  add(event: EventCursor, row: number, topic: number): boolean {
    const { bytes, payloadAt, end } = event
    const copies = valuesUpToCopy(event)
    if (end - payloadAt > PAYLOAD_MAX.bytes || bytes[payloadAt] !== OPEN_BRACE || copies > 1)
      return false
    this.#topic = topic
    this.#count = 0
    const isTaken = this.#walk(event, payloadAt, this.#root) !== REFUSED
    if (this.#newPaths.length > 0) this.#settlePaths(isTaken)
    if (!isTaken) return false
    const [cells, first] = [this.#cells, this.#found[0]!]
    if (copies > 0 && mayHaveKeys(bytes, first.from, first.to)) first.form = COPY
    for (let place = 0; place < this.#count; place++) {
      const { path, form, from, to } = this.#found[place]!
      if (path.columns[form] === -1) {
        const shape = path.before + PLACEHOLDERS[form] + path.behind
        path.columns[form] = cells.addColumn({ kind: form === COPY ? 'copy' : 'field', shape })
      }
      cells.add(row, cells.intern(path.columns[form]!, bytes, from, to))
    }
    return true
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
    return first === OPEN_BRACE
      ? this.#walkMembers(event, at, path)
      : this.#walkElements(event, at, path)
  }

  #walkMembers(event: EventCursor, from: number, parent: Path): number {
    const { bytes, end } = event
    const object = ++this.#objects
    let at = from
    for (let previous: Path | null = null; bytes[at] !== CLOSE_BRACE; ) {
      let path: Path | null = previous === null ? parent.firstChild : previous.nextSibling
      if (path?.isAt(bytes, at)) at += path.key.length
      else {
        const keyEnd = endOfString(bytes, at + 1, end) + 1
        path = this.#childOf(parent, JSON.parse(event.text(at, keyEnd)), bytes.subarray(at, keyEnd))
        if (previous === null) parent.firstChild = path
        else previous.nextSibling = path
        at = keyEnd
      }
      if (path === null || path.seenIn === object) return REFUSED
      path.seenIn = object
      previous = path
      at = this.#walk(event, nextToken(bytes, at), path)
      if (at === REFUSED) return REFUSED
      at = nextToken(bytes, at)
    }
    return at + 1
  }

  #walkElements(event: EventCursor, from: number, parent: Path): number {
    const path = this.#childOf(parent, null, parent.key)
    if (path === null) return REFUSED
    let at = from
    while (event.bytes[at] !== CLOSE_BRACKET) {
      at = this.#walk(event, at, path)
      if (at === REFUSED) return REFUSED
      at = nextToken(event.bytes, at)
    }
    return at + 1
  }

  #note(path: Path, form: number, from: number, to: number): number {
    if (this.#count === PAYLOAD_MAX.values) return REFUSED
    if (this.#count === this.#found.length) this.#found.push({ path, form, from, to })
    const found = this.#found[this.#count++]!
    found.path = path
    found.form = form
    found.from = from
    found.to = to
    return to
  }

  #childOf(parent: Path, name: string | null, key: Uint8Array): Path | null {
    const known = parent.children.get(name)
    if (known !== undefined) return known
    const ofTopic = this.#pathsByTopic.get(this.#topic) ?? 0
    const room = Math.min(PATHS_MAX.all - this.#paths, PATHS_MAX.ofTopic - ofTopic)
    const before = parent.before + (name === null ? '[' : `{${JSON.stringify(name)}:`)
    if (this.#newPaths.length === room || before.length > PAYLOAD_MAX.pathLength) return null
    const path = new Path(before, (name === null ? ']' : '}') + parent.behind, new Uint8Array(key))
    parent.children.set(name, path)
    this.#newPaths.push([parent, name])
    return path
  }

  #settlePaths(areKept: boolean): void {
    for (const [{ children }, name] of this.#newPaths.splice(0)) {
      if (areKept) {
        this.#paths += 1
        this.#pathsByTopic.set(this.#topic, (this.#pathsByTopic.get(this.#topic) ?? 0) + 1)
      } else {
        children.get(name)!.isDropped = true
        children.delete(name)
      }
    }
  }
}
