// Creates, changes or reads a consumer group in one shard.

import { type Group, groupSchema, groupsAnswerSchema, type Rate } from '../../contract/api/queue.ts'
import { SekaliError } from '../../errors.ts'
import { timeText } from '../base/filters.ts'
import type { Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import type { WorkOptions } from './work-options.ts'

export interface GroupNames {
  readonly topic: string
  readonly group: string
}

export interface GroupSetup
  extends Pick<
    WorkOptions,
    | 'start'
    | 'order'
    | 'changeOrder'
    | 'allowOverlap'
    | 'exclusive'
    | 'perKey'
    | 'fair'
    | 'maxDeliveries'
    | 'retrySeconds'
  > {
  readonly paused?: boolean
  /** Null removes the limit. */
  readonly rate?: Rate | null
}

export async function setUpGroup(
  connection: Connection,
  names: GroupNames,
  setup: GroupSetup & { readonly createsGroup?: false },
  span: Span,
): Promise<void> {
  const { start, order, perKey, fair, maxDeliveries, retrySeconds, paused, rate } = setup
  const put = async (begin: unknown): Promise<void> => {
    const body = {
      ...names,
      start: begin,
      order,
      per_key: perKey,
      fair,
      max_deliveries: maxDeliveries,
      retry_seconds: retrySeconds,
      paused,
      rate,
      change_order: setup.changeOrder,
      // During an upgrade, a node of 0.8 refuses an overlap only if it is asked to.
      ...(setup.allowOverlap ? { allow_overlap: true } : { exclusive: true }),
      create_group: setup.createsGroup,
    }
    await connection.ask('PUT /queue/groups', groupSchema, { body, span })
  }
  if (typeof start !== 'object') return put(start)
  try {
    await put({ since: timeText(start.since) })
  } catch (error) {
    // "An hour ago" is another time after each restart of the program, and a start cannot change.
    if (error instanceof SekaliError && error.code === 'group_exists') return put(undefined)
    throw error
  }
}

export async function readGroup(
  connection: Connection,
  { topic, group }: GroupNames,
  span: Span,
): Promise<Group> {
  const request = { query: { topic, group }, span }
  try {
    const { groups } = await connection.ask('GET /queue/groups', groupsAnswerSchema, request)
    if (groups[0] !== undefined) return groups[0]
  } catch (error) {
    if (!(error instanceof SekaliError && error.code === 'group_not_found')) throw error
  }
  const detail = `the group ${group} of ${topic} was removed, or never created`
  throw new SekaliError('group_not_found', detail, { field: 'group' })
}
