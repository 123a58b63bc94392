// Sends events to the cluster. Calls that publish at the same time share requests.
//
// All calls of one turn are sent together, at once. While two requests have no answer yet, later
// calls wait. The next answer lets all of them go. So no call waits for other calls to come, and a
// busy program needs fewer requests.
//
// A call can end before its request, at its deadline or by its signal. The request continues for
// the other calls. If a node refuses an event, only the call with this event fails. Nothing of a
// refused request is stored, so the other events are sent again without it.

import { REQUEST_LIMITS } from '../../contract/api/limits.ts'
import { type PublishResult, publishAnswerSchema } from '../../contract/api/publish.ts'
import { SekaliError } from '../../errors.ts'
import { bytesOf, type EncodedEvent } from '../base/encode.ts'
import type { Published } from '../base/outcome.ts'
import type { Call } from '../call/caller.ts'
import type { Connection } from '../call/connection.ts'
import { Span } from '../call/span.ts'
import { Tries } from '../call/tries.ts'
import { PendingPublish } from './pending-publish.ts'

/** While the nodes work on one request, the next one can be on its way. */
const REQUESTS_MAX = 2
/** Calls share only small requests, so that none of them waits long for the events of others. */
const SHARED_EVENTS_MAX = 1_000
const SHARED_BYTES_MAX = 1024 * 1024
/** A node waits 30 s for a body, so on a slow link a longer try does not help, but a smaller request does. */
const SLOW_LINK = { timeouts: 3, divisor: 8, sharedBytesMin: 32 * 1024 }

/** What a sender needs of the connection. */
export type Channel = Pick<Connection, 'caller' | 'ports' | 'payloads'>

export interface SenderOptions {
  readonly requestsMax?: number
  /** The token of a lock. The events are stored only if this lock is still held. */
  readonly ifHeld?: number
}

/** The events of one publish call that are in the same request. */
interface Share {
  readonly publish: PendingPublish
  readonly events: readonly EncodedEvent[]
}

export class Sender {
  readonly #connection: Channel
  #requestsMax: number
  readonly #path: string
  /** Publish calls whose events are not yet in a request, in their order. */
  readonly #waiting = new Set<PendingPublish>()
  #onTheirWay = 0
  #isAboutToSend = false
  /** The tries of the latest request without an answer. Later publish calls wait for it. */
  #tries: Tries | null = null
  /** The limits of one request. They become smaller when a node or a proxy refuses a request. */
  #eventsMax = REQUEST_LIMITS.batchEventsMax
  #bytesMax = REQUEST_LIMITS.bodyBytesMax
  /** For several calls together. It shrinks after timeouts, and doubles with each answer in time. */
  #linkBytesMax = Number.POSITIVE_INFINITY

  constructor(connection: Channel, { requestsMax = REQUESTS_MAX, ifHeld }: SenderOptions = {}) {
    this.#connection = connection
    this.#requestsMax = requestsMax
    this.#path = ifHeld === undefined ? '/publish' : `/publish?if_held=${ifHeld}`
  }

  /** From now on, events are stored in the order of the calls. */
  keepOrder(): void {
    this.#requestsMax = 1
  }

  /** Rejects with a PublishError, or with the reason of a signal of the span. */
  async send(events: readonly EncodedEvent[], span: Span): Promise<Published[]> {
    span.throwIfAborted()
    const publish = new PendingPublish(events, span, this.#connection.payloads)
    this.#waiting.add(publish)
    this.#sendSoon()
    const stop = span.onEnd(
      () => publish.gaveUp(this.#tries),
      (reason) => publish.reject(reason),
    )
    try {
      return await publish.outcome
    } finally {
      stop()
      this.#waiting.delete(publish)
    }
  }

  /** Waits until the program has made all calls that it makes at this moment, and sends them. */
  #sendSoon(): void {
    if (this.#isAboutToSend) return
    this.#isAboutToSend = true
    queueMicrotask(() => {
      this.#isAboutToSend = false
      while (this.#waiting.size > 0 && this.#onTheirWay < this.#requestsMax) void this.#sendNext()
    })
  }

  async #sendNext(): Promise<void> {
    this.#onTheirWay += 1
    await this.#deliver(this.#take())
    this.#onTheirWay -= 1
    this.#sendSoon()
  }

  /** The publish calls for the next request. A large one does not share its request with others. */
  #take(): PendingPublish[] {
    const taken: PendingPublish[] = []
    let events = 0
    let bytes = 0
    for (const publish of this.#waiting) {
      events += publish.events.length
      bytes += publish.bytes
      if (taken.length > 0 && (events > SHARED_EVENTS_MAX || bytes > SHARED_BYTES_MAX)) break
      taken.push(publish)
      this.#waiting.delete(publish)
    }
    return taken
  }

  /** Sends one request after another, until all these publish calls have ended. */
  async #deliver(publishes: readonly PendingPublish[]): Promise<void> {
    for (let left = publishes; left.length > 0; left = left.filter(({ hasEnded }) => !hasEnded)) {
      const shares = this.#fit(left)
      const refusal = await this.#request(shares)
      if (refusal === null) continue
      // The error does not say which event is wrong. So the events of each publish call are sent
      // alone, and only the call with the wrong event fails.
      if (shares.length === 1) shares[0]!.publish.refused(refusal, null)
      else for (const { publish } of shares) await this.#deliver([publish])
    }
  }

  /** What fits into one request: all events of several publish calls, or a part of the first. */
  #fit(publishes: readonly PendingPublish[]): Share[] {
    const shares: Share[] = []
    let count = 0
    let bytes = bodyBytes([])
    const isBeyond = (event: EncodedEvent): boolean => {
      count += 1
      bytes += event.bytes + 1
      return count > 1 && (count > this.#eventsMax || bytes > this.#bytesMax)
    }
    for (const publish of publishes) {
      const events = publish.events.slice(publish.results.length)
      const end = events.findIndex(isBeyond)
      if (shares.length > 0 && bytes > this.#linkBytesMax) break
      if (end === -1) shares.push({ publish, events })
      else if (shares.length === 0) return [{ publish, events: events.slice(0, end) }]
      else break
    }
    return shares
  }

  /** Sends one request, and gives each call its result. Returns an error if it names no event. */
  async #request(shares: readonly Share[]): Promise<SekaliError | null> {
    const publishes = shares.map(({ publish }) => publish)
    const events = shares.flatMap((share) => share.events)
    const tries = new Tries()
    for (const publish of publishes) publish.sentWith(tries)
    this.#tries = tries

    const deadlineMs = Math.max(...publishes.map(({ span }) => span.leftMs()))
    const span = new Span(this.#connection.ports, deadlineMs)
    span.outages = publishes[0]!.span.outages
    let waiting = publishes.length
    const ended = (): void => {
      waiting -= 1
      if (waiting === 0) span.abort(new Error('nobody waits for this request'))
    }
    for (const publish of publishes) publish.onEnd = ended
    const bytes = bodyBytes(events)
    const canShrink = shares.length > 1 && bytes > SLOW_LINK.sharedBytesMin
    const call: Call<readonly PublishResult[]> = {
      ...{ method: 'POST', path: this.#path, writes: true, needsLeader: true },
      timeoutsMax: canShrink ? SLOW_LINK.timeouts : undefined,
      body: `{"events":[${events.map(({ json }) => json).join(',')}]}`,
      read: (json) => {
        const { results } = publishAnswerSchema.safeParse(json).data ?? {}
        return results !== undefined && isAnswerTo(events, results) ? results : null
      },
    }
    try {
      const results = await this.#connection.caller.call(call, span, tries)
      for (const publish of publishes) publish.onEnd = null
      this.#tries = null
      if (tries.timeouts === 0) this.#linkBytesMax *= 2
      let place = 0
      for (const share of shares) {
        share.publish.answered(results.slice(place, place + share.events.length))
        place += share.events.length
      }
    } catch (error) {
      if (!(error instanceof SekaliError)) for (const publish of publishes) publish.reject(error)
      else if (tries.timeouts === call.timeoutsMax)
        this.#linkBytesMax = Math.max(SLOW_LINK.sharedBytesMin, bytes / SLOW_LINK.divisor)
      else if (error.retryable) for (const publish of publishes) publish.gaveUp(null)
      else if (events.length === 1) return blame(shares, error)
      else if (error.code === 'batch_too_large') this.#eventsMax = Math.floor(events.length / 2)
      else if (error.code === 'body_too_large') {
        this.#bytesMax = (bodyBytes([]) + bytes) / 2
      } else return blame(shares, error)
    }
    return null
  }
}

/** Gives the error to the publish call with the wrong event. Returns it if it names no event. */
function blame(shares: readonly Share[], refusal: SekaliError): SekaliError | null {
  let index = refusal.facts.index ?? Number.POSITIVE_INFINITY
  for (const { publish, events } of shares) {
    if (index < events.length) {
      publish.refused(refusal, index)
      return null
    }
    index -= events.length
  }
  return refusal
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
