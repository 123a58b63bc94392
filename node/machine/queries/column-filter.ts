// The filters of one query, for the columns of a segment.

import { LEVELS } from '../../../client/contract/logs/log-record.mjs'
import { parseTopicPattern } from '../../util/topic-pattern.ts'
import type { Extent } from '../columns/blocks.ts'
import { levelBitOf } from '../columns/directory.ts'
import type { Entries } from '../columns/page.ts'
import type { RowTimes } from '../columns/times.ts'
import type { Hidden } from '../erasures/cuts.ts'
import { TopicCuts } from '../erasures/topic-cuts.ts'
import {
  asCondition,
  type Condition,
  conditionOf,
  leavesOf,
  mayHold,
} from '../search/conditions.ts'
import type { Filters } from '../search/filters.ts'
import { scalarText } from '../search/json-bytes.ts'
import { type Leaf, nameLeaf, nameTestLeaf, needleFor } from '../search/leaves.ts'
import { keysByRow } from './column-values.ts'
import { and, isEmpty, type Mask, NO, newMask, not, or, UNSURE, YES } from './mask.ts'
import { verdictsOf } from './page-verdicts.ts'
import type { Candidate, SegmentView } from './segment-view.ts'
import { workOfKeys, workOfTests } from './work.ts'

export class ColumnFilter {
  readonly leaves: readonly Leaf[]
  readonly #filters: Filters
  readonly #condition: Condition
  /** It also leaves out tombstones, which have no topic in a segment. */
  readonly #topic: Leaf
  readonly #isForAllTopics: boolean
  readonly #cuts = new TopicCuts()
  readonly #erased: readonly number[]

  constructor(filters: Filters, hidden: Hidden) {
    const { topic = '**', source } = filters
    const pattern = parseTopicPattern(topic)
    const ofSource =
      source === undefined ? [] : [nameTestLeaf('source', { is: '=', value: source })]
    this.#filters = filters
    this.#topic = pattern.exact
      ? nameTestLeaf('topic', { is: '=', value: topic })
      : nameLeaf('topic', (name) => pattern.matches(name), {
          needle: needleFor(pattern.fixed.findLast((level) => level !== '*') ?? ''),
        })
    this.#isForAllTopics = pattern.matchesAll
    this.#condition = { type: 'and', of: [...ofSource.map(asCondition), conditionOf(filters)] }
    this.leaves = [this.#topic, ...leavesOf(this.#condition)]
    for (const [scope, to] of hidden.cuts) this.#cuts.move(scope, to)
    this.#erased = hidden.positions
  }

  /** The bits of the levels that a match can have. */
  get levels(): number {
    return [undefined, ...LEVELS]
      .filter((level) => mayHold(this.#condition, ({ levels }) => levels?.includes(level!) ?? true))
      .reduce((bits, level) => bits | levelBitOf(level), 0)
  }

  workOf(view: SegmentView): number {
    return this.leaves.reduce(
      (sum, leaf) => sum + (leaf.group ? workOfKeys : workOfTests)(view.candidatesOf(leaf)),
      0,
    )
  }

  /** By the needs of the leaves alone. */
  mayMatchIn(view: SegmentView): boolean {
    return mayHold(this.#condition, ({ need }) => need === undefined || view.mayMeet(need))
  }

  /** Null if no row can match. */
  pagesOf(view: SegmentView): Candidate[] | null {
    if (view.candidatesOf(this.#topic).length === 0) return null
    if (!mayHold(this.#condition, (leaf) => view.candidatesOf(leaf).length > 0)) return null
    return this.leaves
      .slice(this.#needsTopics(view) ? 0 : 1)
      .flatMap((leaf) => view.candidatesOf(leaf))
  }

  needsTimes({ head }: SegmentView): boolean {
    const { sinceMs, untilMs } = this.#filters
    if (sinceMs === undefined && untilMs === undefined) return false
    return !head.isDense || head.leastMs < sinceMs! || head.greatestMs >= untilMs!
  }

  maskOf(view: SegmentView, { from, to }: Extent): Mask {
    let mask = newMask(view.rows).fill(YES, Math.max(0, from - view.from), to - view.from + 1)
    if (this.#needsTopics(view)) mask = leafMask(view, this.#topic, mask)
    this.#hide(view, mask)
    if (this.needsTimes(view) && !isEmpty(mask)) this.#keepTimes(view.times(), mask)
    return narrowed(view, this.#condition, mask)
  }

  #needsTopics({ head, from }: SegmentView): boolean {
    return !this.#isForAllTopics || !head.isDense || this.#cuts.highest >= from
  }

  #hide(view: SegmentView, mask: Mask): void {
    for (const position of this.#erased)
      if (view.from <= position && position <= view.to) mask[position - view.from] = NO
    if (this.#cuts.highest < view.from) return
    for (const { part } of view.candidatesOf(this.#topic)) {
      const page = view.page(part)
      const [{ rows, codes, values }, { bytes, starts }] = [page.entries(), page.dictionary()]
      const cuts = Float64Array.from({ length: values }, (_, code) =>
        this.#cuts.upTo(scalarText(bytes, starts[code]!, starts[code + 1]!)),
      )
      for (let entry = 0; entry < rows.length; entry++)
        if (view.from + rows[entry]! <= cuts[codes[entry]!]!) mask[rows[entry]!] = NO
    }
  }

  /** Each time stands for a whole millisecond, which a bound may divide. */
  #keepTimes(rowTimes: RowTimes, mask: Mask): void {
    const { sinceMs = -Infinity, untilMs = Infinity } = this.#filters
    for (const stretch of rowTimes.stretches) {
      const { from, to, leastMs, greatestMs } = stretch
      if (sinceMs <= leastMs && greatestMs + 1 <= untilMs) continue
      if (greatestMs + 1 <= sinceMs || untilMs <= leastMs) {
        mask.fill(NO, from, to)
        continue
      }
      const times = rowTimes.of(stretch)
      for (let row = from; row < to; row++) {
        const ms = times[row]!
        if (!(sinceMs <= ms && ms + 1 <= untilMs))
          mask[row]! &= sinceMs < ms + 1 && ms < untilMs ? UNSURE : NO
      }
    }
  }
}

/** The conjunction of `within` and the condition. It leaves `within` unchanged, but may return it. */
function narrowed(view: SegmentView, condition: Condition, within: Mask): Mask {
  if (isEmpty(within)) return within
  if (condition.type === 'leaf') return leafMask(view, condition.leaf, within)
  const { type, of } = condition
  if (type === 'and') return of.reduce((mask, inner) => narrowed(view, inner, mask), within)
  const any = of.reduce(
    (mask, inner) => or(mask, narrowed(view, inner, within)),
    newMask(view.rows),
  )
  return type === 'or' ? any : and(not(any), within)
}

function leafMask(view: SegmentView, leaf: Leaf, within: Mask): Mask {
  const [mask, candidates, { group }] = [newMask(view.rows), view.candidatesOf(leaf), leaf]
  if (group !== undefined) {
    const { places, values } = keysByRow(view, candidates, group.grouping, or(mask, within))
    for (let row = 0; row < mask.length; row++)
      if (mask[row] === YES && values[places[row]!]?.value !== group.value) mask[row] = NO
    return mask
  }
  for (const candidate of candidates) {
    const { part, test, isBlind } = candidate
    const page = view.page(part)
    // The copy of a line mostly has a text where one of its fields has it, too.
    if (test.isUnsure && page.entries().rows.every((row) => mask[row] !== NO || within[row] === NO))
      continue
    const verdict = test.isUnsure || (isBlind && test.passes) ? UNSURE : YES
    const verdicts =
      isBlind || !(test.passes || test.needle) ? null : verdictsOf(view, candidate, within, verdict)
    if (verdicts?.includes(verdict) === false) continue
    const entries = page.entries()
    mark(mask, entries, verdicts ?? new Uint8Array(entries.values).fill(verdict))
  }
  return and(mask, within)
}

function mark(mask: Mask, { rows, codes }: Entries, verdicts: Uint8Array): void {
  for (let entry = 0, { length } = rows; entry < length; entry++) {
    const verdict = verdicts[codes[entry]!]!
    if (verdict !== NO) mask[rows[entry]!]! |= verdict
  }
}
