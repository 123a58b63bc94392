// The locks that this client holds. Each lock says when it may be lost.

// So that `await using` has its types in projects whose own `lib` is older.
/// <reference lib="esnext.disposable" preserve="true" />

import {
  type AcquireAnswer,
  type AcquireRequest,
  acquireAnswerSchema,
  LOCK_MODES,
  LOCK_TOKENS_MAX,
  LOCK_TTL_MS_MAX,
  LOCK_TTL_MS_MIN,
  type LockMode,
  releaseAnswerSchema,
  renewAnswerSchema,
} from '../../contract/api/locks.ts'
import { SekaliError } from '../../errors.ts'
import { checked, lock, oneOf, type Rules, wait, whole } from '../base/options.ts'
import { CALL_OPTIONS, type Connection } from '../call/connection.ts'
import { Span } from '../call/span.ts'
import { type Held, Leases, stopwatch } from './leases.ts'

export interface LockOptions {
  /** By default `exclusive`. */
  readonly mode?: LockMode
  /** How long to wait. By default 0: it rejects with `locked` if another client has the lock. */
  readonly waitMs?: number
  /** If this program stops renewing the lock, it ends after this time. By default 15 s. */
  readonly ttlMs?: number
  /** A lock that the same task already holds. Then deadlocks with both locks are found. */
  readonly with?: Lock
  readonly signal?: AbortSignal
  /** The time for the call, besides `waitMs`. By default 30 s. */
  readonly deadlineMs?: number
}

export const LOCK_OPTIONS: Rules<LockOptions> = {
  ...CALL_OPTIONS,
  mode: oneOf(LOCK_MODES),
  waitMs: wait,
  ttlMs: whole(LOCK_TTL_MS_MIN, LOCK_TTL_MS_MAX),
  with: lock,
}

const TTL_MS = 15_000
/** How long one request waits. The next one is sent earlier, to keep the place in the line. */
const ASK_MS = 10_000
const NEXT_ASK_MS = 8_000
/** The time for a release, and by default for a lock, besides the wait. */
const DEADLINE_MS = 30_000

export interface Lock {
  readonly resource: string
  readonly clientId: string
  readonly mode: LockMode
  /** Higher than each earlier token. So another system can refuse requests with a lower one. */
  readonly token: number
  /** Aborts when the lock may belong to another client. */
  readonly signal: AbortSignal
  /** May be called more than once. If it fails, the lock ends by itself. */
  release(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

export class LockKeeper {
  readonly #connection: Connection
  readonly #makeId: () => string
  readonly #leases: Leases<Held & Pick<Lock, 'release'>>

  constructor(connection: Connection, makeId: () => string) {
    this.#connection = connection
    this.#makeId = makeId
    this.#leases = new Leases(connection.ports, LOCK_TOKENS_MAX, async (tokens, deadlineMs) => {
      const asked = { body: { tokens }, span: new Span(connection.ports, deadlineMs) }
      const { gone } = await connection.ask('POST /locks/renew', renewAnswerSchema, asked)
      return gone
    })
  }

  async acquire(resource: string, given: LockOptions): Promise<Lock> {
    const options = checked('lock()', given, LOCK_OPTIONS)
    const { waitMs = 0, ttlMs = TTL_MS, signal, deadlineMs = DEADLINE_MS } = options
    const client_id = options.with?.clientId ?? this.#makeId()
    const request = { resource, client_id, mode: options.mode ?? 'exclusive', ttl_ms: ttlMs }
    const passedMs = stopwatch(this.#connection.ports)
    const over = new AbortController()
    try {
      const limits = { deadlineMs, signals: [signal, over.signal] }
      const { mode, token, ttl_ms } = await this.#inLine(request, waitMs, limits)
      const lost = new AbortController()
      const release = async (): Promise<void> => {
        if (!this.#leases.end(held)) return
        lost.abort(new SekaliError('not_held', `${resource}: it was released`))
        await this.#release({ resource, client_id, token })
      }
      const held = { token, name: resource, lost, release }
      await this.#leases.begin(held, ttl_ms, passedMs)
      lost.signal.throwIfAborted()
      const lock = { resource, clientId: client_id, mode, token, signal: lost.signal, release }
      return { ...lock, [Symbol.asyncDispose]: release }
    } catch (error) {
      // A node may have received the request, but its answer is lost.
      const isRefused = error instanceof SekaliError && error.status < 500
      if (!isRefused) void this.#release({ resource, client_id }).catch(() => {})
      throw error
    } finally {
      over.abort()
    }
  }

  /** Releases all locks that can be released in time. */
  async close(): Promise<void> {
    this.#leases.close()
    await Promise.allSettled(this.#leases.things.map((held) => held.release()))
  }

  /** The next request begins before the last one ends, so the client keeps its place. */
  async #inLine(request: Wanted, waitMs: number, limits: Limits): Promise<AcquireAnswer> {
    const first = this.#ask(request, Math.min(waitMs, ASK_MS), limits)
    if (waitMs <= ASK_MS) return first
    const pause = new Span(this.#connection.ports, undefined, limits.signals).sleep(NEXT_ASK_MS)
    const next = pause.then(() => this.#inLine(request, waitMs - NEXT_ASK_MS, limits))
    next.catch(() => {}) // it may end after the call
    return Promise.race([next, first.catch((error) => (isLocked(error) ? next : raise(error)))])
  }

  #ask(request: Wanted, waitMs: number, { deadlineMs, signals }: Limits): Promise<AcquireAnswer> {
    const span = new Span(this.#connection.ports, waitMs + deadlineMs, signals)
    const body = { ...request, wait_ms: Math.round(waitMs) }
    return this.#connection.ask('POST /locks/acquire', acquireAnswerSchema, { body, span, waitMs })
  }

  #release(body: object): Promise<unknown> {
    const span = new Span(this.#connection.ports, DEADLINE_MS)
    return this.#connection.ask('POST /locks/release', releaseAnswerSchema, { body, span })
  }
}

type Wanted = Pick<AcquireRequest, 'resource' | 'client_id' | 'mode' | 'ttl_ms'>
interface Limits {
  readonly deadlineMs: number
  readonly signals: readonly (AbortSignal | undefined)[]
}

function isLocked(error: unknown): boolean {
  return error instanceof SekaliError && error.code === 'locked'
}

function raise(error: unknown): never {
  throw error
}
