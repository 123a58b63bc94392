// The intervals of the histogram and their counts by level. Intervals have round lengths and, unless the
// user has fixed the start, begin at round local times.

import { LEVELS, levelOf } from '../../../../client/contract/logs/log-record.mjs'
import { instantMsOf } from './query.mjs'

/** The most severe first. */
export const KINDS = /** @type {const} */ ([...LEVELS.toReversed(), 'none'])

/**
 * @typedef {(typeof KINDS)[number]} Kind
 * @typedef {Partial<Record<Kind, number>>} Counts
 */

const BARS_MAX = 90
const [SECOND, MINUTE, HOUR, DAY] = [1_000, 60_000, 3_600_000, 86_400_000]
const STEPS_MS = [
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500],
  ...[1, 2, 5, 10, 15, 30].map((count) => count * SECOND),
  ...[1, 2, 5, 10, 15, 30].map((count) => count * MINUTE),
  ...[1, 2, 3, 6, 12].map((count) => count * HOUR),
  ...[1, 2, 7, 14].map((count) => count * DAY),
]

export class Tally {
  /** By the start of the interval. Also has those after the end, for clocks that are ahead. */
  #counts = /** @type {Map<number, Counts>} */ (new Map())

  /**
   * @param {number} sinceMs
   * @param {number} untilMs exclusive
   * @param {{ since: boolean, until: boolean }} fixed an end that is not fixed is rounded outwards
   */
  constructor(sinceMs, untilMs, fixed) {
    this.stepMs = roundStep((untilMs - sinceMs) / BARS_MAX)
    this.sinceMs = fixed.since ? sinceMs : roundDown(sinceMs, this.stepMs)
    this.untilMs = fixed.until ? untilMs : this.#startOf(untilMs) + this.stepMs
  }

  /** Up to here, the node counts by interval, so that live mode can move the end. */
  get horizonMs() {
    return this.untilMs + BARS_MAX * this.stepMs
  }

  /** @returns {Counts[]} */
  get bars() {
    const length = Math.ceil((this.untilMs - this.sinceMs) / this.stepMs)
    return Array.from({ length }, (_, bar) => this.#counts.get(this.timeOf(bar)) ?? {})
  }

  /** Of the bars, and of all later events. */
  get byLevel() {
    return merged([...this.#counts.values()])
  }

  get total() {
    return sumOf(this.byLevel)
  }

  /** How many events are after the last bar. */
  get later() {
    return this.total - sumOf(merged(this.bars))
  }

  /** @param {number} bar the last one may be short, so the one after it begins at `untilMs` */
  timeOf(bar) {
    return Math.min(this.sinceMs + bar * this.stepMs, this.untilMs)
  }

  /** @param {import('../../../../client/contract/api/search.ts').Histogram} histogram */
  addAll({ since, step_ms, by_level = {} }) {
    for (const kind of KINDS) {
      for (const [bar, count] of (by_level[kind] ?? []).entries()) {
        this.#add(instantMsOf(since) + bar * step_ms, kind, count)
      }
    }
  }

  /** @param {{ timestamp: string, payload?: unknown }} event */
  addEvent({ timestamp, payload }) {
    this.#add(instantMsOf(timestamp), levelOf(payload) ?? 'none', 1)
  }

  /**
   * @param {number} timeMs
   * @param {Kind} kind
   * @param {number} count
   */
  #add(timeMs, kind, count) {
    if (count === 0 || timeMs < this.sinceMs) return
    const startMs = timeMs < this.horizonMs ? this.#startOf(timeMs) : Number.POSITIVE_INFINITY
    this.#counts.set(startMs, merged([this.#counts.get(startMs) ?? {}, { [kind]: count }]))
  }

  /**
   * Moves the end beyond `nowMs`.
   * @param {number} nowMs
   * @param {boolean} slides whether the start moves with it
   * @returns {boolean} false, with nothing moved, if the range has outgrown its step
   */
  advance(nowMs, slides) {
    const byMs = Math.max(0, this.#startOf(nowMs) + this.stepMs - this.untilMs)
    if (this.untilMs + byMs - this.sinceMs > 2 * BARS_MAX * this.stepMs) return false
    this.untilMs += byMs
    if (slides) this.sinceMs += byMs
    for (const startMs of this.#counts.keys()) {
      if (startMs < this.sinceMs) this.#counts.delete(startMs)
    }
    return true
  }

  /** @param {number} timeMs */
  #startOf(timeMs) {
    return this.sinceMs + Math.floor((timeMs - this.sinceMs) / this.stepMs) * this.stepMs
  }
}

/** @param {readonly Counts[]} all */
export function merged(all) {
  const sums = /** @type {Counts} */ ({})
  for (const kind of KINDS) {
    const sum = all.reduce((before, counts) => before + (counts[kind] ?? 0), 0)
    if (sum > 0) sums[kind] = sum
  }
  return sums
}

/** @param {Counts} counts */
export const sumOf = (counts) => Object.values(counts).reduce((sum, count) => sum + count, 0)

/** @param {number} leastMs */
export function roundStep(leastMs) {
  return STEPS_MS.find((stepMs) => stepMs >= leastMs) ?? Math.ceil(leastMs / (30 * DAY)) * 30 * DAY
}

/**
 * @param {number} timeMs
 * @param {number} stepMs
 */
export function roundDown(timeMs, stepMs) {
  const offsetMs = Math.round(new Date(timeMs).getTimezoneOffset() * MINUTE)
  return Math.floor((timeMs - offsetMs) / stepMs) * stepMs + offsetMs
}
