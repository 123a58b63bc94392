// Reads what one node stores, with all that was acknowledged before.

import { createHash } from 'node:crypto'
import type { StoredEvent } from '../../../client/contract/api/event.ts'
import type { EventsPage } from '../../../client/contract/api/read.ts'
import { detailOf, type NodeClient } from '../../commands/common/node-client.ts'

export async function* eventsAt(
  node: NodeClient,
  { topic = '**', after = 0 as number | string, contains = '' } = {},
): AsyncGenerator<StoredEvent, undefined> {
  for (;;) {
    const path = `/events?topic=${topic}${contains && `&contains=${contains}`}&after=${after}&limit=500&consistency=linearizable`
    const { status, body } = await node.request('GET', path)
    if (status !== 200) throw new Error(`${node.url} responded ${status}${detailOf(body)}`)
    const page = body as EventsPage
    yield* page.events
    if (page.next === null) return
    after = page.next
  }
}

export async function hasEvent(
  node: NodeClient,
  { topic, event_id }: Pick<StoredEvent, 'topic' | 'event_id'>,
): Promise<boolean> {
  const path = `/events/${topic}/${event_id}?consistency=linearizable`
  const { status, body } = await node.request('GET', path)
  if (status === 200 || status === 404 || status === 410) return status === 200
  throw new Error(`${node.url} responded ${status}${detailOf(body)}`)
}

/** Equal for two nodes that show the same events. */
export async function contentAt(
  node: NodeClient,
  see: (event: StoredEvent) => void,
): Promise<string> {
  const sum = createHash('sha256')
  let count = 0
  for await (const event of eventsAt(node)) {
    see(event)
    sum.update(JSON.stringify(event))
    count += 1
  }
  return `${count} events (${sum.digest('hex').slice(0, 16)})`
}
