// Shows a list of topics, each with the number of its events and its last arrival, and marks logs that no
// retention rule limits. Each leads to its events in the explorer.

import { AskError, ask, limited } from '../common/ask.mjs'
import { byId, element, reconcile, setAttributes, setText } from '../common/dom.mjs'
import { localTime, whole } from '../common/format.mjs'
import { troubleText } from '../common/trouble.mjs'
import { addressOf } from '../explorer/query.mjs'
import { hasLogs, hasRule } from './kept.mjs'

/**
 * @typedef {{ topic: string, events: number, last_position: number }} TopicSummary
 * @typedef {{ position: number, text: string, isLog: boolean }} Arrival
 * @typedef {import('../../../../client/contract/api/retention.ts').RetentionAnswer} Retention
 */

const TOPICS_SHOWN = 12
const EVERY_MS = 2_000
const ARRIVAL_TIMEOUT_MS = 2_000
const COUNTED = 'Each number counts all accepted events, also deleted ones.'
/** The node adds up the bytes of each rule for this request. */
const RULES_EVERY_MS = 30_000

const list = byId('topics', HTMLUListElement)
const note = byId('topics-note', HTMLParagraphElement)
const first = byId('topics-first', HTMLButtonElement)
const next = byId('topics-next', HTMLButtonElement)

/** The list begins with the topic after this one. */
let after = /** @type {string | null} */ (null)
let nextAfter = /** @type {string | null} */ (null)

/** By row. The newest event of a topic is read again only when there is another. */
const arrivals = /** @type {WeakMap<Element, Arrival>} */ (new WeakMap())

let retention = /** @type {Retention | null} */ (null)
const refreshRules = limited(RULES_EVERY_MS, async () => {
  retention = /** @type {Retention} */ (await ask('/retention'))
})

export const refreshTopics = limited(EVERY_MS, refresh)
const turn = () => limited(0, refresh)()

first.addEventListener('click', () => {
  after = null
  void turn()
})
next.addEventListener('click', () => {
  after = nextAfter
  void turn()
})

async function refresh() {
  const from = after
  const query = new URLSearchParams({ limit: String(TOPICS_SHOWN) })
  if (from !== null) query.set('after', from)
  const page = /** @type {{ topics: TopicSummary[], next: string | null }} */ (
    await ask(`/topics?${query}`).catch(explain)
  )
  if (from !== after) return
  setText(note, page.topics.length > 0 ? COUNTED : '')
  nextAfter = page.next
  const most = Math.max(1, ...page.topics.map(({ events }) => events))
  const rows = /** @type {Map<Element, TopicSummary>} */ (new Map())
  reconcile(
    list,
    page.topics,
    ({ topic }) => topic,
    makeRow,
    (row, summary) => {
      const { events } = summary
      rows.set(row, summary)
      row.style.setProperty('--share', `${(100 * events) / most}%`)
      if (row.lastElementChild !== null) setText(row.lastElementChild, whole(events))
    },
  )
  setAttributes(first, { hidden: after === null })
  setAttributes(next, { hidden: page.next === null })
  // One at a time, so that the requests for the state of the cluster do not queue behind them.
  for (const [row, summary] of rows) {
    const known = arrivals.get(row)
    const arrival = known?.position === summary.last_position ? known : await arrivalOf(summary)
    arrivals.set(row, arrival)
    if (arrival.isLog) await refreshRules()
    const lacksRule =
      arrival.isLog && retention !== null && !hasRule(summary.topic, retention.rules)
    const [, warning, time] = row.children
    if (warning) setAttributes(warning, { hidden: !lacksRule })
    if (time) setText(time, arrival.text)
  }
}

/**
 * @param {unknown} error
 * @returns {never}
 */
function explain(error) {
  if (error instanceof AskError && error.status === 403) {
    list.replaceChildren()
    first.hidden = next.hidden = true
    setText(note, 'To see the topics, you need the right to read all of them.')
  } else if (error instanceof AskError && !error.isOutage) setText(note, troubleText(error, true))
  throw error
}

/**
 * @param {TopicSummary} summary
 * @returns {Promise<Arrival>}
 */
async function arrivalOf({ topic, last_position: position }) {
  const wanted = { topic, after: String(position - 1), min_position: String(position), limit: '1' }
  const page = await ask(`/events?${new URLSearchParams(wanted)}`, {
    timeoutMs: ARRIVAL_TIMEOUT_MS,
  }).catch(() => null)
  // One event that is too large for the link must not hold up the other topics. Position 0 asks again.
  if (page === null)
    return { position: 0, text: 'last arrival unknown', isLog: hasLogs(topic, undefined) }
  const [event] = /** @type {import('../explorer/second-try.mjs').Page} */ (page).events
  const when = event ? localTime(Date.parse(event.received_at), 1_000) : 'forgotten'
  return { position, text: `last arrival ${when}`, isLog: hasLogs(topic, event?.payload) }
}

/** @param {TopicSummary} summary */
function makeRow({ topic }) {
  const link = element('a', { class: 'wide', href: addressOf({ topic, since: 'all' }) }, topic)
  const title = 'These logs stay until the disk is full. Set a rule with sekali retention.'
  const warning = element('span', { class: 'unlimited', title, hidden: true }, 'no retention rule')
  const arrival = element('span', { class: 'hint' })
  return element('li', { class: 'row' }, link, warning, arrival, element('span'))
}
