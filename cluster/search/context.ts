// `search --context`: puts the events of the same topic and host around each match.

import type { StoredEvent } from '../../client/contract/event.ts'
import { neighboursOf } from '../../client/contract/time-cursor.mjs'
import type { Sekali } from '../../client/sekali.ts'
import type { PayloadText } from '../cli/payload-text.ts'

export interface Row {
  readonly event: StoredEvent
  isMatch: boolean
}

/**
 * For matches in descending order of time: runs of neighbouring events, in the same order. Runs that overlap
 * are joined, so no event is in two.
 */
export async function withContext(
  sekali: Pick<Sekali, 'events'>,
  matches: readonly StoredEvent[],
  count: number,
): Promise<Row[][]> {
  const runs: Row[][] = []
  const known = new Map<string, { readonly row: Row; readonly run: Row[] }>()
  // Each shard has its own positions, but a topic is in one shard.
  const keyOf = ({ position, topic }: StoredEvent): string => `${position} ${topic}`
  for (const match of matches) {
    const [later, earlier] = await Promise.all([
      neighbours(sekali, match, 'asc', count),
      neighbours(sekali, match, 'desc', count),
    ])
    const events = [...later.reverse(), match, ...earlier]
    const run = events.map((event) => known.get(keyOf(event))?.run).find(Boolean) ?? []
    if (run.length === 0) runs.push(run)
    for (const event of events.filter((one) => !known.has(keyOf(one)))) {
      const row = { event, isMatch: false }
      run.push(row)
      known.set(keyOf(event), { row, run })
    }
    known.get(keyOf(match))!.row.isMatch = true
  }
  return runs
}

async function neighbours(
  sekali: Pick<Sekali, 'events'>,
  event: StoredEvent,
  order: 'asc' | 'desc',
  count: number,
): Promise<StoredEvent[]> {
  const payload: unknown = JSON.parse((event.payload as unknown as PayloadText).json)
  const query = { ...neighboursOf({ ...event, payload }), order, pageSize: count }
  const found: StoredEvent[] = []
  for await (const neighbour of sekali.events(query)) if (found.push(neighbour) === count) break
  return found
}
