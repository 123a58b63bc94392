// Lets this program keep copies of cached values. The cluster knows the program by a client_id, and
// lets it use its copies for a few seconds. This file asks for more time in the background. Each
// answer names copies to delete. A new value is visible only after the program has confirmed this.

import {
  CACHE_WATCH_MS,
  type CacheWatchAnswer,
  cacheWatchAnswerSchema,
} from '../../contract/api/cache.ts'
import type { Connection, RequestOptions } from '../call/connection.ts'
import { onAbort } from '../call/span.ts'
import { stopwatch } from '../locks/leases.ts'
import { Copies } from './copies.ts'

/** The time for the last request of a client that closes. It may fail: the lease ends by itself. */
const LEAVE_MS = 3_000
/** A writer waits for a confirmation, at most for a lease. Further tries start well within that. */
const CONFIRM_MS = 5_000

type Keys = CacheWatchAnswer['drop']

export class Near {
  readonly clientId: string
  readonly copies: Copies
  /** Resolves when the client has its first lease, or when it cannot get one. */
  readonly ready: Promise<void>
  isReady = false
  readonly #connection: Connection
  /** If so, its copies must not be used, and nor must its client_id. */
  hasEnded = false
  readonly #tenure: AbortSignal
  readonly #leaving = new AbortController()
  #mayHaveLease = false
  #left: Promise<void> | null = null

  constructor(connection: Connection, clientId: string) {
    this.#connection = connection
    this.#tenure = connection.tenure
    this.clientId = clientId
    this.copies = new Copies(connection.ports)
    const end = (): void => this.#leaving.abort()
    // Each read from memory looks at it, and the getter of a signal is slow.
    onAbort(this.#leaving.signal, () => {
      this.hasEnded = true
    })
    onAbort(this.#leaving.signal, onAbort(this.#tenure, end))
    const first = this.#watch(0)
    const done = (): void => {
      this.isReady = true
    }
    this.ready = first.then(done, done)
    // This ends when the cluster refuses a request, or when the client leaves.
    first.then((drop) => this.#keepWatch(drop)).catch(end)
  }

  /** After this, nobody who writes a value waits for this client. */
  leave(): Promise<void> {
    this.#leaving.abort() // otherwise a repeated call could renew the lease
    this.#left ??= this.#connection.inFlight.run(() => this.#giveBack())
    return this.#left
  }

  async #giveBack(): Promise<void> {
    await this.ready
    if (!this.#mayHaveLease) return
    const body = { client_id: this.clientId, leaves: true }
    await this.#connection.cleanUp('POST /cache/watch', body, this.#tenure, LEAVE_MS)
  }

  async #keepWatch(first: Keys): Promise<void> {
    for (let dropped = first; ;)
      dropped = await (dropped.length > 0 ? this.#confirm(dropped) : this.#watch(CACHE_WATCH_MS))
  }

  async #watch(waitMs: number): Promise<Keys> {
    let passedMs = stopwatch(this.#connection.ports)
    const body = (wait_ms: number) => {
      passedMs = stopwatch(this.#connection.ports)
      return { client_id: this.clientId, dropped: [], wait_ms }
    }
    const answer = await this.#ask({ body, waitMs })
    return this.#obey(answer, passedMs)
  }

  /** Its tries overlap, and any of them may respond, so the lease counts from the first. */
  async #confirm(dropped: Keys): Promise<Keys> {
    const passedMs = stopwatch(this.#connection.ports)
    const body = { client_id: this.clientId, dropped, wait_ms: 0 }
    return this.#obey(await this.#ask({ body, urgentMs: CONFIRM_MS }), passedMs)
  }

  #ask(options: RequestOptions): Promise<CacheWatchAnswer> {
    const onAbandoned = (): void => {
      this.#mayHaveLease = true
    }
    const span = this.#connection.spanUntilClosed(this.#leaving.signal)
    const asked = { ...options, span, onAbandoned }
    return this.#connection.ask('POST /cache/watch', cacheWatchAnswerSchema, asked)
  }

  /** Returns the keys whose copies it has deleted. The next call confirms them to the cluster. */
  #obey({ drop, lease_ms }: CacheWatchAnswer, passedMs: () => number): Keys {
    this.#mayHaveLease = true
    for (const { key } of drop) this.copies.drop(key)
    this.copies.renew(passedMs, lease_ms)
    return drop
  }
}
