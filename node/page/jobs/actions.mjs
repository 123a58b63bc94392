// The buttons that change a group. One for many messages asks first, and touches no more than it has named.

import { AskError } from '../common/ask.mjs'
import { button, byId, setAttributes, setText } from '../common/dom.mjs'
import { counted, whole } from '../common/format.mjs'
import { get, send } from './requests.mjs'

/**
 * @typedef {import('./requests.mjs').Listing} Listing
 * @typedef {Listing & { count: number, one?: { id: string, position: number } }} Choice
 * @typedef {typeof ACTIONS[number]} Action
 */

const POSITIONS_PER_REQUEST = 1_000
const RUNS = { route: '/queue/redrive', effect: 'Workers get them as soon as they are free.' }
const ACTIONS = [
  { ...RUNS, verb: 'Retry', done: 'Retried', states: ['dead', 'retrying'] },
  { ...RUNS, verb: 'Run', done: 'Queued', states: ['scheduled'] },
  {
    route: '/queue/discard',
    effect: 'No worker of this group gets a discarded message. Its event stays.',
    verb: 'Discard',
    done: 'Discarded',
    states: ['dead', 'retrying', 'scheduled', 'waiting'],
  },
]

const outcome = byId('outcome', HTMLParagraphElement)
const dialog = byId('question', HTMLDialogElement)
const yes = byId('yes', HTMLButtonElement)
yes.addEventListener('click', () => dialog.close('yes'))
byId('no', HTMLButtonElement).addEventListener('click', () => dialog.close())

/** @param {Choice} choice */
export function buttonsFor(choice) {
  return ACTIONS.filter(({ states }) => states.includes(choice.state)).map((action) => {
    const label = [action.verb, !choice.one && whole(choice.count), action.verb === 'Run' && 'now']
      .filter(Boolean)
      .join(' ')
    const press = async (/** @type {MouseEvent} */ { detail }) => {
      // The second click of a double click can meet the next row.
      if (detail > 1) return
      const isHarmless = choice.one && action.route === RUNS.route
      if (isHarmless || (await confirms(action, choice, label)))
        await report(() => change(action, choice))
    }
    return button({}, press, label)
  })
}

/**
 * @param {import('./requests.mjs').GroupNames} names
 * @param {boolean} paused
 */
export function setPaused({ topic, group }, paused) {
  return report(async () => {
    // A PUT alone would create a group again that was removed.
    await get('/queue/groups', { topic, group })
    await send('PUT', '/queue/groups', { topic, group, paused })
    setText(
      outcome,
      `The group ${group} is ${paused ? 'paused. Its workers finish what they have' : 'resumed'}.`,
    )
  })
}

/** @type {(action: Action, choice: Choice, label: string) => Promise<boolean>} */
function confirms({ verb, effect }, { count, state, group, reason, one }, label) {
  setText(
    byId('question-title', HTMLHeadingElement),
    `${verb} ${one?.id ?? counted(count, `${state} message`)} of the group ${group}?`,
  )
  setText(
    byId('question-text', HTMLParagraphElement),
    reason ? `Their reason is “${reason}”. ${effect}` : effect,
  )
  setText(yes, label)
  dialog.returnValue = ''
  dialog.showModal()
  return new Promise((resolve) =>
    dialog.addEventListener('close', () => resolve(dialog.returnValue === 'yes'), { once: true }),
  )
}

/** @type {(action: Action, choice: Choice) => Promise<void>} */
async function change({ route, done }, choice) {
  const { topic, group, state, count, one } = choice
  let changed = 0
  const summary = () => `${done} ${whole(changed)} of ${counted(count, 'message')}.`
  for await (const positions of one ? [[one.position]] : pagesOf(choice)) {
    const answer = await send('POST', route, {
      topic,
      group,
      positions,
      ...(route === RUNS.route && { state }),
    })
    const { redriven, discarded = [] } =
      /** @type {{ redriven?: number, discarded?: number[] }} */ (answer)
    changed += redriven ?? discarded.length
    setText(outcome, summary())
  }
  if (changed < count)
    setText(
      outcome,
      `${summary()} The others are no longer ${state}${route === RUNS.route ? ', or the group is full' : ''}.`,
    )
}

/** @param {Choice} choice */
async function* pagesOf({ topic, group, state, reason, count }) {
  let after = /** @type {string | null | undefined} */ (undefined)
  for (let left = count; left > 0 && after !== null; ) {
    const limit = Math.min(left, POSITIONS_PER_REQUEST)
    const page = await get('/queue/messages', { topic, group, state, reason, after, limit })
    if (page.messages.length > 0) yield page.messages.map(({ position }) => position)
    left -= page.messages.length
    after = page.next
  }
}

/** @param {() => Promise<void>} act */
async function report(act) {
  setText(outcome, '')
  setAttributes(outcome, { 'data-tone': null })
  try {
    await act()
  } catch (error) {
    if (!(error instanceof AskError)) throw error
    setText(outcome, `${outcome.textContent} ${error.message}`.trim())
    setAttributes(outcome, { 'data-tone': 'bad' })
  }
  document.dispatchEvent(new Event('steered'))
}
