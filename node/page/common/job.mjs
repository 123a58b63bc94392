// The state of a message in one consumer group, as the explorer and the page of jobs both show it.

import { fieldTerm, quote } from '../../../client/contract/query/query.mjs'
import { element } from './dom.mjs'
import { counted, localTime } from './format.mjs'

/** @typedef {import('../../../client/contract/api/queue-states.ts').MessageStatus} Status */

/** The clock of a worker, which stamps its log lines, may be behind the node's. */
const CLOCK_MARGIN_MS = 300_000

/** @type {Record<string, string>} */
export const TONES = { done: 'good', retrying: 'warn', dead: 'bad' }

/**
 * @param {string} path
 * @param {Record<string, string | number | null | undefined>} parameters
 */
export function address(path, parameters) {
  const given = Object.entries(parameters).flatMap(([name, value]) =>
    value === undefined || value === null ? [] : [[name, String(value)]],
  )
  return given.length === 0 ? path : `${path}?${new URLSearchParams(given)}`
}

/** @param {Status} status */
export function groupLink({ group, group_topic: topic, state }) {
  return element(
    'a',
    { href: address('jobs', { topic, group, state }), title: topic },
    element('bdi', {}, group),
  )
}

/** @param {Status} status */
export function stateOf({ state, due_at, failures, replay, reason }) {
  const facts = [
    due_at && `${state === 'held' ? 'until' : 'due'} ${localTime(Date.parse(due_at), 1_000)}`,
    failures && counted(failures, 'failure'),
    replay && `replay ${replay}`,
  ]
  return element(
    'div',
    { class: 'job-state' },
    element('span', { class: 'badge', 'data-tone': TONES[state] }, state),
    element('span', { class: 'hint' }, ` ${facts.filter(Boolean).join(' · ')}`),
    reason ? element('bdi', { class: 'reason' }, reason) : null,
  )
}

/** @param {Status} status */
export function linksOf({ group, key, id, topic, state, received_at }) {
  const since = new Date(Date.parse(received_at) - CLOCK_MARGIN_MS).toISOString()
  /** @type {(text: string, q: string) => HTMLElement} */
  const link = (text, q) => element('a', { href: address('explore', { q, since }) }, text)
  const logs = link('Logs', `${quote(id)} -(${fieldTerm('topic', topic)} -level:*)`)
  return state === 'done'
    ? [logs, link('Results', `event_id:${quote(`${group}/${key}/`)}*`)]
    : [logs]
}
