// The events of one publish call, until their outcome is known. It decides what the call gets at
// the end.

import type { PublishResult } from '../../contract/api/publish.ts'
import type { SekaliError } from '../../errors.ts'
import { Deferred } from '../base/deferred.ts'
import { bytesOf, type EncodedEvent } from '../base/encode.ts'
import { PublishError, type Published } from '../base/outcome.ts'
import type { PayloadJson } from '../base/payload.ts'
import type { Span } from '../call/span.ts'
import { notStored, outcomeUnknown, type Tries } from '../call/tries.ts'

export class PendingPublish {
  readonly events: readonly EncodedEvent[]
  readonly bytes: number
  readonly span: Span
  /** The results of the first events, as far as they are known. */
  readonly results: Published[] = []
  hasEnded = false
  /** Called when the call has ended, perhaps before its request. */
  onEnd: (() => void) | null = null
  /** The tries of the last request with these events. Null if the events were never sent. */
  #tries: Tries | null = null
  /** True if an earlier request got no answer. It may have stored the events. */
  #isOpen = false
  readonly #payloads: PayloadJson
  readonly #ending = new Deferred<Published[]>()

  constructor(events: readonly EncodedEvent[], span: Span, payloads: PayloadJson) {
    this.#payloads = payloads
    this.events = events
    this.bytes = bytesOf(events)
    this.span = span
  }

  /** Rejects with a PublishError, or with the reason of a signal. */
  get outcome(): Promise<Published[]> {
    return this.#ending.promise
  }

  /** Called when the events become part of a request. `tries` are those of the request. */
  sentWith(tries: Tries): void {
    this.#isOpen ||= this.#tries?.open === true
    this.#tries = tries
  }

  /** Called when a node has stored the next events. */
  answered(results: readonly PublishResult[]): void {
    const isOpen = this.#isOpen || this.#tries?.open === true
    for (const result of results) {
      const maybeOwn = isOpen && result.outcome === 'duplicate'
      this.results.push(maybeOwn ? { ...result, maybeOwn } : result)
    }
    if (this.results.length < this.events.length) return
    this.#ending.resolve(this.results)
    this.#end()
  }

  /**
   * Called when a node has refused the events. `index`: the wrong event, counted from the first
   * event without a result. Null if the error names no event.
   */
  refused(error: SekaliError, index: number | null): void {
    const isOpen = this.#isOpen || this.#tries?.open === true
    this.#fail(isOpen ? outcomeUnknown(error) : error, index ?? 0)
  }

  /** Called at the deadline. `ahead`: tries of an earlier request. These events waited for it. */
  gaveUp(ahead: Tries | null): void {
    this.#fail(this.#tries?.givenUp(this.#isOpen) ?? notStored(ahead?.last ?? null), 0)
  }

  /** Ends the call with this error, unchanged. */
  reject(error: unknown): void {
    this.#ending.reject(error)
    this.#end()
  }

  #end(): void {
    if (this.hasEnded) return
    this.hasEnded = true
    this.onEnd?.()
  }

  #fail(error: SekaliError, index: number): void {
    if (this.hasEnded) return
    const events = this.events.map(({ json }) => this.#payloads.parseEvent(json))
    const results = this.events.map((_, place) => this.results[place] ?? null)
    this.reject(new PublishError(error, this.results.length + index, events, results))
  }
}
