// The main script of the page. It asks the node twice a second for the state of the cluster, and
// gives the answer to the parts of the page. Each part has a file of its own.
//
// The page never shows old data as if they were current. While nobody sees the page, it sends no
// requests.

import { AskError, ask } from '../common/ask.mjs'
import { byId, setAttributes, setText } from '../common/dom.mjs'
import { coarseSpan, whole } from '../common/format.mjs'
import { bannerIn, troubleText } from '../common/trouble.mjs'
import { refreshCache } from './cache.mjs'
import { showLeaderless } from './forms.mjs'
import { refreshLocks } from './locks.mjs'
import { showNodes } from './nodes.mjs'
import { showPace } from './pace.mjs'
import { refreshTopics } from './topics.mjs'
import { judge, LIVE_MS, waitingText } from './verdict.mjs'

/** @typedef {import('../../../../client/contract/api/overview.ts').Overview} Overview */

const ASK_EVERY_MS = 500
/** Short, so that the page is back soon after a cut in the network. */
const TIMEOUT_MS = 5_000

const headline = byId('headline', HTMLHeadingElement)
const detail = byId('detail', HTMLParagraphElement)
const verdict = byId('verdict', HTMLElement)
const spoken = byId('spoken', HTMLParagraphElement)
const viewpoint = byId('viewpoint', HTMLParagraphElement)
const liveness = byId('liveness', HTMLSpanElement)
const signal = byId('signal', HTMLSpanElement)
const pause = byId('pause', HTMLButtonElement)
const nodes = byId('nodes', HTMLUListElement)
const waiting = byId('waiting', HTMLParagraphElement)
const topicsTotal = byId('topics-total', HTMLParagraphElement)
const banner = bannerIn(byId('trouble', HTMLParagraphElement))

/** Of the last request. */
let refusal = /** @type {AskError | null} */ (null)
let overview = /** @type {Overview | null} */ (null)
let answeredMs = performance.now()
/**
 * The page sends no requests while it is hidden or paused, or while the computer sleeps. `askedMs`
 * is the last time at which the page was not in such a pause. `resumedMs` is when the last pause
 * ended.
 */
let askedMs = performance.now()
let resumedMs = performance.now()
let asking = false
let paused = false

async function update() {
  if (document.hidden) {
    // The title of a hidden page has no numbers, because they would soon be out of date.
    document.title = `${overview?.node_id ?? ''} sekali`.trim()
    return
  }
  if (!paused) {
    if (performance.now() - askedMs > LIVE_MS) resumedMs = performance.now()
    askedMs = performance.now()
  }
  show()
  if (asking || paused) return
  asking = true
  try {
    overview = /** @type {Overview} */ (await ask('/overview', { timeoutMs: TIMEOUT_MS }))
    refusal = null
    answeredMs = performance.now()
  } catch (error) {
    if (!(error instanceof AskError)) throw error
    // Of an outage, the headline says how long it has lasted.
    refusal = error.isOutage ? null : error
  } finally {
    asking = false
  }
  show()
  await refreshLists()
}

function show() {
  const nowMs = performance.now()
  const elapsedMs = nowMs - answeredMs
  const askingMs = nowMs - Math.max(answeredMs, resumedMs)
  const live = overview !== null && elapsedMs <= LIVE_MS
  const isRefused = refusal !== null
  const { tone, ...words } = judge({ overview, elapsedMs, askingMs, paused, isRefused })
  banner(refusal === null ? '' : troubleText(refusal, !paused), refusal)
  showLeaderless(live && overview?.leader_id === null)
  setText(headline, words.headline)
  setText(detail, words.detail)
  setText(spoken, words.spoken)
  setAttributes(verdict, { 'data-tone': tone })
  const asleep = paused || (!live && (isRefused || askingMs <= LIVE_MS))
  setAttributes(signal, { 'data-tone': asleep ? 'unknown' : live ? 'good' : 'bad' })
  setText(liveness, livenessText(live, asleep, elapsedMs))
  setAttributes(document.body, { 'data-live': live ? 'yes' : 'no' })
  document.title = `${tone === 'bad' ? '⚠ ' : ''}${words.headline.replace(/\.$/, '')} · sekali`
  if (overview === null) return
  setText(viewpoint, `as ${overview.node_id} sees it`)
  const { term, topics_total: topics, control_url: controlUrl } = overview
  setText(topicsTotal, `${whole(topics)} in all`)
  showNodes(nodes, overview.nodes, { live, asleep, elapsedMs, term, controlUrl })
  setText(waiting, waitingText(overview))
  showPace(overview, elapsedMs, live)
}

/**
 * @param {boolean} live
 * @param {boolean} asleep
 * @param {number} elapsedMs
 */
function livenessText(live, asleep, elapsedMs) {
  if (paused) return 'paused'
  if (refusal !== null) return 'refused'
  if (asleep) return overview === null ? 'connecting' : 'asking again'
  if (live) return 'live'
  return overview === null ? 'no answer' : `no answer for ${coarseSpan(elapsedMs)}`
}

async function refreshLists() {
  if (overview === null || paused || refusal !== null) return
  await Promise.all([refreshTopics(), refreshLocks(), refreshCache()])
}

pause.addEventListener('click', () => {
  paused = !paused
  setAttributes(pause, { 'aria-pressed': String(paused) })
  void update()
})
document.addEventListener('visibilitychange', () => void update())
setInterval(() => void update(), ASK_EVERY_MS)
void update()
