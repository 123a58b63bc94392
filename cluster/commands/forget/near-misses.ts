// A filter on a field leaves `Ana@` when it asks for `ana@`, and `--where` does not look into lists. Such
// events are probably the same person's. They are not erased unasked, but the command must not hide them.

import type { Query } from '../../../client/contract/query/query.mjs'
import { reviveBigInteger } from '../../../client/sdk/base/big-integers.ts'

/** The last step of a field's path, and the value that a match must have there. */
export type FieldValue = readonly [key: string, value: string]

/** Those that all matches have. */
export function fieldValuesOf(where: readonly string[], query: Query | null): FieldValue[] {
  const conditions = where.map((condition): FieldValue => {
    const colon = condition.indexOf(':')
    return [keyOf(condition.slice(0, colon)), condition.slice(colon + 1)]
  })
  return query === null ? conditions : [...conditions, ...requiredBy(query)]
}

function requiredBy(query: Query): FieldValue[] {
  if (query.type === 'and') return query.of.flatMap(requiredBy)
  if (query.type !== 'field' || query.test.is !== '=') return []
  return [[keyOf(query.path), query.test.value]]
}

/** True if the payload has each value under its key, at any depth, in any case, alone or in a list. */
export function nearlyHas(payloadJson: string, wanted: readonly FieldValue[]): boolean {
  const missing = new Set(wanted)
  JSON.parse(payloadJson, (key, value: unknown, context?: { source?: string }) => {
    const found = reviveBigInteger(key, value, context)
    const texts = [found]
      .flat(Infinity)
      .map((one) => (typeof one === 'object' ? null : folded(one)))
    for (const pair of missing)
      if (folded(pair[0]) === folded(key) && texts.includes(folded(pair[1]))) missing.delete(pair)
    return found
  })
  return missing.size === 0
}

const keyOf = (path: string): string => path.split('.').at(-1)!

const folded = (value: unknown): string => String(value).trim().toLowerCase()
