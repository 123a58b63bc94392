// The table of consumer groups. Each count links to the messages of its state.

import { withShownCounts } from '../../../../client/contract/api/queue-discards.mjs'
import { button, byId, element, reconcile, setAttributes, setText } from '../common/dom.mjs'
import { coarseSpan, counted, localTime, rate, whole } from '../common/format.mjs'
import { address, TONES } from '../common/job.mjs'
import { setPaused } from './actions.mjs'
import { noteFocus } from './focus.mjs'

/** @typedef {import('./requests.mjs').Group} Group */

export const COUNTED = /** @type {const} */ ([
  'scheduled',
  'waiting',
  'held',
  'retrying',
  'dead',
  'done',
  'discarded',
])
const FIRST_ROWS = 50
const ROWS_WITHOUT_FILTER = 10
/** The pace is the mean over so many responses. */
const SAMPLES = 10

const body = byId('groups', HTMLTableSectionElement)
const filter = byId('filter', HTMLInputElement)
const more = byId('more-groups', HTMLButtonElement)
const samples = /** @type {{ atMs: number, done: Map<string, number> }[]} */ ([])
/** Groups with dead messages begin at the top. No row moves later, when a pointer may be on its button. */
const ranks = /** @type {Map<string, number>} */ (new Map())
let groups = /** @type {Group[]} */ ([])
let listedState = ''
/** Groups that the node was not asked to count. */
let unloaded = 0
let rowsMax = FIRST_ROWS

const keyOf = (/** @type {Group} */ { topic, group }) => JSON.stringify([topic, group])

byId('columns', HTMLTableRowElement).append(
  ...['group', ...COUNTED, 'done/s', 'oldest'].map((name) => element('th', { scope: 'col' }, name)),
  element('td'),
)
filter.addEventListener('input', widen)
more.addEventListener('click', () => {
  // The button vanishes, and the new rows begin below this one.
  body.lastElementChild?.querySelector('a')?.focus()
  rowsMax = Number.POSITIVE_INFINITY
  widen()
})

function widen() {
  draw()
  if (unloaded > 0) document.dispatchEvent(new Event('widened'))
}

/** A thousand groups take seconds to count, so only a filter or a click asks for all. */
export const groupsWanted = () =>
  filter.value === '' && rowsMax === FIRST_ROWS ? FIRST_ROWS : null

/**
 * @param {import('./requests.mjs').Answers['/queue/groups']} answer
 * @param {string} [state] whose messages the page lists
 */
export function showGroups({ groups: given, total = given.length }, state = '') {
  const all = given.map(withShownCounts)
  unloaded = total - all.length
  for (const group of all.toSorted((one, other) => other.dead - one.dead))
    if (!ranks.has(keyOf(group))) ranks.set(keyOf(group), ranks.size)
  const rankOf = (/** @type {Group} */ group) => ranks.get(keyOf(group)) ?? 0
  groups = all.toSorted((one, other) => rankOf(one) - rankOf(other))
  listedState = state
  samples.push({
    atMs: performance.now(),
    done: new Map(all.map((group) => [keyOf(group), group.done ?? 0])),
  })
  if (samples.length > SAMPLES) samples.shift()
  byId('groups-panel', HTMLElement).hidden = false
  draw()
}

function draw() {
  const restoreFocus = noteFocus()
  const matching = groups.filter(({ group, topic }) =>
    `${group} ${topic}`.toLowerCase().includes(filter.value.toLowerCase()),
  )
  reconcile(body, matching.slice(0, rowsMax), keyOf, makeRow, fillRow)
  filter.hidden = groups.length <= ROWS_WITHOUT_FILTER && filter.value === ''
  const isLoading = unloaded > 0 && groupsWanted() === null
  more.hidden = isLoading || matching.length + unloaded <= rowsMax
  setText(more, `Show all ${counted(matching.length + unloaded, 'group')}`)
  const none =
    groups.length === 0
      ? 'There is no consumer group that you may see. A group appears when its first worker starts.'
      : 'No group matches the filter.'
  const note = matching.length === 0 ? none : ''
  setText(
    byId('groups-note', HTMLParagraphElement),
    isLoading ? 'Loading the other groups …' : note,
  )
  restoreFocus()
}

/** @param {Group} names */
function makeRow({ topic, group }) {
  const link = (/** @type {string | null} */ state, text = '') =>
    element('a', { href: address('jobs', { topic, group, state }) }, text)
  const pause = button(
    {},
    ({ detail }) => detail > 1 || setPaused({ topic, group }, pause.textContent === 'Pause'),
  )
  const stall = element('span', { class: 'stall', 'data-tone': 'bad' }, 'nothing is running')
  return element(
    'tr',
    {},
    element(
      'th',
      { scope: 'row' },
      element('bdi', {}, link(null, group)),
      ' ',
      element('span', { class: 'badge', 'data-tone': 'warn' }, 'paused'),
      element('bdi', { class: 'hint' }),
    ),
    ...COUNTED.map((state) =>
      element('td', { 'data-label': state }, link(state), state === 'waiting' ? stall : null),
    ),
    element('td', { 'data-label': 'done/s' }),
    element('td', { 'data-label': 'oldest' }),
    element('td', {}, pause),
  )
}

/** @type {(row: HTMLTableRowElement, group: Group) => void} */
function fillRow(row, group) {
  const part = (/** @type {string} */ selector) =>
    /** @type {HTMLElement} */ (row.querySelector(selector))
  for (const state of COUNTED) {
    const link = part(`[data-label="${state}"] a`)
    setText(link, whole(group[state] ?? 0))
    setAttributes(link, {
      'data-zero': !group[state],
      'data-tone': TONES[state],
      'aria-current': state === listedState && 'true',
    })
  }
  const facts = [
    group.topic,
    group.rate && `at most ${whole(group.rate.count)} in ${whole(group.rate.seconds)} s`,
    group.fair && 'fair',
    group.order !== 'none' && `ordered by ${group.order}`,
    group.forgotten && `${whole(group.forgotten)} forgotten before they were done`,
    group.counted_at && `counted ${localTime(Date.parse(group.counted_at), 1_000)}`,
  ]
  const seconds = group.oldest_unfinished_seconds ?? null
  setText(part('.hint'), facts.filter(Boolean).join(' · '))
  setText(part('[data-label="done/s"]'), rate(paceOf(group)))
  setText(part('[data-label="oldest"]'), seconds === null ? '–' : coarseSpan(1_000 * seconds))
  setText(part('button'), group.paused ? 'Resume' : 'Pause')
  part('button').hidden = group.read_only === true
  part('.badge').hidden = !group.paused
  part('.stall').hidden = !group.stalled
}

/**
 * Only rises count, because a replay lowers `done`.
 * @param {Group} group
 */
function paceOf(group) {
  const own = samples.filter(({ done }) => done.has(keyOf(group)))
  const counts = own.map(({ done }) => done.get(keyOf(group)) ?? 0)
  const risen = counts.reduce(
    (sum, count, at) => sum + Math.max(0, count - (counts[at - 1] ?? count)),
    0,
  )
  const ms = (own.at(-1)?.atMs ?? 0) - (own[0]?.atMs ?? 0)
  return ms === 0 ? null : (1_000 * risen) / ms
}
