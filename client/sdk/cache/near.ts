// Lets this program keep copies of cached values. The cluster knows the program by a client_id, and
// lets it use its copies for a few seconds. This file asks for more time in the background. Each
// answer names copies to delete. A new value is visible only after the program has confirmed this.

import { CACHE_WATCH_MS, cacheWatchAnswerSchema } from '../../contract/api/cache.ts'
import type { Connection } from '../call/connection.ts'
import { onAbort } from '../call/span.ts'
import { stopwatch } from '../locks/leases.ts'
import { Copies } from './copies.ts'

/** The time for the last request of a client that closes. It may fail: the lease ends by itself. */
const LEAVE_MS = 3_000
/** A writer waits for a confirmation, so that must pass a silent node well before the lease ends. */
const CONFIRM_MS = 3_000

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
    const first = this.#watch([], 0)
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

  async #keepWatch(drop: readonly object[]): Promise<void> {
    for (let dropped = drop; ;) dropped = await this.#watch(dropped, CACHE_WATCH_MS)
  }

  /** Returns the keys whose copies it has deleted. The next call confirms them to the cluster. */
  async #watch(dropped: readonly object[], waitMs: number): Promise<readonly object[]> {
    const { copies, clientId: client_id } = this
    const isUrgent = dropped.length > 0
    let passedMs = stopwatch(this.#connection.ports)
    const body = (wait_ms: number) => {
      // Urgent tries overlap, and any of them may respond, so their lease counts from the first.
      if (!isUrgent) passedMs = stopwatch(this.#connection.ports)
      return { client_id, dropped, wait_ms }
    }
    const onAbandoned = (): void => {
      this.#mayHaveLease = true
    }
    const span = this.#connection.spanUntilClosed(this.#leaving.signal)
    const asked = { body, waitMs, span, onAbandoned, ...(isUrgent && { urgentMs: CONFIRM_MS }) }
    const { drop, lease_ms } = await this.#connection.ask(
      'POST /cache/watch',
      cacheWatchAnswerSchema,
      asked,
    )
    this.#mayHaveLease = true
    for (const { key } of drop) copies.drop(key)
    copies.renew(passedMs, lease_ms)
    return drop
  }
}
