// Describes the queue of one group of workers for the HTTP API: how many messages wait, how many
// are with workers, and how long the oldest one has waited.

import type { Group as GroupFigures } from '../../../client/contract/api/queue.ts'
import type { Backlog } from '../local/backlog.ts'
import type { DeferredCounts } from '../local/deferred-counts.ts'
import type { Group } from '../replicated/group.ts'
import { shownStart } from './start.ts'

interface Counters {
  readonly backlog: Pick<Backlog, 'count' | 'oldestMs'>
  readonly deferred: Pick<DeferredCounts, 'of'>
}

export async function figuresOf(
  group: Group,
  { backlog, deferred }: Counters,
  wallMs: number,
): Promise<GroupFigures> {
  const { record } = group
  const { topic, group: name, start, order, perKey, maxDeliveries, retrySeconds } = record
  // Read all of this before the first `await`. Otherwise, the same message could count as waiting
  // and also as held by a worker.
  const { deadCount: dead } = group
  const { waiting, held, back, later: retrying } = group.counts
  const first = group.firstPositionIn('waiting', 'back')
  const firstBegun = group.firstPositionIn('held', 'later')
  const discarded = group.marks.plainAfter(record.frontier)
  const [plain, later] = await Promise.all([backlog.count(record, discarded), deferred.of(group)])
  const { unread } = plain
  const waits = first !== undefined || unread > 0
  const waitingSince = [waits ? await backlog.oldestMs(record, first) : null, later.dueSinceMs]
  const begunSinceMs = firstBegun === undefined ? null : await backlog.oldestMs(record, firstBegun)
  const { base, stocked = 0, released = 0, dropped = 0 } = record
  const unfinished = waiting + back + held + retrying + dead
  const skipped = base === undefined ? 0 : Math.max(0, plain.passed - base - stocked)
  return {
    ...{ topic, group: name, start: shownStart(start), order, per_key: perKey },
    ...{ max_deliveries: maxDeliveries, retry_seconds: [...retrySeconds] },
    paused: record.paused ?? false,
    rate: record.rate ?? null,
    scheduled: later.scheduled,
    waiting: waiting + back + unread + later.due,
    held,
    retrying,
    dead,
    forgotten: skipped + dropped + later.forgotten,
    oldest_seconds: secondsSinceFirst(waitingSince, wallMs),
    oldest_unfinished_seconds: secondsSinceFirst([...waitingSince, begunSinceMs], wallMs),
    done: Math.max(0, stocked + released - dropped - unfinished),
  }
}

function secondsSinceFirst(times: readonly (number | null)[], wallMs: number): number | null {
  const known = times.filter((ms) => ms !== null)
  return known.length === 0 ? null : Math.max(0, wallMs - Math.min(...known)) / 1_000
}
