// Earlier releases of the client name a result after the position of its message: `GROUP/POSITION/N`,
// or `GROUP/SHARD:POSITION/N` in another shard. A worker asks here before it stores a result under
// the id from the key, so that a redelivered or replayed message gets no second result.
//
// After a restore or an import, such an id can belong to an earlier message at the same position.
// Its result is then older than the present message. A tombstone has no time, and an import keeps
// only the timestamp. If those leave it open, the worker compares the content.

import { LEGACY_RESULT_ID, type LegacyResult } from '../../../client/contract/api/queue.ts'
import type { Backend } from '../../api.ts'
import { type RenderEvent, receivedAtMsOf } from '../../events/index.ts'

/** Different nodes have stamped the message and its result. */
const CLOCK_SKEW_MS = 1_000

const times: RenderEvent = (cursor) => {
  const timestampMs = Date.parse(cursor.text(cursor.timestampAt, cursor.payloadAt))
  return Buffer.from(JSON.stringify([receivedAtMsOf(cursor.bytes), timestampMs]))
}

/** For each, whether the event with this id is a result of this very message. Null: undecided. */
export async function areStored(
  events: Backend['events'],
  results: readonly LegacyResult[],
): Promise<(boolean | null)[]> {
  const positions = await events.positionsOf(
    results.map(({ topic, event_id }) => ({ topic, event_id })),
  )
  const stored: (boolean | null)[] = []
  for (const [place, result] of results.entries()) {
    const position = positions[place] ?? null
    stored.push(position !== null && (await belongsToMessage(events, result, position)))
  }
  return stored
}

async function belongsToMessage(
  events: Backend['events'],
  { event_id, received_at, has_timestamp }: LegacyResult,
  position: number,
): Promise<boolean | null> {
  const [, otherShard, messagePosition] = LEGACY_RESULT_ID.exec(event_id)!
  const isSameShard = otherShard === undefined
  if (isSameShard && position <= Number(messagePosition)) return false
  const [text] = await events.at([position], times)
  if (text!.length === 0) return null
  const [receivedAtMs, timestampMs] = JSON.parse(String(text)) as [number, number]
  // An import keeps the timestamp. Unless the worker sets it, it is the time of the first publish.
  const madeAtMs = has_timestamp ? receivedAtMs : timestampMs
  const isOlder = madeAtMs + CLOCK_SKEW_MS < Date.parse(received_at)
  const isImported = madeAtMs + CLOCK_SKEW_MS < receivedAtMs
  if (isOlder && (!isSameShard || isImported)) return false
  return has_timestamp ? null : true
}
