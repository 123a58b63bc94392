// Lets this program keep copies of cached values. The cluster knows the program by a client_id, and
// lets it use its copies for a few seconds. This file asks for more time in the background. Each
// answer names copies to delete. A new value is visible only after the program has confirmed this.

import {
  CACHE_WATCH_MS,
  type CacheWatchAnswer,
  cacheWatchAnswerSchema,
} from '../../contract/api/cache.ts'
import type { Connection, RequestOptions } from '../call/connection.ts'
import { stopwatch } from '../locks/leases.ts'
import { Copies } from './copies.ts'

/** The time for the last request of a client that closes. It may fail: the lease ends by itself. */
const LEAVE_MS = 3_000

export class Near {
  readonly clientId: string
  readonly copies: Copies
  /** Resolves when the client has its first lease, or when it cannot get one. */
  readonly ready: Promise<void>
  readonly #connection: Connection
  readonly #leaving = new AbortController()

  constructor(connection: Connection, clientId: string) {
    this.#connection = connection
    this.clientId = clientId
    this.copies = new Copies(connection.ports)
    const first = this.#watch([], 0)
    const done = () => {}
    this.ready = first.then(done, done)
    // This ends when the cluster refuses a request, or when the client leaves.
    first.then((drop) => this.#keepWatch(drop)).catch(done)
  }

  /** After this, nobody who writes a value waits for this client. Its client_id is used no more. */
  async leave(): Promise<void> {
    this.#leaving.abort() // otherwise a repeated call could renew the lease
    const body = { client_id: this.clientId, leaves: true }
    await this.#ask({ body, span: this.#connection.span({ deadlineMs: LEAVE_MS }) }).catch(() => {})
  }

  async #keepWatch(drop: readonly object[]): Promise<void> {
    for (let dropped = drop; ; ) dropped = await this.#watch(dropped, CACHE_WATCH_MS)
  }

  /** Returns the keys whose copies it has deleted. The next call confirms them to the cluster. */
  async #watch(dropped: readonly object[], waitMs: number): Promise<readonly object[]> {
    const { copies, clientId: client_id } = this
    const passedMs = stopwatch(this.#connection.ports)
    const body = { client_id, dropped, wait_ms: waitMs }
    const span = this.#connection.spanUntilClosed(this.#leaving.signal)
    const { drop, lease_ms } = await this.#ask({ body, waitMs, span })
    for (const { key } of drop) copies.drop(key)
    copies.renew(passedMs, lease_ms)
    return drop
  }

  #ask(asked: RequestOptions): Promise<CacheWatchAnswer> {
    return this.#connection.ask('POST /cache/watch', cacheWatchAnswerSchema, asked)
  }
}
