// Reads what `forget` is to erase, and refuses filters that can match more than their author meant.
//
// A search that finds too much costs a second look; an erasure costs somebody else's data. So without
// --loose, a text stands for a whole value, and a query must name a value that each match has.

import { patternFault } from '../../../client/contract/api/topic.ts'
import { LEVELS } from '../../../client/contract/logs/log-record.mjs'
import { parseQuery, type Query, termsOf } from '../../../client/contract/query/query.mjs'
import { UsageError, type ValuesOf } from '../common/args.ts'
import { filtersOf } from '../common/filters.ts'
import { type FieldValue, fieldValuesOf } from './near-misses.ts'
import { type WholeValues, wholeValuesOf } from './whole-values.ts'

type Filters = ReturnType<typeof filtersOf>

export interface Matches {
  readonly type: 'matches'
  readonly topic: string
  /** For the nodes, which match as a search does. */
  readonly filters: Filters
  /** What a match must have besides. Null if the nodes' verdict is enough. */
  readonly wholeValues: WholeValues | null
  readonly fieldValues: readonly FieldValue[]
}

export type Request =
  | { readonly type: 'event'; readonly topic: string; readonly id: string }
  | { readonly type: 'topic'; readonly topic: string }
  | Matches

export function requestOf(values: ValuesOf<'forget'>, nowMs: number): Request {
  const { topic, id, loose } = values
  const filters = filtersOf({ ...values, topic: undefined }, nowMs)
  const hasFilters = Object.keys(filters).length > 0
  if (hasFilters && id !== undefined) throw new UsageError('give either an event_id or filters')
  if (loose && !hasFilters) throw new UsageError('--loose has no effect without a filter')
  const fault = topic === undefined || id !== undefined ? null : patternFault(topic)
  if (fault !== null) throw new UsageError(`the topic ${fault}`)
  if (hasFilters) return matchesOf(topic, filters, loose)
  if (topic === undefined)
    throw new UsageError('say which topic, which topic and event_id, or which filters')
  return id === undefined ? { type: 'topic', topic } : { type: 'event', topic, id }
}

/** With --yes, a topic was meant, and is missing. */
export function namesNothing(values: ValuesOf<'forget'>, nowMs: number): boolean {
  const { topic, id, loose, yes } = values
  const filters = filtersOf({ ...values, topic: undefined }, nowMs)
  return (topic ?? id) === undefined && !loose && !yes && Object.keys(filters).length === 0
}

function matchesOf(topic: string | undefined, filters: Filters, isLoose: boolean): Matches {
  const { contains = [], where = [], pattern, source, q } = filters
  const query = q === undefined ? null : parseQuery(q)
  refuseEmpty(filters, query)
  const hasValue =
    contains.length + where.length > 0 ||
    (pattern ?? source) !== undefined ||
    (query !== null && namesValue(query))
  if (!hasValue && query !== null && !isLoose) {
    throw new UsageError(
      '--query also matches events that have none of its values. Add a term such as email:ana@example.com, or --loose if you mean that',
    )
  }
  if (!hasValue && topic === undefined) throw new UsageError("say which topic, or '**' for all")
  const wholeValues = isLoose ? null : wholeValuesOf(contains, query)
  const fieldValues = fieldValuesOf(where, query)
  return { type: 'matches', topic: topic ?? '**', filters, wholeValues, fieldValues }
}

/** That is what a variable of the shell leaves if it is not set. */
function refuseEmpty({ where = [], source, pattern }: Filters, query: Query | null): void {
  const lacksValue = (text: string): boolean => /^[^:]+:\s*$/.test(text)
  const empty =
    (where.some(lacksValue) && '--where') ||
    (source === '' && '--source') ||
    (pattern !== undefined && lacksValue(pattern) && '--pattern') ||
    (query !== null && termsOf(query).next().done && '--query')
  if (empty) throw new UsageError(`${empty} has no value`)
}

/** False if an event can match by what it lacks, or by having a field at all. */
function namesValue(query: Query): boolean {
  switch (query.type) {
    case 'and':
      return query.of.some(namesValue)
    case 'or':
      return query.of.every(namesValue)
    case 'not':
      return false
    case 'text':
    case 'printed':
      return true
    case 'level':
      return query.levels.length < LEVELS.length
    default:
      return query.test.is !== 'present' && query.test.value !== ''
  }
}
