// Finds the jobs that have an id. A CloudEvent is indexed only together with its source, so its id needs a search.

import { fieldTerm, queryFault } from '../../../../client/contract/query/query.mjs'
import { get, nullFor } from './requests.mjs'

/** Each response covers as many events as a node scans in one request. */
const SEARCH_REQUESTS_MAX = 50
const EVENTS_MAX = 20

/** A search can take seconds, so a refresh repeats only one that has failed. */
let searched = /** @type {{ positions: number[], isComplete: boolean } | undefined} */ (undefined)

/**
 * `messages` is null if no such event was found.
 * @param {string} id
 * @param {{ topic?: string, position?: string }} hints
 */
export async function findJobs(id, { topic = '**', position }) {
  const statusesOf = async (/** @type {Record<string, string | number>} */ event) =>
    (await get('/queue/messages', { topic, ...event, preview: 'true' }).catch(nullFor(404)))
      ?.messages
  const indexed = await statusesOf(position ? { position } : { id })
  if (indexed || position) {
    // After a restore, the position in a link can be that of another event.
    const isOther = !indexed || indexed.some((message) => message.id !== id)
    return { messages: isOther ? null : indexed, isComplete: true }
  }
  searched ??= await search(id, topic)
  const lists = await Promise.all(searched.positions.map((at) => statusesOf({ position: at })))
  const stored = lists.filter((list) => list !== undefined)
  return { messages: stored.length > 0 ? stored.flat() : null, isComplete: searched.isComplete }
}

/** @type {(id: string, topic: string) => Promise<NonNullable<typeof searched>>} */
async function search(id, topic) {
  const q = fieldTerm('event_id', id)
  const query = { topic, q, readable: 'true', order: 'desc', consistency: 'linearizable' }
  const positions = /** @type {number[]} */ ([])
  let after = /** @type {string | null | undefined} */ (undefined)
  let requests = queryFault(q) === null ? SEARCH_REQUESTS_MAX : 0
  for (; requests > 0 && after !== null && positions.length < EVENTS_MAX; requests -= 1) {
    const limit = EVENTS_MAX - positions.length
    const page = await get('/events', { ...query, limit, after }).catch(nullFor(403))
    if (page === null) break
    for (const event of page.events) if (event.event_id === id) positions.push(event.position)
    after = page.next
  }
  return { positions, isComplete: after === null }
}
