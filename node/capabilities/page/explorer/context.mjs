// The dialog with the neighbours of an event: those of its topic and host, whatever the query says.

import { hostOf } from '../../../../client/contract/logs/log-record.mjs'
import { neighboursOf } from '../../../../client/contract/query/time-cursor.mjs'
import { AskError, patiently } from '../common/ask.mjs'
import { byId, setAttributes, setText } from '../common/dom.mjs'
import { whole } from '../common/format.mjs'
import { bannerIn } from '../common/trouble.mjs'
import { excerpt } from './marks.mjs'
import { errorText } from './progress.mjs'
import { moveFocus, showRows } from './rows.mjs'

/**
 * @typedef {import('./fields.mjs').StoredEvent} StoredEvent
 * @typedef {import('./second-try.mjs').Page} Page
 * @typedef {(parameters: Record<string, string>, signal: AbortSignal) => Promise<Page>} AskEvents
 * @typedef {'desc' | 'asc'} Side before the event, or after it
 */

const FIRST_EVENTS = 8
const MORE_EVENTS = 50
const HOST_TEXT_MAX = 100
const LOADING = 'Loading …'

const dialog = byId('context', HTMLDialogElement)
const list = byId('neighbours', HTMLOListElement)
const about = byId('context-about', HTMLParagraphElement)
const banner = bannerIn(byId('context-error', HTMLParagraphElement))
const buttons = { desc: byId('earlier', HTMLButtonElement), asc: byId('later', HTMLButtonElement) }

let current = /** @type {Context | null} */ (null)

export const isContextOpen = () => dialog.open

/** @param {() => void} closed by the user */
export function onContextClosed(closed) {
  dialog.addEventListener('close', () => current !== null && !dialog.open && closed())
  dialog.addEventListener('click', ({ target }) => target === dialog && dialog.close())
  byId('close-context', HTMLButtonElement).addEventListener('click', () => dialog.close())
  buttons.desc.addEventListener('click', () => current?.more('desc'))
  buttons.asc.addEventListener('click', () => current?.more('asc'))
  list.addEventListener('keydown', moveFocus)
}

/**
 * @param {import('./query.mjs').Query} query
 * @param {AskEvents} ask
 * @param {import('./rows.mjs').View} view
 */
export function showContext({ context, topic }, ask, view) {
  current?.abort()
  current = context === '' ? null : new Context(Number(context), ask, view)
  if (current === null) return dialog.close()
  list.replaceChildren()
  setText(about, LOADING)
  for (const button of Object.values(buttons)) button.hidden = true
  if (!dialog.open) dialog.showModal()
  void current.begin(topic)
}

class Context {
  #position
  #ask
  #view
  #run = new AbortController()
  /** The oldest first. */
  #events = /** @type {StoredEvent[]} */ ([])
  #busy = /** @type {Set<Side>} */ (new Set())

  /**
   * @param {number} position
   * @param {AskEvents} ask
   * @param {import('./rows.mjs').View} view
   */
  constructor(position, ask, view) {
    this.#position = position
    this.#ask = ask
    this.#view = view
  }

  abort() {
    this.#run.abort()
  }

  /** @param {string} topic that of the search, which the user may read */
  begin(topic) {
    return this.#showingErrors(async () => {
      const { events } = await this.#page({ topic, after: `${this.#position - 1}`, limit: '1' })
      const event = events.find(({ position }) => position === this.#position)
      if (event === undefined) {
        return setText(about, `This search has no event at position ${whole(this.#position)}.`)
      }
      this.#events = [event]
      await Promise.all([this.#extend('desc', FIRST_EVENTS), this.#extend('asc', FIRST_EVENTS)])
      const host = hostOf(event.payload, event.source)
      const from = host === undefined ? 'without a host' : `from ${excerpt(host, HOST_TEXT_MAX)}`
      setText(about, `All events of ${event.topic} ${from}, oldest first`)
      const own = list.querySelector('[aria-current] summary')
      if (own instanceof HTMLElement) own.focus({ preventScroll: true })
      own?.scrollIntoView({ block: 'center' })
    })
  }

  /** @param {Side} side */
  async more(side) {
    if (this.#busy.has(side)) return
    this.#busy.add(side)
    await this.#showingErrors(() => this.#extend(side, MORE_EVENTS))
    this.#busy.delete(side)
  }

  /**
   * @param {Side} order
   * @param {number} count
   */
  async #extend(order, count) {
    const edge = this.#events.at(order === 'desc' ? 0 : -1)
    if (edge === undefined) return
    const wanted = neighboursOf(edge)
    let after = /** @type {string | null} */ (wanted.after)
    for (let missing = count; missing > 0 && after !== null;) {
      const { events, next } = await this.#page({ ...wanted, order, after, limit: `${missing}` })
      if (order === 'desc') this.#events.unshift(...events.toReversed())
      else this.#events.push(...events)
      missing -= events.length
      after = next
    }
    buttons[order].hidden = after === null
    showRows(list, this.#events, this.#view)
    const own = list.children[this.#events.findIndex((one) => one.position === this.#position)]
    if (own !== undefined) setAttributes(own, { 'aria-current': 'true' })
  }

  /** @param {Record<string, string>} parameters */
  async #page(parameters) {
    const { signal } = this.#run
    const onRetry = (/** @type {AskError} */ error) => banner(errorText(error, true))
    const page = await patiently(() => this.#ask(parameters, signal), { signal, onRetry })
    signal.throwIfAborted()
    banner('')
    return page
  }

  /** @param {() => Promise<void>} work */
  async #showingErrors(work) {
    banner('')
    try {
      await work()
    } catch (error) {
      if (this.#run.signal.aborted) return
      if (!(error instanceof AskError)) throw error
      if (about.textContent === LOADING) setText(about, '')
      banner(errorText(error, false), error)
    }
  }
}
