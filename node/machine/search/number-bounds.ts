// Rules out an event for many filters that compare the same field, such as `price:>500`, by one walk of its payload.

import type { EventCursor } from '../formats/command.ts'
import { FieldFilter } from './field-filter.ts'
import { scalarText } from './json-bytes.ts'
import type { Leaf } from './leaves.ts'

/** Each takes a walk. Further ones rule nothing out. */
const PATHS_MAX = 8

interface Range {
  least: number
  greatest: number
}

const ANY: Range = { least: Number.NEGATIVE_INFINITY, greatest: Number.POSITIVE_INFINITY }

/** What comparisons demand of a path: a number that is not below `least`, and one not above `greatest`. */
export interface Span extends Readonly<Range> {
  readonly path: string
}

export const spanOf = ({ path, isLower, limit }: NonNullable<Leaf['bound']>): Span => ({
  path,
  least: isLower ? limit : ANY.least,
  greatest: isLower ? ANY.greatest : limit,
})

/** Of those that have the path of `span`. */
export function tightest(span: Span, others: readonly Span[]): Span {
  const all = [span, ...others.filter(({ path }) => path === span.path)]
  return {
    path: span.path,
    least: Math.max(...all.map(({ least }) => least)),
    greatest: Math.min(...all.map(({ greatest }) => greatest)),
  }
}

export const meets = (numbers: Range, span: Span): boolean =>
  numbers.greatest >= span.least && numbers.least <= span.greatest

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
