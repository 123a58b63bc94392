// The requests of the page of jobs.

import { listingOf } from '../../../../client/contract/api/queue-discards.mjs'
import { AskError, ask } from '../common/ask.mjs'
import { address } from '../common/job.mjs'

/**
 * @typedef {import('../../../../client/contract/api/queue.ts').Group} Group
 * @typedef {{ topic: string, group: string }} GroupNames
 * @typedef {GroupNames & { state: string, reason?: string | null, source?: string | null }} Listing
 *   `state` is as the page shows it.
 * @typedef {{
 *   '/events': { events: { event_id: string, position: number }[], next: string | null },
 *   '/queue/groups': import('../../../../client/contract/api/queue.ts').GroupsAnswer,
 *   '/queue/messages': import('../../../../client/contract/api/queue-states.ts').MessagesAnswer,
 *   '/queue/reasons': import('../../../../client/contract/api/queue-states.ts').ReasonsAnswer,
 *   '/queue/sources': import('../../../../client/contract/api/queue-states.ts').SourcesAnswer,
 * }} Answers
 */

/** Longer than a node waits for a leader, so that the page can show the node's reason. */
const TIMEOUT_MS = 15_000
/** Enough for an election, or for a restart of the page's node. */
const PATIENCE_MS = 60_000
const RETRY_PAUSE_MS = 500

/** Such as `1/3`. */
export let shard = /** @type {string | null} */ (null)

/**
 * @template {keyof Answers} Route
 * @param {Route} route
 * @param {Parameters<typeof address>[1]} parameters
 */
export async function get(route, parameters) {
  const init = { signal: AbortSignal.timeout(TIMEOUT_MS) }
  const answer = await ask(address(route, parameters), init, (text, headers) => {
    shard = headers.get('sekali-shard')
    return JSON.parse(text)
  }).catch((error) => {
    shard = error.shard ?? shard
    throw error
  })
  return /** @type {Answers[Route]} */ (answer)
}

/**
 * @param {'POST' | 'PUT' | 'DELETE'} method
 * @param {string} route
 * @param {object} [content]
 */
export function send(method, route, content) {
  const headers = { 'content-type': 'application/json' }
  return ask(route, {
    method,
    headers,
    body: content ? JSON.stringify(content) : null,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  })
}

/** @param {Listing & { limit: number, after?: string | null | undefined, preview?: string }} listing */
export function getMessages({ state: shown, ...others }) {
  const { state, discarded } = listingOf(shown)
  return get('/queue/messages', { ...others, state, discarded: discarded?.toString() })
}

/**
 * Repeats a request that fails for a reason that will pass.
 * @template Answer
 * @param {() => Promise<Answer>} request
 * @param {(error: AskError) => void} [onRetry]
 */
export async function patiently(request, onRetry) {
  for (const endMs = performance.now() + PATIENCE_MS; ;) {
    try {
      return await request()
    } catch (error) {
      // A full group stays full until its workers catch up.
      const passes =
        error instanceof AskError && error.isTransient && error.code !== 'limit_reached'
      if (!passes || performance.now() > endMs) throw error
      onRetry?.(error)
      await new Promise((resolve) => setTimeout(resolve, error.retryAfterMs ?? RETRY_PAUSE_MS))
    }
  }
}

/** @type {(status: number) => (error: unknown) => null} */
export const nullFor = (status) => (error) => {
  if (error instanceof AskError && error.status === status) return null
  throw error
}
