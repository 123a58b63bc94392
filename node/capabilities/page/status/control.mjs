// Shows buttons that kill and restart a node, so that people can see how the cluster reacts. They
// exist only if the cluster was started with `sekali start`, and send their requests to that
// program.

import { element } from '../common/dom.mjs'

/** How long a note stays on the card of a node that runs. */
const NOTE_MS = 5_000

/** By card: when its note has become untrue, provided that the node runs. */
const expiries = /** @type {WeakMap<Element, number>} */ (new WeakMap())

/**
 * @param {Element} card the part of the page that shows this node
 * @param {string} node
 * @param {string | null} controlUrl null if there is no such program
 * @param {boolean} isRunning
 */
export function showControl(card, node, controlUrl, isRunning) {
  const shown = card.querySelector('.control')
  if (!isRunning) expiries.set(card, 0)
  else if (performance.now() > (expiries.get(card) ?? 0)) shown?.lastElementChild?.replaceChildren()
  if (shown?.getAttribute('data-url') === controlUrl) return
  shown?.remove()
  if (controlUrl === null) return
  const note = element('span', { class: 'muted', role: 'status' })
  /**
   * @param {string} title
   * @param {string} action
   */
  const button = (title, action) => {
    const made = element('button', { type: 'button', 'aria-label': `${title} ${node}` }, title)
    made.addEventListener('click', async () => {
      note.textContent = await order(`${controlUrl}/nodes/${encodeURIComponent(node)}/${action}`)
      expiries.set(card, performance.now() + NOTE_MS)
    })
    return made
  }
  const buttons = [button('Kill', 'kill'), button('Restart', 'restart')]
  card.append(element('p', { class: 'control row', 'data-url': controlUrl }, ...buttons, note))
}

/** @param {string} url */
async function order(url) {
  try {
    const answer = await fetch(url, { method: 'POST' })
    return answer.ok ? '' : String((await answer.json()).error)
  } catch {
    return 'The process that started the nodes does not answer.'
  }
}
