// Sends a change of many messages in parts, and says how far it has come. Each part names the state that it
// expects, so it is safe to repeat after a failover.

import { PENDING_STATES } from '../../../../client/contract/api/queue-sources.mjs'
import { sendWithoutRefused } from '../../../../client/contract/api/refused-positions.mjs'
import { AskError, ask, patiently } from '../common/ask.mjs'
import { counted, whole } from '../common/format.mjs'
import { troubleText } from '../common/trouble.mjs'
import { PATIENCE_MS } from './requests.mjs'

/** @typedef {{ redriven?: number, stopped_early?: true, discarded?: number[] }} Answer */

/** In place of a state: all that a discard of a source covers. */
export const PENDING = 'waiting, retrying or scheduled'
export const POSITIONS_PER_REQUEST = 1_000

export class Change {
  count = 0
  /** A request got no response, so `count` may be too low. */
  isInDoubt = false
  /** The group had no room for a part. The later parts are not sent, because they would overtake it. */
  isFull = false
  #action
  #listing
  #positions

  /**
   * @param {{ route: string, doing: string, done: string }} action
   * @param {import('./requests.mjs').Listing} listing
   * @param {readonly number[]} positions
   */
  constructor(action, listing, positions) {
    this.#action = action
    this.#listing = listing
    this.#positions = positions
  }

  get result() {
    return `${this.#action.done} ${this.#share}.`
  }

  get #share() {
    const all = counted(this.#positions.length, 'message')
    const isBound = this.isInDoubt && this.count < this.#positions.length
    return `${isBound ? 'at least ' : ''}${whole(this.count)} of ${all}`
  }

  /** @param {(progress: string) => void} show */
  async run(show) {
    const showProgress = (trouble = '') =>
      show(`${this.#action.doing} … ${this.#share} so far. Keep this page open. ${trouble}`.trim())
    const how = {
      send: (/** @type {readonly number[]} */ part) =>
        patiently(() => this.#send(part), {
          patienceMs: PATIENCE_MS,
          onRetry: (error) => showProgress(troubleText(error, true)),
        }),
      refusedBy: (/** @type {unknown} */ error) =>
        error instanceof AskError ? error.positions : [],
    }
    const warn = (/** @type {Event} */ leaving) => leaving.preventDefault()
    addEventListener('beforeunload', warn)
    try {
      for (let at = 0; at < this.#positions.length && !this.isFull; at += POSITIONS_PER_REQUEST) {
        showProgress()
        await sendWithoutRefused(this.#positions.slice(at, at + POSITIONS_PER_REQUEST), how)
      }
    } finally {
      removeEventListener('beforeunload', warn)
    }
  }

  /** @param {readonly number[]} positions */
  async #send(positions) {
    const { topic, group, state } = this.#listing
    const content = { topic, group, positions, state: state === PENDING ? PENDING_STATES : state }
    try {
      const answer = /** @type {Answer} */ (
        await ask(this.#action.route, { method: 'POST', content })
      )
      this.count += answer.redriven ?? answer.discarded?.length ?? 0
      this.isFull ||= answer.stopped_early === true
    } catch (error) {
      this.isInDoubt ||= error instanceof AskError && error.mayHaveEffect
      throw error
    }
  }
}
