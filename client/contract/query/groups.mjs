// The counts of GET /histogram by interval and group. A node adds events to them, and a client adds responses.
//
// This is JavaScript, because the explorer loads it as it is.

import { Sketch } from './sketch.mjs'

/**
 * @typedef {import('../api/search.ts').Series} Series
 * @typedef {import('../api/search.ts').Histogram} Histogram
 * @typedef {Pick<Histogram, 'counts' | 'by_level' | 'groups' | 'other'>} Counted
 */

const HISTOGRAM_GROUPS_MAX = 2_000
/** Groups times intervals. */
const HISTOGRAM_CELLS_MAX = 200_000

/** An empty sketch takes as much memory as so many buckets. */
const SKETCH_BUCKETS = 8

/** Of one response. */
export const groupsMaxOf = (/** @type {number} */ intervals) =>
  Math.min(HISTOGRAM_GROUPS_MAX, Math.floor(HISTOGRAM_CELLS_MAX / intervals))

export class Group {
  /** @type {string | undefined} */
  example

  /**
   * @param {number} intervals
   * @param {boolean} hasNumbers
   */
  constructor(intervals, hasNumbers) {
    this.counts = new Float64Array(intervals)
    /** @type {(Sketch | null)[]} */
    this.sketches = new Array(hasNumbers ? intervals : 0).fill(null)
  }

  /** @param {number} interval */
  sketchAt(interval) {
    this.sketches[interval] ??= new Sketch()
    return this.sketches[interval]
  }

  /** @param {Pick<Series, 'counts' | 'sketches'>} series */
  merge({ counts, sketches = [] }) {
    addTo(this.counts, counts)
    for (const [interval, sketch] of sketches.entries())
      if (sketch) this.sketchAt(interval).merge(sketch)
  }

  /** @returns {Series} */
  toJSON() {
    const counts = Array.from(this.counts)
    const count = counts.reduce((sum, one) => sum + one, 0)
    if (this.sketches.length === 0) return { count, counts }
    const sketches = this.sketches.map((sketch) => sketch?.toJSON() ?? null)
    const all = sketches.reduce((sum, one) => (one ? sum.merge(one) : sum), new Sketch())
    return { count, without_number: count - all.count, ...all.statistics(), counts, sketches }
  }
}

export class Groups {
  /** Null stands for the events without the field. */
  byValue = /** @type {Map<string | null, Group>} */ (new Map())
  #hasNumbers
  #room

  /**
   * @param {number} intervals
   * @param {boolean} hasNumbers
   * @param {number} groupsMax the first so many values get groups, and all later ones share `other`
   */
  constructor(intervals, hasNumbers, groupsMax = groupsMaxOf(intervals)) {
    /** An event counts once here, however many groups it is in. */
    this.counts = new Float64Array(intervals)
    this.other = new Group(intervals, hasNumbers)
    this.#hasNumbers = hasNumbers
    this.#room = groupsMax
  }

  /** In all sketches. Nothing else grows without a bound. */
  get buckets() {
    let buckets = 0
    for (const { sketches } of [this.other, ...this.byValue.values()])
      for (const sketch of sketches) buckets += sketch ? SKETCH_BUCKETS + sketch.buckets.size : 0
    return buckets
  }

  /** @param {string | null} value */
  of(value) {
    let group = this.byValue.get(value)
    if (group !== undefined) return group
    if (value !== null && this.#room-- <= 0) return this.other
    group = new Group(this.counts.length, this.#hasNumbers)
    // A copy, because a slice would keep its whole text alive.
    this.byValue.set(structuredClone(value), group)
    return group
  }

  /** @param {Counted} response */
  merge({ counts, by_level, groups, other }) {
    addTo(this.counts, counts)
    if (other) this.other.merge(other)
    for (const series of groups ?? []) {
      const group = this.of(series.value)
      group.merge(series)
      group.example ??= series.example
    }
    if (groups) return
    for (const [level, own] of Object.entries(by_level ?? { none: counts }))
      this.of(level === 'none' ? null : level).merge({ counts: own })
  }

  /** The largest groups come first. */
  toJSON() {
    const groups = [...this.byValue]
      .filter(([, { counts }]) => counts.some(Boolean))
      .map(([value, group]) => ({
        value,
        ...(group.example !== undefined && { example: group.example }),
        ...group.toJSON(),
      }))
      .sort(
        (a, b) =>
          b.count - a.count ||
          (b.value === null || (a.value !== null && a.value < b.value) ? -1 : 1),
      )
    const other = this.other.toJSON()
    const cut = other.count > 0
    return { counts: Array.from(this.counts), groups, cut, ...(cut && { other }) }
  }
}

/** @type {(sums: Float64Array, counts: readonly number[]) => void} */
function addTo(sums, counts) {
  for (let interval = 0; interval < counts.length; interval++)
    sums[interval] = (sums[interval] ?? 0) + (counts[interval] ?? 0)
}
