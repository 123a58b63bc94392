// The lists of messages, of the sources with the largest backlog, and of the reasons for which messages have died.

import { shownStateOf } from '../../../../client/contract/api/queue-discards.mjs'
import { fieldTerm } from '../../../../client/contract/query/query.mjs'
import { byId, element, reconcile, setAttributes, setText } from '../common/dom.mjs'
import { localTime, whole } from '../common/format.mjs'
import { address, groupLink, linksOf, stateOf } from '../common/job.mjs'
import { buttonsFor } from './actions.mjs'
import { PENDING } from './changes.mjs'
import { noteFocus } from './focus.mjs'

/**
 * @typedef {import('../common/job.mjs').Status} Status
 * @typedef {import('./actions.mjs').Choice} Choice
 * @typedef {{ source: string, waiting?: number, held?: number, retrying?: number }} SourceRow
 *   A source that is not among the largest has no counts.
 */

/**
 * @param {readonly Status[]} messages
 * @param {{ title: string, note: string, next?: string | null, namesGroups?: boolean }} frame
 */
export function showMessages(messages, { title, note, next, namesGroups = false }) {
  const restoreFocus = noteFocus()
  byId('messages-panel', HTMLElement).hidden = false
  setText(byId('messages-title', HTMLHeadingElement), title)
  setText(byId('messages-note', HTMLParagraphElement), note)
  setAttributes(byId('next', HTMLAnchorElement), { href: next, hidden: !next })
  reconcile(
    byId('messages', HTMLUListElement),
    messages,
    ({ group_topic, group, position }) => JSON.stringify([group_topic, group, position]),
    () => element('li'),
    // `due_at` wavers by milliseconds.
    (row, status) =>
      fill(
        row,
        { ...status, due_at: status.due_at?.slice(0, -6) },
        messageCells(status, namesGroups),
      ),
  )
  restoreFocus()
}

/** @param {Choice} choice */
export function showBulk(choice) {
  const restoreFocus = noteFocus()
  reconcile(
    byId('bulk', HTMLDivElement),
    choice.count > 1 ? [choice] : [],
    ({ state }) => state,
    () => actions(),
    (row) => fill(row, choice, buttonsFor(choice)),
  )
  restoreFocus()
}

/**
 * @param {import('./requests.mjs').Listing} listing
 * @param {import('./requests.mjs').Answers['/queue/reasons']} answer
 * @param {boolean} readOnly
 */
export function showReasons(listing, { reasons, others }, readOnly) {
  const restoreFocus = noteFocus()
  byId('reasons-panel', HTMLElement).hidden = reasons.length === 0
  setText(
    byId('reasons-note', HTMLParagraphElement),
    others > 0 ? `${whole(others)} more have rarer reasons.` : '',
  )
  reconcile(
    byId('reasons', HTMLUListElement),
    reasons,
    ({ pattern }) => pattern,
    () => element('li'),
    (row, { pattern: reason, count, example }) => {
      const link = {
        href: address('jobs', { ...listing, reason }),
        title: example,
        'aria-current': reason === listing.reason && 'true',
      }
      fill(row, { count, example, readOnly }, [
        element(
          'div',
          {},
          element('span', { class: 'badge', 'data-tone': 'bad' }, whole(count)),
          ' ',
          element('a', link, element('bdi', {}, reason || 'no reason given')),
        ),
        actions(...buttonsFor({ ...listing, reason, count, readOnly })),
      ])
    },
  )
  restoreFocus()
}

/**
 * @param {import('./requests.mjs').Listing} listing
 * @param {import('./requests.mjs').Answers['/queue/sources']} answer
 * @param {boolean} readOnly
 */
export function showSources(listing, { sources: largest, others, uncounted }, readOnly) {
  const restoreFocus = noteFocus()
  const { source: chosen = null } = listing
  const isMissing = chosen !== null && !largest.some(({ source }) => source === chosen)
  /** @type {SourceRow[]} */
  const sources = isMissing ? [...largest, { source: chosen }] : largest
  byId('sources-panel', HTMLElement).hidden =
    chosen === null && sources.every(({ source }) => source === '')
  const notes = [
    others > 0 && `${whole(others)} more have other sources.`,
    uncounted > 0 && `${whole(uncounted)} more are not counted by source.`,
  ]
  setText(byId('sources-note', HTMLParagraphElement), notes.filter(Boolean).join(' '))
  reconcile(
    byId('sources', HTMLUListElement),
    sources,
    ({ source }) => source,
    () => element('li'),
    (row, counts) => fill(row, { counts, readOnly }, sourceCells(listing, counts, readOnly)),
  )
  restoreFocus()
}

/**
 * @param {import('./requests.mjs').Listing} listing
 * @param {SourceRow} counts
 * @param {boolean} readOnly
 */
function sourceCells(listing, { source, ...counts }, readOnly) {
  const names = { topic: listing.topic, group: listing.group, source }
  const link = (/** @type {string} */ state, text = state) => {
    const isListed = source === listing.source && state === listing.state
    const href = address('jobs', { ...names, state })
    return element('a', { href, 'aria-current': isListed && 'true' }, text)
  }
  return [
    source === '' ? element('span', { class: 'hint' }, 'no source') : element('bdi', {}, source),
    element(
      'div',
      { class: 'states' },
      .../** @type {const} */ (['waiting', 'held', 'retrying']).map((state) =>
        link(state, counts[state] === undefined ? state : `${whole(counts[state])} ${state}`),
      ),
      link('scheduled'),
      link('dead'),
      link('done'),
      link('discarded'),
    ),
    actions(...buttonsFor({ ...names, state: PENDING, count: Number.POSITIVE_INFINITY, readOnly })),
  ]
}

/**
 * Does not touch a row that shows the same facts already, so that selected text stays selected.
 * @type {(row: HTMLElement, facts: object, children: HTMLElement[]) => void}
 */
function fill(row, facts, children) {
  const shown = JSON.stringify(facts)
  if (row.dataset.shown !== shown) row.replaceChildren(...children)
  row.dataset.shown = shown
}

/** @type {(status: Status, namesGroup: boolean) => HTMLElement[]} */
function messageCells(status, namesGroup) {
  const { id, topic, group, group_topic, state, received_at, source, payload_start } = status
  const event = address('explore', { topic, q: fieldTerm('event_id', id), since: 'all' })
  const name = namesGroup
    ? groupLink(status)
    : element(
        'a',
        { href: address('jobs', { topic, id, position: status.position }) },
        element('bdi', {}, id),
      )
  const ofSource = address('jobs', {
    topic: group_topic,
    group,
    state: shownStateOf(status),
    source,
  })
  const facts = [
    `${localTime(Date.parse(received_at), 1_000)} · ${topic}`,
    ...(source ? [' · ', element('a', { href: ofSource }, `from ${source}`)] : []),
  ]
  const readOnly = status.read_only === true
  const hasPayload = payload_start && payload_start !== '{}'
  return [
    element('div', {}, name, element('bdi', { class: 'hint' }, ...facts)),
    stateOf(status),
    actions(
      element('a', { href: event }, 'Event'),
      ...linksOf(status),
      ...buttonsFor({ topic: group_topic, group, state, count: 1, readOnly, one: status }),
    ),
    ...(hasPayload ? [element('bdi', { class: 'hint payload' }, payload_start)] : []),
  ]
}

const actions = (/** @type {HTMLElement[]} */ ...children) =>
  element('div', { class: 'actions' }, ...children)
