// The events of one publish call for one cluster, until their outcome is known or the call ends.

import type { PublishResult } from '../../contract/api/publish.ts'
import type { SekaliError } from '../../errors.ts'
import type { EncodedEvent } from '../base/encode.ts'
import type { Published } from '../base/outcome.ts'
import type { Span } from '../call/span.ts'
import { givenUp, notStored, outcomeUnknown, type Tries } from '../call/tries.ts'

export interface Failure {
  /** A SekaliError, or the reason of a signal. */
  readonly error: unknown
  /** The refused event, counted from the first one without a result. Null if the error names none. */
  readonly index: number | null
}

export interface Publish {
  readonly events: readonly EncodedEvent[]
  readonly span: Span
  /** The token of a lock. The events are stored only if this lock is still held. */
  readonly ifHeld?: number | undefined
  /** Its place among the events of the outbox. */
  readonly number?: number
  /** True if the outbox sends the events after their call has given up. */
  readonly isKept?: boolean
  /** True for events of the outbox, which may come from many calls. */
  readonly isResend?: true
  /** Called once, before the sender chooses its next request. */
  readonly onEnd: (publish: PendingPublish) => void
}

interface Request {
  /** True if it continues for other calls when one leaves. */
  goesOn(): boolean
  /** Called if a call ends before the request. */
  leave(): void
}

export class PendingPublish {
  readonly given: Publish
  /** The results of the first events, as far as they are known. */
  readonly results: Published[] = []
  failure: Failure | null = null
  hasEnded = false
  /** Set while a request has the events. */
  request: Request | null = null
  /** True after a refusal that does not say which call has the wrong event. */
  isSuspect = false
  /** The tries of the last request with these events. Null if the events were never sent. */
  #tries: Tries | null = null
  /** The last failure before the latest try. As long as no other follows, that try is on its way. */
  #failureBefore: Tries['last'] = null
  /** True if an earlier request got no answer. It may have stored the events. */
  #isOpen = false
  readonly #release: () => void

  constructor(given: Publish, release: () => void) {
    this.given = given
    this.#release = release
  }

  /** Called when the events become part of a request. `tries` are those of the request. */
  sentWith(tries: Tries): void {
    this.#isOpen ||= this.#tries?.open === true
    this.#tries = tries
  }

  /** A call that has ended may have been told "not stored". Kept events stay, so that none overtakes them. */
  joinsTry(): boolean {
    this.#failureBefore = this.#tries!.last
    return !this.hasEnded || this.given.isKept === true
  }

  /** Called when a node has stored the next events. */
  answered(results: readonly PublishResult[]): void {
    if (this.hasEnded) return
    const isOpen = this.#isOpen || this.#tries?.open === true
    for (const result of results) {
      const maybeOwn = isOpen && result.outcome === 'duplicate'
      this.results.push(maybeOwn ? { ...result, maybeOwn } : result)
    }
    if (this.results.length === this.given.events.length) this.#end(null)
  }

  /** Called when a node has refused the events. */
  refused(error: SekaliError, index: number | null): void {
    const isOpen = this.#isOpen || this.#tries?.open === true
    this.#end({ error: isOpen ? outcomeUnknown(error) : error, index })
  }

  /** Called at the deadline. `ahead`: tries of an earlier request. These events waited for it. */
  gaveUp(ahead: Tries | null): void {
    // A try that still waits for its connection will be sent for the other calls.
    this.#isOpen ||= this.request?.goesOn() === true && this.#tries!.last === this.#failureBefore
    const tries = this.#tries
    if (tries === null) this.reject(notStored(ahead?.attempts ?? []))
    else if (this.#isOpen || tries.open || tries.isWriting)
      this.reject(outcomeUnknown(tries.last?.cause))
    else this.reject(givenUp(tries.attempts))
  }

  /** Ends the call with this error, unchanged. */
  reject(error: unknown): void {
    this.#end({ error, index: null })
  }

  #end(failure: Failure | null): void {
    if (this.hasEnded) return
    this.hasEnded = true
    this.failure = failure
    this.#release()
    this.request?.leave()
    this.given.onEnd(this)
  }
}
