// The forms with which people can try the node: publish a test event, ask whether an event is stored,
// and start a search in the explorer.

import { AskError, post, urlOf } from '../common/ask.mjs'
import { byId, element, setText } from '../common/dom.mjs'
import { whole } from '../common/format.mjs'
import { addressOf } from '../explorer/query.mjs'

/** @typedef {{ topic: string, event_id: string }} Id */

/**
 * @param {'send' | 'seen'} name
 * @param {(id: Id) => Promise<[tone: 'good' | 'warn', ...words: (string | Node)[]]>} act
 * @returns {() => Id} what is in the form
 */
function answering(name, act) {
  const topic = byId(`${name}-topic`, HTMLInputElement)
  const eventId = byId(`${name}-id`, HTMLInputElement)
  const answer = byId(`${name}-answer`, HTMLParagraphElement)
  const id = () => ({ topic: topic.value, event_id: eventId.value })
  byId(name, HTMLFormElement).addEventListener('submit', async (event) => {
    event.preventDefault()
    answer.dataset.tone = 'unknown'
    try {
      const [tone, ...words] = await act(id())
      answer.dataset.tone = tone
      answer.replaceChildren(...words)
    } catch (error) {
      if (!(error instanceof AskError)) throw error
      answer.dataset.tone = 'bad'
      answer.textContent = error.message
    }
  })
  return id
}

answering('seen', async (id) => {
  const found = await post('/seen', { ids: [id] })
  const [{ position }] = /** @type {{ results: [{ position: number | null }] }} */ (found).results
  if (position === null)
    return ['warn', `No: this node has stored no event ${id.event_id} in ${id.topic}.`]
  const href = `events?after=${position - 1}&limit=1`
  return ['good', 'Yes, at position ', element('a', { href }, whole(position)), '.']
})

const toSend = answering('send', async (id) => {
  const published = await post('/publish', id)
  const [{ outcome, position }] =
    /** @type {{ results: [{ outcome: string, position: number }] }} */ (published).results
  return outcome === 'accepted'
    ? ['good', `Accepted at position ${whole(position)}. Send it again to see a duplicate.`]
    : ['warn', `Duplicate: it is stored once, at position ${whole(position)}.`]
})

/**
 * In the command for a terminal, the JSON text is inside single quotes. So a single quote in the
 * text must be written differently.
 */
function showExample() {
  const quoted = JSON.stringify(toSend()).replaceAll("'", "'\\''")
  const url = urlOf('publish')
  const example = `curl ${url} -H 'content-type: application/json' -d '${quoted}'`
  setText(byId('send-example', HTMLPreElement), example)
}

byId('find', HTMLFormElement).addEventListener('submit', (event) => {
  event.preventDefault()
  location.assign(addressOf({ q: byId('find-text', HTMLInputElement).value.trim() }))
})
byId('send', HTMLFormElement).addEventListener('input', showExample)
showExample()
