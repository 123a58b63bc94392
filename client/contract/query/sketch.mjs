// A DDSketch (Masson, Rim and Lee, 2019): it counts numbers in buckets that grow geometrically, so each percentile
// is within 1 % of its value, and the sketches of pages and shards add up without further loss.
//
// This is JavaScript, because the explorer loads it as it is.

/** @typedef {import('../api/search.ts').SketchJson} SketchJson */

const GROWTH = 1.02
const LOG_GROWTH = Math.log(GROWTH)
/** The key of the number 1. It makes the keys of all positive doubles positive. */
const KEY_OF_ONE = 40_000

/** Keys have the order of their numbers. */
export const bucketOf = (/** @type {number} */ number) =>
  number === 0
    ? 0
    : Math.sign(number) * (KEY_OF_ONE + Math.ceil(Math.log(Math.abs(number)) / LOG_GROWTH))

const middleOf = (/** @type {number} */ key) =>
  Math.sign(key) * GROWTH ** (Math.abs(key) - KEY_OF_ONE - 1) * ((2 * GROWTH) / (1 + GROWTH))

export class Sketch {
  count = 0
  /** Fewer than `count` if some have arrays. */
  events = 0
  sum = 0
  min = Number.POSITIVE_INFINITY
  max = Number.NEGATIVE_INFINITY
  buckets = /** @type {Map<number, number>} */ (new Map())

  /** @param {number} number finite */
  add(number, key = bucketOf(number)) {
    this.count += 1
    this.events += 1
    this.sum += number
    if (number < this.min) this.min = number
    if (number > this.max) this.max = number
    this.buckets.set(key, (this.buckets.get(key) ?? 0) + 1)
  }

  /** @param {readonly number[]} numbers at least one */
  addOfOneEvent(numbers) {
    for (const number of numbers) this.add(number)
    this.events -= numbers.length - 1
  }

  /** @param {SketchJson} other */
  merge({ sum, min, max, keys, counts, events }) {
    this.events += events ?? counts.reduce((all, count) => all + count, 0)
    this.sum += sum
    this.min = Math.min(this.min, min)
    this.max = Math.max(this.max, max)
    keys.forEach((key, place) => {
      const count = counts[place] ?? 0
      this.count += count
      this.buckets.set(key, (this.buckets.get(key) ?? 0) + count)
    })
    return this
  }

  /**
   * By the nearest rank: the least number that at least this share of all does not exceed.
   * @param {number} percent
   */
  percentile(percent) {
    let rank = Math.ceil((percent * this.count) / 100)
    if (rank <= 1) return this.min
    if (rank >= this.count) return this.max
    for (const key of Int32Array.from(this.buckets.keys()).sort()) {
      rank -= this.buckets.get(key) ?? 0
      if (rank <= 0) return Math.min(Math.max(middleOf(key), this.min), this.max)
    }
    return this.max
  }

  statistics() {
    if (this.count === 0) return { sum: 0, min: null, max: null, p50: null, p95: null, p99: null }
    const { sum, min, max } = this.toJSON()
    return {
      sum,
      min,
      max,
      p50: this.percentile(50),
      p95: this.percentile(95),
      p99: this.percentile(99),
    }
  }

  /** @returns {SketchJson} */
  toJSON() {
    const { min, max, buckets, events } = this
    // JSON has no infinity.
    const sum = Math.min(Math.max(this.sum, -Number.MAX_VALUE), Number.MAX_VALUE)
    const json = { sum, min, max, keys: [...buckets.keys()], counts: [...buckets.values()] }
    return events === this.count ? json : { ...json, events }
  }
}
