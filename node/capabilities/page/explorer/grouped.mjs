// Counts by group, added up from the pages of GET /histogram: the split of the chart, and the patterns of
// messages. A count that was stopped goes on from its cursor. It has no DOM.

import { Groups } from '../../../../client/contract/query/groups.mjs'
import { instantText } from './query.mjs'
import { firstEvent } from './second-try.mjs'

/**
 * @typedef {import('./second-try.mjs').Get} Get
 * @typedef {ReturnType<Groups['toJSON']>} Counted
 * @typedef {Counted['groups'][number]} Group
 * @typedef {{ sinceMs: number, untilMs: number }} Range
 */

/** Each check is a search of its own. */
const PATTERN_CHECKS_MAX = 20
const NOVELTIES = /** @type {const} */ (['new', 'maybe new', ''])

export class GroupCount {
  /** Null until all pages are counted. */
  result = /** @type {Counted | null} */ (null)
  /** True if it has masked the values unasked, because there are too many. */
  isMaskedByItself = false
  #groups
  #parameters
  /** Of the grouping that was asked for. */
  #counted = /** @type {Counted | null} */ (null)
  /** The count that replaces one with too many values. */
  #masked = /** @type {GroupCount | null} */ (null)

  /**
   * @param {Range & { stepMs?: number }} range
   * @param {Pick<import('./query.mjs').Query, 'by' | 'of' | 'mask'>} grouping
   */
  constructor({ sinceMs, untilMs, stepMs = untilMs - sinceMs }, { by, of, mask }) {
    this.sinceMs = sinceMs
    this.grouping = { by, of, mask: mask === true }
    this.range = { since: instantText(sinceMs), until: instantText(untilMs) }
    this.#parameters = { step: String(stepMs), by, of, mask: mask ? 'true' : '', after: '' }
    this.#groups = new Groups(Math.ceil((untilMs - sinceMs) / stepMs), of !== '')
    if (by !== '' && mask === null)
      this.#masked = new GroupCount({ sinceMs, untilMs, stepMs }, { by, of, mask: true })
    // A range before the year 0 is clamped to nothing.
    if (this.range.since === this.range.until) this.result = this.#groups.toJSON()
  }

  /**
   * @param {Get} get
   * @returns {Promise<Counted>}
   */
  async count(get) {
    if (this.result !== null) return this.result
    while (this.#counted === null) {
      const page = /** @type {import('./search.mjs').Histogram} */ (
        await get('/histogram', { ...this.range, ...this.#parameters })
      )
      this.#groups.merge(page)
      if (page.next === null) this.#counted = this.#groups.toJSON()
      else this.#parameters.after = page.next
    }
    const masked = this.#counted.other ? await this.#masked?.count(get) : undefined
    // Addresses or ids alone all have one pattern, which would hide the largest of them.
    const patterns = masked?.groups.filter(({ value }) => value !== null) ?? []
    this.isMaskedByItself = patterns.length > 1
    this.grouping.mask ||= this.isMaskedByItself
    this.result = masked && this.isMaskedByItself ? masked : this.#counted
    return this.result
  }
}

export class Patterns {
  /** New ones first, and then the commonest. Null until both ranges are counted. */
  list = /** @type {(Group & { novelty: (typeof NOVELTIES)[number] })[] | null} */ (null)

  /** @param {Range} range */
  constructor({ sinceMs, untilMs }) {
    const grouping = { by: 'message', of: '', mask: true }
    this.now = new GroupCount({ sinceMs, untilMs }, grouping)
    this.before = new GroupCount({ sinceMs: 2 * sinceMs - untilMs, untilMs: sinceMs }, grouping)
  }

  /** @param {Get} get */
  async count(get) {
    if (this.list !== null) return
    const [now, before] = await Promise.all([this.now.count(get), this.before.count(get)])
    const known = new Set(before.groups.map(({ value }) => value))
    let checks = 0
    /** @type {(group: Group) => Promise<(typeof NOVELTIES)[number]>} */
    const noveltyOf = async ({ value }) => {
      if (value === null || known.has(value)) return ''
      if (!before.cut) return 'new'
      if (++checks > PATTERN_CHECKS_MAX) return 'maybe new'
      const wanted = { ...this.before.range, pattern: `message:${value}`, order: 'desc' }
      return (await firstEvent(get, wanted)) ? '' : 'new'
    }
    const all = /** @type {NonNullable<Patterns['list']>} */ ([])
    // One check at a time, because a node admits only a few long searches.
    for (const group of now.groups) all.push({ ...group, novelty: await noveltyOf(group) })
    this.list = NOVELTIES.flatMap((wanted) => all.filter(({ novelty }) => novelty === wanted))
  }
}
