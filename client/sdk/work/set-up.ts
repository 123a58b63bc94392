// Creates or changes the consumer group of a worker, if its options have any setting of a group.

import { groupSchema } from '../../contract/api/queue.ts'
import { asInstant } from '../../contract/instant.ts'
import { SekaliError } from '../../errors.ts'
import { needsUpgrade, timeText } from '../base/filters.ts'
import type { Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import type { WorkOptions } from './work-options.ts'

export async function setUpGroup(
  connection: Connection,
  names: { readonly topic: string; readonly group?: string | undefined },
  { start, order, perKey, maxDeliveries, retrySeconds }: WorkOptions,
  span: Span,
): Promise<void> {
  const put = async (begin: unknown): Promise<void> => {
    const settings = {
      ...{ start: begin, order, per_key: perKey, max_deliveries: maxDeliveries },
      retry_seconds: retrySeconds,
    }
    if (Object.values(settings).every((value) => value === undefined)) return
    await connection.ask('PUT /queue/groups', groupSchema, {
      body: { ...names, ...settings },
      span,
    })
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
