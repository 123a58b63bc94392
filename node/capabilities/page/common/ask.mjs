// Sends a request from the page to its node and returns the answer. Without a good answer within
// two seconds, it throws an error with a text for the user.

import { keepDigits } from '../../../../client/contract/api/keep-digits.mjs'

const ASK_TIMEOUT_MS = 2_000
const REST_FACTOR = 10
const REST_MS_MAX = 5_000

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
    this.shard = response?.headers.get('sekali-shard')
    this.retryAfterMs = 1_000 * Number(response?.headers.get('retry-after')) || null
    /** 502 and 504 come from a proxy whose node is away. */
    this.isTransient = this.status === null || [429, 502, 503, 504].includes(this.status)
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
 * @param {RequestInit} [init]
 * @param {(text: string, headers: Headers) => unknown} [read] converts the text; by default, from JSON
 * @returns {Promise<unknown>}
 */
export async function ask(path, init = {}, read = parseExactly) {
  const signal = AbortSignal.timeout(ASK_TIMEOUT_MS)
  const url = urlOf(`.${path}`)
  let answer
  let text
  try {
    answer = await fetch(url, { cache: 'no-store', redirect: 'error', signal, ...init })
    text = await answer.text()
  } catch {
    throw new AskError('This node does not answer.')
  }
  if (!answer.ok) throw refusal(answer, text)
  return read(text, answer.headers)
}

/**
 * @param {string} path
 * @param {object} content
 */
export function post(path, content) {
  const headers = { 'content-type': 'application/json' }
  return ask(path, { method: 'POST', headers, body: JSON.stringify(content) })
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
      // The headline of the page already says that the node does not answer.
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
    return new AskError(`This node answered with status ${response.status}.`, response)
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
