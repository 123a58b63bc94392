// Creates, changes or reads a consumer group in one shard.

import { type Group, groupSchema, groupsAnswerSchema, type Rate } from '../../contract/api/queue.ts'
import { asInstant } from '../../contract/instant.ts'
import { SekaliError } from '../../errors.ts'
import { needsUpgrade, timeText } from '../base/filters.ts'
import type { Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import { Tries } from '../call/tries.ts'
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
      // Nodes before 0.7 refuse these three.
      change_order: setup.changeOrder || undefined,
      // During an upgrade, a node of 0.8 refuses an overlap only if it is asked to.
      ...(setup.allowOverlap ? { allow_overlap: true } : { exclusive: true }),
      create_group: setup.createsGroup,
    }
    try {
      await connection.ask('PUT /queue/groups', groupSchema, { body, span, tries: new Tries() })
    } catch (error) {
      throw refuses(error, 'fair') ? needsUpgrade(error as SekaliError, 'fair groups') : error
    }
  }
  if (typeof start !== 'object') return put(start)
  const since = timeText(start.since)
  try {
    await put({ since })
  } catch (error) {
    if (!(error instanceof SekaliError)) throw error
    // "An hour ago" is another time after each restart of the program, and a start cannot change.
    if (error.code === 'group_exists') return put(undefined)
    const isUnknown = error.facts.field === 'start' && asInstant(since) !== null
    throw isUnknown ? needsUpgrade(error, 'groups that begin at a time') : error
  }
}

/** True if the node does not know the field, or this value of it. */
export function refuses(error: unknown, field: string): boolean {
  return (
    error instanceof SekaliError && error.code === 'invalid_request' && error.facts.field === field
  )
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
