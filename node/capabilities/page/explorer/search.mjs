// One query at work: it pages through /histogram, /events and /fields, and in live mode polls for newer
// events. It has no DOM; `changed` tells the view to read it again.
//
// The first response of /histogram fixes `lastPosition`. Counts and rows cover the positions up to it,
// and live mode adds those after it to both, so that no event is missed or counted twice.

import { queryFault } from '../../../../client/contract/query/query.mjs'
import { AskError, patiently } from '../common/ask.mjs'
import { Facets } from './facets.mjs'
import { GroupCount, Patterns } from './grouped.mjs'
import { Listing, SIZE_A_PAGE, sizeOf } from './listing.mjs'
import { ageMsOf, instantMsOf, instantText, scopeOf } from './query.mjs'
import { firstEvent, plainQuery, reasonsFor } from './second-try.mjs'
import { Tally } from './tally.mjs'

/**
 * @typedef {import('./query.mjs').Query} Query
 * @typedef {import('../../../../client/contract/api/search.ts').Histogram} Histogram
 * @typedef {import('../common/ask.mjs').Reply} Reply
 */

/**
 * @typedef {object} World
 * @property {(path: string, signal: AbortSignal) => Promise<Reply>} get
 * @property {(ms: number, signal: AbortSignal) => Promise<void>} sleep rejects when aborted
 * @property {() => number} nowMs
 * @property {() => boolean} isHeld live mode waits while this is true
 * @property {() => void} changed
 * @property {(q: string) => void} outdated a new search for `q` is needed: live mode cannot catch up,
 * the cluster was restored, or the second try has found something
 */

const DOWNLOAD_PAGE = { firstEvents: 100, mostEvents: 1_000, ms: 10_000 }
const LIVE_EVENTS_MAX = 1_000
const LIVE_WAIT_MS = 1_000
const LIVE_REST_MS = 500
const LIVE_FIELDS_EVERY_MS = 5_000
const PINNED_CHECK_MS = 100
const SPAN_MS_MIN = 60_000

export class Search {
  tally = /** @type {Tally | null} */ (null)
  facets = new Facets()
  split = /** @type {GroupCount | null} */ (null)
  patterns = /** @type {Patterns | null} */ (null)
  lastPosition = /** @type {number | null} */ (null)
  /** Positions below this one are still to be counted. 0: none; Infinity: all. */
  countedTo = Number.POSITIVE_INFINITY
  /** True once the counts, the first rows, the fields, the groups and the reasons are there. */
  isSettled = false
  /** Why nothing matches. */
  reasons = /** @type {import('./second-try.mjs').Reasons | null} */ (null)
  /** The time range as the node gets it. */
  range = /** @type {Record<string, string>} */ ({})
  tookMs = 0

  #world
  #run = /** @type {AbortController | null} */ (null)
  /** What has ended the run. */
  #failure = /** @type {AskError | null} */ (null)
  /** The last error of each request that is being retried, also by a download. */
  #retried = /** @type {Map<symbol, AskError>} */ (new Map())
  /** Live mode has changed the total since it counted the fields, the groups and the patterns. */
  #areSummariesOld = false
  #intervals = /** @type {Record<string, string>} */ ({})
  #followedTo = 0
  /** When #followedTo was the newest position. */
  #followedMs = Number.POSITIVE_INFINITY
  /** Events beyond the horizon of the tally are counted up to this position. Null: not yet. */
  #farTo = /** @type {number | null} */ (null)
  /** The history that all positions here belong to. Undefined before the first response. */
  #history = /** @type {string | null | undefined} */ (undefined)

  /**
   * @param {Query} query
   * @param {World} world
   * @param {string} [q] what the node is asked for, if that is the query of the second try
   */
  constructor(query, world, q = query.q) {
    this.query = query
    this.q = q
    this.fault = queryFault(q)
    this.listing = new Listing(query.order)
    this.#world = world
  }

  get isRunning() {
    return this.#run !== null
  }

  get error() {
    return this.#failure ?? this.#retried.values().next().value ?? null
  }

  /** Whether `error` may pass by itself. */
  get isRetrying() {
    return this.#failure === null && this.#retried.size > 0
  }

  get wantsRows() {
    return this.query.tab === 'events' && this.listing.wantsPage
  }

  get isEmpty() {
    return !this.tally?.total && this.listing.rows.length === 0
  }

  /** The query that shows the same at a later time. */
  get fixedQuery() {
    const query = { ...this.query, q: this.q, live: false }
    if (this.tally === null) return query
    const { sinceMs, untilMs } = this.tally
    // The browser's clock may be behind those of the senders.
    const listedMs = this.listing.rows.map(({ event }) => instantMsOf(event.timestamp))
    const lastMs = Math.max(sinceMs, this.#followedMs, ...listedMs.filter((ms) => ms < untilMs))
    const until = query.until || instantText(Math.min(untilMs, lastMs + 1))
    return { ...query, since: instantText(sinceMs), until }
  }

  /**
   * Takes a query that has the same matches, and counts only what it has not counted yet.
   * @param {Query} query
   */
  view(query) {
    const { by, of, mask, tab, live } = this.query
    const isResplit = query.by !== by || query.of !== of || query.mask !== mask
    this.query = query
    if (isResplit) this.split = null
    if (isResplit || query.tab !== tab) this.isSettled = false
    else if (query.live === live) return
    void this.resume()
  }

  /**
   * `fieldNames` and `matches` need it first.
   * @param {AbortSignal} signal
   */
  async untilPinned(signal) {
    while (this.lastPosition === null && this.isRunning)
      await this.#world.sleep(PINNED_CHECK_MS, signal)
    if (this.lastPosition === null) throw new AskError('The search has no results yet.')
  }

  /**
   * Those of the list of fields, once it is complete and current.
   * @param {AbortSignal} signal
   */
  async fieldNames(signal) {
    const facets = this.facets.next === null && !this.#areSummariesOld ? this.facets : new Facets()
    await this.#countFields(facets, signal)
    return facets.fields.map(({ name }) => name)
  }

  /**
   * The pages of all events that the total counts, in the order of the list.
   * @param {AbortSignal} signal
   */
  async *matches(signal) {
    const last = this.#followedTo
    const wanted = {
      ...{ ...this.range, sort: 'time', order: this.query.order },
      min_position: String(last),
    }
    let limit = DOWNLOAD_PAGE.firstEvents
    for (let after = /** @type {string | null} */ (''); after !== null;) {
      const askedMs = this.#world.nowMs()
      const page = { ...wanted, limit: String(limit) }
      const { rows, next, history } = await this.#rows({ ...page, after }, signal)
      // On a slow link, a page that outlasts the timeout would be asked for again for ever.
      const fitting = (rows.length * DOWNLOAD_PAGE.ms) / Math.max(1, this.#world.nowMs() - askedMs)
      limit = Math.min(
        Math.max(DOWNLOAD_PAGE.firstEvents, Math.floor(fitting)),
        DOWNLOAD_PAGE.mostEvents,
      )
      if (history !== this.#history) throw new AskError('The cluster was restored meanwhile.')
      yield rows.map(({ event }) => event).filter(({ position }) => position <= last)
      after = next
    }
  }

  /** Begins, or goes on from where it was stopped or has failed. */
  async resume() {
    this.#run?.abort()
    const run = new AbortController()
    this.#run = run
    this.#failure = null
    if (this.#areSummariesOld) {
      Object.assign(this, { facets: new Facets(), split: null, patterns: null, isSettled: false })
      this.#areSummariesOld = false
    }
    this.#world.changed()
    try {
      await this.#work(run.signal)
    } catch (error) {
      if (run.signal.aborted) return
      if (!(error instanceof AskError)) throw error
      this.#failure = error
    }
    if (this.#run === run) this.stop()
  }

  stop() {
    this.#run?.abort()
    this.#run = null
    this.#world.changed()
  }

  more() {
    this.listing.wantMore()
    return this.resume()
  }

  /** @param {AbortSignal} signal */
  async #work(signal) {
    const beganMs = this.#world.nowMs() - this.tookMs
    const tally = this.tally ?? (await this.#chooseIntervals(signal))
    if (this.fault !== null) return this.#settle(signal)
    const countPage = async () => {
      await this.#countPage(tally, signal)
      this.tookMs = this.#world.nowMs() - beganMs
      this.#world.changed()
    }
    const pinned = this.lastPosition === null ? countPage() : Promise.resolve()
    const counted = pinned.then(async () => {
      while (this.countedTo > 0) await countPage()
    })
    // Before `lastPosition` is known, these two could miss an event that the total has.
    const shown = pinned.then(() =>
      Promise.all([this.#list(signal), this.#countFar(tally, signal)]),
    )
    const wanted = this.#summariesOf(tally)
    this.split ??= wanted.split
    this.patterns ??= wanted.patterns
    await Promise.all([
      Promise.all([shown, counted, this.#summarize(this, signal, pinned)]).then(() =>
        this.#settle(signal),
      ),
      this.query.live && shown.then(() => this.#follow(tally, signal)),
    ])
    if (!this.query.live) return
    // The node spends at most half of the time on the searches of a view that cannot keep up.
    await this.#world.sleep(Math.max(LIVE_REST_MS, this.tookMs), signal)
    this.#world.outdated(this.q)
  }

  /** @param {AbortSignal} signal */
  async #settle(signal) {
    if (!this.isSettled && this.isEmpty) {
      const get = this.#getter(signal)
      const q = this.q === this.query.q ? plainQuery(this.q) : null
      const found = q !== null && (await firstEvent(get, { ...this.range, q, order: 'desc' }))
      if (found && this.isEmpty) {
        this.stop()
        return this.#world.outdated(q)
      }
      if (this.fault === null) this.reasons = await reasonsFor(get, { ...this.query, q: this.q })
    }
    this.isSettled = true
    this.#world.changed()
  }

  /** @param {AbortSignal} signal */
  async #chooseIntervals(signal) {
    const { since, until, live } = this.query
    const ageMs = ageMsOf(since)
    const fixed = { since: since !== 'all' && ageMs === null, until: until !== '' }
    let endMs = fixed.until ? instantMsOf(until) : this.#world.nowMs()
    let startMs = ageMs === null ? instantMsOf(since) : endMs - ageMs
    if (since === 'all') {
      const edgeMs = async (/** @type {string} */ order) => {
        const event = await firstEvent(this.#getter(signal), { sort: 'time', order, pattern: '' })
        return Math.min(endMs, event === undefined ? endMs : instantMsOf(event.timestamp))
      }
      const edges = await Promise.all([edgeMs('asc'), fixed.until || live ? endMs : edgeMs('desc')])
      endMs = edges[1]
      startMs = Math.min(edges[0], endMs - SPAN_MS_MIN)
    }
    const tally = new Tally(startMs, Math.max(endMs, startMs + 1), fixed)
    const start = instantText(tally.sinceMs)
    const end = instantText(fixed.until ? tally.untilMs : tally.horizonMs)
    this.#intervals = { since: start, until: end, step: String(tally.stepMs), by: 'level' }
    this.range = { ...(since !== 'all' && { since: start }), ...(fixed.until && { until: end }) }
    this.tally = tally
    return tally
  }

  /**
   * @param {Tally} tally
   * @param {AbortSignal} signal
   */
  async #countPage(tally, signal) {
    const askedMs = this.#world.nowMs()
    const cursor = this.lastPosition === null ? {} : { after: String(this.countedTo) }
    const counts = await this.#counts({ ...this.#intervals, ...cursor }, signal)
    tally.addAll(counts)
    if (this.lastPosition === null) {
      this.lastPosition = counts.last_position
      this.#followedTo = counts.last_position
      this.#followedMs = askedMs
    }
    this.countedTo = Number(counts.next ?? 0)
  }

  /**
   * A range without an end also has the events of clocks that are far ahead.
   * @param {Tally} tally
   * @param {AbortSignal} signal
   */
  async #countFar(tally, signal) {
    const [since = '', until] = [this.#intervals.until, instantText(Number.POSITIVE_INFINITY)]
    if (this.#farTo !== null || this.query.until !== '' || since === until) return
    const far = { since, until, step: String(Number.MAX_SAFE_INTEGER), by: 'level' }
    const first = await this.#counts(far, signal)
    const all = [first]
    for (let after = first.next; after; after = all.at(-1)?.next ?? null) {
      all.push(await this.#counts({ ...far, after }, signal))
    }
    for (const counts of all) tally.addAll(counts)
    this.#farTo = first.last_position
  }

  /** @param {AbortSignal} signal */
  async #list(signal) {
    while (this.wantsRows) {
      // Behind a load balancer, the node that lists may lag behind the one that has counted.
      const page = { ...this.listing.page, min_position: String(this.#followedTo) }
      const { rows, next } = await this.#rows(page, signal)
      this.listing.addPage(rows, next, this.#followedTo)
      this.#world.changed()
    }
  }

  /**
   * What live mode counts anew from time to time, instead of adding each event.
   * @param {Tally} tally
   */
  #summariesOf(tally) {
    const { by, of, tab } = this.query
    return {
      facets: new Facets(),
      split: by || of ? new GroupCount(tally, this.query) : null,
      patterns: tab === 'patterns' ? new Patterns(tally) : null,
    }
  }

  /**
   * @param {Pick<Search, 'facets' | 'split' | 'patterns'>} summaries
   * @param {AbortSignal} signal
   * @param {Promise<void>} [pinned] resolves when `lastPosition` is known
   */
  async #summarize({ facets, split, patterns }, signal, pinned) {
    const last = Promise.resolve(pinned).then(() => this.#followedTo)
    /** @type {import('./second-try.mjs').Get} */
    const get = async (route, parameters) => {
      // The groups cover the same positions as the total, also at a node that lags or is ahead.
      const to = await last
      const all = { q: this.q, ...parameters, min_position: String(to) }
      if (route !== '/histogram' || parameters.after)
        return (await this.#get(route, all, signal)).body
      return this.#counts({ ...all, after: String(to + 1) }, signal).catch((error) => {
        // A node of 0.8 refuses a position that does not exist yet. Then it has nothing to leave out.
        if (error.code !== 'position_ahead') throw error
        return this.#counts(all, signal)
      })
    }
    const wanted = [split, this.query.tab === 'patterns' ? patterns : null]
    const counts = wanted.map((one) => one?.count(get).then(this.#world.changed))
    await Promise.all([last, ...counts, this.#countFields(facets, signal)])
  }

  /**
   * @param {Facets} facets
   * @param {AbortSignal} signal
   */
  async #countFields(facets, signal) {
    while (facets.next !== null) {
      const wanted = { ...this.range, q: this.q, after: facets.next ?? '' }
      const { body } = await this.#get('/fields', wanted, signal)
      facets.add(/** @type {import('./facets.mjs').Fields} */ (body))
      this.#world.changed()
    }
  }

  /**
   * Returns when it cannot go on without a gap: too many new events, or an outage, after which
   * the positions may be those of a restored cluster.
   * @param {Tally} tally
   * @param {AbortSignal} signal
   */
  async #follow(tally, signal) {
    const world = this.#world
    const slides = ageMsOf(this.query.since) !== null
    let summarizedMs = Number.NEGATIVE_INFINITY
    for (; this.listing.dropped === 0; await world.sleep(LIVE_REST_MS, signal)) {
      if (world.isHeld()) continue
      const after = String(this.#followedTo)
      const poll = { after, limit: String(LIVE_EVENTS_MAX), wait: String(LIVE_WAIT_MS) }
      const { rows, next, wasAway } = await this.#rows(poll, signal)
      if (world.isHeld()) continue
      const isFull = rows.length === LIVE_EVENTS_MAX || sizeOf(rows) > SIZE_A_PAGE
      const { untilMs } = tally
      if (isFull || wasAway || !tally.advance(world.nowMs(), slides)) return
      const farMs = instantMsOf(this.#intervals.until ?? '')
      for (const { event } of rows) {
        const isCounted = event.position <= Number(this.#farTo)
        if (!isCounted || instantMsOf(event.timestamp) < farMs) tally.addEvent(event)
      }
      this.#followedTo = Number(next)
      this.#followedMs = world.nowMs()
      if (this.query.tab === 'events') this.listing.addNew(rows)
      if (slides) this.range = { since: instantText(tally.sinceMs) }
      this.#areSummariesOld ||= rows.length > 0 || tally.untilMs !== untilMs
      world.changed()
      const isDue = world.nowMs() >= summarizedMs + Math.max(LIVE_FIELDS_EVERY_MS, 10 * this.tookMs)
      if (!this.#areSummariesOld || !isDue || !this.isSettled) continue
      const summaries = this.#summariesOf(tally)
      await this.#summarize(summaries, signal)
      Object.assign(this, summaries)
      this.#areSummariesOld = false
      summarizedMs = world.nowMs()
      world.changed()
    }
  }

  /**
   * @param {Record<string, string>} parameters
   * @param {AbortSignal} signal
   */
  async #counts(parameters, signal) {
    const { body } = await this.#get('/histogram', { q: this.q, ...parameters }, signal)
    return /** @type {Histogram} */ (body)
  }

  /**
   * @param {Record<string, string>} parameters
   * @param {AbortSignal} signal
   */
  async #rows(parameters, signal) {
    const all = { q: this.q, ...this.range, ...parameters }
    const { body, size, ...reply } = await this.#get('/events', all, signal)
    const { events, next } = /** @type {import('./second-try.mjs').Page} */ (body)
    return { rows: events.map((event) => ({ event, size: size / events.length })), next, ...reply }
  }

  /** @type {(signal: AbortSignal) => import('./second-try.mjs').Get} */
  #getter = (signal) => async (route, parameters) =>
    (await this.#get(route, parameters, signal)).body

  /**
   * Retries what may pass by itself, and shows the error meanwhile.
   * @param {string} route
   * @param {Record<string, string>} parameters
   * @param {AbortSignal} signal
   */
  async #get(route, parameters, signal) {
    const path = `${route}?${scopeOf(this.query, parameters)}`
    const request = Symbol(route)
    let wasAway = false
    const onRetry = (/** @type {AskError} */ error) => {
      wasAway ||= error.status !== 429
      this.#retried.set(request, error)
      this.#world.changed()
    }
    try {
      const patience = { signal, onRetry, pause: this.#world.sleep }
      const reply = await patiently(() => this.#world.get(path, signal), patience)
      // A download outlives its search, and must not put that one in the place of a later one.
      if (signal === this.#run?.signal) this.#endIfRestored(reply.history)
      signal.throwIfAborted()
      return { ...reply, wasAway }
    } finally {
      if (this.#retried.delete(request)) this.#world.changed()
    }
  }

  /**
   * A search that is held or finished sends nothing, so it may have missed the outage of a restore.
   * @param {string | null} history
   */
  #endIfRestored(history) {
    if (this.#history === undefined) this.#history = history
    if (this.#history === history) return
    this.stop()
    this.#world.outdated(this.q)
  }
}
