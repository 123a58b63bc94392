// Publishes with an outbox: each event is written to the sender's own disk before it is sent, and
// removed when its outcome is known.
//
// Some events have no call that waits for them: an earlier process has left them, or their call has
// given up. They are sent in the background, until a node has answered or the client is closed.

import { SekaliError } from '../../errors.ts'
import { RefusedError } from '../../publisher.ts'
import { type EncodedEvent, withFixedTime } from '../base/encode.ts'
import { PublishError, type Published } from '../base/outcome.ts'
import { Span } from '../call/span.ts'
import type { Channel, Sender } from '../publish/sender.ts'
import { type KeptEvent, Outbox } from './outbox.ts'

type Sending = Pick<Sender, 'send'>

export interface OutboxSenderOptions {
  readonly sender: Sending
  /** Sends what no call waits for. It has its own requests, so calls need not wait for them. */
  readonly background: Sending
  readonly connection: Channel
  /** By default, the process prints a warning. */
  readonly onRefused?: ((error: RefusedError) => void) | undefined
}

export class OutboxSender {
  readonly #outbox: Outbox
  readonly #options: OutboxSenderOptions
  readonly #stop = new AbortController()
  readonly #untilStop: Span
  readonly #resending = new Set<Promise<void>>()

  /** Begins with what an earlier process has left in the file. */
  static async open(file: string, options: OutboxSenderOptions): Promise<OutboxSender> {
    const { outbox, left } = await Outbox.open(file)
    const sender = new OutboxSender(outbox, options)
    sender.#resend(left)
    return sender
  }

  private constructor(outbox: Outbox, options: OutboxSenderOptions) {
    const { connection } = options
    this.#outbox = outbox
    this.#options = options
    this.#untilStop = new Span(connection.ports, Number.POSITIVE_INFINITY, [this.#stop.signal])
  }

  /** Like Sender.send. If the events cannot be stored, it throws OutboxError and sends nothing. */
  async send(events: readonly EncodedEvent[], span: Span): Promise<Published[]> {
    // A delay must not begin anew after an outage. Only such a resend relies on this machine's clock.
    const nowMs = this.#options.connection.ports.wallMs()
    const kept = await this.#outbox.add(events.map((event) => withFixedTime(event, nowMs)))
    try {
      const results = await this.#options.sender.send(events, span)
      this.#outbox.remove(kept)
      return results
    } catch (error) {
      if (!(error instanceof PublishError)) {
        this.#resend(kept)
        throw error
      }
      // If one event of a list is refused, the whole list has ended.
      const isOpen = (place: number) => error.retryable && error.results[place] === null
      this.#outbox.remove(kept.filter((_, place) => !isOpen(place)))
      this.#resend(kept.filter((_, place) => isOpen(place)))
      throw error.retryable ? sentAgain(error) : error
    }
  }

  /** How many events have no known outcome. */
  get count(): number {
    return this.#outbox.count
  }

  /** Resolves when no event must be sent again. */
  async idle(): Promise<void> {
    while (this.#resending.size > 0) await Promise.all(this.#resending)
  }

  /** Events that are still in the file are sent at the next start. */
  async close(): Promise<void> {
    this.#stop.abort()
    await this.idle()
    await this.#outbox.close()
  }

  #resend(events: readonly KeptEvent[]): void {
    for (const event of events) {
      const resending = this.#sendAgain(event).finally(() => this.#resending.delete(resending))
      this.#resending.add(resending)
    }
  }

  async #sendAgain(event: KeptEvent): Promise<void> {
    while (!this.#stop.signal.aborted) {
      try {
        await this.#options.background.send([event], this.#untilStop)
      } catch (error) {
        if (this.#stop.signal.aborted) return
        if (!(error instanceof PublishError)) throw error
        // An earlier try got no answer. After a second refusal, it is certain that the event is not
        // stored.
        if (error.retryable) continue
        const { onRefused = warn } = this.#options
        onRefused(new RefusedError(error))
      }
      return this.#outbox.remove([event])
    }
  }
}

function sentAgain({ cause, events, results }: PublishError): PublishError {
  const why = cause instanceof Error ? ` (${cause.message})` : ''
  const detail = `no outcome in time; the outbox keeps the events and sends them again${why}`
  const unknown = new SekaliError('outcome_unknown', detail, {}, { cause })
  return new PublishError(unknown, 0, events, results)
}

function warn({ code, message, events: [event] }: PublishError): void {
  const { topic, event_id } = event!
  const what = `the event ${event_id} in ${topic} of the outbox`
  process.emitWarning(`no node takes ${what}, ${code}: ${message}`)
}
