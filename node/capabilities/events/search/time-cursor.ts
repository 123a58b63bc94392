// GET /events?sort=time: checks the cursor that a client has sent.

import { isInstant } from '../../../../client/contract/instant.ts'
import { readCursor, type TimeCursor } from '../../../../client/contract/query/time-cursor.mjs'
import { badParameter } from '../../../front/http/query.ts'
import { CURSOR_POSITIONS_MAX } from './time-page.ts'

export function timeCursorOf(after: number | string | undefined): TimeCursor {
  if (after === undefined) return { after: null }
  if (typeof after === 'number') {
    throw badParameter(
      'after',
      'is a position, but sort=time needs `next` of a page; to begin at a time, use since or until',
    )
  }
  const cursor = readCursor(after)
  const keys = [cursor?.after, cursor?.scan?.upTo]
  const hasTimes = keys.every((key) => !key || isInstant(key.timestamp))
  if (cursor !== null && hasTimes && (cursor.scan?.found.length ?? 0) <= CURSOR_POSITIONS_MAX)
    return cursor
  throw badParameter('after', 'is not `next` of a page with sort=time')
}

/** A node must have applied this position to go on from the cursor. */
export function lastPositionIn({ after, scan }: TimeCursor): number {
  return Math.max(after?.position ?? 0, scan?.reached ?? 0, ...(scan?.found ?? []))
}
