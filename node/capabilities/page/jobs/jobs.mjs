// The page of jobs. Its address chooses one of three views: all groups, one state of a group, or one id.

import { backlogOf } from '../../../../client/contract/api/queue-sources.mjs'
import { fieldTerm } from '../../../../client/contract/query/query.mjs'
import { AskError, connection, limited } from '../common/ask.mjs'
import { byId, setAttributes, setText } from '../common/dom.mjs'
import { address } from '../common/job.mjs'
import { bannerIn, OVERDUE, troubleText } from '../common/trouble.mjs'
import { removeGroup } from './actions.mjs'
import { findJobs } from './find.mjs'
import { noteFocus } from './focus.mjs'
import { COUNTED, groupsWanted, showGroups } from './group-table.mjs'
import { showBulk, showMessages, showReasons, showSources } from './lists.mjs'
import { get, getMessages, nullFor } from './requests.mjs'

/** @typedef {import('./requests.mjs').Listing} Listing */

const REFRESH_MS = 2_000
const TICK_MS = 250
const PAGE_ROWS = 50
const SOURCE_ROWS = 5
const PAGE_REQUESTS_MAX = 20
const BY_URGENCY = /** @type {const} */ (['dead', 'retrying', 'held', 'waiting', 'scheduled'])

const asked = Object.fromEntries(new URLSearchParams(location.search))
const idField = byId('id', HTMLInputElement)
const sourceField = byId('source', HTMLInputElement)
const sourceSearch = byId('find-source', HTMLFormElement)
const remove = byId('remove', HTMLButtonElement)
const banner = bannerIn(byId('trouble', HTMLParagraphElement))

/** Of the last refresh. */
let failure = /** @type {AskError | null} */ (null)

async function showView() {
  const { id, topic, group = 'default' } = asked
  if (id) return showJob(id)
  if (topic) return showGroup(topic, group)
  showGroups(await get('/queue/groups', { limit: groupsWanted() }))
}

/** @type {(topic: string, group: string) => Promise<void>} */
async function showGroup(topic, group) {
  const { groups } = await get('/queue/groups', { topic, group })
  const { reason = null, source = null } = asked
  asked.state ??= await firstStateOf({ topic, group, source }, groups[0])
  const listing = { topic, group, state: asked.state, reason, source }
  const readOnly = groups[0]?.read_only === true
  showGroups({ groups }, listing.state)
  remove.hidden = readOnly
  remove.onclick = () => removeGroup({ topic, group })
  const rows = await showPage(listing).catch(nullFor(403))
  sourceSearch.hidden = rows === null
  showBulk({ ...listing, readOnly, count: rows === null ? 0 : countOf(listing, groups[0], rows) })
  if (rows === null) {
    const rights = listing.reason === null ? 'read or work' : 'work, or read and observe'
    return showMessages([], {
      title: 'Messages',
      note: `To see them, you need the right ${rights}.`,
    })
  }
  const hasBacklog = groups.some((one) => backlogOf(one) > 0)
  const backlog = hasBacklog && (await get('/queue/sources', { topic, group, limit: SOURCE_ROWS }))
  showSources(listing, backlog || { sources: [], others: 0, uncounted: 0 }, readOnly)
  // The reasons and their buttons are about all sources.
  if (listing.state !== 'dead' || source !== null) return
  const reasons = await get('/queue/reasons', { topic, group }).catch(nullFor(403))
  if (reasons !== null) showReasons(listing, reasons, readOnly)
  else
    setText(
      byId('messages-note', HTMLParagraphElement),
      'To see the reasons, you need the right work or observe.',
    )
}

/**
 * The most urgent state in which the group, or its chosen source, has messages.
 * @type {(names: Omit<Listing, 'state'>, group: import('./requests.mjs').Group | undefined) => Promise<string>}
 */
async function firstStateOf(names, group) {
  for (const state of BY_URGENCY.filter((state) => group?.[state])) {
    if (names.source === null) return state
    const page = await filledPage({ ...names, state }, 1).catch(nullFor(403))
    if (page?.messages.length) return state
  }
  return 'done'
}

/**
 * A node responds with a short page when it has read enough for one request.
 * @type {(listing: Listing, rows: number, after?: string) => ReturnType<typeof getMessages>}
 */
async function filledPage(listing, rows, after) {
  const wanted = { ...listing, preview: 'true' }
  const page = await getMessages({ ...wanted, limit: rows, after })
  for (let left = PAGE_REQUESTS_MAX - 1; left > 0 && page.next !== null; left -= 1) {
    const limit = rows - page.messages.length
    if (limit === 0) break
    const { messages, next } = await getMessages({ ...wanted, limit, after: page.next })
    page.messages.push(...messages)
    page.next = next
  }
  return page
}

/**
 * For the buttons above a list. The group's counts say nothing about a source, and a reason has its own buttons.
 * @type {(listing: Listing, group: import('./requests.mjs').Group | undefined, rows: number) => number}
 */
function countOf({ state, reason, source }, group, rows) {
  if (source !== null) return rows > 0 ? Number.POSITIVE_INFINITY : 0
  const counted = COUNTED.find((one) => one === state && reason === null)
  return (counted && group?.[counted]) ?? 0
}

/**
 * Returns the number of rows.
 * @param {Listing} listing
 */
async function showPage(listing) {
  const { state, reason, source } = listing
  const whose = source ? `, from ${source}` : ', without a source'
  const page = await filledPage(listing, PAGE_ROWS, asked.after)
  showMessages(page.messages, {
    title: `Messages that are ${state}${reason ? `: ${reason}` : ''}${source === null ? '' : whose}`,
    note:
      page.messages.length > 0
        ? ''
        : `There is none${page.next || asked.after ? ' on this page' : ''}.`,
    next: page.next && address('jobs', { ...listing, after: page.next }),
  })
  return page.messages.length
}

/** @param {string} id */
async function showJob(id) {
  const { messages, isComplete } = await findJobs(id, asked)
  const none = messages
    ? 'The event is stored, but no consumer group has its topic.'
    : `No event that you may read has this id${connection.shard === null ? '' : ' in this shard'}.`
  const rest = `Not all CloudEvents were searched; for the others, search the events for ${fieldTerm('event_id', id)}.`
  showMessages(messages ?? [], {
    title: 'Its state in each group',
    note: [!messages?.length && none, !isComplete && rest].filter(Boolean).join(' '),
    namesGroups: true,
  })
}

/** Nothing of a removed group is true any more, and none of its buttons would work. */
function hidePanels() {
  const restoreFocus = noteFocus()
  for (const panel of document.querySelectorAll('section')) panel.hidden = true
  restoreFocus()
}

function showTrouble() {
  const trouble = failure ? troubleText(failure, true) : connection.overdue > 0 ? OVERDUE : ''
  banner(trouble, failure)
  setAttributes(document.body, { 'data-live': trouble ? 'no' : 'yes' })
}

async function refresh() {
  try {
    await showView()
    failure = null
  } catch (error) {
    if (!(error instanceof AskError)) throw error
    failure = error
    if (error.code === 'group_not_found') hidePanels()
  }
  showTrouble()
  const { shard } = connection
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions()
  setText(
    byId('viewpoint', HTMLParagraphElement),
    `${shard === null ? '' : `Only shard ${shard} · `}Times in ${timeZone}`,
  )
}

async function keepFresh() {
  const refreshIfDue = limited(REFRESH_MS, refresh)
  let woken = Promise.withResolvers()
  for (const type of ['steered', 'widened', 'visibilitychange'])
    document.addEventListener(type, () => woken.resolve(true))
  for (let isUrgent = false; ; woken = Promise.withResolvers()) {
    if (!document.hidden) await (isUrgent ? refresh() : refreshIfDue())
    setTimeout(woken.resolve, TICK_MS, false)
    isUrgent = await woken.promise
  }
}

const title = asked.id || (asked.topic ? `Group ${asked.group ?? 'default'}` : 'Jobs')
setText(byId('title', HTMLHeadingElement), title)
document.title = `${title} · sekali`
byId('find', HTMLFormElement).addEventListener('submit', (submit) => {
  submit.preventDefault()
  location.assign(address('jobs', { id: idField.value.trim() }))
})
sourceField.value = asked.source ?? ''
sourceSearch.addEventListener('submit', (submit) => {
  submit.preventDefault()
  const { topic, group } = asked
  location.assign(address('jobs', { topic, group, source: sourceField.value || null }))
})
connection.addEventListener('change', showTrouble)
void keepFresh()
