// Finds the few of many filters that an event may match, without a test of each.
//
// Invariant: an event that matches a filter has at least one of its anchors. An anchor is a token (tokens.ts) of
// the payload, or a name of the event, such as its source.

import type { EventCursor } from '../formats/command.ts'
import { type Condition, conditionOf, leavesOf } from './conditions.ts'
import type { Filters } from './filters.ts'
import { type Bounds, boundsOf } from './number-bounds.ts'
import { NAMES } from './record-bytes.ts'
import { Tokenizer, textTokensOf, valueTokensOf } from './tokens.ts'

export type Anchor = number | string

/** What an event must have to match. */
type Needs = Anchor | { readonly type: 'and' | 'or'; readonly of: readonly Needs[] }

/** What is known of a filter without keeping it compiled. */
export interface Demand {
  readonly needs: Needs
  readonly bounds: Bounds | null
  /** How many times a test may walk a payload. */
  readonly terms: number
}

/** The anchors of all filters. */
export class Anchors {
  /** How many filters have each. */
  readonly #uses = new Map<Anchor, number>()
  #found = new Set<Anchor>()
  readonly #sink = {
    add: (anchor: Anchor): void => {
      if (this.#uses.has(anchor)) this.#found.add(anchor)
    },
  }
  readonly #tokenizer = new Tokenizer({ words: this.#sink, ids: this.#sink }, 'with numerals')

  /** Takes those that the fewest other filters have. Null if an event needs none, as for `ms:>500`. */
  add({ needs }: Demand): Anchor[] | null {
    const anchors = this.#choose(needs)
    for (const anchor of anchors ?? []) this.#uses.set(anchor, (this.#uses.get(anchor) ?? 0) + 1)
    return anchors
  }

  delete(anchors: readonly Anchor[]): void {
    for (const anchor of anchors) {
      const uses = this.#uses.get(anchor)! - 1
      if (uses === 0) this.#uses.delete(anchor)
      else this.#uses.set(anchor, uses)
    }
  }

  in(event: EventCursor): ReadonlySet<Anchor> {
    this.#found = new Set()
    this.#tokenizer.add(event.bytes, event.payloadAt, event.end)
    const id = event.text(event.eventIdAt, event.sourceAt)
    for (const name of [id, NAMES.topic(event), NAMES.source(event), NAMES.host(event)])
      if (name !== undefined) this.#sink.add(name)
    return this.#found
  }

  #choose(needs: Needs): Anchor[] | null {
    if (typeof needs !== 'object') return [needs]
    const choices = needs.of.map((one) => this.#choose(one))
    const known = choices.filter((anchors) => anchors !== null)
    if (needs.type === 'or') return known.length === choices.length ? known.flat() : null
    const uses = known.map((anchors) => Math.max(...anchors.map((one) => this.#uses.get(one) ?? 0)))
    return known[uses.indexOf(Math.min(...uses))] ?? null
  }
}

export function demandOf(filters: Filters): Demand {
  const condition = conditionOf(filters)
  const source = filters.source === undefined ? [] : [filters.source]
  return {
    needs: allOf([...source, needsOf(condition)]),
    bounds: boundsOf(condition),
    terms: Math.max(1, leavesOf(condition).length),
  }
}

const allOf = (of: readonly Needs[]): Needs => ({ type: 'and', of })

function needsOf(condition: Condition): Needs {
  if (condition.type === 'not') return allOf([])
  if (condition.type !== 'leaf') return { type: condition.type, of: condition.of.map(needsOf) }
  if (condition.leaf.sought === undefined) return allOf([])
  const { as, text } = condition.leaf.sought
  if (as === 'name') return text
  const ways = as === 'value' ? valueTokensOf(text) : [textTokensOf(text, 'with numerals')]
  // Of equals, the first is chosen, and few events have an id.
  return { type: 'or', of: ways.map(({ ids, words }) => allOf([...ids, ...words])) }
}
