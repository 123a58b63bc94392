// The state of a message in one consumer group, as the explorer and the page of jobs both show it.

import { shownStateOf } from '../../../../client/contract/api/queue-discards.mjs'
import { fieldTerm, queryFault, quote } from '../../../../client/contract/query/query.mjs'
import { element } from './dom.mjs'
import { counted, localTime } from './format.mjs'

/** @typedef {import('../../../../client/contract/api/queue-states.ts').MessageStatus} Status */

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
export function groupLink(status) {
  const { group, group_topic: topic } = status
  return element(
    'a',
    { href: address('jobs', { topic, group, state: shownStateOf(status) }), title: topic },
    element('bdi', {}, group),
  )
}

/** @param {Status} status */
export function stateOf(status) {
  const { due_at, failures, replay, reason, maybe_discarded } = status
  const state = maybe_discarded ? 'done or discarded' : shownStateOf(status)
  const facts = [
    maybe_discarded && 'the group does not know which',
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
export function linksOf(status) {
  const { group, key, state, received_at, discarded, maybe_discarded } = status
  const since = new Date(Date.parse(received_at) - CLOCK_MARGIN_MS).toISOString()
  /** @type {(text: string, q: string) => HTMLElement} */
  const link = (text, q) => element('a', { href: address('explore', { q, since }) }, text)
  const logs = link('Logs', logsQuery(status))
  return (state === 'done' && !discarded) || maybe_discarded
    ? [logs, link('Results', `event_id:${quote(`${group}/${key}/`)}*`)]
    : [logs]
}

/**
 * The id as a text would also find every longer id. And it names a job only within a topic and a group.
 * @param {Pick<Status, 'id' | 'topic' | 'group'>} job
 */
export function logsQuery({ id, topic, group }) {
  /** @type {(name: string, value: string) => string} */
  const unlessOther = (name, value) => `(${fieldTerm(name, value)} OR -${name}:*)`
  const byId = fieldTerm('job_id', id)
  const byFields = `${byId} ${unlessOther('job_topic', topic)} ${unlessOther('job_group', group)}`
  // What the workers of both clients write of a failure, also into plain text. `*:` minds the case.
  const failure = `*:${quote(`message ${id} of ${topic}, group ${group}, delivery`)}`
  // Long names can exceed the limits of a query.
  return [`${byFields} OR ${failure}`, byFields].find((query) => queryFault(query) === null) ?? byId
}
