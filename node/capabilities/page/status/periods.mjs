// Computes when each leader of the last minutes began and ended, and when there was no leader. The
// data come from one node, as it saw the cluster.
//
// All times are given as ages in ms: 0 is now, and 5000 is five seconds ago.

import { coarseSpan, span } from '../common/format.mjs'

/**
 * @typedef {import('../../../../client/contract/api/overview.ts').Leadership} Leadership
 *
 * @typedef {object} Period
 * @property {string | null} leader null: the node knew no leader
 * @property {number} term
 * @property {boolean} election true if there was no leader and this node stood for election
 * @property {number} fromMs how long ago the period began
 * @property {number} toMs how long ago it ended; 0 if it still lasts
 */

/**
 * Returns one period for each leader and for each time without a leader, with the oldest first.
 * @param {readonly Leadership[]} leadership
 * @param {number} elapsedMs time since the last answer of the node
 * @param {boolean} live true if the answer is new, so that its last leader still leads; otherwise
 * nothing is known about the time since the answer
 * @returns {Period[]}
 */
export function periodsOf(leadership, elapsedMs, live) {
  /** @type {Period[]} */
  const periods = []
  leadership.forEach((entry, place) => {
    const fromMs = entry.age_ms + elapsedMs
    const next = leadership[place + 1]
    const toMs = next === undefined ? (live ? 0 : elapsedMs) : next.age_ms + elapsedMs
    const election = entry.role === 'candidate' || entry.role === 'preCandidate'
    const last = periods.at(-1)
    const { leader_id: leader, term } = entry
    if (last !== undefined && last.leader === leader && (leader === null || last.term === term)) {
      last.toMs = toMs
      last.term = term
      last.election ||= election
    } else periods.push({ leader, term, election, fromMs, toMs })
  })
  return periods
}

/** @param {readonly Period[]} periods */
export function leaderlessMs(periods) {
  const last = periods.at(-1)
  return last === undefined || last.leader !== null ? null : last.fromMs - last.toMs
}

/**
 * @param {Period} period
 * @param {readonly Period[]} before all earlier periods
 */
export function periodDetail({ leader, fromMs, toMs, election }, before) {
  if (leader === null)
    return `for ${span(fromMs - toMs)}${election ? '; this node asks for votes' : ''}`
  const began = `began ${coarseSpan(fromMs)} ago`
  // The first leader that a node sees may have been elected before the node was started.
  if (before.every((period) => period.leader === null)) return `${began} or earlier`
  const gap = before.at(-1)
  if (gap?.leader !== null) return began
  return `${began}, after ${span(gap.fromMs - gap.toMs)} without a leader`
}
