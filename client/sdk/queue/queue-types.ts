// What a program gives to the calls of `sekali.queue`, and what it gets.

import {
  DISCARDABLE_STATES,
  type DiscardableState,
  type Group,
  RATE_COUNT_MAX,
  RATE_SECONDS_MAX,
  type Rate,
  TAKE_MAX,
} from '../../contract/api/queue.ts'
import {
  MESSAGE_STATES,
  type MessageState,
  type MessageStatus,
} from '../../contract/api/queue-states.ts'
import { type Time, time } from '../base/filters.ts'
import { flag, oneOf, type Rule, type Rules, text, whole } from '../base/options.ts'
import { CALL_OPTIONS, type CallOptions } from '../call/connection.ts'
import type { GroupSetup } from '../work/set-up.ts'
import { WORK_OPTIONS } from '../work/work-options.ts'

export interface InShard {
  /** Only in a client with `shards`. */
  readonly shard?: number | undefined
}

export type GroupInfo = Group & InShard
export type MessageInfo = MessageStatus & InShard

export interface MessagesPage {
  readonly messages: readonly MessageInfo[]
  /** For `after`. Null at the end; a page before the end can be short or empty. */
  readonly next: string | null
}

export interface Steered {
  /** How many messages the call has changed. */
  readonly count: number
  /** A try got no response. What it has changed is not in `count`. */
  readonly maybeMore?: true
  /** The group had no room for the rest of a redrive. Repeat it when the workers have caught up. */
  readonly stoppedEarly?: true
}

export interface SetUpOptions extends GroupSetup, CallOptions {}

export interface RemoveOptions extends CallOptions {
  /** Removes the group although it has unfinished jobs. */
  readonly force?: boolean
}

/** Names messages by `id` or by `positions`. */
export interface WhichMessages extends CallOptions {
  readonly id?: string
  /** With `id`, in a group over a pattern: the topic of the event. */
  readonly topic?: string
  /** Each thousand is a request of its own. */
  readonly positions?: readonly number[]
  /** With `positions`, in a group over several shards: the shard that they belong to. */
  readonly shard?: number | undefined
}

export interface DiscardOptions extends WhichMessages {
  /**
   * In place of `id` or `positions`: the waiting, retrying and scheduled messages of this source. Those
   * that workers hold go on. The deadline then applies to each request, not to the whole call.
   */
  readonly source?: string
  /** Only the messages that are in this state, or in one of these. A `source` has its dead ones discarded only in this way. */
  readonly state?: DiscardableState | readonly DiscardableState[]
}

export interface SourcesOptions extends CallOptions {
  /** How many sources to list. By default 20. */
  readonly limit?: number
}

export interface RedriveOptions extends WhichMessages {
  /** By default `dead`. */
  readonly state?: 'dead' | 'retrying' | 'scheduled'
}

export interface ReplayOptions extends WhichMessages {
  /** A name replays each message once, so the call is safe to repeat. */
  readonly name: string
  /** The default ids of results end in `@NAME`, so that corrections are stored. */
  readonly newResults?: boolean
}

export interface ListOptions extends CallOptions {
  /** Only the messages of this source. The empty text stands for those without one. */
  readonly source?: string
  /** With the state `dead`: a pattern from reasons(). */
  readonly reason?: string
  /** With the state `done`: only scheduled messages that fell due at this time or later. */
  readonly dueSince?: Time
  /** With the state `done`: only the discarded messages, or only the others. */
  readonly discarded?: boolean
  /** Adds `source` and `payload_start`. */
  readonly preview?: boolean
  /** `next` of a page. */
  readonly after?: string
  readonly pageSize?: number
}

const rate: Rule = {
  must: `{ count, seconds } with whole numbers from 1 to ${RATE_COUNT_MAX} and to ${RATE_SECONDS_MAX}, or null`,
  holds: (value) =>
    Object.keys(value as Rate).length === 2 &&
    whole(1, RATE_COUNT_MAX).holds((value as Rate).count) &&
    whole(1, RATE_SECONDS_MAX).holds((value as Rate).seconds),
}

export const SET_UP_OPTIONS: Rules<SetUpOptions> = {
  ...CALL_OPTIONS,
  start: WORK_OPTIONS.start,
  order: WORK_OPTIONS.order,
  changeOrder: flag,
  allowOverlap: flag,
  exclusive: flag,
  perKey: WORK_OPTIONS.perKey,
  fair: flag,
  maxDeliveries: WORK_OPTIONS.maxDeliveries,
  retrySeconds: WORK_OPTIONS.retrySeconds,
  paused: flag,
  rate,
}

export const REMOVE_OPTIONS: Rules<RemoveOptions> = { ...CALL_OPTIONS, force: flag }

export const SOURCES_OPTIONS: Rules<SourcesOptions> = { ...CALL_OPTIONS, limit: whole(1, TAKE_MAX) }

const WHICH_OPTIONS: Rules<WhichMessages> = {
  ...CALL_OPTIONS,
  id: text,
  topic: text,
  positions: {
    must: 'a list of whole numbers above 0',
    holds: (value) => Array.isArray(value) && value.every(whole(1).holds),
  },
  shard: whole(0),
}

const discardable = oneOf(DISCARDABLE_STATES)

export const DISCARD_OPTIONS: Rules<DiscardOptions> = {
  ...WHICH_OPTIONS,
  source: text,
  state: {
    must: `${discardable.must}, or a list of them`,
    holds: (value) => [value].flat().length > 0 && [value].flat().every(discardable.holds),
  },
}

export const REDRIVE_OPTIONS: Rules<RedriveOptions> = {
  ...WHICH_OPTIONS,
  state: oneOf(['dead', 'retrying', 'scheduled']),
}

export const REPLAY_OPTIONS: Rules<ReplayOptions> = {
  ...WHICH_OPTIONS,
  name: text,
  newResults: flag,
}

export const LIST_OPTIONS: Rules<ListOptions & { state: MessageState }> = {
  ...CALL_OPTIONS,
  state: oneOf(MESSAGE_STATES),
  source: text,
  reason: text,
  dueSince: time,
  discarded: flag,
  preview: flag,
  after: text,
  pageSize: whole(1, TAKE_MAX),
}
