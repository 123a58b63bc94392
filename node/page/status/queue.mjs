// Shows the queues. For each group of workers, the page shows how many events wait, and which ones
// have failed too often ("dead"). This part of the page is hidden until there is a group, because
// most clusters use no queue.

import { AskError, ask, limited, post } from '../common/ask.mjs'
import { byId, element, reconcile, setAttributes, setText } from '../common/dom.mjs'
import { whole } from '../common/format.mjs'

/** @typedef {import('../../../client/contract/api/queue.ts').GroupsAnswer} GroupsAnswer */
/** @typedef {import('../../../client/contract/api/queue.ts').DeadAnswer} DeadAnswer */
/** @typedef {GroupsAnswer['groups'][number]} Group */

const GROUPS_SHOWN = 12
const DEAD_SHOWN = 5
const EVERY_MS = 3_000

const panel = byId('queue-panel', HTMLElement)
const total = byId('queue-total', HTMLParagraphElement)
const list = byId('queue', HTMLUListElement)
const note = byId('queue-note', HTMLParagraphElement)

export const refreshQueue = limited(EVERY_MS, refresh)

async function refresh() {
  const { groups } = /** @type {GroupsAnswer} */ (await ask('/queue/groups'))
  show(groups, await Promise.all(groups.slice(0, GROUPS_SHOWN).map(deadOf)))
}

/** @param {Group} group */
async function deadOf({ topic, group, dead }) {
  if (dead === 0) return []
  const query = new URLSearchParams({ topic, group, limit: String(DEAD_SHOWN) })
  const { messages } = /** @type {DeadAnswer} */ (await ask(`/queue/dead?${query}`))
  return messages
}

/**
 * @param {readonly Group[]} groups
 * @param {readonly DeadAnswer['messages'][]} dead
 */
function show(groups, dead) {
  if (groups.length > 0) setAttributes(panel, { hidden: false })
  setText(total, groups.length > GROUPS_SHOWN ? `the first ${GROUPS_SHOWN}` : `${groups.length}`)
  reconcile(
    list,
    groups.slice(0, GROUPS_SHOWN).map((group, place) => ({ group, messages: dead[place] ?? [] })),
    ({ group }) => JSON.stringify([group.topic, group.group]),
    ({ group }) => row(group),
    (item, { group, messages }) => {
      const part = (/** @type {string} */ name) =>
        /** @type {HTMLElement} */ (item.querySelector(name))
      setText(part('.figures'), figures(group))
      setText(part('.dead'), messages.map(({ id, reason }) => `${id}: ${reason}`).join('\n'))
      setAttributes(part('button'), { hidden: group.dead === 0 })
    },
  )
}

/** @param {Group} group */
function row({ topic, group }) {
  const again = element('button', { type: 'button', hidden: true }, 'Send dead messages again')
  again.addEventListener('click', () => redrive(topic, group))
  return element(
    'li',
    {},
    element('strong', {}, `${topic} · ${group}`),
    element('span', { class: 'figures muted' }),
    element('span', { class: 'dead' }),
    again,
  )
}

/** @param {Group} group */
function figures({ waiting, held, retrying, dead, forgotten = 0 }) {
  const parts = [`${whole(waiting)} waiting`, `${whole(held)} being processed`]
  if (retrying > 0) parts.push(`${whole(retrying)} will be tried again`)
  if (dead > 0) parts.push(`${whole(dead)} dead (failed too often)`)
  if (forgotten > 0) parts.push(`${whole(forgotten)} forgotten before they were done`)
  return parts.join(', ')
}

/**
 * @param {string} topic
 * @param {string} group
 */
async function redrive(topic, group) {
  try {
    const answer = await post('/queue/redrive', { topic, group })
    const { redriven } = /** @type {{ redriven: number }} */ (answer)
    setText(note, `${whole(redriven)} messages of ${topic} wait again.`)
    await refresh()
  } catch (error) {
    if (!(error instanceof AskError)) throw error
    setText(note, error.message)
  }
}
