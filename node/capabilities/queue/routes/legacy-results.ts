// Earlier releases of the client name a result after the position of its message: `GROUP/POSITION/N`,
// or `GROUP/SHARD:POSITION/N` in another shard. A worker asks here before it stores a result under
// the id from the key, so that a redelivered or replayed message gets no second result.
//
// After a restore or an import, such an id can belong to an earlier message at the same position.
// Its result is then older than the present message. A tombstone has no time, and an import keeps
// only the timestamp. If those leave it open, the worker compares the content.

import { LEGACY_RESULT_ID, type LegacyResult } from '../../../../client/contract/api/queue.ts'
import type { Backend } from '../../../front/api.ts'
import { receivedAtMsOf } from '../../events/index.ts'
import { readEach } from '../local/due-events.ts'

/** Different nodes have stamped the message and its result. */
const CLOCK_SKEW_MS = 1_000

interface Times {
  readonly receivedAtMs: number
  readonly timestampMs: number
}

/** For each, whether the event with this id is a result of this very message. Null: undecided. */
export async function areStored(
  events: Backend['events'],
  results: readonly LegacyResult[],
): Promise<(boolean | null)[]> {
  const positions = await events.positionsOf(
    results.map(({ topic, event_id }) => ({ topic, event_id })),
  )
  const known = positions.filter((position) => position !== null)
  const times = await readEach<Times>(events, known, (event) => ({
    receivedAtMs: receivedAtMsOf(event.bytes),
    timestampMs: Date.parse(event.text(event.timestampAt, event.payloadAt)) || 0,
  }))
  return positions.map(
    (position, place) =>
      position !== null && belongsToMessage(results[place]!, position, times.get(position)),
  )
}

function belongsToMessage(
  { event_id, received_at, has_timestamp }: LegacyResult,
  position: number,
  times: Times | undefined,
): boolean | null {
  const [, otherShard, messagePosition] = LEGACY_RESULT_ID.exec(event_id)!
  const isSameShard = otherShard === undefined
  if (isSameShard && position <= Number(messagePosition)) return false
  if (times === undefined) return null
  const { receivedAtMs, timestampMs } = times
  // An import keeps the timestamp. Unless the worker sets it, it is the time of the first publish.
  const madeAtMs = has_timestamp ? receivedAtMs : timestampMs
  const isOlder = madeAtMs + CLOCK_SKEW_MS < Date.parse(received_at)
  const isImported = madeAtMs + CLOCK_SKEW_MS < receivedAtMs
  if (isOlder && (!isSameShard || isImported)) return false
  return has_timestamp ? null : true
}
