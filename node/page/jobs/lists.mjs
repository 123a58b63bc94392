// The list of messages, and that of the reasons for which messages have died.

import { fieldTerm } from '../../../client/contract/query/query.mjs'
import { byId, element, reconcile, setAttributes, setText } from '../common/dom.mjs'
import { localTime, whole } from '../common/format.mjs'
import { address, groupLink, linksOf, stateOf } from '../common/job.mjs'
import { buttonsFor } from './actions.mjs'

/**
 * @typedef {import('../common/job.mjs').Status} Status
 * @typedef {import('./actions.mjs').Choice} Choice
 */

/**
 * @param {readonly Status[]} messages
 * @param {{ title: string, note: string, next?: string | null, namesGroups?: boolean }} frame
 */
export function showMessages(messages, { title, note, next, namesGroups = false }) {
  byId('messages-panel', HTMLElement).hidden = false
  setText(byId('messages-title', HTMLHeadingElement), title)
  setText(byId('messages-note', HTMLParagraphElement), note)
  setAttributes(byId('next', HTMLAnchorElement), { href: next, hidden: !next })
  // `due_at` wavers by milliseconds, and a new row would take the focus from its button.
  const keyOf = (/** @type {Status} */ status) =>
    JSON.stringify({ ...status, due_at: status.due_at?.slice(0, -6) })
  reconcile(byId('messages', HTMLUListElement), messages, keyOf, (status) =>
    messageRow(status, namesGroups),
  )
}

/** @param {Choice} choice */
export function showBulk(choice) {
  reconcile(byId('bulk', HTMLDivElement), choice.count > 1 ? [choice] : [], JSON.stringify, () =>
    actions(...buttonsFor(choice)),
  )
}

/**
 * @param {import('./requests.mjs').Listing} listing
 * @param {import('./requests.mjs').Answers['/queue/reasons']} answer
 */
export function showReasons(listing, { reasons, others }) {
  byId('reasons-panel', HTMLElement).hidden = reasons.length === 0
  setText(
    byId('reasons-note', HTMLParagraphElement),
    others > 0 ? `${whole(others)} more have rarer reasons.` : '',
  )
  reconcile(
    byId('reasons', HTMLUListElement),
    reasons,
    JSON.stringify,
    ({ pattern: reason, count, example }) => {
      const link = {
        href: address('jobs', { ...listing, reason }),
        title: example,
        'aria-current': reason === listing.reason && 'true',
      }
      return element(
        'li',
        {},
        element(
          'div',
          {},
          element('span', { class: 'badge', 'data-tone': 'bad' }, whole(count)),
          ' ',
          element('a', link, element('bdi', {}, reason || 'no reason given')),
        ),
        actions(...buttonsFor({ ...listing, reason, count })),
      )
    },
  )
}

/** @type {(status: Status, namesGroup: boolean) => HTMLElement} */
function messageRow(status, namesGroup) {
  const { id, topic, group, group_topic, state, received_at } = status
  const event = address('explore', { topic, q: fieldTerm('event_id', id), since: 'all' })
  const name = namesGroup
    ? groupLink(status)
    : element(
        'a',
        { href: address('jobs', { topic, id, position: status.position }) },
        element('bdi', {}, id),
      )
  return element(
    'li',
    {},
    element(
      'div',
      {},
      name,
      element('bdi', { class: 'hint' }, `${localTime(Date.parse(received_at), 1_000)} · ${topic}`),
    ),
    stateOf(status),
    actions(
      element('a', { href: event }, 'Event'),
      ...linksOf(status),
      ...buttonsFor({ topic: group_topic, group, state, count: 1, one: status }),
    ),
  )
}

const actions = (/** @type {HTMLElement[]} */ ...children) =>
  element('div', { class: 'actions' }, ...children)
