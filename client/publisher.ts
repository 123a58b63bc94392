// What programs of the first release use. publish() has since learned to group calls by itself, so
// new programs need nothing of this file.

import type { SekaliError } from './errors.ts'
import type { NewEvent } from './sdk/base/encode.ts'
import { type MemberCode, PublishError, type Published } from './sdk/base/outcome.ts'

/** @deprecated Calls share requests without any options. */
export interface PublisherOptions {
  /** Has no effect: an event no longer waits for others. */
  readonly lingerMs?: number
  /** Has no effect. */
  readonly batchEventsMax?: number
  /** Has no effect. */
  readonly batchBytesMax?: number
  /** With 1, the client stores events in the order of the calls, as with its option `inOrder`. */
  readonly inFlightMax?: number
}

/** What a publisher needs of the client. */
interface Client {
  readonly ready: Promise<void>
  publish(event: NewEvent): Promise<Published>
}

/** @deprecated Use `publish`, `ready`, `flush` and `close` of the client. */
export class Publisher {
  readonly #sekali: Client
  readonly #pending = new Set<Promise<Published>>()
  /** The first since the last flush(). */
  #failure: { readonly error: unknown } | null = null
  #isClosed = false

  constructor(sekali: Client) {
    this.#sekali = sekali
  }

  /** How many published events have no outcome yet. */
  get pending(): number {
    return this.#pending.size
  }

  /** Resolves when there is room for more events. */
  get ready(): Promise<void> {
    return this.#sekali.ready
  }

  /** You may ignore the promise: flush() and close() report the first failure, too. */
  publish(event: NewEvent): Promise<Published> {
    if (this.#isClosed) return Promise.reject(new Error('this publisher is closed'))
    const published = this.#sekali.publish(event)
    this.#pending.add(published)
    const settled = () => this.#pending.delete(published)
    published.then(settled, (error: unknown) => {
      settled()
      this.#failure ??= { error }
    })
    return published
  }

  /** Resolves when all earlier events are stored. Rejects with the first failure since the last flush. */
  async flush(): Promise<void> {
    await Promise.allSettled(this.#pending)
    const failure = this.#failure
    this.#failure = null
    if (failure !== null) throw failure.error
  }

  /** Accepts no more events, and flushes. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.flush()
  }
}

/** @deprecated `onRefused` gets a PublishError, whose `events` has the event. */
export interface Refused {
  readonly topic: string
  readonly eventId: string
  /** The event as it was sent. */
  readonly json: string
  readonly error: SekaliError
}

/** Only POST /hooks/NAME responds with these. */
type HookCode = 'bad_signature' | 'no_event_id' | 'unavailable'

type PublishCause = SekaliError & {
  readonly code: Exclude<SekaliError['code'], HookCode | MemberCode | 'group_overlaps'>
}

/** A refused event of the outbox. It has the fields of `Refused`, which are not printed with it. */
export class RefusedError extends PublishError implements Refused {
  /** Functions for `onRefused` may name the codes that they know. So a new code must not be here. */
  declare readonly code: Exclude<PublishError['code'], 'other_shard' | HookCode>

  constructor({ cause, events, results }: PublishError) {
    super(cause as SekaliError, 0, events, results)
  }

  /** @deprecated */
  get topic(): string {
    return this.events[0]!.topic
  }

  /** @deprecated */
  get eventId(): string {
    return this.events[0]!.event_id
  }

  /** @deprecated */
  get json(): string {
    return JSON.stringify(this.events[0])
  }

  /** @deprecated */
  get error(): PublishCause {
    return this
  }
}
