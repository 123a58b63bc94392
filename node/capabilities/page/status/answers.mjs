// What the forms of the status page say about an event. It has no DOM.

import { whole } from '../common/format.mjs'
import { OVERDUE, troubleText } from '../common/trouble.mjs'
import { addressOfEvent } from '../explorer/query.mjs'

/**
 * @typedef {{ topic: string, event_id: string }} Id
 * @typedef {{ position: number | null, forgotten?: true, outcome?: string }} Result
 * @typedef {{ tone: 'good' | 'warn' | 'bad' | 'unknown', text: string, href?: string }} Answer
 *
 * @typedef {object} Attempts those of one request that has no result
 * @property {import('../common/ask.mjs').AskError | null} error the last one
 * @property {boolean} isRunning
 * @property {boolean} [isOverdue] the node should have responded by now
 * @property {boolean} isInDoubt one of them may have taken effect
 */

/** @type {(id: Id, result: Result) => Answer} */
export function seenAnswer(id, { position, forgotten }) {
  if (position === null) {
    return {
      tone: 'warn',
      text: `No: this node has stored no event ${id.event_id} in ${id.topic}.`,
    }
  }
  if (forgotten) return { tone: 'warn', text: 'No: it was deleted. Only its id is left.' }
  const href = addressOfEvent({ ...id, position })
  return { tone: 'good', text: `Yes, at position ${whole(position)}.`, href }
}

/** @type {(result: Result, wasInDoubt: boolean) => Answer} */
export function sentAnswer({ position, forgotten, outcome }, wasInDoubt) {
  const at = `at position ${whole(Number(position))}`
  if (outcome === 'accepted') {
    return { tone: 'good', text: `Accepted ${at}. Send it again to see a duplicate.` }
  }
  if (forgotten) {
    return { tone: 'warn', text: 'Duplicate of an event that was deleted: it is not stored again.' }
  }
  // The original may be an earlier attempt of the same request.
  if (wasInDoubt) return { tone: 'good', text: `Stored once, ${at}.` }
  return { tone: 'warn', text: `Duplicate: it is stored once, ${at}.` }
}

/** @type {(attempts: Attempts) => Answer} */
export function unseenAnswer({ error, isRunning, isOverdue }) {
  if (error === null && isOverdue) return { tone: 'warn', text: OVERDUE }
  if (error === null) return { tone: 'unknown', text: 'Asking …' }
  return { tone: 'bad', text: troubleText(error, isRunning) }
}

/** @type {(attempts: Attempts, isLeaderless: boolean) => Answer} */
export function unsentAnswer({ error, isRunning, isInDoubt, isOverdue }, isLeaderless) {
  if (isRunning && isLeaderless) {
    return { tone: 'warn', text: 'No leader; it may still be stored. Trying again …' }
  }
  if (error === null && isOverdue)
    return { tone: 'warn', text: `It may still be stored. ${OVERDUE}` }
  if (error === null) return { tone: 'unknown', text: 'Sending …' }
  if (!isRunning && !isInDoubt) return { tone: 'bad', text: troubleText(error) }
  return { tone: 'warn', text: `It may still be stored. ${troubleText(error, isRunning)}` }
}
