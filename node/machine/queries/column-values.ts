// The values of a field for the rows of a segment. Only those that a matching row has become strings.

import { borrow } from '../columns/arena.ts'
import type { ColumnSource, Field, Grouping, Key } from '../search/grouping.ts'
import { QUOTE, scalarText } from '../search/json-bytes.ts'
import { type Mask, UNSURE, YES } from './mask.ts'
import type { Candidate, SegmentView } from './segment-view.ts'
import { WORK } from './work.ts'

export interface ByRow<Value> {
  /** For each row, the place of its value, or NONE. */
  readonly places: Int32Array
  readonly values: readonly (Value | undefined)[]
}

export const NONE = -1
const UNREAD = -2
/** It is faster to read so many values than to find out which are needed. */
const FEW_VALUES = 64

type SourcePage = Pick<Candidate, 'column' | 'part' | 'isBlind'> & ColumnSource

export const noValues = ({ rows }: SegmentView): { places: Int32Array; values: never[] } => ({
  places: borrow(Int32Array, rows).fill(NONE),
  values: [],
})

/** For the rows that are YES. One with several values, or in a blind page, becomes UNSURE. */
export function textsByRow(
  view: SegmentView,
  candidates: readonly Candidate[],
  field: Pick<Field, 'sourceOf'>,
  mask: Mask,
): ByRow<string> {
  const pages = candidates
    .flatMap((candidate) => {
      const source = field.sourceOf(candidate.column)
      if (source === null) return []
      const { column, part, isBlind } = candidate
      const { rank, read, needsEvent = false } = source
      return { column, part, isBlind: isBlind || needsEvent, rank, read }
    })
    .sort((one, other) => one.rank - other.rank)
  const plain = pages.length === 1 ? ofOnlyPage(view, pages[0]!) : null
  if (plain !== null) return plain
  const [{ places }, values] = [noValues(view), [] as string[]]
  let firstOfRank = 0
  for (const [order, page] of pages.entries()) {
    if (page.rank !== pages[order - 1]?.rank) firstOfRank = values.length
    const { rows, codes, values: distinct } = view.page(page.part).entries()
    const placeOf = new Int32Array(distinct).fill(UNREAD)
    for (let at = nextMatch(rows, mask, 0); at < rows.length; at = nextMatch(rows, mask, at + 1)) {
      const row = rows[at]!
      const code = codes[at]!
      const known = places[row]!
      if (known !== NONE && known < firstOfRank) continue
      if (placeOf[code] === UNREAD && !page.isBlind) {
        const text = textAt(view, page, code)
        placeOf[code] = text === undefined ? NONE : values.push(text) - 1
      }
      const place = placeOf[code]!
      if (page.isBlind) mask[row] = UNSURE
      else if (known === NONE) places[row] = place
      else if (place !== NONE && values[known] !== values[place]) mask[row] = UNSURE
    }
  }
  return { places, values }
}

/** Levels, hosts and routes have few values, and at most one in a row. Then their codes serve as places. */
function ofOnlyPage(view: SegmentView, page: SourcePage): ByRow<string> | null {
  const { rows, codes, values: length } = view.page(page.part).entries()
  if (page.isBlind || length > FEW_VALUES || page.column.shape.includes('[')) return null
  const { places } = noValues(view)
  if (rows.length === view.rows) places.set(codes)
  else for (let entry = 0; entry < rows.length; entry++) places[rows[entry]!] = codes[entry]!
  return { places, values: Array.from({ length }, (_, code) => textAt(view, page, code)) }
}

function nextMatch(rows: Uint16Array, mask: Mask, from: number): number {
  let entry = from
  for (const { length } = rows; entry < length && mask[rows[entry]!] !== YES;) entry++
  return entry
}

function textAt(view: SegmentView, { part, read }: SourcePage, code: number): string | undefined {
  const { bytes, starts } = view.page(part).dictionary()
  view.work += WORK.number
  return read(scalarText(bytes, starts[code]!, starts[code + 1]!), bytes[starts[code]!] === QUOTE)
}

/** Likewise. */
export function keysByRow(
  view: SegmentView,
  candidates: readonly Candidate[],
  grouping: Grouping,
  mask: Mask,
): ByRow<Key> {
  const { places, values: texts } = textsByRow(view, candidates, grouping.field, mask)
  const keyOf = (text: string, exception?: string): Key => {
    view.work += WORK.key + text.length * WORK.keyByte
    return grouping.keyOf(text, exception)
  }
  const values = texts.map((text) => (text === undefined ? text : keyOf(text)))
  const exceptions = grouping.exception && textsByRow(view, candidates, grouping.exception, mask)
  const pairs = new Map<number, number>()
  for (let row = 0; exceptions?.values.length && row < places.length; row++) {
    const exception = exceptions.places[row]!
    if (exception === NONE || mask[row] !== YES || texts[places[row]!] === undefined) continue
    const pair = exception * texts.length + places[row]!
    if (!pairs.has(pair))
      pairs.set(pair, values.push(keyOf(texts[places[row]!]!, exceptions.values[exception])) - 1)
    places[row] = pairs.get(pair)!
  }
  return { places, values }
}
