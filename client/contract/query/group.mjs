// The counts and numbers of one value, by interval.
//
// This is JavaScript, because the explorer loads it as it is.

import { Sketch } from './sketch.mjs'

/** @typedef {import('../api/search.ts').Series} Series */

/** An empty sketch takes as much memory as so many buckets. */
const SKETCH_BUCKETS = 8

export class Group {
  /** @type {string | undefined} */
  example
  count = 0
  /** At most so many more events have its value, and are counted in `other`. */
  missedMax = 0
  /** Whoever holds it must then ask for its value's group again. */
  isEvicted = false
  #intervals
  #hasNumbers
  /** Most rare values occur in one interval. So the arrays have only that one, until a second one comes. */
  #first = 0
  #counts = /** @type {number[]} */ ([])
  #sketches = /** @type {(Sketch | null)[]} */ ([])

  /**
   * @param {number} intervals
   * @param {boolean} hasNumbers
   */
  constructor(intervals, hasNumbers) {
    this.#intervals = intervals
    this.#hasNumbers = hasNumbers
  }

  get countMax() {
    return this.count + this.missedMax
  }

  /** -Infinity without numbers. */
  get p95() {
    const sketches = this.#sketches.filter((one) => one !== null)
    const all =
      sketches.length > 1
        ? sketches.reduce((sum, one) => sum.merge(one.toJSON()), new Sketch())
        : sketches[0]
    return all?.percentile(95) ?? Number.NEGATIVE_INFINITY
  }

  get buckets() {
    return this.#sketches.reduce(
      (sum, one) => sum + (one ? SKETCH_BUCKETS + one.buckets.size : 0),
      0,
    )
  }

  /**
   * @param {number} interval
   * @param {number} events
   */
  add(interval, events) {
    if (this.#counts.length === 0) {
      this.#first = interval
      this.#counts = [0]
      if (this.#hasNumbers) this.#sketches = [null]
    } else if (this.#counts.length === 1 && interval !== this.#first) this.#widen()
    const place = interval - this.#first
    this.#counts[place] = (this.#counts[place] ?? 0) + events
    this.count += events
  }

  /** @param {number} interval one to which events were added */
  sketchAt(interval) {
    const sketch = this.#sketches[interval - this.#first] ?? new Sketch()
    this.#sketches[interval - this.#first] = sketch
    return sketch
  }

  /**
   * @param {Pick<Series, 'counts' | 'sketches'>} series
   * @param {number} first the interval at which it begins
   */
  merge({ counts, sketches = [] }, first = 0) {
    counts.forEach((count, place) => {
      const sketch = sketches[place]
      if (count > 0) this.add(first + place, count)
      if (sketch) this.sketchAt(first + place).merge(sketch)
    })
  }

  /** @param {Group} other */
  evictTo(other) {
    other.merge(this.#series(), this.#first)
    this.isEvicted = true
  }

  /** @returns {Series} */
  toJSON() {
    this.#widen()
    const { count } = this
    const { counts, sketches } = this.#series()
    if (!this.#hasNumbers) return { count, counts }
    const all = sketches.reduce((sum, one) => (one ? sum.merge(one) : sum), new Sketch())
    return { count, without_number: count - all.events, ...all.statistics(), counts, sketches }
  }

  #series() {
    return {
      counts: [...this.#counts],
      sketches: this.#sketches.map((one) => one?.toJSON() ?? null),
    }
  }

  #widen() {
    if (this.#counts.length === this.#intervals) return
    /** @type {<Cell>(cells: Cell[], empty: Cell) => Cell[]} */
    const widened = ([cell], empty) =>
      new Array(this.#intervals).fill(empty).fill(cell ?? empty, this.#first, this.#first + 1)
    this.#counts = widened(this.#counts, 0)
    if (this.#hasNumbers) this.#sketches = widened(this.#sketches, null)
    this.#first = 0
  }
}
