// Describes the queue of one group of workers for the HTTP API: how many messages wait, how many
// are with workers, and how long the oldest one has waited.

import type { Group as GroupFigures } from '../../../client/contract/api/queue.ts'
import type { Backlog } from '../local/backlog.ts'
import type { Group } from '../replicated/group.ts'
import { shownStart } from './start.ts'

export async function figuresOf(
  group: Group,
  backlog: Pick<Backlog, 'count' | 'oldestMs'>,
  wallMs: number,
): Promise<GroupFigures> {
  const { record } = group
  const { topic, group: name, start, order, perKey, maxDeliveries, retrySeconds } = record
  // Read all of this before the first `await`. Otherwise, the same message could count as waiting
  // and also as held by a worker.
  const { deadCount: dead } = group
  const { waiting, held, back, later: retrying } = group.counts
  const first = group.firstWaitingPosition()
  const { unread, passed } = await backlog.count(record)
  const waits = first !== undefined || unread > 0
  const oldestMs = waits ? await backlog.oldestMs(record, first) : null
  const { base, stocked = 0, dropped = 0 } = record
  const skipped = base === undefined ? 0 : Math.max(0, passed - base - stocked)
  return {
    ...{ topic, group: name, start: shownStart(start), order, per_key: perKey },
    ...{ max_deliveries: maxDeliveries, retry_seconds: [...retrySeconds] },
    ...{ waiting: waiting + back + unread, held, retrying, dead, forgotten: skipped + dropped },
    oldest_seconds: oldestMs === null ? null : Math.max(0, wallMs - oldestMs) / 1_000,
  }
}
