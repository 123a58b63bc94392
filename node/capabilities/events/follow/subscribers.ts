// Sends new events to all clients that follow them at this node, the subscribers. Each subscriber
// is in one of these states:
//
//   waits    The subscriber wants events from a later position. This node has not reached it yet.
//   behind   The subscriber has missed events. First it gets these, page by page.
//   live     The subscriber has all events so far, and gets each new event immediately.
//   full     The connection of the subscriber takes no more data for now. The node sends nothing
//            until the connection takes data again.
//
// Each new event is read once for all live subscribers. One with filters reads its pages in the search lane.

import { STREAM_HEARTBEAT_MS } from '../../../../client/contract/api/limits.ts'
import { SekaliError } from '../../../../client/errors.ts'
import type { Turns } from '../../../front/admission/turns.ts'
import type { Backend } from '../../../front/api.ts'
import type { EventBlock } from '../../../machine/queries/types.ts'
import type { Filters } from '../../../machine/search/filters.ts'
import { type Descriptors, RAISE_OPEN_FILES } from '../../../util/descriptors.ts'
import type { Log } from '../../../util/log.ts'
import { stackOf } from '../../../util/stack.ts'
import { type LaneAccount, laneAccount, type SearchLane } from '../search/lane.ts'
import { Channel } from './channel.ts'
import { Currency } from './currency.ts'
import { FilterRouter } from './filter-router.ts'
import { Losses, type LossWatch } from './losses.ts'
import { SendingTurn } from './sending-turn.ts'
import type { Sink, Subscription, Wanted } from './sink.ts'
import type { EventFormat } from './stream-text.ts'
import { TopicRouter } from './topic-router.ts'

const BLOCK_BYTES = 256 * 1024
const SEND_BYTES_MAX = 512 * 1024
const PAGE_EVENTS_MAX = 1_000
const PAGE_BYTES_MAX = 128 * 1024
const PAGE_SCAN_MAX = 4_000
const PAGES_AT_ONCE = 4
const SENDS_PER_SECOND = 10_000
const IDLE_CHECK_EVERY_MS = 250
const IDLES_A_TURN = 256

export interface SubscribersOptions {
  readonly backend: Pick<
    Backend,
    'events' | 'readRefusal' | 'isStalled' | 'onMoved' | 'waitForPosition' | 'linearize' | 'unready'
  >
  readonly lane: Pick<SearchLane, 'run' | 'later'>
  readonly turns: Pick<Turns, 'run'>
  readonly monotonicMs: () => number
  readonly subscribersMax: number
  readonly descriptors?: Pick<Descriptors, 'limit' | 'streamsMax'> | undefined
  readonly isMemoryFull: () => boolean
  readonly log: Pick<Log, 'warn' | 'error'>
}

type State = 'live' | 'behind' | 'waits' | 'full' | 'closed'

interface Subscriber {
  readonly topic: string | null
  readonly filters: Filters | undefined
  readonly account: LaneAccount
  /** Its last page ended with the newest event. */
  hasCaughtUp: boolean
  readonly format: EventFormat
  readonly sink: Sink
  channel: Channel<Subscriber>
  state: State
  position: number | null
  /** The last position of this node when the subscriber came. */
  readonly storedAtStart: number
  lastSentMs: number
  readonly deadlineMs: number
  readonly watch: LossWatch
}

export class Subscribers {
  readonly #options: SubscribersOptions
  readonly #all = new Set<Subscriber>()
  readonly #waiting = new Set<Subscriber>()
  readonly #behind: Subscriber[] = []
  readonly #channels = new Map<string, Channel<Subscriber>>()
  readonly #router = new TopicRouter<Channel<Subscriber>>()
  readonly #filterRouter = new FilterRouter<Subscriber>()
  #livePosition = 0
  #liveCount = 0
  #sendNewRuns = false
  #sendUpToRuns = false
  /** Events after #livePosition may be routed already, so a subscriber that went live now would miss them. */
  #isRouting = false
  #nextSendMs = 0
  #nextIdleCheckMs = 0
  #earliestDeadlineMs = Number.POSITIVE_INFINITY
  #pagesBeingRead = 0
  #closed = false
  #lastReadable: number | null = null
  #wakeAtPosition = 0
  readonly #turn: SendingTurn
  readonly #losses: Losses
  readonly #currency: Currency

  constructor(options: SubscribersOptions) {
    this.#options = options
    this.#turn = new SendingTurn(options.monotonicMs)
    this.#losses = new Losses(options.backend.events)
    this.#currency = new Currency(options.backend)
    options.backend.onMoved(() => this.#moved())
  }

  get count(): number {
    return this.#all.size
  }

  /** If so, a subscriber gets what this node has stored, and is then ended. */
  get isStale(): boolean {
    return this.#currency.isStale
  }

  get liveCount(): number {
    const keepsUp = ({ filters, hasCaughtUp, state }: Subscriber) =>
      filters !== undefined && hasCaughtUp && state === 'behind'
    return this.#liveCount + [...this.#all].filter(keepsUp).length
  }

  add(wanted: Wanted, sink: Sink): Subscription {
    const { topic, after, format, deadlineMs = Number.POSITIVE_INFINITY } = wanted
    this.#refuseIfFull()
    const subscriber: Subscriber = {
      topic,
      filters: wanted.filters,
      account: laneAccount(wanted.filters),
      hasCaughtUp: after === null,
      format,
      sink,
      channel: new Channel(topic, format, wanted.filters),
      state: 'waits',
      position: after,
      storedAtStart: this.#newestReadable() ?? 0,
      lastSentMs: this.#options.monotonicMs(),
      deadlineMs,
      watch: this.#losses.watch(after),
    }
    this.#all.add(subscriber)
    this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, deadlineMs)
    setImmediate(() => {
      if (subscriber.state === 'closed') return
      if (this.#closed) this.#end(subscriber)
      else this.#continue(subscriber)
    })
    return {
      resume: () => {
        if (subscriber.state === 'full') this.#continue(subscriber)
      },
      close: () => this.#close(subscriber),
    }
  }

  #refuseIfFull(): void {
    const { subscribersMax, descriptors, log } = this.#options
    if (this.#all.size >= subscribersMax) {
      throw new SekaliError('overloaded', 'as many follow this node already as it takes', {
        limit: { name: 'subscribersMax', value: subscribersMax },
      })
    }
    if (descriptors === undefined || this.#all.size < descriptors.streamsMax) return
    const facts = { openFilesMax: descriptors.limit, remedy: RAISE_OPEN_FILES }
    log.warn('a stream was refused, because the limit of open files is near', facts)
    const detail = `as many follow this node already as its limit of open files allows. ${RAISE_OPEN_FILES}`
    throw new SekaliError('overloaded', detail, {
      limit: { name: 'openFilesMax', value: descriptors.limit },
    })
  }

  close(): void {
    this.#closed = true
    for (const subscriber of this.#all) this.#end(subscriber)
  }

  #newestReadable(): number | null {
    const { backend } = this.#options
    return backend.readRefusal() === null ? backend.events.stats().lastPosition : null
  }

  #moved(): void {
    if (this.#all.size === 0 && !this.#currency.hasFailed) return
    const nowMs = this.#options.monotonicMs()
    this.#currency.probeIfDue(nowMs)
    const last = this.#newestReadable()
    if (last !== this.#lastReadable) {
      this.#lastReadable = last
      if (last === null || last >= this.#wakeAtPosition) this.#continueWaiting()
    }
    this.#readPages()
    if (
      last !== null &&
      last > this.#livePosition &&
      this.#liveCount > 0 &&
      nowMs >= this.#nextSendMs
    ) {
      void this.#sendNew()
    }
    if (nowMs >= this.#earliestDeadlineMs) this.#endLate(nowMs)
    if (nowMs >= this.#nextIdleCheckMs && !this.#sendUpToRuns) this.#checkIdle(nowMs)
  }

  #continueWaiting(): void {
    const waiting = [...this.#waiting]
    this.#waiting.clear()
    this.#wakeAtPosition = Number.POSITIVE_INFINITY
    for (const subscriber of waiting) this.#continue(subscriber)
  }

  #continue(subscriber: Subscriber): void {
    if (subscriber.state === 'closed') return
    const last = this.#newestReadable()
    if (this.#liveCount === 0 && !this.#sendNewRuns && last !== null) this.#livePosition = last
    if (last !== null && subscriber.position === null) {
      subscriber.position = last
      subscriber.lastSentMs = this.#options.monotonicMs()
      subscriber.sink.begin(last)
    }
    const { position } = subscriber
    if (last === null || position === null) this.#wait(subscriber)
    else if (position === this.#livePosition && !this.#isRouting) this.#goLive(subscriber)
    else if (position < Math.min(this.#livePosition, last)) this.#fallBehind(subscriber)
    else this.#wait(subscriber)
  }

  #wait(subscriber: Subscriber): void {
    subscriber.state = 'waits'
    this.#waiting.add(subscriber)
    this.#wakeAtPosition = Math.min(this.#wakeAtPosition, subscriber.position ?? 0)
  }

  #goLive(subscriber: Subscriber): void {
    const { channel } = subscriber
    const shared = this.#channels.get(channel.key)
    if (shared === undefined) {
      this.#channels.set(channel.key, channel)
      this.#routerOf(channel).add(channel)
    } else subscriber.channel = shared
    subscriber.channel.members.add(subscriber)
    subscriber.state = 'live'
    this.#liveCount += 1
  }

  #leaveLive(subscriber: Subscriber): void {
    const { channel } = subscriber
    subscriber.position = this.#livePosition
    this.#liveCount -= 1
    channel.members.delete(subscriber)
    if (channel.members.size > 0) return
    this.#channels.delete(channel.key)
    this.#routerOf(channel).delete(channel)
    channel.take()
  }

  #routerOf({ search }: Channel<Subscriber>) {
    return search === undefined ? this.#router : this.#filterRouter
  }

  #fallBehind(subscriber: Subscriber): void {
    subscriber.state = 'behind'
    if (subscriber.filters !== undefined) return this.#search(subscriber)
    this.#behind.push(subscriber)
    this.#readPages()
  }

  #close(subscriber: Subscriber): void {
    if (subscriber.state === 'closed') return
    if (subscriber.state === 'live') this.#leaveLive(subscriber)
    subscriber.state = 'closed'
    this.#waiting.delete(subscriber)
    this.#all.delete(subscriber)
  }

  #end(subscriber: Subscriber): void {
    if (subscriber.state === 'closed') return
    this.#close(subscriber)
    subscriber.sink.end()
  }

  async #sendNew(): Promise<void> {
    if (this.#sendNewRuns) return
    this.#sendNewRuns = true
    try {
      const last = this.#newestReadable()
      while (last !== null && this.#livePosition < last && this.#liveCount > 0) {
        const block = await this.#options.backend.events.block(this.#livePosition, BLOCK_BYTES)
        if (block === null) break
        await this.#sendBlock(block)
      }
    } catch (error) {
      const live = [...this.#all].filter(({ state }) => state === 'live')
      this.#failed(error, live)
    }
    this.#sendNewRuns = false
    this.#isRouting = false
    const gatherMs = Math.floor((this.#liveCount * 1_000) / SENDS_PER_SECOND)
    this.#nextSendMs = this.#options.monotonicMs() + gatherMs
    this.#continueWaiting()
    this.#moved()
  }

  async #sendBlock(block: EventBlock): Promise<void> {
    const touched = new Set<Channel<Subscriber>>()
    let bytes = 0
    let previous = this.#livePosition
    let checkedVersion: number | null = null
    const { cuts } = this.#options.backend.events
    // A block leaves out forgotten events, so a gap in the positions shows a loss.
    const isNewGap = (next: number) => next > previous + 1 && cuts.version !== checkedVersion
    this.#turn.begin()
    this.#filterRouter.beginBlock()
    for (const { cursor, position } of block.events()) {
      if (isNewGap(position)) {
        checkedVersion = cuts.version
        await this.#tellLive()
      }
      previous = position
      if (bytes >= SEND_BYTES_MAX || this.#turn.isOver) {
        await this.#sendUpTo(position - 1, touched)
        bytes = 0
        await this.#turn.next()
        if (this.#liveCount === 0) return
      }
      this.#isRouting = true
      let channels = this.#router.sortedByFormat(cursor)
      if (!this.#filterRouter.isEmpty) {
        const tests = this.#filterRouter.route(cursor, position)
        let step = tests.next()
        for (; !step.done; step = tests.next()) if (this.#turn.isOver) await this.#turn.next()
        channels = channels.concat(step.value)
      }
      let format: EventFormat | null = null
      let rendered: Uint8Array = cursor.bytes
      for (const channel of channels) {
        if (channel.format !== format) {
          format = channel.format
          rendered = format.render(cursor, position)
          bytes += rendered.length
        }
        channel.add(rendered)
        touched.add(channel)
      }
    }
    if (isNewGap(block.upTo + 1)) await this.#tellLive()
    await this.#sendUpTo(block.upTo, touched)
  }

  async #tellLive(): Promise<void> {
    this.#isRouting = true
    for (const subscriber of [...this.#all]) {
      if (subscriber.state !== 'live' || this.#losses.isCurrent(subscriber.watch)) continue
      await this.#tellLoss(subscriber, this.#livePosition)
    }
  }

  async #tellLoss(subscriber: Subscriber, position: number): Promise<void> {
    const forgottenTo = await this.#losses.news(subscriber.watch, subscriber.topic, position)
    if (forgottenTo === null || subscriber.state === 'closed') return
    subscriber.sink.missed?.(position, forgottenTo)
  }

  async #sendUpTo(position: number, touched: Set<Channel<Subscriber>>): Promise<void> {
    const previousPosition = this.#livePosition
    this.#livePosition = position
    this.#isRouting = false
    this.#sendUpToRuns = true
    const batches = [...touched].map((channel) => ({
      parts: channel.take(),
      // This is a copy, because the list may change during the `await` below.
      members: [...channel.members],
    }))
    touched.clear()
    try {
      for (const { parts, members } of batches) {
        const events = parts && (parts.length === 1 ? parts[0]! : Buffer.concat(parts))
        for (const subscriber of members) {
          this.#turn.sends += 1
          if (this.#turn.isOver) await this.#turn.next()
          this.#sendTo(subscriber, events, previousPosition)
        }
      }
    } finally {
      this.#sendUpToRuns = false
    }
  }

  /** `events`: null if its channel was skipped. */
  #sendTo(subscriber: Subscriber, events: Uint8Array | null, previousPosition: number): void {
    if (subscriber.state !== 'live') return
    if (events === null || this.#options.isMemoryFull()) {
      this.#leaveLive(subscriber)
      subscriber.position = previousPosition
      this.#fallBehind(subscriber)
      return
    }
    subscriber.lastSentMs = this.#options.monotonicMs()
    if (subscriber.sink.take(events, this.#livePosition) || subscriber.state !== 'live') return
    this.#leaveLive(subscriber)
    subscriber.state = 'full'
  }

  #readPages(): void {
    const { isMemoryFull } = this.#options
    while (this.#pagesBeingRead < PAGES_AT_ONCE && this.#behind.length > 0 && !isMemoryFull()) {
      const subscriber = this.#behind.shift()!
      if (subscriber.state === 'behind') void this.#readPage(subscriber)
    }
  }

  async #readPage(subscriber: Subscriber): Promise<void> {
    this.#pagesBeingRead += 1
    try {
      const upTo = Math.min(this.#newestReadable() ?? 0, this.#livePosition)
      if (upTo <= subscriber.position!) this.#wait(subscriber)
      else await this.#sendPage(subscriber, upTo)
    } catch (error) {
      this.#failed(error, [subscriber])
    }
    this.#pagesBeingRead -= 1
    this.#readPages()
  }

  #search(subscriber: Subscriber): void {
    const { lane, isMemoryFull } = this.#options
    const step = async (): Promise<void> => {
      if (subscriber.state !== 'behind') return
      const upTo = Math.min(this.#newestReadable() ?? 0, this.#livePosition)
      if (upTo <= subscriber.position! || isMemoryFull()) this.#wait(subscriber)
      else await this.#sendPage(subscriber, upTo)
    }
    const { hasCaughtUp, account } = subscriber
    const done = hasCaughtUp ? lane.later(step, account) : lane.run(step, account)
    done.catch((error) => this.#failed(error, [subscriber]))
  }

  async #sendPage(subscriber: Subscriber, upTo: number): Promise<void> {
    const { topic, sink, format } = subscriber
    const { events, next, reached } = await this.#options.backend.events.page({
      ...subscriber.filters,
      topic: topic ?? undefined,
      after: subscriber.position!,
      upTo,
      order: 'asc',
      limit: PAGE_EVENTS_MAX,
      bytesMax: PAGE_BYTES_MAX,
      scanMax: PAGE_SCAN_MAX,
      render: format.render,
      ...(subscriber.filters && { turns: this.#options.turns }),
    })
    // After the read, because a rule can pass the subscriber during it.
    if (!this.#losses.isCurrent(subscriber.watch)) {
      await this.#tellLoss(subscriber, subscriber.position!)
    }
    if (subscriber.state !== 'behind') return
    subscriber.position = reached
    subscriber.hasCaughtUp = next === null
    if (events.length > 0) {
      subscriber.lastSentMs = this.#options.monotonicMs()
      if (!sink.take(Buffer.concat(events), reached)) {
        // `take()` may have changed the state to `closed`. Then keep this state.
        if (subscriber.state === 'behind') subscriber.state = 'full'
        return
      }
    }
    if (subscriber.state === 'behind') this.#continue(subscriber)
  }

  #failed(error: unknown, subscribers: readonly Subscriber[]): void {
    if (error instanceof SekaliError && error.code === 'rebuilding') {
      for (const subscriber of subscribers)
        if (subscriber.state === 'behind') this.#wait(subscriber)
      return
    }
    if (!(error instanceof SekaliError))
      this.#options.log.error('events cannot be followed', { cause: stackOf(error) })
    for (const subscriber of subscribers) this.#end(subscriber)
  }

  #endLate(nowMs: number): void {
    this.#earliestDeadlineMs = Number.POSITIVE_INFINITY
    for (const subscriber of this.#all) {
      if (subscriber.deadlineMs <= nowMs) this.#end(subscriber)
      else this.#earliestDeadlineMs = Math.min(this.#earliestDeadlineMs, subscriber.deadlineMs)
    }
  }

  #checkIdle(nowMs: number): void {
    this.#nextIdleCheckMs = nowMs + IDLE_CHECK_EVERY_MS
    this.#continueWaiting()
    if (this.isStale) return this.#endCaughtUp()
    let idles = 0
    for (const subscriber of this.#all) {
      if (subscriber.state === 'full' || nowMs - subscriber.lastSentMs < STREAM_HEARTBEAT_MS)
        continue
      if (idles === IDLES_A_TURN) {
        this.#nextIdleCheckMs = nowMs
        return
      }
      idles += 1
      subscriber.lastSentMs = nowMs
      subscriber.sink.idle(subscriber.state === 'live' ? this.#livePosition : subscriber.position)
      if (subscriber.state === 'waits') void this.#endIfAhead(subscriber, nowMs)
    }
  }

  /** Heartbeats would keep them here, where no new event arrives. */
  #endCaughtUp(): void {
    const last = this.#newestReadable() ?? 0
    for (const subscriber of this.#all) {
      const { state, position } = subscriber
      const sentUpTo = state === 'live' ? this.#livePosition : (position ?? last)
      // A node that catches up never has the newest events, however many it still applies.
      if (sentUpTo >= Math.min(last, subscriber.storedAtStart)) this.#end(subscriber)
    }
  }

  /**
   * When the stream began, perhaps no leader could say whether the cluster has ever given out its
   * position. If it has not, the client must connect again, and is then told.
   */
  async #endIfAhead(subscriber: Subscriber, nowMs: number): Promise<void> {
    const { backend } = this.#options
    const deadlineMs = nowMs + STREAM_HEARTBEAT_MS
    const reached = await backend.waitForPosition(subscriber.position ?? 0, deadlineMs)
    if (reached === 'ahead') this.#end(subscriber)
  }
}
