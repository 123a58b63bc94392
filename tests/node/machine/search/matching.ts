// One stored event without a node, to ask what finds it. Its columns must agree.

import { expect } from 'vitest'
import { parseQuery } from '../../../../client/contract/query/query.mjs'
import { InMemory } from '../columns/in-memory.ts'

export function finderOf(payload: object): (q: string) => boolean {
  const stored = new InMemory([{ event_id: 'id-1', payload }])
  return (q) => {
    const filters = { query: parseQuery(q) }
    const found = stored.byEvents(filters)
    expect(stored.byColumns(filters).all, `${q} in columns`).toEqual(found)
    return found.length > 0
  }
}
