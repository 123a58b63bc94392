// The numbers that one event adds to each of its groups. Each element of an array counts. If `by` and `of` lead
// through the same array, as items.sku and items.price do, a number belongs to the keys of its own element.

import { fieldAtStartOf } from '../../../client/contract/query/query.mjs'
import { SekaliError } from '../../../client/errors.ts'
import type { EventCursor } from '../formats/command.ts'
import { FieldFilter, PLACES } from '../search/field-filter.ts'
import { type Grouping, isFiniteNumber, type Key } from '../search/grouping.ts'
import { scalarText } from '../search/json-bytes.ts'

/** Two separate arrays give each group each number, which is quadratic. */
const REPEATED_NUMBERS_MAX = 100_000
/** Stands for the element of a value that is in no shared array. */
const WHOLE_EVENT = 0

export interface Share {
  readonly key: Key | undefined
  readonly numbers: number[]
}

interface Found {
  readonly text: string
  readonly element: number
  readonly isInArray: boolean
}

type Find = (event: EventCursor) => Found[]

export class EventNumbers {
  readonly #grouping: Grouping | null
  readonly #numbersIn: Find
  readonly #keysIn: Find | null

  constructor(of: string, grouping: Grouping | null) {
    const path = fieldAtStartOf(of)!.name
    const by = grouping?.path
    this.#grouping = grouping
    this.#numbersIn = finder(path, by)
    this.#keysIn = by === undefined ? null : finder(by, path)
  }

  /** One for each group. */
  sharesOf(event: EventCursor): Iterable<Share> {
    const all = this.#numbersIn(event).filter(({ text }) => isFiniteNumber(text))
    // Outside arrays, a second value is the same field in another place, such as under `attributes`.
    const single = all.find(({ isInArray }) => !isInArray)
    const found = all.filter((one) => one.isInArray || one === single)
    const shares = new Map<string | undefined, Share>()
    const shareOf = (key?: Key): Share => {
      if (!shares.has(key?.value)) shares.set(key?.value, { key, numbers: [] })
      return shares.get(key?.value)!
    }
    const ofEvent = (this.#grouping?.keysOf(event) ?? []).map(shareOf)
    const isPaired = found.some(({ element }) => element !== WHOLE_EVENT)
    const keys = Map.groupBy(isPaired ? this.#keysIn!(event) : [], ({ element }) => element)
    let repeated = 0
    for (const [element, numbers] of Map.groupBy(found, (one) => one.element)) {
      const owners = new Set(
        element === WHOLE_EVENT
          ? ofEvent
          : keys.get(element)?.map(({ text }) => shareOf(this.#grouping!.keyOf(text))),
      )
      if (owners.size === 0) owners.add(shareOf())
      repeated += (owners.size - 1) * (numbers.length - 1)
      if (repeated > REPEATED_NUMBERS_MAX) throw tooManyPairs(event)
      for (const owner of owners) for (const { text } of numbers) owner.numbers.push(Number(text))
    }
    return shares.size > 0 ? shares.values() : [shareOf()]
  }
}

function finder(path: string, other: string | undefined): Find {
  const shared = other === undefined ? -1 : sharedBytesOf(path, other)
  const found: Found[] = []
  const collect = (bytes: Uint8Array, from: number, to: number): false => {
    const { elements } = filter
    found.push({
      text: scalarText(bytes, from, to),
      element: elements.findLast(({ pathBytes }) => pathBytes <= shared)?.at ?? WHOLE_EVENT,
      isInArray: elements.length > 0,
    })
    return false
  }
  const filter: FieldFilter = new FieldFilter(path, collect, 'wide')
  return ({ bytes, payloadAt, end }) => {
    filter.holds(bytes, payloadAt, end)
    return found.splice(0)
  }
}

/** How much of the path names keys that the other has, too. Only one of them may name its place, such as `data`. */
function sharedBytesOf(path: string, other: string): number {
  const keys = path.split('.')
  const others = other.split('.')
  const skipped = ([first]: string[]): number =>
    Number(keys[0] !== others[0] && PLACES.some((place) => place === first))
  const start = skipped(keys)
  let end = start
  while (end < keys.length && keys[end] === others[end - start + skipped(others)]) end++
  return end === start ? -1 : Buffer.byteLength(keys.slice(0, end).join('.'))
}

function tooManyPairs(event: EventCursor): SekaliError {
  const id = JSON.stringify(event.text(event.eventIdAt, event.sourceAt))
  return new SekaliError(
    'bad_parameter',
    `by and of name two long arrays in the event ${id}; choose other fields, or exclude it with -event_id:${id}`,
    { field: 'of', limit: { name: 'repeatedNumbersMax', value: REPEATED_NUMBERS_MAX } },
  )
}
