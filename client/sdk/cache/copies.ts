// Copies of cached values in the memory of this program. This file decides how long the program may
// use them.
//
// The cluster shows a new value only when no client can read an old copy. For that, the client
// keeps these rules:
//
// - It uses a copy until the cluster says that it must drop it, or until 90 % of its lease are
//   over. The lease begins when the client asks for it.
// - An answer may come late. It brings no copy if the client has dropped the key since it asked, or
//   if its lease has ended since.
// - Before the client writes a key, it drops its own copy. It makes no new copy until the write has
//   ended.

import type { CacheState } from '../../contract/api/cache.ts'
import type { Clock } from '../call/ports.ts'
import { RELIED_ON, stopwatch } from '../locks/leases.ts'

/** What an answer says about a key. */
export interface Entry {
  readonly value: unknown
  readonly version: number
  /** `I` means that the cluster has not noted a copy for this client. */
  readonly state: CacheState
  readonly expiresInMs: number | null
}

export type Copy = Pick<Entry, 'value' | 'version'>

/** A time that begins when the client asks for something. */
interface Period {
  readonly ms: number
  /** How much of it has passed. */
  readonly passedMs: () => number
}

/** A request for a key. Its answer may bring a copy. */
export interface PendingRequest {
  readonly key: string
  readonly passedMs: () => number
  readonly writes: boolean
  mayKeep: boolean
}

export class Copies {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'wallMs'>
  readonly #copies = new Map<string, Period & { readonly copy: Copy }>()
  readonly #inFlight = new Map<string, Set<PendingRequest>>()
  /** While this lasts, the client may use its copies. */
  #lease: Period = { ms: 0, passedMs: () => 0 }

  constructor(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>) {
    this.#clock = clock
  }

  get size(): number {
    return this.#copies.size
  }

  get(key: string): Copy | undefined {
    const kept = this.#copies.get(key)
    return kept !== undefined && this.#hasLease() && leftMs(kept) > 0 ? kept.copy : undefined
  }

  /** Call this before a request is sent. */
  ask(key: string, writes = false): PendingRequest {
    const others = this.#inFlight.get(key) ?? new Set<PendingRequest>()
    this.#inFlight.set(key, others)
    const mayKeep = this.#hasLease() && ![...others].some((other) => other.writes)
    if (writes) this.drop(key)
    const asked = { key, passedMs: stopwatch(this.#clock), writes, mayKeep }
    others.add(asked)
    return asked
  }

  /** Call this when the request has ended. Null means that it brought no value. */
  end(asked: PendingRequest, told: Entry | null): void {
    const { key, passedMs } = asked
    const others = this.#inFlight.get(key)!
    others.delete(asked)
    if (others.size === 0) this.#inFlight.delete(key)
    if (told === null || told.state === 'I' || !this.#hasLease() || !asked.mayKeep) return
    const { value, version, expiresInMs } = told
    const ms = expiresInMs ?? Number.POSITIVE_INFINITY
    this.#copies.set(key, { copy: { value, version }, ms, passedMs })
  }

  drop(key: string): void {
    this.#copies.delete(key)
    for (const asked of this.#inFlight.get(key) ?? []) asked.mayKeep = false
  }

  /** The client has a lease of this length. `passedMs`: a stopwatch from before its request. */
  renew(passedMs: () => number, leaseMs: number): void {
    this.#hasLease() // copies from an earlier lease must be deleted first
    const lease = { ms: leaseMs * RELIED_ON, passedMs }
    if (leftMs(lease) > leftMs(this.#lease)) this.#lease = lease
  }

  /** True while there is a lease. When it ends, all copies are deleted. */
  #hasLease(): boolean {
    if (leftMs(this.#lease) > 0) return true
    this.#copies.clear()
    for (const asked of this.#inFlight.values()) for (const one of asked) one.mayKeep = false
    return false
  }
}

function leftMs({ ms, passedMs }: Period): number {
  return ms - passedMs()
}
