// The main script of the explorer. The address bar holds the query: every change goes through it, so
// that reload, back, forward and a shared link all show the same search. One search runs at a time.

import { QUERY_LENGTH_MAX } from '../../../../client/contract/query/query.mjs'
import { connection, exchange, parseExactly, sleep } from '../common/ask.mjs'
import { byId, element, setAttributes, setText } from '../common/dom.mjs'
import { bannerIn, OVERDUE } from '../common/trouble.mjs'
import { showAdvice } from './advice.mjs'
import { showChips } from './chips.mjs'
import { isContextOpen, onContextClosed, showContext } from './context.mjs'
import { blame, onQuery, showQuery, typedText } from './controls.mjs'
import { editedAlike, narrowed, toggled } from './edits.mjs'
import { onZoom, showHistogram } from './histogram.mjs'
import { excerpt, soughtBy } from './marks.mjs'
import { errorText, listedText, progressOf, totalText } from './progress.mjs'
import { addressOf, instantText, rangeFault, readQuery, scopeOf } from './query.mjs'
import { moveFocus, showRows } from './rows.mjs'
import { Search } from './search.mjs'
import { clearSharingNote, offerSharing } from './sharing.mjs'
import { showFields } from './sidebar.mjs'
import { completeWith } from './suggestions.mjs'
import { showPatterns, showSplit } from './tables.mjs'

/** @typedef {import('./query.mjs').Query} Query */

const list = byId('events', HTMLOListElement)
const results = byId('results', HTMLElement)
const bar = byId('progress-bar', HTMLDivElement)
const stop = byId('stop', HTMLButtonElement)
const retry = byId('retry', HTMLButtonElement)
const more = byId('more', HTMLButtonElement)
const order = byId('order', HTMLButtonElement)
const zoomOut = byId('zoom-out', HTMLButtonElement)
const mask = byId('mask', HTMLInputElement)
const eventsTab = byId('events-tab', HTMLButtonElement)
const patternsTab = byId('patterns-tab', HTMLButtonElement)
const banner = bannerIn(byId('error', HTMLParagraphElement))
const say = (/** @type {string} */ id, /** @type {string} */ text) =>
  setText(byId(id, HTMLElement), text)

/** @type {import('./search.mjs').World} */
const world = {
  get: (path, signal) =>
    exchange(path, { signal, ...(path.startsWith('/events') && { parse: parseExactly }) }),
  sleep,
  nowMs: Date.now,
  isHeld: () => document.hidden || isReading(),
  changed: show,
  outdated: (q) => begin(search.query, q, q === search.q ? search : null),
}

let search = new Search(readQuery(location.search), world)
/** The search that live mode has replaced. It stays in view until the new one has its results. */
let previous = /** @type {Search | null} */ (null)
/** Why the form has begun no search. */
let formFault = /** @type {string | null} */ (null)

const isReading = () => isContextOpen() || list.querySelector('details[open]') !== null

/** @param {Partial<Query>} change */
function go(change) {
  const [wanted, typed] = [{ ...search.query, context: '', ...change }, typedText()]
  if (change.q !== undefined && typed !== null && change.q !== typed) {
    wanted.q = editedAlike(typed, search.q, change.q)
  }
  const address = addressOf(wanted)
  if (address !== addressOf(search.query)) history.pushState(null, '', address)
  load(['live', 'context', 'by', 'of', 'mask', 'tab'].some((name) => name in change))
}

/** @param {boolean} [keeps] if only the view of the matches has changed, the results stay */
function load(keeps = false) {
  const query = readQuery(location.search)
  const { live, context, by, of, mask, tab } = search.query
  // A range without an end has gained events, so new groups would not add up to the old total.
  const view = { live, context, ...(query.until !== '' && { by, of, mask, tab }) }
  formFault = null
  clearSharingNote()
  showQuery(query)
  const title = excerpt([query.q, query.topic].filter(Boolean).join(' in '), 80)
  document.title = `${title || 'Events'} · sekali`
  const isSame = addressOf({ ...query, ...view }) === addressOf(search.query)
  if (keeps && isSame && rangeFault(query) === null) {
    search.view(query)
    showChips(search.q, query, go)
  } else begin(query, query.q, null)
  showContext(query, askEvents, { sought: soughtBy(search.q), filterBy })
  show()
}

/**
 * @param {Query} query
 * @param {string} q
 * @param {Search | null} replaced
 */
function begin(query, q, replaced) {
  search.stop()
  previous = replaced
  search = new Search(query, world, q)
  // The node would refuse to load the page from so long an address.
  if (query.q.length > QUERY_LENGTH_MAX && q !== query.q) {
    history.replaceState(null, '', addressOf({ ...query, q }))
  }
  if (replaced === null) showChips(q, query, go)
  if (rangeFault(query) === null) void search.resume()
}

function show() {
  const { query, error, fault, listing, isRunning } = search
  const { shard } = connection
  const failure = showFailure()
  const { share, isDone, text } = progressOf(search)
  if (isDone) previous = null
  const charted = previous ?? search
  const { total, range } = totalText(charted)
  say('total', total)
  say('shown-range', range)
  say('shard', shard === null ? '' : `Shard ${shard} · `)
  showHistogram(charted.lastPosition === null ? null : charted.tally, charted.split)
  showSplit(charted, goFromResults)
  showPatterns(charted, goFromResults)
  showFields(charted, toggle, goFromResults)
  const events = (listing.wantsPage ? charted : search).listing.rows.map(({ event }) => event)
  showRows(list, events, { sought: soughtBy(search.q), filterBy, contextLink })
  showAdvice(search, goFromResults)

  const liveText = isReading() ? 'Live mode waits while a row is open.' : 'Following new events.'
  const follows = query.live && isRunning && failure === null && (isDone || previous !== null)
  say('progress', follows ? liveText : text)
  say('spoken', !isDone || fault !== null ? '' : follows ? liveText : `${total}. ${text}`)
  bar.style.width = `${!isDone && previous === null ? 100 * share : 0}%`
  stop.hidden = isDone || previous !== null || (!isRunning && (error !== null || text === ''))
  setText(stop, isRunning ? 'Stop' : 'Continue')
  zoomOut.disabled = query.since === 'all' && query.until === ''

  results.hidden = failure !== null && charted.lastPosition === null
  setAttributes(results, { 'data-stale': failure !== null, 'data-empty': isDone && search.isEmpty })
  setText(order, query.order === 'asc' ? 'Oldest first' : 'Newest first')
  setAttributes(order, { 'data-order': query.order })
  setText(more, query.order === 'asc' ? 'Newer' : 'Older')
  const listsEvents = query.tab === 'events'
  setAttributes(eventsTab, { 'aria-pressed': String(listsEvents) })
  setAttributes(patternsTab, { 'aria-pressed': String(!listsEvents) })
  byId('patterns', HTMLElement).hidden = listsEvents || charted.isEmpty
  list.hidden = !listsEvents
  order.hidden = !listsEvents
  more.hidden = !listsEvents || listing.isComplete || events.length === 0
  say('listed', listsEvents ? listedText(search) : '')
}

/** Returns why the results are not those of the form, or not current. */
function showFailure() {
  const { query, error, fault, isRunning, isRetrying, isSettled } = search
  const wrong = isSettled && fault !== null ? `The query ${fault.message}.` : null
  // Other searches show by their progress that they are waiting.
  const stall = query.live && isRunning && connection.overdue > 0 ? OVERDUE : null
  const failure = formFault ?? rangeFault(query) ?? (error && errorText(error, isRetrying)) ?? stall
  banner(failure ?? wrong ?? '', error)
  blame(wrong === null ? error?.field : 'q')
  retry.hidden = error === null || isRetrying || [400, 401, 403, 431].includes(error.status ?? 0)
  return failure
}

/** @param {string} fault */
function refuse(fault) {
  formFault = fault
  show()
}

/** @type {import('./context.mjs').AskEvents} */
async function askEvents(parameters, signal) {
  const { body } = await world.get(`/events?${scopeOf({}, parameters)}`, signal)
  return /** @type {import('./second-try.mjs').Page} */ (body)
}

/** @param {import('./fields.mjs').StoredEvent} event */
function contextLink({ position }) {
  const context = String(position)
  const href = addressOf({ ...search.query, q: search.q, live: false, context })
  const title = 'The events before and after it, from the same topic and host'
  const link = element('a', { class: 'context-link', href, title, 'aria-label': 'Context' })
  link.addEventListener('click', (click) => {
    if (click.ctrlKey || click.metaKey || click.shiftKey) return
    click.preventDefault()
    go({ context })
  })
  return link
}

/** @type {import('./sidebar.mjs').Toggle} */
const filterBy = (term, isNegated) => goFromResults({ q: narrowed(search.q, term, isNegated) })

/** @type {import('./sidebar.mjs').Toggle} */
const toggle = (term, isNegated) => goFromResults({ q: toggled(search.q, term, isNegated) })

/**
 * The button that has the focus disappears with the results.
 * @param {Partial<Query>} change
 */
function goFromResults(change) {
  go(change)
  results.focus({ preventScroll: true })
  scrollTo(0, 0)
}

connection.addEventListener('change', show)
onQuery(go, refuse, () => search.tally)
onZoom((sinceMs, untilMs) => go({ since: instantText(sinceMs), until: instantText(untilMs) }))
onContextClosed(() => go({ context: '' }))
completeWith(async (q, signal) => {
  const wanted = scopeOf(search.query, { ...search.range, q })
  const { body } = await world.get(`/fields?${wanted}`, signal)
  return /** @type {import('./facets.mjs').Fields} */ (body)
})
offerSharing(() => previous ?? search)
mask.addEventListener('change', () => go({ mask: mask.checked }))
eventsTab.addEventListener('click', () => go({ tab: 'events' }))
patternsTab.addEventListener('click', () => {
  // Within one pattern of messages, the list would have only that one.
  go({ tab: 'patterns', ...(search.query.pattern.startsWith('message:') && { pattern: '' }) })
})
zoomOut.addEventListener('click', () => {
  if (search.tally === null) return
  const { sinceMs, untilMs } = search.tally
  const spanMs = untilMs - sinceMs
  const endMs = Math.max(untilMs, Math.min(untilMs + spanMs, Date.now()))
  const until = search.query.until === '' ? '' : instantText(endMs)
  go({ since: instantText(endMs - 3 * spanMs), until })
})
order.addEventListener('click', () =>
  go({ order: search.query.order === 'asc' ? 'desc' : 'asc', live: false }),
)
stop.addEventListener('click', () => (search.isRunning ? search.stop() : void search.resume()))
retry.addEventListener('click', () => load())
more.addEventListener('click', () => {
  // New events would push the older ones out of the list.
  if (search.query.live) go({ live: false })
  void search.more()
})
byId('skip', HTMLButtonElement).addEventListener('click', () =>
  (list.hidden ? patternsTab : list.querySelector('summary'))?.focus(),
)
list.addEventListener('keydown', moveFocus)
list.addEventListener('toggle', show, { capture: true })
addEventListener('popstate', () => load(true))
// On a narrow screen, the fields would push the events out of sight.
const narrow = matchMedia('(max-width: 60rem)')
narrow.onchange = () => setAttributes(byId('sidebar', HTMLElement), { open: !narrow.matches })
narrow.onchange(new MediaQueryListEvent('change'))
say('zone', Intl.DateTimeFormat().resolvedOptions().timeZone)
load()
