// The buttons that change a group. One for many messages asks first, and touches only those that it had listed by then.

import { AFTER_REMOVAL, droppedBy } from '../../../../client/contract/api/group-removal.mjs'
import { shownStateOf } from '../../../../client/contract/api/queue-discards.mjs'
import { PASSES_OF_SOURCE } from '../../../../client/contract/api/queue-sources.mjs'
import { AskError, ask, connection, patiently } from '../common/ask.mjs'
import { button, byId, setAttributes, setText } from '../common/dom.mjs'
import { counted, whole } from '../common/format.mjs'
import { address } from '../common/job.mjs'
import { troubleText } from '../common/trouble.mjs'
import { Change, PENDING, POSITIONS_PER_REQUEST } from './changes.mjs'
import { noteFocus } from './focus.mjs'
import { get, getMessages, nullFor, PATIENCE_MS } from './requests.mjs'

/**
 * @typedef {import('./requests.mjs').Listing} Listing
 * @typedef {Listing & { count: number, readOnly: boolean, one?: { id: string, position: number } }} Choice
 *   `count` is Infinity if only a list can tell it.
 * @typedef {typeof ACTIONS[number]} Action
 */

const RUNS = { route: '/queue/redrive', effect: 'Workers get them as soon as they are free.' }
const ACTIONS = [
  { ...RUNS, verb: 'Retry', doing: 'Retrying', done: 'Retried', states: ['dead', 'retrying'] },
  { ...RUNS, verb: 'Run', doing: 'Queueing', done: 'Queued', states: ['scheduled'] },
  {
    route: '/queue/discard',
    effect: 'No worker of this group gets a discarded message. Its event stays.',
    verb: 'Discard',
    doing: 'Discarding',
    done: 'Discarded',
    states: ['dead', 'retrying', 'scheduled', 'waiting', PENDING],
  },
]

const FULL = 'The group is full. Try again when its workers have caught up.'

const outcome = byId('outcome', HTMLParagraphElement)
const dialog = byId('question', HTMLDialogElement)
const yes = byId('yes', HTMLButtonElement)
/** There is one dialog, so a second question must not open while messages are listed for the first. */
let isBusy = false
yes.addEventListener('click', () => dialog.close('yes'))
byId('no', HTMLButtonElement).addEventListener('click', () => dialog.close())

/** @param {Choice} choice */
export function buttonsFor(choice) {
  if (choice.readOnly) return []
  return ACTIONS.filter(({ states }) => states.includes(choice.state)).map((action) => {
    const press = async (/** @type {MouseEvent} */ { detail }) => {
      // The second click of a double click can meet the next row.
      if (detail > 1 || isBusy) return
      isBusy = !choice.one
      await report(() => steer(action, choice)).finally(() => {
        if (!choice.one) isBusy = false
      })
    }
    return button({}, press, labelOf(action, choice))
  })
}

/** @type {(action: Action, choice: Choice) => string} */
function labelOf({ verb }, { one, count }) {
  const amount = Number.isFinite(count) ? whole(count) : 'all'
  return [verb, !one && amount, verb === 'Run' && 'now'].filter(Boolean).join(' ')
}

/** @type {(action: Action, shown: Choice) => Promise<void>} */
async function steer(action, shown) {
  const positions = shown.one ? [shown.one.position] : await positionsOf(shown)
  const choice = { ...shown, count: positions.length }
  setText(outcome, choice.count === 0 ? `No such message is ${choice.state} any more.` : '')
  if (choice.count === 0) return
  const isHarmless = choice.one && action.route === RUNS.route
  if (isHarmless || (await confirms(action, choice, labelOf(action, choice))))
    await change(action, choice, positions)
}

/**
 * @param {import('./requests.mjs').GroupNames} names
 * @param {boolean} paused
 */
export function setPaused({ topic, group }, paused) {
  return report(async () => {
    const content = { topic, group, paused, create_group: false }
    await ask('/queue/groups', { method: 'PUT', content })
    setText(
      outcome,
      `The group ${group} is ${paused ? 'paused. Its workers finish what they have' : 'resumed'}.`,
    )
  })
}

/**
 * The question has fresh counts, because those in view can be many seconds old.
 * @param {import('./requests.mjs').GroupNames} names
 */
export async function removeGroup({ topic, group }) {
  if (isBusy) return
  isBusy = true
  await report(async () => {
    const { groups } = await get('/queue/groups', { topic, group })
    const title = `Remove the group ${group} of ${topic}${connection.shard === null ? '' : ' in this shard'}?`
    if (!(await asks(title, `This drops ${droppedBy(groups)}. ${AFTER_REMOVAL}`, 'Remove'))) return
    await ask(address('/queue/groups', { topic, group }), { method: 'DELETE' })
    location.replace('jobs')
  }).finally(() => {
    isBusy = false
  })
}

/** @type {(action: Action, choice: Choice, label: string) => Promise<boolean>} */
function confirms({ verb, effect }, { count, state, group, reason, source, one }, label) {
  // Users' text comes last, where a change of the writing direction cannot garble the rest.
  const facts = [
    effect,
    reason && `Their reason is “${reason}”.`,
    typeof source === 'string' &&
      (source ? `Their source is “${source}”.` : 'They have no source.'),
  ]
  return asks(
    `${verb} ${one?.id ?? counted(count, `${state} message`)} of the group ${group}?`,
    facts.filter(Boolean).join(' '),
    label,
  )
}

/** @type {(title: string, text: string, label: string) => Promise<boolean>} */
async function asks(title, text, label) {
  setText(byId('question-title', HTMLHeadingElement), title)
  setText(byId('question-text', HTMLParagraphElement), text)
  setText(yes, label)
  dialog.returnValue = ''
  // A refresh can replace the button to which the dialog would return the focus.
  const restoreFocus = noteFocus()
  dialog.showModal()
  await new Promise((resolve) => dialog.addEventListener('close', resolve, { once: true }))
  restoreFocus()
  return dialog.returnValue === 'yes'
}

/** @type {(action: Action, choice: Choice, positions: number[]) => Promise<void>} */
async function change(action, choice, positions) {
  const made = new Change(action, choice, positions)
  try {
    await made.run((progress) => setText(outcome, progress))
  } finally {
    setText(outcome, made.result)
  }
  if (made.count === choice.count) return
  if (made.isFull) return setText(outcome, `${made.result} ${FULL}`)
  const why = choice.one ? await fateOf(choice, choice.one) : fateOfOthers(choice, made)
  setText(outcome, `${made.result} ${why}`)
}

/** @type {(choice: Choice, made: Change) => string} */
function fateOfOthers({ state }, { isInDoubt }) {
  const others = `no longer ${state}.`
  return isInDoubt
    ? `A response was lost. The others were changed by that request, or are ${others}`
    : `The others are ${others}`
}

/** @type {(choice: Choice, one: { position: number }) => Promise<string>} */
async function fateOf({ topic, group }, { position }) {
  const answer = await get('/queue/messages', { topic, group, position }).catch(nullFor(404))
  const status = answer?.messages.find(({ group_topic }) => group_topic === topic)
  if (status === undefined) return 'Its event was deleted.'
  return status.state === 'held' ? 'It is running.' : `It is ${shownStateOf(status)} now.`
}

/** @param {Choice} choice */
async function positionsOf({ topic, group, state: chosen, reason = null, source = null, count }) {
  // A message can change its state between two lists.
  const found = /** @type {Set<number>} */ (new Set())
  for (const state of chosen === PENDING ? PASSES_OF_SOURCE : [chosen]) {
    let after = /** @type {string | null | undefined} */ (undefined)
    while (found.size < count && after !== null) {
      setText(outcome, `Listing the messages: ${whole(found.size)} so far …`)
      const limit = Math.min(count - found.size, POSITIONS_PER_REQUEST)
      const query = { topic, group, state, reason, source, after, limit }
      const page = await patiently(() => getMessages(query), { patienceMs: PATIENCE_MS })
      for (const { position } of page.messages) found.add(position)
      after = page.next
    }
  }
  return [...found]
}

/** @param {() => Promise<void>} act */
async function report(act) {
  setText(outcome, '')
  setAttributes(outcome, { 'data-tone': null })
  try {
    await act()
  } catch (error) {
    if (!(error instanceof AskError)) throw error
    setText(outcome, `${outcome.textContent} ${troubleText(error)}`.trim())
    setAttributes(outcome, { 'data-tone': 'bad' })
  }
  document.dispatchEvent(new Event('steered'))
}
