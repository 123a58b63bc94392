// The commands that the log stores for the queue, and their answers. New releases must still read
// old commands, so never remove a field (see node/machine/README.md).

import type { DiscardableState, Rate, WorkOrder } from '../../../../client/contract/api/queue.ts'
import type { SchedulePlace } from '../../../machine/formats/schedule-keys.ts'
import type { Keying } from './keys.ts'

export const QUEUE = 'queue'

export type QueueOp =
  | SetUp
  | Remove
  | Stock
  | Take
  | Withdraw
  | Ack
  | Nack
  | Extend
  | Redrive
  | Drop
  | Unmark
  | SetBase
  | Advance
  | Steer

export type Steer = RetryNow | RunNow | Discard | Replay

/** A `take` names none, but its node gives the worker its own events for the positions in the result. */
export function namesPositions(op: QueueOp): boolean {
  if ('positions' in op) return op.positions !== undefined
  return 'matches' in op || ['setUp', 'take', 'setBase'].includes(op.type)
}

/** An ordering key can be the source of an event, and the reason of a failure can quote its payload. */
export function quotes(op: QueueOp): readonly number[] | 'unnamed' {
  if (op.type === 'nack')
    return op.reason === undefined ? [] : (op.positions ?? op.quoted ?? 'unnamed')
  const matches = ('matches' in op && op.matches) || []
  return matches.flatMap(([position, key]) => (typeof key === 'string' ? position : []))
}

export type Start = 'first' | 'now' | number | `since ${string}`

export interface Settings {
  readonly order: WorkOrder
  readonly perKey: number
  readonly maxDeliveries: number
  readonly retrySeconds: readonly number[]
  readonly fair?: boolean
  readonly paused?: boolean
  readonly rate?: Rate | null
}

export const DEFAULTS: Settings = {
  order: 'none',
  perKey: 1,
  maxDeliveries: 10,
  retrySeconds: [1, 5, 30, 120, 600],
}

export interface SetUp {
  readonly type: 'setUp'
  readonly topic: string
  readonly group: string
  readonly start?: Start | undefined
  /** A new group gets the events after this position. */
  readonly after: number
  /** See GroupRecord. Older log formats ignore it. */
  readonly base?: number | undefined
  readonly deferredBase?: number | undefined
  /** All deferred events up to this time are before the start. */
  readonly dueToMs?: number | undefined
  readonly settings: Partial<Settings>
  readonly changesOrder?: true
  /** Older log formats ignore it, and allow any overlap. */
  readonly allowsOverlap?: true
  /** It lacks the counts that a new group needs. */
  readonly mustExist?: true
}

export interface Remove {
  readonly type: 'remove'
  readonly group: number
}

/**
 * An event of the group's topic, with its ordering key. Only a deferred one has `runAtMs`. In a `stock`, it
 * also has `frontier`: all other events up to that position come before it.
 */
export type Match = readonly [
  position: number,
  key?: string | null,
  runAtMs?: number,
  frontier?: number,
]

/** How far a group has come: among deferred events to `cursor`, and among the others to `frontier`. */
export interface Point {
  readonly frontier: number
  readonly cursor: SchedulePlace
}

/**
 * Adds new events to the queue of a group of workers. `matches` lists all events from position
 * `after + 1` to `to` that have the topic of the group and are not deferred, and all deferred ones
 * between the two `cursors`.
 */
export interface Stock {
  readonly type: 'stock'
  readonly group: number
  readonly after: number
  readonly to: number
  readonly matches: readonly Match[]
  /** They never pass the watermark that the proposer had applied before its read. */
  readonly cursors?: readonly [after: SchedulePlace, to: SchedulePlace]
  /** How the keys were made. If the group's settings ask for others by now, the op is ignored. */
  readonly order?: Keying
}

export interface Take extends RateTime {
  readonly type: 'take'
  readonly group: number
  /** If a worker gets no answer, it sends the same `attempt` again, and gets the same messages. */
  readonly attempt: string
  readonly request: string
  readonly max: number
  readonly ttlMs: number
  /** Older log formats have no suspects, so it changes nothing there. */
  readonly skipsSuspects?: true
}

export interface RateTime {
  /** The time of a majority. Without it, a group with a rate delivers nothing. */
  readonly nowMs?: number
  /** Its upper bound. Deliveries enter the window with this time, and leave it by `nowMs`. */
  readonly atMostMs?: number
  /** So many of the group's deliveries the proposer had applied a window ago (local/aged-deliveries.ts). */
  readonly aged?: number
}

/** If a worker disconnects before its messages arrive, other workers can take these messages. */
export interface Withdraw {
  readonly type: 'withdraw'
  readonly group: number
  readonly attempt: string
  readonly request: string
}

export interface Ack {
  readonly type: 'ack'
  readonly group: number
  readonly positions?: readonly number[] | undefined
  readonly token?: number | undefined
}

/** A worker gives messages back. With the modes `release` and `later`, their failure count stays the same. */
export interface Nack extends Timed {
  readonly type: 'nack'
  readonly group: number
  readonly positions?: readonly number[] | undefined
  readonly token: number
  readonly mode: 'retry' | 'release' | 'dead' | 'later'
  readonly delayMs?: number | undefined
  readonly reason?: string | undefined
  /** With a reason and no `positions`: the messages of the token. Only the purge of the log reads it. */
  readonly quoted?: readonly number[]
}

export interface Extend {
  readonly type: 'extend'
  readonly token: number
  readonly ttlMs: number
}

/** For ops with which messages begin to wait. Log formats before 9 ignore it. */
export interface Timed {
  /** By the `wall` clock of the records, which stands still between two clock entries. */
  readonly nowMs?: number
}

/** Gives dead messages to workers again. A message is dead after too many failures. */
export interface Redrive extends Timed {
  readonly type: 'redrive'
  readonly group: number
  /** The ordering keys of `positions`. From log format 9 on, dead messages do not keep them. */
  readonly matches?: readonly Match[]
  readonly positions?: readonly number[] | undefined
}

/** Ends messages whose events are forgotten. Of those that workers have, only the ones of `token`. */
export interface Drop {
  readonly type: 'drop'
  readonly group: number
  readonly positions: readonly number[]
  readonly token?: number | undefined
}

/** Removes the marks of scheduled events that are forgotten. */
export interface Unmark {
  readonly type: 'unmark'
  readonly group: number
  readonly positions: readonly number[]
}

/** A group from before log format 3 begins to count. Only the first one has an effect. */
export interface SetBase {
  readonly type: 'setBase'
  readonly group: number
  readonly base: number
}

/** Raises the watermark of time, when the clocks of a majority have reached it. */
export interface Advance {
  readonly type: 'advance'
  readonly dueToMs: number
}

/** Ends the backoff of these messages. In this op and the next three, no position comes twice. */
export interface RetryNow extends Timed {
  readonly type: 'retryNow'
  readonly group: number
  readonly positions: readonly number[]
}

/** Runs scheduled messages before their time. */
export interface RunNow extends Timed {
  readonly type: 'runNow'
  readonly group: number
  readonly matches: readonly Match[]
}

export interface Discard {
  readonly type: 'discard'
  readonly group: number
  readonly matches: readonly Match[]
  /** Messages in other states stay as they are. It is proposed only from log format 11 on. */
  readonly states?: readonly DiscardableState[]
}

export interface Replay extends Timed {
  readonly type: 'replay'
  readonly group: number
  readonly matches: readonly Match[]
  readonly replay: Omit<ReplayTag, 'since' | 'wasDiscarded'>
}

export interface ReplayTag {
  readonly name: string
  readonly hasNewResults: boolean
  /** A lower token is from an earlier run, so its ack does not end this one. */
  readonly since: number
  /** Before the replay. A discard of the replay returns the job to that state. */
  readonly wasDiscarded?: true
}

export type QueueAnswer =
  number | GroupNumber | Taken | Ended | Returned | Extended | Redriven | null

export interface GroupNumber {
  readonly group: number
}

export interface Taken {
  readonly token: number
  readonly messages: readonly Delivery[]
}

export const NOTHING_TAKEN: Taken = { token: 0, messages: [] }

export type Delivery = readonly [
  position: number,
  deliveries: number,
  isSuspect?: boolean,
  replay?: ReplayTag,
]

export interface Ended {
  readonly acked: readonly number[]
  /** Of an ack: those of `acked` that were dead, if any were. */
  readonly discarded?: readonly number[]
}

export interface Returned {
  readonly returned: readonly number[]
  readonly dead: readonly number[]
}

export interface Extended {
  readonly positions: readonly number[]
}

export interface Redriven {
  readonly redriven: number
  readonly isMore: boolean
}
