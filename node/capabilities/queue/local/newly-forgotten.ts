// Says at which positions events may have been forgotten between two moments, so that the sweep need not
// read a backlog of millions again after each erasure or cut. It may name too many, but never too few.

import { erasureIn } from '../../../machine/erasures/erasure.ts'
import { Scope } from '../../../machine/erasures/scope.ts'
import type { EventReader } from '../../events/index.ts'
import type { Range } from './position-set.ts'

/** If the erasures in between take more, any event may be forgotten. That is about 40,000 ids. */
const ERASURE_BYTES_READ_MAX = 1024 * 1024

/** All that this node knew to be forgotten at some time. */
export interface Moment {
  /** Of the cuts. */
  readonly version: number
  /** The number of the last erasure. */
  readonly erasures: number
  /** By scope. */
  readonly cuts: ReadonlyMap<string, number>
}

interface Cut {
  readonly scope: Scope
  readonly range: Range
}

export interface Change {
  /** Of rules. A rule never names a position twice. */
  readonly cuts: readonly Cut[]
  /** Of topics and patterns. Each may name the same positions as the one before. */
  readonly erasedTopics: readonly Cut[]
  /** Ascending. */
  readonly erasedPositions: Float64Array
}

export const NO_CHANGE: Change = { cuts: [], erasedTopics: [], erasedPositions: new Float64Array() }
const EVERYTHING: Cut = { scope: new Scope('**'), range: [0, Number.POSITIVE_INFINITY] }

export class NewlyForgotten {
  readonly #events: Pick<EventReader, 'cuts' | 'erasures' | 'erasureLines'>
  #last: Moment | undefined
  /** From each moment to `#last`. Most groups ask for the same. */
  #changes = new WeakMap<Moment, Promise<Change>>()

  constructor(events: Pick<EventReader, 'cuts' | 'erasures' | 'erasureLines'>) {
    this.#events = events
  }

  now(): Moment {
    const { cuts, erasures } = this.#events
    if (this.#last?.version === cuts.version) return this.#last
    const all = new Map(cuts.all())
    for (const [scope, to] of cuts.borrowed.all()) all.set(scope, Math.max(to, all.get(scope) ?? 0))
    this.#last = { version: cuts.version, erasures, cuts: all }
    this.#changes = new WeakMap()
    return this.#last
  }

  /** Up to `now()`. */
  async since(before: Moment): Promise<Change> {
    const now = this.now()
    if (before === now) return NO_CHANGE
    const changes = this.#changes
    if (!changes.has(before)) changes.set(before, this.#between(before, now))
    try {
      return await changes.get(before)!
    } catch (error) {
      changes.delete(before)
      throw error
    }
  }

  async #between(before: Moment, now: Moment): Promise<Change> {
    const count = now.erasures - before.erasures
    const lines =
      count > 0
        ? await this.#events.erasureLines(before.erasures, now.erasures, ERASURE_BYTES_READ_MAX)
        : []
    if (lines.length < count) return { ...NO_CHANGE, erasedTopics: [EVERYTHING] }
    const erasures = lines.map((line) => erasureIn(line).erasure)
    const positions = erasures.flatMap((one) => ('events' in one ? one.events : []))
    return {
      cuts: [...now.cuts].flatMap(([scope, to]) => cutOf(scope, before.cuts.get(scope) ?? 0, to)),
      erasedTopics: erasures.flatMap((one) =>
        'topic' in one ? cutOf(one.topic, one.from, one.to) : [],
      ),
      erasedPositions: Float64Array.from(positions, ([position]) => position).sort(),
    }
  }
}

function cutOf(scope: string, after: number, to: number): Cut[] {
  return to > after ? [{ scope: new Scope(scope), range: [after, to] }] : []
}

/** Of those cuts that may concern a topic of the pattern. */
export function rangesIn(pattern: string, cuts: readonly Cut[]): Range[] {
  if (cuts.length === 0) return []
  const own = new Scope(pattern)
  return cuts.filter(({ scope }) => scope.overlaps(own)).map(({ range }) => range)
}
