// Counts the fields of events and their values, by the names that a query has for them.

import { FIELDS_LISTED_MAX } from '../../../client/contract/api/limits.ts'
import type { Fields } from '../../../client/contract/api/search.ts'
import type { EventCursor } from '../formats/command.ts'
import { PLACES } from '../search/field-filter.ts'
import {
  CLOSE_BRACE,
  CLOSE_BRACKET,
  endOfString,
  endOfValue,
  nextToken,
  OPEN_BRACE,
  OPEN_BRACKET,
  scalarText,
} from '../search/json-bytes.ts'
import { levelAndHostAt } from '../search/record-bytes.ts'

/** A longer name is not listed. A longer value counts for its field, but is not listed. */
const FIELD_TEXT_BYTES_MAX = 256
/** Payloads that have ids as their keys would otherwise fill the memory. */
const COUNTED_NAMES_MAX = 10_000
const COUNTED_VALUES_MAX = 50_000

/** How many events have it, and the last of them, so that none counts twice. */
interface Tally {
  count: number
  event: number
}

interface Field extends Tally {
  readonly values: Map<string, Tally>
}

export class FieldCounts {
  /** True if a limit has left something out. */
  isCut = false
  readonly #fields = new Map<string, Field>()
  #event = 0
  #values = 0

  /** Its payload may be cut off. */
  add(event: EventCursor): void {
    const { topicAt, eventIdAt, sourceAt, timestampAt, payloadAt } = event
    const { level, host } = levelAndHostAt(event)
    this.#event += 1
    this.#count('topic', event.text(topicAt, eventIdAt))
    if (sourceAt < timestampAt) this.#count('source', event.text(sourceAt, timestampAt))
    if (level !== undefined) this.#count('level', level)
    if (host !== undefined) this.#count('host', host.length > FIELD_TEXT_BYTES_MAX ? null : host)
    this.#addObject(event, payloadAt, '', true)
  }

  commonest(valuesMax: number, weight: number): Fields['fields'] {
    return first(this.#fields, FIELDS_LISTED_MAX).map(([name, { count, values }]) => ({
      name,
      count: Math.round(count * weight),
      values: first(values, valuesMax).map(([value, { count }]) => ({
        value,
        count: Math.round(count * weight),
      })),
    }))
  }

  /** Returns the end of the object. */
  #addObject(event: EventCursor, from: number, prefix: string, isTop = false): number {
    const { bytes, end } = event
    let at = nextToken(bytes, from + 1)
    while (at < end && bytes[at] !== CLOSE_BRACE) {
      const keyEnd = endOfString(bytes, at + 1, end) + 1
      const valueAt = nextToken(bytes, keyEnd)
      const key = valueAt < end ? textAt(event, at, keyEnd) : null
      const isPlace =
        isTop && bytes[valueAt] === OPEN_BRACE && PLACES.some((place) => place === key)
      if (isPlace) at = this.#addObject(event, valueAt, '')
      else if (key !== null && prefix.length + key.length <= FIELD_TEXT_BYTES_MAX) {
        at = this.#addValue(event, valueAt, prefix + key)
      } else at = endOfValue(bytes, valueAt, end)
      at = nextToken(bytes, at)
    }
    return at + 1
  }

  #addValue(event: EventCursor, from: number, name: string): number {
    const { bytes, end } = event
    if (bytes[from] === OPEN_BRACE) return this.#addObject(event, from, `${name}.`)
    if (bytes[from] === OPEN_BRACKET) {
      let at = nextToken(bytes, from + 1)
      while (at < end && bytes[at] !== CLOSE_BRACKET)
        at = nextToken(bytes, this.#addValue(event, at, name))
      return at + 1
    }
    const to = endOfValue(bytes, from, end)
    // These two names mean the reading of log-record.mjs. A whole payload has a brace behind each value.
    if (name !== '' && name !== 'level' && name !== 'host') {
      this.#count(name, to < end ? textAt(event, from, to) : null)
    }
    return to
  }

  #count(name: string, value: string | null): void {
    let field = this.#fields.get(name)
    if (field === undefined) {
      if (!this.#hasRoom(this.#fields.size < COUNTED_NAMES_MAX)) return
      field = { count: 0, event: 0, values: new Map() }
      this.#fields.set(name, field)
    }
    this.#raise(field)
    if (value === null) return
    const tally = field.values.get(value)
    if (tally !== undefined) this.#raise(tally)
    else if (this.#hasRoom(this.#values++ < COUNTED_VALUES_MAX)) {
      field.values.set(value, { count: 1, event: this.#event })
    }
  }

  #raise(tally: Tally): void {
    if (tally.event !== this.#event) tally.count += 1
    tally.event = this.#event
  }

  #hasRoom(has: boolean): boolean {
    this.isCut ||= !has
    return has
  }
}

/** Of a JSON string or literal. Null if it is too long. */
function textAt(event: EventCursor, from: number, to: number): string | null {
  return to - from > FIELD_TEXT_BYTES_MAX + 2
    ? null
    : scalarText(event.bytes, from, to).toWellFormed()
}

/** The commonest first, and then by name. It does not sort thousands of ids that each occur once. */
function first<Value extends Tally>(
  all: ReadonlyMap<string, Value>,
  most: number,
): [string, Value][] {
  const compare = (one: [string, Value], other: [string, Value]): number =>
    other[1].count - one[1].count || (one[0] < other[0] ? -1 : 1)
  let best: [string, Value][] = []
  let worst: [string, Value] | undefined
  for (const entry of all) {
    if (worst !== undefined && compare(entry, worst) > 0) continue
    if (best.push(entry) < 2 * most) continue
    best = best.sort(compare).slice(0, most)
    worst = best.at(-1)
  }
  return best.sort(compare).slice(0, most)
}
