// Shows one card for each node of the cluster. It has the values of the last report that the node
// has sent. If a node sends no more reports, its card says how old the last one is.

import { element, reconcile, setAttributes, setText } from '../common/dom.mjs'
import { coarseSpan, copied, shortDigest, size, webUrl, whole } from '../common/format.mjs'
import { showControl } from './control.mjs'

/**
 * @typedef {import('../../../../client/contract/api/overview.ts').OverviewNode} OverviewNode
 *
 * @typedef {object} Moment
 * @property {boolean} live true if the last answer is new
 * @property {boolean} asleep true if the page has not asked since the last answer, or was refused
 * @property {number} elapsedMs time since the last answer
 * @property {number} term the term of the node that answered
 * @property {string | null} controlUrl the address for killing and restarting nodes, or null
 */

/** First for a node that answers, then for a node that no longer answers. */
const ROLES = /** @type {const} */ ({
  leader: ['leader', 'was leader'],
  follower: ['follower', 'was follower'],
  candidate: ['candidate', 'was candidate'],
  preCandidate: ['asks for votes', 'asked for votes'],
})

const FACTS = /** @type {const} */ ([
  ['term', 'Term'],
  ['applied', 'Applied'],
  ['lag', 'Lag'],
  ['events', 'Accepted'],
  ['packed', 'Packed'],
  ['disk', 'Free disk'],
  ['digest', 'Digest'],
])

/**
 * @param {Element} parent
 * @param {readonly OverviewNode[]} nodes
 * @param {Moment} moment
 */
export function showNodes(parent, nodes, moment) {
  reconcile(
    parent,
    nodes,
    (node) => node.node_id,
    makeCard,
    (card, node) => updateCard(card, node, nodes.indexOf(node), moment),
  )
}

/** @param {OverviewNode} node */
function makeCard({ node_id }) {
  const facts = FACTS.map(([name, title]) =>
    element(
      'div',
      {},
      element('dt', { class: 'hint' }, title),
      element('dd', { 'data-fact': name }),
    ),
  )
  return element(
    'li',
    { class: 'node' },
    element(
      'div',
      { class: 'row' },
      element('h3', {}, node_id),
      element('span', { class: 'role wide', 'data-fact': 'role' }),
      element('span', { class: 'muted', 'data-fact': 'which' }),
    ),
    element('p', { class: 'trouble', 'data-fact': 'trouble' }),
    element('dl', {}, ...facts),
    element('p', { class: 'hint', 'data-fact': 'heard' }),
  )
}

/**
 * @param {HTMLElement} card
 * @param {OverviewNode} node
 * @param {number} place
 * @param {Moment} moment
 */
function updateCard(card, node, place, { live, asleep, elapsedMs, term, controlUrl }) {
  const { report, lag, self } = node
  const deposed = report?.role === 'leader' && report.term < term
  const fresh = live && node.fresh
  const ageMs = node.age_ms === null ? null : node.age_ms + elapsedMs
  const old = asleep && node.fresh && !fresh
  card.style.setProperty('--place', String(place))
  const trouble = old ? `This is from ${coarseSpan(elapsedMs)} ago.` : troubleOf(node, fresh, ageMs)
  setAttributes(card, {
    'data-fresh': fresh ? 'yes' : 'no',
    'data-role': fresh && !deposed ? report?.role : null,
  })
  /**
   * @param {string} name
   * @param {string} text
   * @param {string | null} [tone]
   */
  const fact = (name, text, tone) => {
    const target = card.querySelector(`[data-fact=${name}]`)
    if (target === null) return
    setText(target, text)
    setAttributes(target, { 'data-tone': tone })
  }
  fact('role', fresh && deposed ? 'still thinks it leads' : roleText(node, fresh))
  fact('trouble', trouble)
  fact('term', report === null ? '–' : whole(report.term))
  fact('applied', report === null ? '–' : whole(report.applied_index))
  fact('lag', fresh && lag !== null ? entries(lag) : 'not known')
  fact('events', report === null ? '–' : whole(report.last_position))
  const { logical_bytes: logical = 0, stored_bytes: stored = 0 } = report?.packed ?? {}
  fact('packed', logical === 0 ? '–' : `${size(logical)} in ${size(stored)}`)
  fact('disk', report?.disk_free_bytes === undefined ? '–' : size(report.disk_free_bytes))
  fact('digest', ...digestFact(node, fresh, elapsedMs))
  fact('heard', heardText(node, fresh, ageMs))
  showWhich(card, node, self)
  showControl(card, node.node_id, controlUrl, fresh)
}

/** @param {number} lag */
const entries = (lag) => (lag === 0 ? 'none' : `${whole(lag)} ${lag === 1 ? 'entry' : 'entries'}`)

/**
 * @param {OverviewNode} node
 * @param {boolean} fresh
 */
function roleText({ report, linked, membership }, fresh) {
  const note = membership === 'voter' ? '' : `, ${membership}`
  if (report === null) return `${linked ? 'connected' : 'no answer'}${note}`
  if (membership === 'learner') return 'learner'
  return `${ROLES[report.role][fresh ? 0 : 1]}${note}`
}

/**
 * @param {OverviewNode} node
 * @param {boolean} fresh
 * @param {number | null} ageMs
 */
function troubleOf({ report, linked, membership }, fresh, ageMs) {
  if (report === null && linked) return 'Connected, but it has sent no report yet.'
  if (report === null) return 'It has not answered yet.'
  if (!fresh) {
    const justNow = ageMs === null || ageMs < JUST_NOW_MS
    const what =
      justNow && !linked
        ? 'The connection has just ended'
        : `No answer for ${coarseSpan(ageMs ?? 0)}`
    return `${what}. These values are from its last report.`
  }
  if (report.copy) return `It ${copied(report.copy)}.`
  if (report.rebuilding)
    return 'It is loading its data again. Until this is done, it answers no reads.'
  if (report.standing === 'suspect' && membership !== 'learner') {
    return 'Suspect: it has lost data. It may not vote until it has copied everything.'
  }
  if (report.standing === 'forming' && membership !== 'learner')
    return 'Forming: it is new. It may vote when all other nodes know it.'
  if (!report.fsync) return 'FSYNC=off: a power cut can delete events that it has confirmed.'
  return ''
}

/**
 * @param {OverviewNode} node
 * @param {boolean} fresh
 * @param {number | null} ageMs
 */
function heardText({ report }, fresh, ageMs) {
  if (report === null || ageMs === null) return ''
  const upMs = report.uptime_seconds * 1_000
  if (fresh) return `up ${coarseSpan(upMs)}`
  return `had been up ${coarseSpan(upMs)}`
}

/**
 * If two nodes have applied the same log entries, the checksums (digests) of their data must be
 * equal.
 * @param {OverviewNode} node
 * @param {boolean} fresh
 * @param {number} elapsedMs
 * @returns {[string, string | null]}
 */
function digestFact({ report, self, digest_check: check }, fresh, elapsedMs) {
  if (report === null) return ['–', null]
  const digest = shortDigest(report.digest)
  if (self) return [digest, null]
  if (check === null) return [`${digest}, not compared`, null]
  const at = `at entry ${whole(check.index)}`
  if (check.verdict === 'differs') return [`${digest}, differs ${at}`, 'bad']
  const ageMs = check.age_ms + elapsedMs
  if (!fresh) return [`${digest}, equal ${at}`, null]
  const old = ageMs > OLD_CHECK_MS
  return [`${digest}, equal ${at}${old ? `, ${coarseSpan(ageMs)} ago` : ''}`, old ? null : 'good']
}

/** If a node was heard within this time, the page says that its connection has just ended. */
const JUST_NOW_MS = 1_000
/** If two nodes have not compared their checksums for this time, the page shows how long. */
const OLD_CHECK_MS = 3_000

/**
 * @param {HTMLElement} card
 * @param {OverviewNode} node
 * @param {boolean} self
 */
function showWhich(card, { url, node_id }, self) {
  const place = card.querySelector('[data-fact=which]')
  if (place === null) return
  const href = self ? null : webUrl(url)
  if (href === null) setText(place, self ? 'this node' : '')
  else if (place.querySelector('a')?.href !== href) {
    const whose = element('span', { class: 'unseen' }, ` (${node_id})`)
    place.replaceChildren(element('a', { href, rel: 'noreferrer' }, 'its page', whose))
  }
}
