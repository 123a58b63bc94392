// Cached values that are never out of date. With `near`, this program keeps copies of them in its
// memory.

import {
  CACHE_FILL_MS_MAX,
  CACHE_TTL_MS_MAX,
  cacheGetAnswerSchema,
  cacheInvalidateAnswerSchema,
  cacheSetAnswerSchema,
} from '../../contract/api/cache.ts'
import { SekaliError } from '../../errors.ts'
import { mayBeRounded, parseJson, stringifyJson } from '../base/big-integers.ts'
import { callback, checked, flag, lock, type Rules, whole } from '../base/options.ts'
import { CALL_OPTIONS, type CallOptions, type Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import { isTimeout, Tries } from '../call/tries.ts'
import { type Lock, tenureOf } from '../locks/locks.ts'
import type { Entry } from './copies.ts'
import { Near } from './near.ts'

export interface CacheOptions {
  /**
   * Keeps copies in the memory of this program. They can be read without a call, and they are never
   * out of date: the cluster shows a new value only after all old copies are deleted.
   */
  readonly near?: boolean
}

export interface Cached<Value> {
  /** The object is frozen, because all readers get the same one. */
  readonly value: Value
  /** Increases with each write. */
  readonly version: number
}

export interface CacheGetOptions<Value> extends CallOptions {
  /**
   * Called if there is no value. Its result is stored. Only one program in the whole cluster does
   * this at a time, and the others wait for the value.
   */
  readonly load?: () => Value | Promise<Value>
  /** After this time, a loaded value ends. By default, it does not end. */
  readonly ttlMs?: number
  /** If `load` takes longer than this, another program tries. By default 10 s, at most 60 s. */
  readonly fillMs?: number
}

export interface CacheSetOptions extends CallOptions {
  /** After this time, the value ends. By default, it does not end. */
  readonly ttlMs?: number
  /** Write only if the key still has this version. 0 means: only if it has no value. */
  readonly ifVersion?: number
  /** Write only if this lock is still held. */
  readonly ifHeld?: Lock
}

export const CACHE_OPTIONS: Rules<CacheOptions> = { near: flag }

export const SET_OPTIONS: Rules<CacheSetOptions> = {
  ...CALL_OPTIONS,
  ttlMs: whole(1, CACHE_TTL_MS_MAX),
  ifVersion: whole(0),
  ifHeld: lock,
}

export const GET_OPTIONS: Rules<CacheGetOptions<unknown>> = {
  ...CALL_OPTIONS,
  load: callback,
  ttlMs: whole(1, CACHE_TTL_MS_MAX),
  fillMs: whole(1, CACHE_FILL_MS_MAX),
}

type Loading<Value> = CacheGetOptions<Value> & { readonly load: () => Value | Promise<Value> }

const FILL_MS = 10_000
/** How long one request waits for the value of another program. A node that hangs is noticed only after it. */
const FILL_WAIT_MS = 2_000
/** A call waits no longer for the first lease, without which it can keep no copy. */
const LEASE_WAIT_MS_MAX = 1_000
/** If the program has more copies than this, it deletes all of them. */
const COPIES_MAX = 10_000

/** A value need not be an object, so it is not given to the program's `parsePayload`. */
const EXACT_VALUE = {
  inAnswer<Answer>(answer: Answer, text: string): Answer {
    if (!mayBeRounded((answer as Cached<unknown>).value)) return answer
    return { ...answer, value: (parseJson(text) as Cached<unknown>).value }
  },
}

export class Cache {
  readonly #connection: Connection
  readonly #makeId: () => string
  readonly #isNear: boolean
  #near: Near | null = null

  constructor(connection: Connection, makeId: () => string, { near = false }: CacheOptions) {
    this.#connection = connection
    this.#makeId = makeId
    // Copies need a watch that outlives the call.
    this.#isNear = connection.host.shared(near) ?? false
  }

  /** Null if there is no value and no `load`. */
  get<Value>(key: string, options: Loading<Value>): Promise<Cached<Value>>
  get<Value = unknown>(key: string, options?: CallOptions): Promise<Cached<Value> | null>
  async get<Value>(key: string, given: CacheGetOptions<Value> = {}): Promise<Cached<Value> | null> {
    const options = checked('get()', given, GET_OPTIONS)
    const copy = this.#near?.hasEnded ? undefined : this.#near?.copies.get(key)
    if (copy !== undefined) return copy as Cached<Value>
    const span = this.#connection.span(options)
    while (true) {
      const found = await this.#read(key, span)
      if (found !== null || options.load === undefined) return found as Cached<Value> | null
      const loaded = await this.#connection.run(() =>
        this.#fill(key, options as Loading<Value>, span),
      )
      if (loaded !== null) return loaded
    }
  }

  /**
   * Resolves when everybody reads the new value. Rejects with `version_conflict` if the key does
   * not have the version `ifVersion`. Then `error.facts.version` is the present version.
   */
  async set<Value>(key: string, value: Value, given: CacheSetOptions = {}): Promise<Cached<Value>> {
    const options = checked('set()', given, SET_OPTIONS)
    return this.#set(key, value, options, this.#connection.span(options, tenureOf(options.ifHeld)))
  }

  /** Deletes the value for everybody. */
  async delete(key: string, options: CallOptions = {}): Promise<void> {
    const span = this.#connection.span(checked('delete()', options, CALL_OPTIONS))
    await this.#about(key, true, span, async (client_id, tries) => {
      const asked = { body: { key, client_id, everywhere: true }, span, tries }
      await this.#connection.ask('POST /cache/invalidate', cacheInvalidateAnswerSchema, asked)
      return null
    })
  }

  /** After this, nobody who writes a value has to wait for this program. */
  async close(): Promise<void> {
    await this.#near?.leave()
  }

  async #set<Value>(
    key: string,
    value: Value,
    options: CacheSetOptions,
    span: Span,
  ): Promise<Cached<Value>> {
    const { ttlMs, ifVersion, ifHeld } = options
    const json = stringifyJson(value) ?? 'null'
    const plain: unknown = JSON.parse(json)
    const stored = frozen(mayBeRounded(plain) ? parseJson(json) : plain) as Value
    const body = { key, value, ttl_ms: ttlMs, if_version: ifVersion, attempt_id: this.#makeId() }
    const query = { if_held: ifHeld?.token }
    const written = await this.#about(key, true, span, async (client_id, tries) => {
      // Without a client id, the node gets the copy, so the write goes where the reads go.
      const needsLeader = client_id !== undefined
      const asked = { body: stringifyJson({ ...body, client_id }), query, span, tries, needsLeader }
      const answer = await this.#connection.ask('POST /cache/set', cacheSetAnswerSchema, asked)
      return { ...answer, value: stored, expiresInMs: ttlMs ?? null }
    })
    return written as Cached<Value>
  }

  #read(key: string, span: Span): Promise<Cached<unknown> | null> {
    return this.#about(key, false, span, async (client_id) => {
      const asked = { query: { key, client_id }, span, payloads: EXACT_VALUE }
      const answer = await this.#connection.ask('GET /cache/get', cacheGetAnswerSchema, asked)
      if (answer.status === 'miss') return null
      return { ...answer, value: frozen(answer.value), expiresInMs: answer.expires_in_ms }
    })
  }

  /** Loads a missing value. Null if another program has loaded it, or does this now. */
  async #fill<Value>(
    key: string,
    options: Loading<Value>,
    span: Span,
  ): Promise<Cached<Value> | null> {
    const { load, ttlMs, fillMs = FILL_MS } = options
    const connection = this.#connection
    const untilClosed = span.child(connection.closing)
    // Each call has its own client_id. So if several calls of this program need the value, only one
    // of them loads it.
    const names = { key, client_id: this.#makeId() }
    let mayHaveRight = false
    try {
      // Nodes without an identity do not know wait_ms, and wait as long as a fill may take.
      const knowsWait = connection.caller.identity.name !== null
      const { state, version } = await connection.ask('GET /cache/get', cacheGetAnswerSchema, {
        query: (ms) => ({ ...names, fill_ms: fillMs, wait_ms: knowsWait ? ms : undefined }),
        waitMs: knowsWait ? FILL_WAIT_MS : fillMs,
        span: untilClosed,
        isFenced: true,
        onAbandoned: () => {
          mayHaveRight = true
        },
      })
      if (state !== 'E') return null
      mayHaveRight = true
      const { tenure } = connection
      const value = await loaded(load, untilClosed)
      const how = { ifVersion: version, ...(ttlMs !== undefined && { ttlMs }) }
      return await this.#set(key, value, how, span.child(tenure)).catch((error) => {
        if (isConflict(error) || isUnknown(error) || tenure.aborted) return null
        throw error
      })
    } catch (error) {
      if (mayHaveRight) void connection.cleanUp('POST /cache/invalidate', names, connection.tenure)
      throw error
    }
  }

  /** Asks for a key, and keeps a copy of the value if the answer allows it. */
  async #about(
    key: string,
    writes: boolean,
    span: Span,
    ask: (clientId: string | undefined, tries: Tries) => Promise<Entry | null>,
  ): Promise<Cached<unknown> | null> {
    const near = this.#isNear ? await this.#client(span) : null
    const asked = near?.copies.ask(key, writes)
    const tries = new Tries()
    let told: Entry | null = null
    try {
      told = await ask(near?.clientId, tries)
      return told === null ? null : { value: told.value, version: told.version }
    } catch (error) {
      // An earlier try of this write may have changed the version, and its answer was lost.
      if (!tries.open || !isConflict(error)) throw error
      const detail = 'the value may have been written, and replaced since'
      throw new SekaliError('outcome_unknown', detail, {}, { cause: error })
    } finally {
      if (asked !== undefined) near!.copies.end(asked, told)
      // A write without an answer may reach a node later, when this program has new copies. The
      // cluster must then delete these copies, too. So the program now takes another client_id.
      if (near !== null && (tries.open || tries.isWriting)) this.#leave(near)
    }
  }

  async #client(span: Span): Promise<Near> {
    this.#connection.throwIfClosed()
    const known = this.#near
    if (known !== null && (known.hasEnded || known.copies.size >= COPIES_MAX)) this.#leave(known)
    this.#near ??= new Near(this.#connection, this.#makeId())
    const near = this.#near
    if (!near.isReady) {
      await span.wait(near.ready, Math.min(LEASE_WAIT_MS_MAX, span.leftMs() / 3)).catch(() => {})
    }
    return near
  }

  #leave(near: Near): void {
    void near.leave()
    if (this.#near === near) this.#near = null
  }
}

async function loaded<Value>(load: () => Value | Promise<Value>, span: Span): Promise<Value> {
  const loading = (async () => load())()
  try {
    return await span.wait(loading)
  } catch (error) {
    if (!isTimeout(error) || span.leftMs() > 0) throw error
    throw new DOMException('load() has not ended before the deadline', 'TimeoutError')
  }
}

const codeOf = (error: unknown) => (error instanceof SekaliError ? error.code : null)
const isConflict = (error: unknown) => codeOf(error) === 'version_conflict'
const isUnknown = (error: unknown) => codeOf(error) === 'outcome_unknown'

function frozen(value: unknown): unknown {
  if (typeof value === 'object' && value !== null) {
    for (const part of Object.values(value)) frozen(part)
    Object.freeze(value)
  }
  return value
}

/** The public type, which the variant for shards has, too. */
export type CacheCalls = Pick<Cache, keyof Cache>
