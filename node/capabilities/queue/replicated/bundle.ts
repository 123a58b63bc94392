// The records in which every node keeps the state of the queue. Some records describe a group of
// workers. Others are bundles: lists of messages that have the same state. From log format 2 on, dead
// messages have records of their own (dead-letters.ts).

import type { MessageState } from '../../../../client/contract/api/queue-states.ts'
import type { SchedulePlace } from '../../../machine/formats/schedule-keys.ts'
import type { Point, ReplayTag, Settings, Start } from './ops.ts'
import type { RateWindow } from './rate.ts'

export interface GroupRecord extends Settings, RateWindow {
  readonly topic: string
  readonly group: string
  readonly start: Start
  /** Events up to this position have become messages for the workers, unless they are deferred. */
  readonly frontier: number
  readonly removed?: true
  /**
   * These three come with log format 3. `base`: the matching events that the group never had to work
   * on, because they are before its start or were forgotten before it was created.
   */
  readonly base?: number
  /** How many events have become messages or got a mark. Others before the frontier were forgotten in time. */
  readonly stocked?: number
  /** How many of these messages were dropped, because their events are forgotten. */
  readonly dropped?: number
  /** The rest comes with log format 8. `after`: the group began after this position. */
  readonly after?: number
  /** In place of `after`, for an older group: it began at this position or before. */
  readonly startedBy?: number
  /** Deferred events up to this place have become messages. */
  readonly cursor?: SchedulePlace
  /** `base` and `stocked` leave out deferred events, which these two count. A mark releases its event. */
  readonly deferredBase?: number
  readonly released?: number
  /** From log format 9 on: the last take has put retries before a waiting message, so the next one does not. */
  readonly isWaitingNext?: boolean
  /** From log format 10 on: it is fair or ordered, or still has messages from such a time (turns.ts). */
  readonly takesTurns?: boolean
  /** The rest comes with log format 11. The group has noted each discard of an event beyond this point. */
  readonly notedAfter?: Point
  /** The notes of discards up to this position may have been given up at their limit. */
  readonly notesLostTo?: number
  /** How many discards it has noted, without those that a replay has undone. */
  readonly discarded?: number
}

/**
 * The states of a message in the queue:
 *
 * - waiting: no worker has had the message yet, or a client has asked for a dead one again.
 * - held: a worker has it now.
 * - back: a worker had it and did not finish it. Another worker can get it now.
 * - later: it has failed. After a delay, its state becomes `back`.
 * - dead: it has failed too often, or a worker has refused it. No worker gets it any more.
 */
export const STATES = ['waiting', 'held', 'back', 'later', 'dead'] as const
export type State = (typeof STATES)[number]

export const SHOWN_STATES: Readonly<Record<State, MessageState>> = {
  waiting: 'waiting',
  back: 'waiting',
  held: 'held',
  later: 'retrying',
  dead: 'dead',
}

/** A message with a turn is delivered after the event at `position`, and after lower numbers there. */
export type Turn = readonly [position: number, number: number]

/** For a message that has not come by the frontier. */
export interface Tag {
  readonly turn?: Turn
  readonly replay?: ReplayTag
  /** By the `wall` clock: when it was redriven, replayed or run early. */
  readonly sinceMs?: number
}

/** A suspect may be what kills its workers (rows.ts). */
export type Row = readonly [
  position: number,
  failures: number,
  key?: string | null,
  isSuspect?: boolean,
  tag?: Tag,
]

export function rowOf(
  position: number,
  failures: number,
  key: string | undefined,
  isSuspect = false,
  tag?: Tag,
): Row {
  if (tag !== undefined) return [position, failures, key ?? null, isSuspect, tag]
  if (isSuspect) return [position, failures, key ?? null, true]
  return key === undefined ? [position, failures] : [position, failures, key]
}

export function keyOf(row: Row): string | undefined {
  return row[2] ?? undefined
}

export const tagOf = (row: Row): Tag | undefined => row[4]

export interface BundleRecord {
  readonly group: number
  readonly state: State
  /** Identifies the worker that took the messages last. 0 if no worker has taken them. */
  readonly token: number
  readonly messages: readonly Row[]
  readonly attempt?: string
  readonly requests?: readonly string[] | null
  readonly reason?: string
  readonly had?: number
  /** Makes its messages *retries*, from log format 9 on: when their backoff or lease ended, by the `wall` clock. */
  readonly backAtMs?: number
  /** From log format 9 on, by the same clock: when a worker released its messages. They keep their place. */
  readonly releasedAtMs?: number
}

/** Messages that died in the same way. `runs` are pairs: the first position in the record, and how many. */
export interface SameDeath {
  readonly failures: number
  readonly reason: string
  readonly key?: string
  readonly replay?: ReplayTag
  readonly runs: readonly number[]
}

export interface DeadRecord {
  readonly group: number
  readonly dead: readonly SameDeath[]
}

/** `runs` are as in SameDeath. */
export interface DiscardsRecord {
  readonly group: number
  readonly part: number
  readonly runs: readonly number[]
}

/** Each column is a list of deltas, with commas between them (parked-parts.ts). */
export interface ParkedRecord {
  readonly group: number
  readonly columns: readonly string[]
}

export interface LaneRecord {
  readonly group: number
  readonly key?: string
  /** A backup has this in place of the key if all events of the lane are forgotten. */
  readonly isForgotten?: true
}

/** The place of a tenant in the round. */
export interface TurnRecord {
  readonly group: number
  readonly turn: Turn
  /** Its last turn went to a retry although a message waited. */
  readonly isWaitingNext?: true
}

export interface MarkRecord {
  readonly group: number
  readonly place: SchedulePlace
  /** Only from log formats 9 and 10. */
  readonly isDiscarded?: true
}

export interface ReplayRecord {
  readonly number: number
  readonly group: number
  readonly name: string
  readonly positions: readonly number[]
}

/** The number is the watermark of time. */
export type QueueRecord =
  | GroupRecord
  | BundleRecord
  | DeadRecord
  | DiscardsRecord
  | ParkedRecord
  | LaneRecord
  | TurnRecord
  | MarkRecord
  | ReplayRecord
  | number

type Kind =
  | 'group'
  | 'dead'
  | 'discards'
  | 'parked'
  | 'lane'
  | 'turn'
  | 'mark'
  | 'replay'
  | 'watermark'
  | 'bundle'

export const WATERMARK_KEY = 'w'
const KINDS: Readonly<Record<string, Kind>> = {
  g: 'group',
  d: 'dead',
  c: 'discards',
  p: 'parked',
  l: 'lane',
  t: 'turn',
  m: 'mark',
  r: 'replay',
  w: 'watermark',
}

export const kindOf = (key: string): Kind => KINDS[key[0]!] ?? 'bundle'
export const markKey = (group: number, position: number): string => `m${group} ${position}`
export const discardsKey = (group: number, part: number): string => `c${group} ${part}`
export const parkedKey = (number: number): string => `p${number}`
export const laneKey = (number: number): string => `l${number}`
/** For the keys of parked messages and lanes. */
export const numberIn = (key: string): number => Number(key.slice(1))
export const turnKey = (group: number, name: string): string => `t${group} ${name}`
export const replayKey = (number: number): string => `r${number}`

const GROUP_KEY = /^g(\d+)$/
const DEAD_KEY = /^d\d+ (\d+)$/

export function groupKey(group: number): string {
  return `g${group}`
}

export function groupNumberIn(key: string): number | null {
  const found = GROUP_KEY.exec(key)
  return found === null ? null : Number(found[1])
}

export function deadKey(group: number, part: number): string {
  return `d${group} ${part}`
}

export function deadPartIn(key: string): number | null {
  const found = DEAD_KEY.exec(key)
  return found === null ? null : Number(found[1])
}

export function positionOf([position]: readonly [position: number, ...unknown[]]): number {
  return position
}
