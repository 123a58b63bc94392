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

/** Enough for an election, or for a restart of the page's node. */
export const PATIENCE_MS = 60_000

/**
 * @template {keyof Answers} Route
 * @param {Route} route
 * @param {Parameters<typeof address>[1]} parameters
 */
export async function get(route, parameters) {
  return /** @type {Answers[Route]} */ (await ask(address(route, parameters)))
}

/** @param {Listing & { limit: number, after?: string | null | undefined, preview?: string }} listing */
export function getMessages({ state: shown, ...others }) {
  const { state, discarded } = listingOf(shown)
  return get('/queue/messages', { ...others, state, discarded: discarded?.toString() })
}

/** @type {(status: number) => (error: unknown) => null} */
export const nullFor = (status) => (error) => {
  if (error instanceof AskError && error.status === status) return null
  throw error
}
