// Rules out an event for many filters that compare the same field, such as `price:>500`, by one walk of its payload.

import type { EventCursor } from '../formats/command.ts'
import type { Condition } from './conditions.ts'
import { FieldFilter } from './field-filter.ts'
import { scalarText } from './json-bytes.ts'

/** Each takes a walk. Further ones rule nothing out. */
const PATHS_MAX = 8

interface Range {
  least: number
  greatest: number
}

const ANY: Range = { least: Number.NEGATIVE_INFINITY, greatest: Number.POSITIVE_INFINITY }

/** False only if the event cannot match. */
export type Bounds = (numbers: EventRanges) => boolean

/** Null if no comparison is needed for a match. */
export function boundsOf(condition: Condition): Bounds | null {
  if (condition.type === 'not') return null
  if (condition.type === 'leaf') {
    if (condition.leaf.bound === undefined) return null
    const { path, isLower, limit } = condition.leaf.bound
    return isLower
      ? (numbers) => numbers.at(path).greatest >= limit
      : (numbers) => numbers.at(path).least <= limit
  }
  const all = condition.of.map(boundsOf).filter((bounds) => bounds !== null)
  if (all.length === 0 || (condition.type === 'or' && all.length < condition.of.length)) return null
  if (all.length === 1) return all[0]!
  return condition.type === 'or'
    ? (numbers) => all.some((bounds) => bounds(numbers))
    : (numbers) => all.every((bounds) => bounds(numbers))
}

/** The range of the numbers at each path of one event. */
export class EventRanges {
  readonly #event: EventCursor
  readonly #ranges = new Map<string, Range>()

  constructor(event: EventCursor) {
    this.#event = event
  }

  at(path: string): Range {
    return this.#ranges.get(path) ?? (this.#ranges.size < PATHS_MAX ? this.#walk(path) : ANY)
  }

  #walk(path: string): Range {
    const range = { least: ANY.greatest, greatest: ANY.least }
    const note = (bytes: Uint8Array, from: number, to: number): boolean => {
      const number = Number(scalarText(bytes, from, to))
      if (number < range.least) range.least = number
      if (number > range.greatest) range.greatest = number
      return false
    }
    const { bytes, payloadAt, end } = this.#event
    new FieldFilter(path, note, 'wide').holds(bytes, payloadAt, end)
    this.#ranges.set(path, range)
    return range
  }
}
