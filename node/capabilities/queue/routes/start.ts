// Where a new consumer group begins: from the `start` of a request to a position, and back for responses.

import type { GroupSettings } from '../../../../client/contract/api/queue.ts'
import { instantOfText } from '../../../../client/contract/instant.ts'
import { waitForPosition } from '../../../front/http/wait.ts'
import type { QueueApi } from '../local/queue-service.ts'
import type { Start } from '../replicated/ops.ts'

type AskedStart = NonNullable<GroupSettings['start']>

const SINCE = 'since '
/** An offset can lead out of the years that RFC 3339 has. */
const FIRST_MS = Date.parse('0000-01-01T00:00:00Z')
const LAST_MS = Date.parse('9999-12-31T23:59:59.999Z')
const STEP_EVENTS = 10_000

/** A string, because `decide` of every release compares starts with `!==`. Equal times give equal strings. */
export function recordedStart(start: AskedStart | undefined): Start | undefined {
  if (typeof start !== 'object') return start
  const sinceMs = Math.min(Math.max(instantOfText(start.since), FIRST_MS), LAST_MS)
  return `${SINCE}${new Date(sinceMs).toISOString()}`
}

export function shownStart(start: Start): AskedStart {
  const isTime = typeof start === 'string' && start !== 'first' && start !== 'now'
  return isTime ? { since: start.slice(SINCE.length) } : start
}

/** The position after which the group begins. */
export async function positionFor(
  { topic, start }: Pick<GroupSettings, 'topic' | 'start'>,
  api: Pick<QueueApi, 'backend' | 'monotonicMs' | 'publishDeadlineMs' | 'service'>,
): Promise<number> {
  if (typeof start === 'number') {
    await waitForPosition(api, 'start', start)
    return start
  }
  if (start === undefined || start === 'first') return 0
  await api.service.catchUp()
  const upTo = api.backend.standing().lastPosition
  if (start === 'now') return upTo
  // Also for a group that exists: it may be removed before the op is applied, which then creates it.
  const query = { topic, sinceMs: instantOfText(start.since), upTo, scanMax: STEP_EVENTS }
  let first = upTo + 1
  const event = (_: unknown, position: number): 'stop' => {
    first = position
    return 'stop'
  }
  for (let after: number | null = 0; after !== null && first > upTo;) {
    after = await api.backend.events.scan({ ...query, after, order: 'asc' }, { event })
  }
  return first - 1
}
