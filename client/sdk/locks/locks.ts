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
/** How long one request waits. A node that hangs is noticed only after it. */
const ASK_MS = 4_000
/** The next request is sent earlier, to keep the place in the line. */
const NEXT_ASK_MS = 3_000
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

const tenures = new WeakMap<Lock, AbortSignal>()

/** Ends a call that names the lock's token, which means nothing in another cluster. */
export function tenureOf(lock: Lock | undefined): AbortSignal | undefined {
  return lock && tenures.get(lock)
}

interface HeldLock extends Held {
  readonly names: Names
  readonly leases: Leases<HeldLock>
}

export class LockKeeper {
  readonly #connection: Connection
  readonly #makeId: () => string
  /** Renews all locks together, unless calls are isolated. */
  readonly #shared: Leases<HeldLock>
  /** Otherwise each lock has its own, whose timer ends with the request that has taken the lock. */
  readonly #isolated = new Set<Leases<HeldLock>>()

  constructor(connection: Connection, makeId: () => string) {
    this.#connection = connection
    this.#makeId = makeId
    this.#shared = leasesAt(connection)
  }

  async acquire(resource: string, given: LockOptions): Promise<Lock> {
    const options = checked('lock()', given, LOCK_OPTIONS)
    return this.#connection.run(() => this.#acquire(resource, options))
  }

  /** Releases all locks that can be released in time. */
  async close(): Promise<void> {
    this.#shared.close()
    const releases = this.#held.map((held) => {
      this.#end(held)
      return this.#connection.cleanUp('POST /locks/release', bodyOf(held), held.tenure)
    })
    await Promise.all(releases)
  }

  get #held(): readonly HeldLock[] {
    return [this.#shared, ...this.#isolated].flatMap(({ things }) => things)
  }

  async #acquire(resource: string, options: LockOptions): Promise<Lock> {
    const { waitMs = 0, ttlMs = TTL_MS, signal, deadlineMs = DEADLINE_MS } = options
    const connection = this.#connection
    const names = { resource, client_id: options.with?.clientId ?? this.#makeId() }
    const request = { ...names, mode: options.mode ?? 'exclusive', ttl_ms: ttlMs }
    const passedMs = stopwatch(connection.ports)
    const over = new AbortController()
    const line: Line = {
      deadlineMs,
      signals: [signal, over.signal, connection.closing],
      asks: new Set(),
      mayHold: false,
    }
    try {
      const { mode, token, ttl_ms } = await this.#inLine(request, waitMs, line)
      line.mayHold = true
      const { tenure } = connection
      const leases = connection.host.shared(this.#shared) ?? leasesAt(connection)
      const held = { token, name: resource, lost: new AbortController(), tenure, names, leases }
      await leases.begin(held, ttl_ms, passedMs)
      for (const other of this.#isolated) if (other.areOver) this.#isolated.delete(other)
      if (leases !== this.#shared) this.#isolated.add(leases)
      if (connection.isClosed) this.#end(held)
      connection.throwIfClosed()
      held.lost.signal.throwIfAborted()
      return this.#lockOf(held, mode)
    } catch (error) {
      over.abort()
      await Promise.allSettled(line.asks)
      // A node may have received a request whose answer is lost. A failed upgrade keeps the shared lock.
      const isHeld = this.#held.some(
        (other) => other.name === resource && other.names.client_id === names.client_id,
      )
      if (line.mayHold && !isHeld)
        void connection.cleanUp('POST /locks/release', names, connection.tenure)
      throw error
    } finally {
      over.abort()
    }
  }

  #lockOf(held: HeldLock, mode: LockMode): Lock {
    const { token, lost, tenure, names } = held
    const release = async (): Promise<void> => {
      if (!this.#end(held)) return
      const asked = {
        body: bodyOf(held),
        span: new Span(this.#connection.ports, DEADLINE_MS, [tenure]),
      }
      await this.#connection.ask('POST /locks/release', releaseAnswerSchema, asked)
    }
    const { resource, client_id: clientId } = names
    const lock = {
      resource,
      clientId,
      mode,
      token,
      signal: lost.signal,
      release,
      [Symbol.asyncDispose]: release,
    }
    tenures.set(lock, tenure)
    return lock
  }

  /** Returns false if it has already ended. */
  #end(held: HeldLock): boolean {
    if (!held.leases.end(held)) return false
    held.lost.abort(new SekaliError('not_held', `${held.name}: it was released`))
    return true
  }

  /** The next request begins before the last one ends, so the client keeps its place. */
  async #inLine(request: Wanted, waitMs: number, line: Line): Promise<AcquireAnswer> {
    const first = this.#ask(request, Math.min(waitMs, ASK_MS), line)
    if (waitMs <= ASK_MS) return first
    const pause = new Span(this.#connection.ports, undefined, line.signals).sleep(NEXT_ASK_MS)
    const next = pause.then(() => this.#inLine(request, waitMs - NEXT_ASK_MS, line))
    next.catch(() => {}) // it may end after the call
    return Promise.race([next, first.catch((error) => (isLocked(error) ? next : raise(error)))])
  }

  async #ask(request: Wanted, waitMs: number, line: Line): Promise<AcquireAnswer> {
    const span = new Span(this.#connection.ports, waitMs + line.deadlineMs, line.signals)
    const body = (ms: number) => ({ ...request, wait_ms: Math.round(ms) })
    const onAbandoned = (): void => {
      line.mayHold = true
    }
    const options = { body, span, waitMs, onAbandoned }
    const asked = this.#connection.ask('POST /locks/acquire', acquireAnswerSchema, options)
    line.asks.add(asked)
    return asked.finally(() => line.asks.delete(asked))
  }
}

type Names = Pick<AcquireRequest, 'resource' | 'client_id'>
type Wanted = Names & Pick<AcquireRequest, 'mode' | 'ttl_ms'>

/** What the requests of one lock() share. */
interface Line {
  readonly deadlineMs: number
  readonly signals: readonly (AbortSignal | undefined)[]
  readonly asks: Set<Promise<unknown>>
  mayHold: boolean
}

function leasesAt(connection: Connection): Leases<HeldLock> {
  return new Leases(connection.ports, LOCK_TOKENS_MAX, async (renewal) => {
    const { tokens, deadlineMs, urgentMs, tenure } = renewal
    const span = new Span(connection.ports, deadlineMs, [tenure, connection.closing])
    const asked = { body: { tokens }, span, urgentMs }
    return (await connection.ask('POST /locks/renew', renewAnswerSchema, asked)).gone
  })
}

const bodyOf = ({ names, token }: HeldLock) => ({ ...names, token })

function isLocked(error: unknown): boolean {
  return error instanceof SekaliError && error.code === 'locked'
}

function raise(error: unknown): never {
  throw error
}
