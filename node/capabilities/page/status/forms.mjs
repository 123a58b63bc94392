// The forms with which people can try the node: publish a test event, ask whether an event is stored,
// and start a search in the explorer.

import { AskError, ask, connection, patiently, urlOf } from '../common/ask.mjs'
import { byId, element, setAttributes, setText } from '../common/dom.mjs'
import { addressOf } from '../explorer/query.mjs'
import { seenAnswer, sentAnswer, unseenAnswer, unsentAnswer } from './answers.mjs'

/**
 * @typedef {import('./answers.mjs').Id} Id
 * @typedef {import('./answers.mjs').Result} Result
 * @typedef {import('./answers.mjs').Answer} Answer
 * @typedef {import('./answers.mjs').Attempts} Attempts
 *
 * @typedef {object} Kind
 * @property {string} route
 * @property {(id: Id) => object} contentOf
 * @property {(id: Id, result: Result, wasInDoubt: boolean) => Answer} answered
 * @property {(attempts: Attempts) => Answer} unanswered
 */

const HEADERS = { prefer: 'tell-forgotten' }

let isLeaderless = false

/** Repeats its request until it knows the outcome, or gets another one. The id makes that safe. */
class IdForm {
  #name
  #kind
  #run = new AbortController()
  /** Null once there is a result. */
  #attempts = /** @type {Attempts | null} */ (null)

  /**
   * @param {'send' | 'seen'} name
   * @param {Kind} kind
   */
  constructor(name, kind) {
    this.#name = name
    this.#kind = kind
    byId(name, HTMLFormElement).addEventListener('submit', (event) => {
      event.preventDefault()
      void this.#submit(this.id)
    })
    connection.addEventListener('change', () => this.showAttempts())
  }

  get id() {
    const entered = (/** @type {string} */ part) =>
      byId(`${this.#name}-${part}`, HTMLInputElement).value
    return { topic: entered('topic'), event_id: entered('id') }
  }

  showAttempts() {
    if (this.#attempts === null) return
    this.#show(this.#kind.unanswered({ ...this.#attempts, isOverdue: connection.overdue > 0 }))
  }

  /** @param {Id} id */
  async #submit(id) {
    this.#run.abort()
    this.#run = new AbortController()
    const { signal } = this.#run
    const { route, contentOf, answered } = this.#kind
    const attempts = /** @type {Attempts} */ ({ error: null, isRunning: true, isInDoubt: false })
    const failed = (/** @type {AskError} */ error) => {
      attempts.error = error
      attempts.isInDoubt ||= error.mayHaveEffect
      this.showAttempts()
    }
    this.#attempts = attempts
    this.showAttempts()
    const request = () =>
      ask(route, { method: 'POST', content: contentOf(id), headers: HEADERS, signal })
    try {
      const body = await patiently(request, { signal, onRetry: failed })
      const [result] = /** @type {{ results: [Result] }} */ (body).results
      this.#attempts = null
      this.#show(answered(id, result, attempts.isInDoubt))
    } catch (error) {
      if (signal.aborted) return
      if (!(error instanceof AskError)) throw error
      attempts.isRunning = false
      failed(error)
    }
  }

  /** @param {Answer} answer */
  #show({ tone, text, href }) {
    const paragraph = byId(`${this.#name}-answer`, HTMLParagraphElement)
    setAttributes(paragraph, { 'data-tone': tone })
    setText(paragraph, text)
    if (href) paragraph.append(' ', element('a', { href }, 'Whole event'))
  }
}

new IdForm('seen', {
  route: '/seen',
  contentOf: (id) => ({ ids: [id] }),
  answered: seenAnswer,
  unanswered: unseenAnswer,
})

const sending = new IdForm('send', {
  route: '/publish',
  contentOf: (id) => id,
  answered: (_, result, wasInDoubt) => sentAnswer(result, wasInDoubt),
  unanswered: (attempts) => unsentAnswer(attempts, isLeaderless),
})

/** @param {boolean} hasNoLeader the response to a publish says so only after its deadline */
export function showLeaderless(hasNoLeader) {
  isLeaderless = hasNoLeader
  sending.showAttempts()
}

/**
 * In the command for a terminal, the JSON text is inside single quotes. So a single quote in the
 * text must be written differently.
 */
function showExample() {
  const quoted = JSON.stringify(sending.id).replaceAll("'", "'\\''")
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
