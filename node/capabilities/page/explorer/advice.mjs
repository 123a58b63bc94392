// Says what has become of a query that found nothing as it was written: the second try, the place where it
// does not parse, or the reasons and a way out. It also shows the notes about the syntax of other tools.

import { notesAbout } from '../../../../client/contract/query/query-notes.mjs'
import { connection } from '../common/ask.mjs'
import { button, byId, element, setText } from '../common/dom.mjs'

/** @typedef {import('./search.mjs').Search} Search */

/** Characters on each side of a fault. */
const AROUND = 40

const advice = byId('advice', HTMLDivElement)
const notice = byId('second-try', HTMLParagraphElement)
const place = byId('fault-place', HTMLElement)

/** Drawing it again would take the focus from its button. */
let explained = /** @type {Search | null} */ (null)

/**
 * @param {Search} search
 * @param {import('./controls.mjs').Go} go
 */
export function showAdvice(search, go) {
  const { query, q, fault, reasons, isSettled } = search
  const why = 'Nothing matches this as a query, so it was searched again as plain text.'
  setText(notice, q === query.q ? notesAbout(q).join(' ') : why)
  advice.hidden = !isSettled || !search.isEmpty
  place.hidden = !isSettled || fault === null
  if (advice.hidden || explained === search) return
  explained = search
  if (fault !== null) place.replaceChildren(...faultIn(q, fault.at))
  const isAllTime = query.since === 'all' && query.until === ''
  const verdict = fault === null ? 'No event matches.' : 'No event has this as plain text either.'
  const offersAllTime = reasons?.offersAllTime ?? !isAllTime
  const sentences = [...(reasons?.sentences ?? []), ...shardText(connection.shard)]
  advice.replaceChildren(
    element('p', {}, element('strong', {}, verdict)),
    ...sentences.map((sentence) => element('p', {}, sentence)),
    offersAllTime ? button({}, () => go({ since: 'all', until: '' }), 'Search all time') : '',
  )
}

/**
 * @param {string} q
 * @param {number} at
 */
function faultIn(q, at) {
  const [from, to] = [Math.max(0, at - AROUND), at + AROUND]
  const [character = ' '] = q.slice(at, at + 2)
  return [
    `${from > 0 ? '…' : ''}${q.slice(from, at)}`,
    element('mark', {}, character),
    `${q.slice(at + character.length, to)}${to < q.length ? '…' : ''}`,
  ]
}

/** @param {string | null} shard */
function shardText(shard) {
  if (shard === null) return []
  const [own, count] = shard.split('/')
  const others = 'Open a node of another shard, or use sekali search, which asks all of them.'
  return count === '1' ? [] : [`This node has only shard ${own} of ${count} shards. ${others}`]
}
