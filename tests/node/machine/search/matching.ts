// One stored event without a node, to ask what finds it.

import { REQUEST_LIMITS as limits } from '../../../../client/contract/limits.ts'
import { parseQuery } from '../../../../client/contract/query.mjs'
import { readPublish } from '../../../../node/ingest/read-publish.ts'
import { EventCursor } from '../../../../node/machine/formats/command.ts'
import { EventFilter } from '../../../../node/machine/search/event-filter.ts'

export function finderOf(payload: object): (q: string) => boolean {
  const body = Buffer.from(JSON.stringify({ topic: 't', event_id: 'id-1', payload }))
  const { bytes } = readPublish(body, { format: 'json', limits, receivedAtMs: 0 })
  const event = new EventCursor(bytes, 0, 1)
  event.next()
  return (q) => {
    const filter = new EventFilter({ query: parseQuery(q) })
    filter.begin(bytes, 0)
    return filter.anyMayMatch() && filter.matches(event, 1)
  }
}
