// Sends events to one cluster. Calls that publish at the same time share requests.
//
// All calls of one turn are sent together, at once. While two requests have no answer yet, later
// calls wait. The next answer lets all of them go. So no call waits for other calls to come, and a
// busy program needs fewer requests. To keep the order, there is only one request, and it has the
// oldest events: those of the first call, or older ones from the outbox.
//
// A call can end before its request, at its deadline or by its signal. The request continues for
// the other calls, and its next try is without that call. If a node refuses an event, only the call with
// this event fails. Nothing of a refused request is stored, so the other events are sent again without it.
// A refusal names only one wrong event, so after a second one the requests are small, and grow with each answer.

import { REQUEST_LIMITS } from '../../contract/api/limits.ts'
import { type PublishResult, publishAnswerSchema } from '../../contract/api/publish.ts'
import { SekaliError } from '../../errors.ts'
import { bytesOf, type EncodedEvent } from '../base/encode.ts'
import type { Call } from '../call/caller.ts'
import type { Connection } from '../call/connection.ts'
import { Span } from '../call/span.ts'
import { count, Tries } from '../call/tries.ts'
import { PendingPublish, type Publish } from './pending-publish.ts'

/** While the nodes work on one request, the next one can be on its way. */
const REQUESTS_MAX = 2
/** Each wrong event takes a request, so while refusals keep them small, more are on their way. */
const AMID_REFUSALS = { callsMax: 16, requestsMax: 16 }
/** Calls share only small requests, so that none of them waits long for the events of others. */
const SHARED_EVENTS_MAX = 1_000
const SHARED_BYTES_MAX = 1024 * 1024
/** A node waits 30 s for a body, so on a slow link a longer try does not help, but a smaller request does. */
const SLOW_LINK = { timeouts: 3, divisor: 8, sharedBytesMin: 32 * 1024 }

/** The events of the outbox for which no call waits. */
export interface Resends {
  /** None of them has a lower number. Infinity if there are none. */
  readonly from: number
  /** Sends the first of those with a number under `below`. Resolves with false if it has stopped for good. */
  sendNext(below: () => number): Promise<boolean>
}

/** The events of one publish call that are in the same request. */
interface Share {
  readonly publish: PendingPublish
  readonly events: readonly EncodedEvent[]
}

export class Sender {
  /** True if events are stored in the order of the calls. */
  isOrdered = false
  resends: Resends | null = null
  readonly #connection: Pick<Connection, 'caller' | 'ports' | 'host'>
  /** The calls that have not ended, in their order. */
  #queue = new Set<PendingPublish>()
  #onTheirWay = 0
  #isResending = false
  #haveResendsStopped = false
  #isAboutToSend = false
  /** The tries of the latest request without an answer. Later publish calls wait for it. */
  #tries: Tries | null = null
  /** The limits of one request. They become smaller when a node or a proxy refuses a request. */
  #eventsMax = REQUEST_LIMITS.batchEventsMax
  #bytesMax = REQUEST_LIMITS.bodyBytesMax
  /** For several calls together. It shrinks after timeouts, and doubles with each answer in time. */
  #linkBytesMax = Number.POSITIVE_INFINITY
  /** True from a refusal until no call waits. */
  #wasRefused = false
  /** After a further refusal, it is the number of calls before the refused one, which are probably valid. */
  #callsMax = Number.POSITIVE_INFINITY

  constructor(connection: Pick<Connection, 'caller' | 'ports' | 'host'>) {
    this.#connection = connection
  }

  send(given: Publish): void {
    const publish = this.#begin(given)
    if (this.#connection.host.shared(this.#queue) === null) {
      void this.#sendAlone(publish) // The host's turns keep the order.
      return
    }
    // Each lock needs requests of its own, so many holders would wait for each other.
    if (given.ifHeld !== undefined && !this.isOrdered) void this.#sendAlone(publish)
    else if (!publish.hasEnded) this.#queue.add(publish)
    this.wake()
  }

  /** For `resends`, which have requests of their own. */
  async resend(events: readonly EncodedEvent[], span: Span): Promise<PendingPublish> {
    const publish = this.#begin({ events, span, isResend: true, onEnd: () => {} })
    await this.#sendAlone(publish)
    return publish
  }

  /** Takes the place of a request until `work` is done. */
  waitFor(work: Promise<unknown>): void {
    this.#onTheirWay += 1
    void work.then(() => {
      this.#onTheirWay -= 1
      this.wake()
    })
  }

  /** Waits until the program has made all calls that it makes at this moment, and sends them. */
  wake(): void {
    if (this.#isAboutToSend) return
    this.#isAboutToSend = true
    queueMicrotask(() => {
      this.#isAboutToSend = false
      // In V8, each former table of a Set leads to the next, so a long-lived one keeps ended calls until a full GC.
      if (this.#queue.size <= SHARED_EVENTS_MAX) this.#queue = new Set(this.#queue)
      if (this.#queue.size === 0) {
        this.#wasRefused = false
        this.#callsMax = Number.POSITIVE_INFINITY
      }
      this.#resendIfDue()
      // No call may overtake what the outbox cannot send, so waiting would not help.
      if (this.isOrdered && this.#haveResendsStopped) {
        for (const publish of this.#queue) publish.gaveUp(null)
      }
      if (this.isOrdered && this.#isResending) return
      while (this.#onTheirWay < this.#requestsMax) {
        const shares = this.#fit(this.#queue)
        if (shares.length === 0) return
        this.waitFor(this.#request(shares))
      }
    })
  }

  get #requestsMax(): number {
    if (this.isOrdered) return 1
    return this.#callsMax <= AMID_REFUSALS.callsMax ? AMID_REFUSALS.requestsMax : REQUESTS_MAX
  }

  #begin(given: Publish): PendingPublish {
    const publish = new PendingPublish(given, () => {
      stop()
      this.#queue.delete(publish)
    })
    const stop = given.span.onEnd(
      () => publish.gaveUp(this.#tries),
      (reason) => publish.reject(reason),
    )
    try {
      given.span.throwIfAborted()
    } catch (reason) {
      publish.reject(reason)
    }
    return publish
  }

  async #sendAlone(publish: PendingPublish): Promise<void> {
    while (!publish.hasEnded) await this.#request(this.#fit([publish]))
  }

  #resendIfDue(): void {
    const { resends } = this
    if (resends === null || this.#isResending || (this.isOrdered && this.#onTheirWay > 0)) return
    const below = (): number => {
      const [first] = this.isOrdered ? this.#queue : []
      return first?.given.number ?? Number.POSITIVE_INFINITY
    }
    if (resends.from >= below()) return
    this.#isResending = true
    void resends.sendNext(below).then((goesOn) => {
      this.#isResending = this.#haveResendsStopped = !goesOn
      this.wake()
    })
  }

  /** A call that has given up may have left events between those of two calls that wait. */
  #followsResends({ given }: PendingPublish): boolean {
    return this.isOrdered && this.resends !== null && this.resends.from < (given.number ?? 0)
  }

  /** What fits into one request: all events of several publish calls, or a part of the first. */
  #fit(publishes: Iterable<PendingPublish>): Share[] {
    const shares: Share[] = []
    let taken = 0
    let bytes = bodyBytes([])
    let eventsMax = this.#eventsMax
    let bytesMax = this.#bytesMax
    const isBeyond = (event: EncodedEvent): boolean => {
      taken += 1
      bytes += event.bytes + 1
      return taken > 1 && (taken > eventsMax || bytes > bytesMax)
    }
    for (const publish of publishes) {
      if (publish.request !== null) continue
      const first = shares[0]?.publish
      if (first !== undefined && !mayShare(first, publish)) break
      if (first !== undefined && this.#followsResends(publish)) break
      if (publish.given.isResend) bytesMax = Math.min(bytesMax, this.#linkBytesMax)
      const done = publish.results.length
      const events = publish.given.events.slice(done, done + eventsMax + 1)
      const end = events.findIndex(isBeyond)
      if (end !== -1) return first ? shares : [{ publish, events: events.slice(0, end) }]
      if (shares.push({ publish, events }) >= this.#callsMax) break
      eventsMax = Math.min(eventsMax, SHARED_EVENTS_MAX)
      bytesMax = Math.min(bytesMax, SHARED_BYTES_MAX, this.#linkBytesMax)
    }
    return shares
  }

  /** Sends one request, and gives each call its result. Never rejects. */
  async #request(shares: readonly Share[]): Promise<void> {
    const publishes = shares.map(({ publish }) => publish)
    let events = shares.flatMap((share) => share.events)
    const tries = new Tries()
    const span = this.#spanFor(publishes)
    for (const publish of publishes) publish.sentWith(tries)
    this.#tries = tries
    const bytes = bodyBytes(events)
    const { ifHeld, isResend } = publishes[0]!.given
    const isShared = (isResend ? events : shares).length > 1
    const call: Call<readonly PublishResult[]> = {
      method: 'POST',
      path: ifHeld === undefined ? '/publish' : `/publish?if_held=${ifHeld}`,
      writes: true,
      needsLeader: true,
      // An abandoned try must not store its events after newer ones.
      isFenced: this.isOrdered,
      timeoutsMax: isShared && bytes > SLOW_LINK.sharedBytesMin ? SLOW_LINK.timeouts : undefined,
      body: () => {
        shares = shares.filter(({ publish }) => publish.joinsTry())
        events = shares.flatMap((share) => share.events)
        return `{"events":[${events.map(({ json }) => json).join(',')}]}`
      },
      read: (json) => {
        const { results } = publishAnswerSchema.safeParse(json).data ?? {}
        return results !== undefined && isAnswerTo(events, results) ? results : null
      },
    }
    try {
      const results = await this.#connection.caller.call(call, span, tries)
      for (const publish of publishes) publish.request = null
      this.#tries = null
      if (count(tries.attempts, 'timeout') === 0) this.#linkBytesMax *= 2
      this.#callsMax = Math.max(this.#callsMax, 2 * shares.length)
      let place = 0
      for (const share of shares) {
        share.publish.answered(results.slice(place, place + share.events.length))
        place += share.events.length
      }
    } catch (error) {
      for (const publish of publishes) publish.request = null
      if (!(error instanceof SekaliError)) for (const publish of publishes) publish.reject(error)
      else if (count(tries.attempts, 'timeout') === call.timeoutsMax)
        this.#linkBytesMax = Math.max(SLOW_LINK.sharedBytesMin, bytes / SLOW_LINK.divisor)
      else if (error.retryable) for (const publish of publishes) publish.gaveUp(null)
      else if (events.length === 1) blame(shares, error)
      else if (error.code === 'batch_too_large')
        this.#eventsMax = Math.min(this.#eventsMax, Math.floor(events.length / 2))
      else if (error.code === 'body_too_large')
        this.#bytesMax = Math.min(this.#bytesMax, (bodyBytes([]) + bytes) / 2)
      else this.#noteRefusal(blame(shares, error))
    }
    // The closures of a request outlive it until a full GC, and would keep all its calls.
    shares = []
    events = []
  }

  #noteRefusal(callsBefore: number): void {
    if (this.#wasRefused) this.#callsMax = Math.min(this.#callsMax, Math.max(1, callsBefore))
    this.#wasRefused = true
  }

  /** A request goes on as long as any of its calls waits. */
  #spanFor(publishes: readonly PendingPublish[]): Span {
    const deadlineMs = Math.max(...publishes.map(({ given }) => given.span.leftMs()))
    const { caller, ports } = this.#connection
    // The token of a lock must not follow the client to another cluster.
    const tenure = publishes[0]!.given.ifHeld === undefined ? undefined : caller.identity.tenure
    const span = new Span(ports, deadlineMs, [tenure])
    span.outages = publishes[0]!.given.span.outages
    span.outlastsRefusals = publishes[0]!.given.span.outlastsRefusals
    let waiting = publishes.length
    const request = {
      goesOn: () => waiting > 1,
      leave: (): void => {
        waiting -= 1
        if (waiting === 0) span.abort(new Error('nobody waits for this request'))
      },
    }
    for (const publish of publishes) publish.request = request
    return span
  }
}

function mayShare(first: PendingPublish, later: PendingPublish): boolean {
  return !first.isSuspect && !later.isSuspect && first.given.ifHeld === later.given.ifHeld
}

/**
 * Gives the error to the call with the wrong event, and returns the number of calls before it. If it
 * names none, each call is sent alone, and the result is Infinity.
 */
function blame(shares: readonly Share[], refusal: SekaliError): number {
  let index = refusal.facts.index ?? Number.POSITIVE_INFINITY
  for (const [place, { publish, events }] of shares.entries()) {
    if (index < events.length) {
      publish.refused(refusal, index)
      return place
    }
    index -= events.length
  }
  if (shares.length === 1) shares[0]!.publish.refused(refusal, null)
  else for (const { publish } of shares) publish.isSuspect = true
  return Number.POSITIVE_INFINITY
}

/** The size of a request with these events, or one byte more. */
function bodyBytes(events: readonly EncodedEvent[]): number {
  return '{"events":[]}'.length + bytesOf(events) + events.length
}

function isAnswerTo(events: readonly EncodedEvent[], results: readonly PublishResult[]): boolean {
  return (
    results.length === events.length &&
    results.every(({ topic, event_id }, at) => {
      const event = events[at]!
      return topic === event.topic && event_id === event.eventId
    })
  )
}
