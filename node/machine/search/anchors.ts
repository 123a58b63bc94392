// Finds the few of many filters that an event may match, without a test of each.
//
// Invariant: an event that matches a filter has one of its anchors or meets one of its spans, and is within
// its bounds. An anchor is a token (tokens.ts) of the payload, or a name of the event, such as its source.

import type { EventCursor } from '../formats/command.ts'
import { type Condition, conditionOf, leavesOf } from './conditions.ts'
import type { Filters } from './filters.ts'
import { type EventRanges, meets, type Span, spanOf, tightest } from './number-bounds.ts'
import { NAMES } from './record-bytes.ts'
import { Tokenizer, textTokensOf, valueTokensOf } from './tokens.ts'

export type Anchor = number | string

/** A span is tried for each event, so it is chosen only over an anchor that so many filters share. */
const SPAN_USES = 8

/** False only if the event cannot match. */
type Bounds = (numbers: EventRanges, anchors: ReadonlySet<Anchor>) => boolean

/** What an event must have to match. */
type Needs =
  | Anchor
  | { readonly type: 'bound'; readonly span: Span }
  | { readonly type: 'and' | 'or'; readonly of: readonly Needs[] }

/** What is known of a filter without keeping it compiled. */
export interface Demand {
  readonly needs: Needs
  /** How many times a test may walk a payload. */
  readonly terms: number
}

/** By what the events for one filter are found. */
export interface Sieve {
  /** Null if an event needs neither an anchor nor a span, as for `-error`. */
  readonly anchors: readonly Anchor[] | null
  readonly spans: readonly Span[]
  readonly bounds: Bounds | null
  /** The anchors, and those for which `bounds` asks. */
  readonly used: readonly Anchor[]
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

  /** Takes those that the fewest other filters have. */
  add({ needs }: Demand): Sieve {
    const chosen = this.#choose(needs)
    const anchors = chosen?.filter((one) => typeof one !== 'object') ?? null
    const used = [...(anchors ?? [])]
    const bounds = boundsOf(needs, used)
    for (const anchor of used) this.#uses.set(anchor, (this.#uses.get(anchor) ?? 0) + 1)
    return { anchors, spans: chosen?.filter(isSpan) ?? [], bounds, used }
  }

  delete({ used }: Sieve): void {
    for (const anchor of used) {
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

  #choose(needs: Needs): (Anchor | Span)[] | null {
    if (typeof needs !== 'object') return [needs]
    if (needs.type === 'bound') return [needs.span]
    const choices = needs.of.map((one) => this.#choose(one))
    const known = choices.filter((anchors) => anchors !== null)
    if (needs.type === 'or') return known.length === choices.length ? known.flat() : null
    const usesOf = (one: Anchor | Span) => (isSpan(one) ? SPAN_USES : (this.#uses.get(one) ?? 0))
    const uses = known.map((choice) => Math.max(...choice.map(usesOf)))
    const needed = known.flatMap((choice) => (choice.length === 1 ? choice.filter(isSpan) : []))
    const rarest = known[uses.indexOf(Math.min(...uses))]
    return rarest?.map((one) => (isSpan(one) ? tightest(one, needed) : one)) ?? null
  }
}

const isSpan = (one: Anchor | Span): one is Span => typeof one === 'object'

/** Null if no comparison narrows the matches. It adds the anchors for which it asks to `used`. */
function boundsOf(needs: Needs, used: Anchor[]): Bounds | null {
  if (typeof needs !== 'object') return null
  if (needs.type === 'bound') return (numbers) => meets(numbers.at(needs.span.path), needs.span)
  const sides = needs.of.map((one) => boundsOf(one, used))
  if (sides.every((bounds) => bounds === null)) return null
  if (needs.type === 'and') return joined('and', sides)
  // `ms>500` also finds that text, so a side without bounds holds by its anchors.
  return joined(
    'or',
    sides.map((bounds, at) => bounds ?? having(needs.of[at]!, used)),
  )
}

/** Asks for all anchors, because any one of a text with digits is in many ids. */
function having(needs: Needs, used: Anchor[]): Bounds | null {
  if (typeof needs !== 'object') {
    used.push(needs)
    return (_, found) => found.has(needs)
  }
  if (needs.type === 'bound') return boundsOf(needs, used)
  return joined(
    needs.type,
    needs.of.map((one) => having(one, used)),
  )
}

/** Null stands for a side that any event may pass. */
function joined(type: 'and' | 'or', sides: readonly (Bounds | null)[]): Bounds | null {
  const known = sides.filter((bounds) => bounds !== null)
  if (known.length === 0 || (type === 'or' && known.length < sides.length)) return null
  return known.reduceRight((rest, first) =>
    type === 'or'
      ? (numbers, found) => first(numbers, found) || rest(numbers, found)
      : (numbers, found) => first(numbers, found) && rest(numbers, found),
  )
}

export function demandOf(filters: Filters): Demand {
  const condition = conditionOf(filters)
  const source = filters.source === undefined ? [] : [filters.source]
  return {
    needs: allOf([...source, needsOf(condition)]),
    terms: Math.max(1, leavesOf(condition).length),
  }
}

const allOf = (of: readonly Needs[]): Needs => ({ type: 'and', of })

function needsOf(condition: Condition): Needs {
  if (condition.type === 'not') return allOf([])
  if (condition.type !== 'leaf') return { type: condition.type, of: condition.of.map(needsOf) }
  if (condition.leaf.bound) return { type: 'bound', span: spanOf(condition.leaf.bound) }
  if (condition.leaf.sought === undefined) return allOf([])
  const { as, text } = condition.leaf.sought
  if (as === 'name') return text
  const ways = as === 'value' ? valueTokensOf(text) : [textTokensOf(text, 'with numerals')]
  // Of equals, the first is chosen, and few events have an id.
  return { type: 'or', of: ways.map(({ ids, words }) => allOf([...ids, ...words])) }
}
