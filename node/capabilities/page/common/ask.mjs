// How all pages ask their node, and repeat a request that has failed for a reason that will pass.

import { keepDigits } from '../../../../client/contract/api/keep-digits.mjs'

/** A node waits ten seconds for a leader, and a search may queue behind others. */
const TIMEOUT_MS = 30_000
/** Well above the second for which live mode lets the node wait. */
const OVERDUE_MS = 4_000
const RETRY_PAUSE_MS = 1_000
const SILENT = 'This node does not answer.'
const REST_FACTOR = 10
const REST_MS_MAX = 5_000

/**
 * @typedef {object} Asking
 * @property {'POST' | 'PUT' | 'DELETE'} [method]
 * @property {object | undefined} [content] sent as JSON
 * @property {Record<string, string>} [headers]
 * @property {AbortSignal} [signal]
 * @property {number} [timeoutMs]
 * @property {(text: string) => unknown} [parse] by default, JSON.parse
 *
 * @typedef {object} Reply
 * @property {unknown} body
 * @property {number} size in characters
 * @property {string | null} history changes with each restore
 *
 * @typedef {object} Patience
 * @property {(error: AskError) => void} [onRetry]
 * @property {AbortSignal} [signal]
 * @property {number} [patienceMs] by default, without end
 * @property {typeof sleep} [pause]
 */

/** What all requests of this page have shown. It dispatches `change` when `overdue` changes. */
export const connection = Object.assign(new EventTarget(), {
  /** Such as `1/3`. */
  shard: /** @type {string | null} */ (null),
  /** Requests whose response should have begun by now. */
  overdue: 0,
})

/** The page can show the message to the user. */
export class AskError extends Error {
  /**
   * @param {string} message
   * @param {Response} [response] absent if none came
   * @param {{ code?: string, field?: string, positions?: number[] }} [refused] the parameter or the messages that the node has refused
   */
  constructor(message, response, { code, field, positions = [] } = {}) {
    super(message)
    this.status = response?.status ?? null
    this.code = code
    this.field = field
    this.positions = positions
    this.retryAfterMs = 1_000 * Number(response?.headers.get('retry-after')) || null
    /** If false, the node is there, and has refused. A proxy whose node is away gives no code. */
    this.isOutage = code === undefined && [null, 502, 503, 504].includes(this.status)
    this.isTransient = this.isOutage || this.status === 429 || this.status === 503
    /** Nobody knows whether a write has taken effect. */
    this.mayHaveEffect = code === undefined ? this.isTransient : code === 'outcome_unknown'
  }
}

/**
 * It leaves out a name and a password in the address of the page: fetch() refuses them, and a copied
 * link must not have them.
 * @param {string} link relative to the page
 */
export const urlOf = (link) => new URL(link, location.origin + location.pathname).href

/**
 * @param {string} path as the node sees it, such as `/topics`
 * @param {Asking} [asking]
 */
export const ask = async (path, asking) => (await exchange(path, asking)).body

/**
 * @param {string} path
 * @param {Asking} [asking]
 * @returns {Promise<Reply>}
 */
export async function exchange(path, asking = {}) {
  const { method = 'GET', content, headers, signal, timeoutMs = TIMEOUT_MS } = asking
  const timeout = AbortSignal.timeout(timeoutMs)
  let response
  let text
  try {
    response = await watched(
      fetch(urlOf(`.${path}`), {
        ...{ method, cache: 'no-store', redirect: 'error' },
        headers: { ...(content && { 'content-type': 'application/json' }), ...headers },
        body: content ? JSON.stringify(content) : null,
        signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
      }),
    )
    text = await response.text()
  } catch {
    const late = `The request has timed out after ${timeoutMs / 1_000} s.`
    throw new AskError(timeout.aborted ? late : SILENT)
  }
  connection.shard = response.headers.get('sekali-shard') ?? connection.shard
  if (!response.ok) throw refusal(response, text)
  const body = (asking.parse ?? JSON.parse)(text)
  return { body, size: text.length, history: response.headers.get('sekali-history') }
}

/** @param {Promise<Response>} response */
async function watched(response) {
  const count = (/** @type {number} */ change) => {
    connection.overdue += change
    connection.dispatchEvent(new Event('change'))
  }
  let isOverdue = false
  const timer = setTimeout(() => {
    isOverdue = true
    count(1)
  }, OVERDUE_MS)
  try {
    return await response
  } finally {
    clearTimeout(timer)
    if (isOverdue) count(-1)
  }
}

/**
 * @template Answer
 * @param {() => Promise<Answer>} request safe to repeat
 * @param {Patience} [patience]
 */
export async function patiently(request, patience = {}) {
  const { onRetry, signal = new AbortController().signal, pause = sleep } = patience
  for (const endMs = performance.now() + (patience.patienceMs ?? Number.POSITIVE_INFINITY); ;) {
    try {
      return await request()
    } catch (error) {
      // A full group stays full until its workers catch up.
      const passes =
        error instanceof AskError && error.isTransient && error.code !== 'limit_reached'
      if (!passes || signal.aborted || performance.now() > endMs) throw error
      onRetry?.(error)
      await pause(error.retryAfterMs ?? RETRY_PAUSE_MS, signal)
    }
  }
}

/**
 * @param {number} ms
 * @param {AbortSignal} signal rejects it
 * @returns {Promise<void>}
 */
export function sleep(ms, signal) {
  return new Promise((resolve, reject) => {
    const end = () => {
      clearTimeout(timer)
      signal.removeEventListener('abort', end)
      if (signal.aborted) reject(signal.reason)
      else resolve()
    }
    const timer = setTimeout(end, signal.aborted ? 0 : ms)
    signal.addEventListener('abort', end)
  })
}

/**
 * Limits how often a part of the page asks the node. The returned function can be called at any
 * time, but runs `refresh` only if the last run began long enough ago. If the node is slow, the
 * pause is longer.
 * @template {unknown[]} Values
 * @param {number} everyMs
 * @param {(...values: Values) => Promise<void>} refresh
 */
export function limited(everyMs, refresh) {
  let nextMs = 0
  return async (/** @type {Values} */ ...values) => {
    const beganMs = performance.now()
    if (beganMs < nextMs) return
    nextMs = Number.POSITIVE_INFINITY
    try {
      await refresh(...values)
    } catch (error) {
      // The headline of the page already says that the node is away, or refuses.
      if (!(error instanceof AskError)) throw error
    } finally {
      const tookMs = performance.now() - beganMs
      nextMs = beganMs + Math.max(everyMs, Math.min(REST_MS_MAX, REST_FACTOR * tookMs))
    }
  }
}

/**
 * @param {Response} response
 * @param {string} text
 */
function refusal(response, text) {
  try {
    const { title, detail, code, field, positions } = JSON.parse(text)
    return new AskError(`${title}: ${detail}.`, response, { code, field, positions })
  } catch {
    const error = new AskError(`This node answered with status ${response.status}.`, response)
    return error.isOutage ? new AskError(SILENT, response) : error
  }
}

/**
 * Parses JSON without changing numbers.
 * @param {string} text
 * @returns {unknown}
 */
export function parseExactly(text) {
  return JSON.parse(text, keepDigits)
}
