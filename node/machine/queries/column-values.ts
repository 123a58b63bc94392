// The values of a field for the rows of a segment. Only those that a matching row has become strings.

import type { Field, Grouping, Key } from '../search/grouping.ts'
import { QUOTE, scalarText } from '../search/json-bytes.ts'
import { type Mask, UNSURE, YES } from './mask.ts'
import type { Candidate, SegmentView } from './segment-view.ts'

/** For each row, the place of its value. Place 0 has none. */
export interface ByRow<Value> {
  readonly places: Int32Array
  readonly values: readonly (Value | undefined)[]
}

const UNREAD = -1

/** For the rows that are YES. One with several values, or in a blind page, becomes UNSURE. */
export function textsByRow(
  view: SegmentView,
  candidates: readonly Candidate[],
  field: Field,
  mask: Mask,
): ByRow<string> {
  const [places, values] = [new Int32Array(view.rows), [undefined] as (string | undefined)[]]
  const pages = candidates
    .flatMap((candidate) => {
      const source = field.sourceOf(candidate.column)
      return source === null ? [] : { ...candidate, ...source }
    })
    .sort((one, other) => one.rank - other.rank)
  let firstOfRank = 1
  for (const [order, { part, isBlind, rank, read }] of pages.entries()) {
    if (rank !== pages[order - 1]?.rank) firstOfRank = values.length
    const page = view.page(part)
    const { rows, codes, values: distinct } = page.entries()
    const placeOf = new Int32Array(distinct).fill(UNREAD)
    for (let entry = 0; entry < rows.length; entry++) {
      const row = rows[entry]!
      const code = codes[entry]!
      const known = places[row]!
      if (mask[row] !== YES || (known > 0 && known < firstOfRank)) continue
      if (placeOf[code] === UNREAD && !isBlind) {
        const { bytes, starts } = page.dictionary()
        const text = read(
          scalarText(bytes, starts[code]!, starts[code + 1]!),
          bytes[starts[code]!] === QUOTE,
        )
        placeOf[code] = text === undefined ? 0 : values.push(text) - 1
        view.texts += 1
      }
      const place = placeOf[code]!
      if (isBlind || (known > 0 && place > 0 && values[known] !== values[place])) mask[row] = UNSURE
      else if (known === 0) places[row] = place
    }
  }
  return { places, values }
}

/** Likewise. */
export function keysByRow(
  view: SegmentView,
  candidates: readonly Candidate[],
  grouping: Grouping,
  mask: Mask,
): ByRow<Key> {
  const { places, values: texts } = textsByRow(view, candidates, grouping.field, mask)
  const values = texts.map((text) => (text === undefined ? text : grouping.keyOf(text)))
  const exceptions = grouping.exception && textsByRow(view, candidates, grouping.exception, mask)
  const pairs = new Map<number, number>()
  for (let row = 0; exceptions !== null && row < places.length; row++) {
    const exception = exceptions.places[row]!
    if (exception === 0 || places[row] === 0) continue
    const pair = exception * texts.length + places[row]!
    if (!pairs.has(pair))
      pairs.set(
        pair,
        values.push(grouping.keyOf(texts[places[row]!]!, exceptions.values[exception])) - 1,
      )
    places[row] = pairs.get(pair)!
  }
  return { places, values }
}
