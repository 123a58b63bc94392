// Sends the events of one shard for which no call waits, one part of the file at a time.
//
// An event leaves the backlog only when it is stored, or when it is wrong itself. If the client is
// refused, the first such event is sent until that changes, and the rest of its topic waits. Other
// topics go on, unless the client keeps the order.

import { SekaliError } from '../../errors.ts'
import { isElsewhere, isFaultOfEvent } from '../call/failures.ts'
import type { Span } from '../call/span.ts'
import type { KeptEvent } from '../publish/keeper.ts'
import type { Resends, Sender } from '../publish/sender.ts'

/** A part also ends after a MiB (blocks.ts). */
const PART_EVENTS_MAX = 8_000
/** If so many topics wait for a right, the whole backlog waits. */
const WAITING_TOPICS_MAX = 8
const ELSEWHERE_PAUSE_MS = 10_000

export interface Source {
  /** It ends when the client is closed. */
  readonly span: Span
  /** The events of this shard among about `count` numbers. `next`: where the next read begins. */
  read(from: number, count: number): Promise<{ events: readonly KeptEvent[]; next: number }>
  remove(events: readonly KeptEvent[]): void
  refuse(event: KeptEvent, error: SekaliError): Promise<void>
  /** Asks the nodes again for the shard of the event. */
  hasMoved(event: KeptEvent): Promise<boolean>
  warn(text: string): void
  fail(error: unknown): void
}

export class Backlog implements Resends {
  from = Number.POSITIVE_INFINITY
  readonly #sender: Sender
  readonly #source: Source
  readonly #waitingTopics = new Map<string, Promise<void>>()
  /** The topics that are named in a warning, until one of their events is stored. */
  readonly #warned = new Set<string>()
  /** It shrinks after a refusal, so that many wrong events do not each cost a large request. */
  #eventsMax: number
  readonly #partEventsMax: number
  /** `stuck`: it has stopped for good, or waits until somebody corrects a setting. */
  #state: 'idle' | 'sending' | 'stuck' = 'idle'
  #storedCount = 0
  #finished: PromiseWithResolvers<void> | null = null

  constructor(sender: Sender, source: Source, partEventsMax = PART_EVENTS_MAX) {
    this.#eventsMax = partEventsMax
    this.#partEventsMax = partEventsMax
    this.#sender = sender
    this.#source = source
    sender.resends = this
  }

  rewind(number: number): void {
    this.from = Math.min(this.from, number)
    this.#sender.wake()
  }

  /**
   * Stops after the next part that stores events, or when it has none to send. A refused part does not
   * count, or a wrong event would stop each short run at the same place.
   */
  finish(): Promise<void> {
    this.#finished ??= Promise.withResolvers()
    const isEmpty = this.#state === 'idle' && this.from === Number.POSITIVE_INFINITY
    if (isEmpty || this.#state === 'stuck') this.#finished.resolve()
    return this.#finished.promise
  }

  async sendNext(below: () => number): Promise<boolean> {
    const storedBefore = this.#storedCount
    this.#state = 'sending'
    try {
      const events = await this.#read(below)
      // Without an order, a large part is sent as two requests at once.
      const isWhole = this.#sender.isOrdered || events.length <= this.#partEventsMax / 3
      const middle = isWhole ? events.length : Math.ceil(events.length / 2)
      const halves = [events.slice(0, middle), events.slice(middle)].filter(
        (half) => half.length > 0,
      )
      await Promise.all(halves.map((half) => this.#send(half, this.#source.span)))
      const mayStop = this.#storedCount > storedBefore || this.from === Number.POSITIVE_INFINITY
      if (this.#finished === null || !mayStop) {
        this.#state = 'idle'
        return true
      }
    } catch (error) {
      this.#source.fail(error)
    }
    this.#stick()
    return false
  }

  #stick(): void {
    this.#state = 'stuck'
    this.#finished?.resolve()
  }

  async #read(below: () => number): Promise<readonly KeptEvent[]> {
    const { from } = this
    this.from = Number.POSITIVE_INFINITY
    const read = await this.#source.read(from, this.#eventsMax)
    const events = read.events.filter(({ topic }) => !this.#waitingTopics.has(topic))
    // A call that has ended during the read may have left older events.
    const end = Math.min(this.from, below())
    const taken = events.filter(({ number }) => number < end).slice(0, this.#eventsMax)
    this.rewind(events[taken.length]?.number ?? read.next)
    return taken
  }

  async #send(events: readonly KeptEvent[], span: Span): Promise<void> {
    const { results, failure } = await this.#sender.resend(events, span)
    this.#source.remove(events.slice(0, results.length))
    this.#storedCount += results.length
    if (this.#warned.size > 0) for (const { topic } of results) this.#warned.delete(topic)
    if (failure === null) {
      this.#eventsMax = Math.min(this.#partEventsMax, 2 * this.#eventsMax)
      return
    }
    const { error, index } = failure
    if (!(error instanceof SekaliError)) throw error
    const rest = events.slice(results.length)
    const first = rest[0]!
    this.rewind(first.number)
    // A try without a response came before the refusal, so only a second refusal is certain.
    if (error.retryable) return
    // The parts shrink until the refused event is the first one.
    this.#eventsMax = index || Math.ceil(rest.length / 2)
    if (isFaultOfEvent(error)) {
      if (index === 0 || rest.length === 1) await this.#source.refuse(first, error)
    } else if (!index && !(isElsewhere(error) && (await this.#source.hasMoved(first)))) {
      await this.#insist(first, error)
    }
  }

  async #insist(event: KeptEvent, error: SekaliError): Promise<void> {
    const { topic } = event
    if (this.#waitingTopics.has(topic)) return
    const warning = `keeps events of ${topic} in its outbox, because of ${error.code}: ${error.message}`
    if (!this.#warned.has(topic)) this.#source.warn(warning)
    this.#warned.add(topic)
    const span = this.#source.span.child()
    span.outlastsRefusals = true
    // The topic may move to another shard, which only a new map shows.
    const waiting = isElsewhere(error) ? span.sleep(ELSEWHERE_PAUSE_MS) : this.#send([event], span)
    const ended = waiting.catch((cause) => this.#source.fail(cause))
    const resume = (): void => {
      this.#waitingTopics.delete(topic)
      this.rewind(0)
    }
    this.#waitingTopics.set(topic, ended.then(resume))
    if (this.#sender.isOrdered || this.#waitingTopics.size >= WAITING_TOPICS_MAX) {
      this.#stick()
      await Promise.race(this.#waitingTopics.values())
    }
  }
}
