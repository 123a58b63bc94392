// Lets a read wait until this node has data that are new enough for the client.

import type { z } from 'zod'
import type { freshnessQuerySchema } from '../../../client/contract/api/read.ts'
import { SekaliError } from '../../../client/errors.ts'
import type { Node } from '../api.ts'

export function isUnreadable({ backend }: Node): boolean {
  return backend.readRefusal() !== null
}

/** A new node that has a leader and little to fetch needs one round trip until it can be read. */
const FIRST_CATCH_UP_MS_MAX = 1_000

/** Every route that shows local state calls this, or waits for a leader. */
export async function refuseIfUnreadable({
  backend,
  monotonicMs,
  publishDeadlineMs,
}: Pick<Node, 'backend' | 'monotonicMs' | 'publishDeadlineMs'>): Promise<void> {
  if (backend.readRefusal() === null) return
  const isAlone = backend.members().length === 1 && !backend.awaitsFounding
  if (isAlone && backend.unready().join() === 'no_leader') {
    // There is no other node to ask, and a new single node is about to elect itself.
    await backend.linearize(monotonicMs() + publishDeadlineMs)
  } else if (isAboutToCatchUp(backend)) {
    await backend.linearize(monotonicMs() + Math.min(publishDeadlineMs, FIRST_CATCH_UP_MS_MAX))
  }
  const refusal = backend.readRefusal()
  if (refusal !== null) throw refusal
}

function isAboutToCatchUp(backend: Node['backend']): boolean {
  const isNew = backend.readRefusal()?.code === 'rebuilding'
  return isNew && backend.standing().leader !== null && !backend.unready().includes('rebuilding')
}

export type Freshness = z.infer<typeof freshnessQuerySchema>

/** `after` is the position where the read begins. */
export async function waitUntilFresh(
  api: Node,
  { consistency, min_position = 0 }: Freshness,
  after = 0,
): Promise<void> {
  const deadlineMs = api.monotonicMs() + api.publishDeadlineMs
  if (consistency === 'linearizable' && !api.backend.unready().includes('rebuilding')) {
    await waitForEarlierWrites(api.backend, deadlineMs)
  }
  await refuseIfUnreadable(api)
  await waitForPosition(api, 'min_position', min_position, deadlineMs)
  await waitForPosition(api, 'after', after, deadlineMs)
}

export async function waitForEarlierWrites(
  backend: Pick<Node['backend'], 'linearize' | 'isStalled' | 'awaitsFounding' | 'readRefusal'>,
  deadlineMs: number,
): Promise<void> {
  if (backend.awaitsFounding) throw backend.readRefusal()
  if (await backend.linearize(deadlineMs)) return
  refuseIfStalled(backend)
  throw new SekaliError(
    'no_leader',
    'this node was not up to date in time: it reaches no leader, or is still catching up; ask another',
  )
}

export function refuseIfStalled({ isStalled }: Pick<Node['backend'], 'isStalled'>): void {
  if (!isStalled) return
  throw new SekaliError('behind', 'this node gets nothing new while its disk is full; ask another')
}

/** `field` is the part of the request that names the position. */
export async function waitForPosition(
  { backend, ...api }: Pick<Node, 'backend' | 'monotonicMs' | 'publishDeadlineMs'>,
  field: string,
  position: number,
  deadlineMs = api.monotonicMs() + api.publishDeadlineMs,
): Promise<void> {
  const reached = await backend.waitForPosition(position, deadlineMs)
  if (reached === 'reached') return
  const { lastPosition } = backend.standing()
  if (reached === 'ahead') throw positionAhead(field, position, lastPosition)
  throw new SekaliError('behind', `this node has applied up to position ${lastPosition}`)
}

const AHEAD_CHECK_MS_MAX = 1_000

/**
 * For clients that wait for new events: refuses a position that the cluster has never given out,
 * because its events would not come before thousands of others were skipped. If no leader can say
 * that soon, the client may wait.
 */
export async function refuseIfAhead(api: Node, field: string, position: number): Promise<void> {
  const { leader, lastPosition } = api.backend.standing()
  if (position <= lastPosition || leader === null || isUnreadable(api)) return
  const deadlineMs = api.monotonicMs() + AHEAD_CHECK_MS_MAX
  if ((await api.backend.waitForPosition(position, deadlineMs)) === 'ahead') {
    throw positionAhead(field, position, api.backend.standing().lastPosition)
  }
}

function positionAhead(field: string, position: number, last: number): SekaliError {
  const detail = `${field} is ${position}, but this cluster has only come to ${last}; is it another one, or has it begun again?`
  return new SekaliError('position_ahead', detail, { field, last_position: last })
}
