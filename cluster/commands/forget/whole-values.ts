// Narrows the texts of a search to whole values. The nodes find a text in any part of a payload and in any
// case, so their matches include all that `forget` wants, and this file picks those.

import { type Query, termsOf } from '../../../client/contract/query/query.mjs'
import { UsageError } from '../common/args.ts'

/** Texts that are each the whole value of some field: all of them, or one of them. */
export type WholeValues =
  string | { readonly type: 'and' | 'or'; readonly of: readonly WholeValues[] }

/** Null if the filters have no such text. A negated text only spares events, so it stays as in a search. */
export function wholeValuesOf(
  contains: readonly string[],
  query: Query | null,
): WholeValues | null {
  return allOf([...contains, query && ofQuery(query)])
}

export function hasWholeValues(payloadJson: string, wanted: WholeValues): boolean {
  const values = new Set<string>()
  // The source of a number has all its digits.
  JSON.parse(payloadJson, (_, value: unknown, context?: { source?: string }) => {
    const text = typeof value === 'string' ? value : context?.source
    if (text !== undefined) values.add(text)
    return value
  })
  const holds = (one: WholeValues): boolean => {
    if (typeof one === 'string') return values.has(one)
    return one.type === 'and' ? one.of.every(holds) : one.of.some(holds)
  }
  return holds(wanted)
}

function ofQuery(query: Query): WholeValues | null {
  switch (query.type) {
    case 'text':
      if (query.or === undefined) return query.text
      throw inexact(
        `has ${query.text}, which also matches as a part of a text. Write FIELD:VALUE, with quotes around a value that has a colon`,
      )
    case 'printed':
      throw inexact('has *:"…", which matches parts of values. Write FIELD:VALUE')
    case 'and':
      return allOf(query.of.map(ofQuery))
    case 'or': {
      // Only the nodes can test a field, and they do not say which side has matched.
      const sides = query.of.map(ofQuery).filter((side) => side !== null)
      if (sides.length === 0) return null
      if (query.of.every(hasOnlyTexts)) return { type: 'or', of: sides }
      throw inexact('joins a text and another kind of term with OR. Write FIELD:VALUE for the text')
    }
    case 'not':
      if (!termsOf(query).some((term) => isText(term) && !term.isNegated)) return null
      throw inexact('negates a text twice. Write FIELD:VALUE for it')
    default:
      return null
  }
}

function allOf(parts: readonly (WholeValues | null)[]): WholeValues | null {
  const of = parts.filter((part) => part !== null)
  return of.length === 0 ? null : { type: 'and', of }
}

const isText = ({ type }: { readonly type: string }): boolean =>
  type === 'text' || type === 'printed'

function hasOnlyTexts(query: Query): boolean {
  if (query.type === 'text') return true
  return (
    'of' in query && query.type !== 'not' && query.of.length > 0 && query.of.every(hasOnlyTexts)
  )
}

const inexact = (fault: string): UsageError =>
  new UsageError(`--query ${fault}, or add --loose to match as a search does`)
