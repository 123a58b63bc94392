// The counts of GET /histogram by interval and group. A node adds events to them, and a client adds responses.
//
// Of too many values it keeps the commonest, as a mergeable Space-Saving summary (Metwally et al., 2005).
// It also keeps the few with the highest p95, because the slowest route is often a rare one.
// Invariant: a value has from `count` to `countMax` events if it has a group, and else at most #unlistedMax.
//
// This is JavaScript, because the explorer loads it as it is.

import { Group } from './group.mjs'

/**
 * @typedef {import('../api/search.ts').Histogram} Histogram
 * @typedef {Pick<Histogram, 'counts' | 'by_level' | 'groups' | 'other' | 'unlisted_max'>} Counted
 */

const HISTOGRAM_GROUPS_MAX = 2_000
/** Groups times intervals. */
const HISTOGRAM_CELLS_MAX = 200_000
/** For so many of the commonest groups, it keeps one more for its high numbers. */
const GROUPS_PER_HIGHEST = 100

/** Of one response. */
export const groupsMaxOf = (/** @type {number} */ intervals) =>
  Math.min(HISTOGRAM_GROUPS_MAX, Math.floor(HISTOGRAM_CELLS_MAX / intervals))

export class Groups {
  /** Null stands for the events without the field. */
  byValue = /** @type {Map<string | null, Group>} */ (new Map())
  #hasNumbers
  #groupsMax
  #unlistedMax = 0

  /**
   * @param {number} intervals
   * @param {boolean} hasNumbers
   * @param {number} groupsMax the commonest so many values keep their groups, and all others share `other`
   */
  constructor(intervals, hasNumbers, groupsMax = groupsMaxOf(intervals)) {
    /** An event counts once here, however many groups it is in. */
    this.counts = new Float64Array(intervals)
    this.other = new Group(intervals, hasNumbers)
    this.#hasNumbers = hasNumbers
    this.#groupsMax = groupsMax
  }

  /** In all sketches. Nothing else grows without a bound. */
  get buckets() {
    let { buckets } = this.other
    for (const group of this.byValue.values()) buckets += group.buckets
    return buckets
  }

  /**
   * It may evict other groups.
   * @param {string | null} value
   */
  of(value) {
    const group = this.byValue.get(value)
    if (group !== undefined) return group
    if (this.byValue.size > 2 * this.#groupsMax) this.#evictRarest()
    return this.#open(value)
  }

  /**
   * @param {Counted} response
   * @param {number} first the interval at which it begins
   */
  merge({ counts, by_level, groups, other, unlisted_max = 0 }, first = 0) {
    for (const [place, count] of counts.entries())
      this.counts[first + place] = (this.counts[first + place] ?? 0) + count
    if (groups === undefined) {
      for (const [level, own] of Object.entries(by_level ?? { none: counts }))
        this.of(level === 'none' ? null : level).merge({ counts: own }, first)
      return
    }
    if (other) this.other.merge(other, first)
    for (const series of groups) {
      const group = this.byValue.get(series.value) ?? this.#open(series.value)
      group.merge(series, first)
      group.missedMax += (series.count_max ?? series.count) - series.count
      group.example ??= series.example
    }
    const listed = new Set(groups.map(({ value }) => value))
    for (const [value, group] of this.byValue)
      if (value !== null && !listed.has(value)) group.missedMax += unlisted_max
    this.#unlistedMax += unlisted_max
    this.#evictRarest()
  }

  /** The largest groups come first. */
  toJSON() {
    this.#evictRarest()
    const groups = [...this.byValue]
      .filter(([, { count }]) => count > 0)
      .map(([value, group]) => ({
        value,
        ...(group.example !== undefined && { example: group.example }),
        ...group.toJSON(),
        ...(group.missedMax > 0 && { count_max: group.countMax }),
      }))
      .sort(
        (a, b) =>
          b.count - a.count ||
          (b.value === null || (a.value !== null && a.value < b.value) ? -1 : 1),
      )
    const cut = this.other.count > 0
    const rest = cut && { other: this.other.toJSON(), unlisted_max: this.#unlistedMax }
    return { counts: Array.from(this.counts), groups, cut, ...rest }
  }

  /** @param {string | null} value */
  #open(value) {
    const group = new Group(this.counts.length, this.#hasNumbers)
    if (value !== null) group.missedMax = this.#unlistedMax
    this.byValue.set(value, group)
    return group
  }

  /** The events without the field always keep their group. */
  #evictRarest() {
    if (this.byValue.size <= this.#groupsMax) return
    const ranked = [...this.byValue]
      .filter(([value]) => value !== null)
      .sort((a, b) => b[1].countMax - a[1].countMax || b[1].count - a[1].count)
    const room = this.#hasNumbers ? Math.floor(this.#groupsMax / GROUPS_PER_HIGHEST) : 0
    const highest = highestOf(ranked, room)
    for (const [value, group] of ranked.slice(this.#groupsMax)) {
      if (highest.has(group)) continue
      this.#unlistedMax = Math.max(this.#unlistedMax, group.countMax)
      group.evictTo(this.other)
      this.byValue.delete(value)
    }
  }
}

/**
 * Of groups with the same p95, the earlier ones win.
 * @param {readonly [unknown, Group][]} entries
 * @param {number} count
 */
function highestOf(entries, count) {
  const rated = count === 0 ? [] : entries.map(([, group]) => ({ group, p95: group.p95 }))
  rated.sort((a, b) => b.p95 - a.p95 || 0)
  return new Set(rated.slice(0, count).map(({ group }) => group))
}
