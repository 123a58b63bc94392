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
import { callback, checked, flag, lock, type Rules, whole } from '../base/options.ts'
import { Tries } from '../call/caller.ts'
import {
  CALL_OPTIONS,
  type CallOptions,
  type Connection,
  type RequestOptions,
} from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import type { Lock } from '../locks/locks.ts'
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
/** If the program has more copies than this, it deletes all of them. */
const COPIES_MAX = 10_000

export class Cache {
  readonly #connection: Connection
  readonly #makeId: () => string
  readonly #isNear: boolean
  #near: Near | null = null

  constructor(connection: Connection, makeId: () => string, { near = false }: CacheOptions) {
    this.#connection = connection
    this.#makeId = makeId
    this.#isNear = near
  }

  /** Null if there is no value and no `load`. */
  get<Value>(key: string, options: Loading<Value>): Promise<Cached<Value>>
  get<Value = unknown>(key: string, options?: CallOptions): Promise<Cached<Value> | null>
  async get<Value>(key: string, given: CacheGetOptions<Value> = {}): Promise<Cached<Value> | null> {
    const options = checked('get()', given, GET_OPTIONS)
    const copy = this.#near?.copies.get(key)
    if (copy !== undefined) return copy as Cached<Value>
    const span = this.#connection.span(options)
    while (true) {
      const found = await this.#read(key, span)
      if (found !== null || options.load === undefined) return found as Cached<Value> | null
      const loaded = await this.#fill(key, options as Loading<Value>, span)
      if (loaded !== null) return loaded
    }
  }

  /**
   * Resolves when everybody reads the new value. Rejects with `version_conflict` if the key does
   * not have the version `ifVersion`. Then `error.facts.version` is the present version.
   *
   * If an answer is lost, the write is repeated. Without `ifVersion`, it can then replace a value
   * that somebody else has written in between.
   */
  async set<Value>(key: string, value: Value, given: CacheSetOptions = {}): Promise<Cached<Value>> {
    const options = checked('set()', given, SET_OPTIONS)
    const { ttlMs, ifVersion, ifHeld } = options
    const stored = frozen(JSON.parse(JSON.stringify(value) ?? 'null')) as Value
    const body = { key, value, ttl_ms: ttlMs, if_version: ifVersion, attempt_id: this.#makeId() }
    const query = { if_held: ifHeld?.token }
    const span = this.#connection.span(options)
    const written = await this.#about(key, true, async (client_id, tries) => {
      const asked = { body: { ...body, client_id }, query, span, tries }
      const answer = await this.#connection.ask('POST /cache/set', cacheSetAnswerSchema, asked)
      return { ...answer, value: stored, expiresInMs: ttlMs ?? null }
    })
    return written as Cached<Value>
  }

  /** Deletes the value for everybody. */
  async delete(key: string, options: CallOptions = {}): Promise<void> {
    const span = this.#connection.span(checked('delete()', options, CALL_OPTIONS))
    await this.#about(key, true, async (client_id, tries) => {
      const body = { key, client_id, everywhere: true }
      await this.#invalidate({ body, span, tries })
      return null
    })
  }

  /** After this, nobody who writes a value has to wait for this program. */
  async close(): Promise<void> {
    await this.#near?.leave()
  }

  #read(key: string, span: Span): Promise<Cached<unknown> | null> {
    return this.#about(key, false, async (client_id) => {
      const asked = { query: { key, client_id }, span }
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
    const { load, ttlMs, signal, fillMs = FILL_MS } = options
    // Each call has its own client_id. So if several calls of this program need the value, only one
    // of them loads it.
    const client_id = this.#makeId()
    const query = { key, client_id, fill_ms: fillMs }
    const asked = { query, waitMs: fillMs, span }
    const { state, version } = await this.#connection.ask(
      'GET /cache/get',
      cacheGetAnswerSchema,
      asked,
    )
    if (state !== 'E') return null
    let value: Value
    try {
      value = await load()
    } catch (error) {
      void this.#invalidate({ body: { key, client_id }, span }).catch(() => {})
      throw error
    }
    try {
      const time = { deadlineMs: span.leftMs(), ...(signal && { signal }) }
      const ttl = ttlMs === undefined ? {} : { ttlMs }
      return await this.set(key, value, { ...time, ...ttl, ifVersion: version })
    } catch (error) {
      if (isConflict(error) || isUnknown(error)) return null
      throw error
    }
  }

  #invalidate(asked: RequestOptions): Promise<unknown> {
    return this.#connection.ask('POST /cache/invalidate', cacheInvalidateAnswerSchema, asked)
  }

  /** Asks for a key, and keeps a copy of the value if the answer allows it. */
  async #about(
    key: string,
    writes: boolean,
    ask: (clientId: string | undefined, tries: Tries) => Promise<Entry | null>,
  ): Promise<Cached<unknown> | null> {
    const near = await this.#client()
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
      if (tries.open || tries.isWriting) this.#leave(near)
    }
  }

  async #client(): Promise<Near | null> {
    if (!this.#isNear) return null
    if (this.#near !== null && this.#near.copies.size >= COPIES_MAX) this.#leave(this.#near)
    this.#near ??= new Near(this.#connection, this.#makeId())
    const near = this.#near
    await near.ready
    return near
  }

  #leave(near: Near | null): void {
    void near?.leave()
    if (this.#near === near) this.#near = null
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

/** The public type, which the variant for shards has, too. Programs may also write `typeof Cache`. */
export type CacheCalls = Pick<Cache, keyof Cache>
export declare const CacheCalls: typeof Cache
