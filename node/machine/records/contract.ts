// The locks, the queue and the cache implement `Machine` and keep their data in `Records`. They use
// no system clock, no random numbers, no files and no settings, so that a log entry has the same
// result on every node.

import type { ErrorCode } from '../../../client/contract/api/error-codes.ts'
import type { ErrorFacts } from '../../../client/errors.ts'
import type { TopicPattern } from '../../util/topic-pattern.ts'
import type { Cuts } from '../erasures/cuts.ts'

export type AddressedOp = readonly [capability: string, op: unknown, basis?: Basis]

/** What the proposer had applied (basis.ts). */
export type Basis = readonly [index: number, lastPosition: number, digest: string]

/** Two clocks, in ms. Only log entries change them, so they are the same on all nodes. */
export interface LogTime {
  /** This clock stops while there is no leader, because clients cannot renew their locks then. */
  readonly run: number
  /**
   * In ms since 1970. It also goes on while there is no leader. It does not jump when somebody sets
   * the time of day of a node.
   */
  readonly wall: number
}

/** The time at which the node calls `expire()` for a record. */
export interface Due {
  readonly clock: keyof LogTime
  readonly at: number
}

export interface Records<Value> {
  readonly now: LogTime
  /** The log format of the cluster. If the rules of `decide` change, look here which ones apply. */
  readonly format: number
  heldFor(ttlMs: number): Due
  /** Never change the returned object. To change the record, call `put()` with a new one. */
  get(key: string): Value | undefined
  dueOf(key: string): Due | undefined
  put(key: string, value: Value, due?: Due): void
  delete(key: string): void
  /** Earlier values of records may quote a forgotten event, so the node purges them from its disk. */
  expunge(): void
  /** The same, if a record with this number can have outlived an `expunge()`, and so be in the newest image. */
  expungeIfOlder(number: number): void
  /** Wakes the requests that wait for this record, but does not change the record. */
  touch(key: string): void
  /** This is slow, so call it only in `load()`. */
  entries(): Iterable<readonly [key: string, value: Value, due: Due | undefined]>
  readonly count: number
  readonly bytes: number
  hasRoom(bytes: number): boolean
  readonly bytesMax: number
  nextNumber(): number
}

/** How many events a request wants to store, and how many of them the node already has. */
export interface RequestEvents {
  readonly count: number
  readonly known: number
}

export const NO_EVENTS: RequestEvents = { count: 0, known: 0 }

/** A consumer group, as retention sees it. */
export interface Consumer {
  /** No other group ever has it, not even one with the same name. */
  readonly number: number
  readonly name: string
  readonly pattern: TopicPattern
  /** Up to this position, it has reached all events that are not deferred. */
  readonly frontier: number
  /** The lowest positions among its messages. Infinite if it has none of that kind. */
  oldest(): { readonly unfinished: number; readonly dead: number }
  /** True if this event of its topics has yet to become a message. Only a deferred one has `runAtMs`. */
  isAhead(position: number, runAtMs: number | undefined): boolean
  /** Null if the event is no message. */
  stateOf(position: number): 'unfinished' | 'dead' | null
}

export interface Machine<Op, Answer> {
  decide(op: Op, events: RequestEvents): Answer | Refusal
  expire(key: string): void
  load(): void
  /** At each config entry, from log format 4 on. The voters may be the same as before. */
  configure?(voters: readonly string[]): void
  /** Only one capability has these: its records say what the cluster has forgotten. */
  readonly cuts?: Cuts
  /** Only the queue has this: the watermark of time, up to which deferred events are due. It never falls. */
  readonly dueToMs?: number
  /** Only the queue has these. */
  readonly consumers?: readonly Consumer[]
  /** Only the events have this: the duplicates that were answered without the log. */
  readonly duplicates?: number
}

export class Refusal {
  readonly code: ErrorCode
  readonly detail: string
  readonly facts: ErrorFacts

  constructor(code: ErrorCode, detail: string, facts: ErrorFacts = {}) {
    this.code = code
    this.detail = detail
    this.facts = facts
  }
}

export function limitReached(name: string, value: number, remedy?: string): Refusal {
  const fact = `this cluster has reached ${name}, which is ${value}`
  return new Refusal('limit_reached', remedy === undefined ? fact : `${fact}; ${remedy}`, {
    limit: { name, value },
  })
}

const REQUESTS_NOTED_MAX = 8

export function withRequest(
  requests: readonly string[] | null,
  request: string,
): readonly string[] | null {
  return requests === null || requests.length === REQUESTS_NOTED_MAX ? null : [...requests, request]
}
