// The rows of a search, in the order of their timestamps: pages from the node, and what live mode adds.
//
// Invariant: but for `dropped`, `rows` has each known match up to #edge. A late event behind #edge is
// left to a later page.
//
// Live mode lists an event from the future at its time of arrival, so that it cannot bury the current ones.
// Rows may then lie behind #edge, and a later page skips them.

import { cursorText } from '../../../../client/contract/query/time-cursor.mjs'
import { instantMsOf } from './query.mjs'

/**
 * @typedef {import('./fields.mjs').StoredEvent} StoredEvent
 * @typedef {{ event: StoredEvent, size: number }} Row `size`: its share of the response, in characters
 */

const ROWS_A_PAGE = 100
/** A timestamp that is further ahead of its arrival is from the future. */
const AHEAD_MS_MAX = 60_000
const ROWS_MAX = 1_000
export const SIZE_A_PAGE = 4 * 2 ** 20
const SIZE_MAX = 32 * 2 ** 20

export class Listing {
  rows = /** @type {Row[]} */ ([])
  /** How many of the first rows have made room for later ones. */
  dropped = 0
  isComplete = false

  #order
  #edge = /** @type {StoredEvent | null} */ (null)
  #cursor = /** @type {string | null} */ (null)
  #wanted = { rows: ROWS_A_PAGE, size: SIZE_A_PAGE }

  /** @param {'asc' | 'desc'} order */
  constructor(order) {
    this.#order = order
  }

  get wantsPage() {
    return !this.isComplete && this.#wanted.rows > 0 && this.#wanted.size > 0
  }

  /** @returns {Record<string, string>} the parameters of the next page */
  get page() {
    const after = this.#cursor === null ? {} : { after: this.#cursor }
    return { sort: 'time', order: this.#order, limit: String(this.#wanted.rows), ...after }
  }

  wantMore() {
    // The node's cursor may be in the middle of a scan, which would miss events that came since.
    if (!this.wantsPage && this.#edge !== null) this.#cursor = cursorText({ after: this.#edge })
    this.#wanted = { rows: ROWS_A_PAGE, size: SIZE_A_PAGE }
  }

  /**
   * @param {readonly Row[]} page
   * @param {string | null} next
   * @param {number} lastPosition later events are not counted yet, so they are left to live mode
   */
  addPage(page, next, lastPosition) {
    const listed = new Set(this.rows.map(({ event }) => event.position))
    const found = page.filter(
      ({ event: { position } }) => position <= lastPosition && !listed.has(position),
    )
    this.#wanted.rows -= found.length
    this.#wanted.size -= sizeOf(found)
    this.#edge = page.at(-1)?.event ?? this.#edge
    this.#cursor = next
    this.isComplete = next === null
    const all = [...this.rows, ...found]
    this.rows = bounded(all.toReversed()).reverse()
    this.dropped += all.length - this.rows.length
  }

  /**
   * Only for the newest first, and while no page is wanted.
   * @param {readonly Row[]} arrived
   */
  addNew(arrived) {
    const edge = this.isComplete ? null : this.#edge
    const isWithin = (/** @type {StoredEvent} */ event) => edge === null || byTime(event, edge) >= 0
    const hasFutureEdge = (/** @type {StoredEvent} */ event) =>
      edge !== null && exactMs(edge) > Date.parse(event.received_at)
    const added = arrived.filter(({ event }) => isWithin(event) || hasFutureEdge(event))
    const all = [...added, ...this.rows].sort((one, other) => byLiveTime(other.event, one.event))
    this.rows = bounded(all)
    if (this.rows.length === all.length) return
    const cut = new Set(all.slice(this.rows.length).map(({ event }) => event))
    const known = all.map(({ event }) => event).filter(isWithin)
    known.sort((one, other) => byTime(other, one))
    const gap = known.findIndex((event) => cut.has(event))
    if (gap !== -1) this.#edge = known[gap - 1] ?? null
    this.#cursor = null
    this.isComplete = false
    this.#wanted.rows = 0
  }
}

/** @type {(one: StoredEvent, other: StoredEvent) => number} */
const byTime = (one, other) => exactMs(one) - exactMs(other) || one.position - other.position

/** @type {typeof byTime} */
const byLiveTime = (one, other) => liveMs(one) - liveMs(other) || one.position - other.position

/** @param {StoredEvent} event */
function liveMs(event) {
  const [ms, receivedMs] = [exactMs(event), Date.parse(event.received_at)]
  return ms > receivedMs + AHEAD_MS_MAX ? receivedMs : ms
}

/** @param {StoredEvent} event */
const exactMs = ({ timestamp }) =>
  instantMsOf(timestamp) + Number(`0.${/\.\d{3}(\d+)/.exec(timestamp)?.[1] ?? 0}`)

/** @param {readonly Row[]} rows */
export const sizeOf = (rows) => rows.reduce((sum, { size }) => sum + size, 0)

/** @param {readonly Row[]} rows */
function bounded(rows) {
  let total = 0
  return rows.slice(0, ROWS_MAX).filter(({ size }, place) => {
    total += size
    return place === 0 || total <= SIZE_MAX
  })
}
