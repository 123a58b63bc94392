// Finds the events of an erasure whose ids come with a position. An id alone is not enough for an event
// that a search has found: it may be that of a CloudEvent, or expire and come again. Nor is a position,
// which a restore gives out again. So both must fit.

import type { ForgetRequest } from '../../../client/contract/api/retention.ts'
import type { EventReader } from '../events/index.ts'

type Id = NonNullable<ForgetRequest['ids']>[number]
type Positions = readonly (number | null)[]
type Pinned = { readonly topic: string; readonly event_id: string; readonly position: number }

const READ = Uint8Array.of(1)

const isPinned = (id: Id): id is Pinned => 'topic' in id && id.position !== undefined

/** In the order of the ids. `lookUp` finds those without a position. */
export async function positionsWithPinned<Given extends Id>(
  events: Pick<EventReader, 'at' | 'topicsAt' | 'stats'>,
  ids: readonly Given[],
  lookUp: (ids: readonly Given[]) => Promise<Positions>,
): Promise<Positions> {
  const pinned = ids.flatMap((id) => (isPinned(id) ? id.position : []))
  if (pinned.length === 0) return lookUp(ids)
  const others = (await lookUp(ids.filter((id) => !isPinned(id)))).values()
  const { lastPosition } = events.stats()
  const stored = [...new Set(pinned)].filter((position) => position <= lastPosition)
  const found = await identitiesAt(
    events,
    stored.sort((one, other) => one - other),
  )
  return ids.map((id) => {
    if (!isPinned(id)) return others.next().value ?? null
    const { topic, event_id = id.event_id } = found.get(id.position) ?? {}
    return topic === id.topic && event_id === id.event_id ? id.position : null
  })
}

/** Of a forgotten event, only the topic is read. That is enough to answer a repeated request alike. */
async function identitiesAt(
  events: Pick<EventReader, 'at' | 'topicsAt'>,
  ascending: readonly number[],
): Promise<Map<number, { readonly topic: string; readonly event_id?: string }>> {
  const found = new Map<number, { topic: string; event_id?: string }>()
  await events.at(ascending, (cursor, position) => {
    const topic = cursor.text(cursor.topicAt, cursor.eventIdAt)
    found.set(position, { topic, event_id: cursor.text(cursor.eventIdAt, cursor.sourceAt) })
    return READ
  })
  const forgotten = ascending.filter((position) => !found.has(position))
  for (const [position, topic] of await events.topicsAt(forgotten)) found.set(position, { topic })
  return found
}
