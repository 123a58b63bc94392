// The options of a client and of its calls, and the types that some of them return.

import type { StoredEvent } from '../contract/api/event.ts'
import { FIELD_VALUES_MAX, PAGE_LIMIT_MAX } from '../contract/api/limits.ts'
import {
  CONSISTENCIES,
  type Consistency,
  ORDERS,
  type Order,
  type SeenEventsAnswer,
  SORTS,
  type Sort,
  type TopicsPage,
} from '../contract/api/read.ts'
import type { Fields, Histogram, Series } from '../contract/api/search.ts'
import { SHARDS_MAX } from '../contract/api/shards.ts'
import { LOCAL_PATH, looksRemote } from '../contract/files/local-path.ts'
import { TIME_CURSOR } from '../contract/query/time-cursor.mjs'
import { FILTER_OPTIONS, type Filters, type Time, time } from './base/filters.ts'
import type { OnForgotten } from './base/forgotten.ts'
import {
  anything,
  callback,
  flag,
  listOf,
  lock,
  oneOf,
  type Rules,
  text,
  whole,
} from './base/options.ts'
import type { PublishError } from './base/outcome.ts'
import {
  CALL_OPTIONS,
  type CallOptions,
  CONNECTION_OPTIONS,
  type ConnectionOptions,
} from './call/connection.ts'
import type { Lock } from './locks/locks.ts'
import type { HttpDispatcher } from './platform/transport.ts'

export interface SekaliOptions extends ConnectionOptions {
  /**
   * The nodes of each shard, instead of `nodes`, if the topics are shared by several clusters. The
   * first list is shard 0.
   */
  readonly shards?: readonly (string | readonly string[])[]
  /** Stores events in the order of the calls. So only one request is sent at a time. */
  readonly inOrder?: boolean
  /** A file that keeps events until their outcome is known; see README.md. Not in browsers. */
  readonly outbox?: string
  /**
   * Called when the cluster refuses an event of the outbox and no call waits for it. `error.events` has
   * the event. Without this function, or if it throws or rejects, the event goes to `<outbox>.refused`.
   */
  readonly onRefused?: (error: PublishError) => void
  /**
   * A dispatcher of undici 7 or later, such as a ProxyAgent, that sends all requests. It must not
   * repeat them. The client does not close it. Not in browsers.
   */
  readonly dispatcher?: HttpDispatcher | undefined
}

export interface PublishOptions extends CallOptions {
  /**
   * The events are stored only if this lock is still held. Otherwise publish() rejects with
   * `not_held`. Such events are never written to the outbox.
   */
  readonly ifHeld?: Lock
}

export const SEKALI_OPTIONS: Rules<SekaliOptions> = {
  ...CONNECTION_OPTIONS,
  shards: listOf(anything, SHARDS_MAX),
  inOrder: flag,
  outbox: { must: LOCAL_PATH, holds: (value) => typeof value === 'string' && !looksRemote(value) },
  onRefused: callback,
  dispatcher: {
    must: 'a dispatcher of undici',
    holds: (value) => typeof (value as Partial<HttpDispatcher>).dispatch === 'function',
  },
}

export const PUBLISH_OPTIONS: Rules<PublishOptions> = { ...CALL_OPTIONS, ifHeld: lock }

export interface ReadOptions extends CallOptions {
  /** By default `local`: the data of the node that answers, never older than seen before. */
  readonly consistency?: Consistency
  /** The answer includes at least the events up to this position. */
  readonly minPosition?: number
}

export interface EventsQuery extends ReadOptions, Filters {
  /** Only events after this position. It can also be `next` of a page. */
  readonly after?: number | string
  /** By default `asc`. With `desc` by position, several shards are merged by `received_at`. */
  readonly order?: Order
  /** By default `position`. With `time`, the order is that of the timestamps, also across shards. */
  readonly sort?: Sort
  /** Only events whose timestamp is before this time. */
  readonly until?: Time
  /** How many events are fetched at a time. By default 1,000, which is also the most. */
  readonly pageSize?: number
  /**
   * Called if events were forgotten before you could get them. By default, the process prints a
   * warning.
   */
  readonly onForgotten?: OnForgotten
}

export const READ_OPTIONS: Rules<ReadOptions> = {
  ...CALL_OPTIONS,
  consistency: oneOf(CONSISTENCIES),
  minPosition: whole(0),
}

export const EVENTS_OPTIONS: Rules<EventsQuery> = {
  ...READ_OPTIONS,
  ...FILTER_OPTIONS,
  after: whole(0),
  order: oneOf(ORDERS),
  sort: oneOf(SORTS),
  until: time,
  pageSize: whole(1, PAGE_LIMIT_MAX),
  onForgotten: callback,
}

export const EVENTS_BY_TIME_OPTIONS: Rules<EventsQuery> = {
  ...EVENTS_OPTIONS,
  after: {
    must: "`next` of a page with sort: 'time'",
    holds: (value) => TIME_CURSOR.test(String(value)),
  },
}

export interface HistogramQuery extends ReadOptions, Filters {
  readonly since: Time
  /** By default, now. */
  readonly until?: Time
  /** The length of an interval. By default, a sixtieth of the range. */
  readonly stepMs?: number
  /** Also counts each level by itself. */
  readonly by?: 'level'
}

export const HISTOGRAM_OPTIONS: Rules<HistogramQuery> = {
  ...READ_OPTIONS,
  ...FILTER_OPTIONS,
  until: time,
  stepMs: whole(1),
  by: oneOf(['level']),
}

export interface EventCounts {
  readonly since: string
  readonly until: string
  readonly step_ms: number
  /** `counts[i]` is for the interval that begins at `since + i * step_ms`. */
  readonly counts: readonly number[]
  /** With `by: 'level'`: the same for each level that occurs. */
  readonly by_level?: NonNullable<Histogram['by_level']>
}

export interface CountQuery extends ReadOptions, Filters {
  /** By default now, or no end if there is no `since` either. */
  readonly until?: Time
  /** A field as a query names it, or `message`. Each of its values is a group. */
  readonly by?: string
  /** A numeric field. Each group gets its sum, its extremes, and percentiles within 1 %. */
  readonly of?: string
  /** Groups by the pattern of `by`: words with digits, and ids, become `<*>`. */
  readonly mask?: boolean
  /** Also counts each interval of this length. It needs `since`. */
  readonly stepMs?: number
  /** Likewise, in calendar days of this process's time zone, which can have 23 or 25 hours. */
  readonly stepDays?: number
}

export const COUNT_OPTIONS: Rules<CountQuery> = {
  ...HISTOGRAM_OPTIONS,
  by: text,
  of: text,
  mask: flag,
  stepDays: whole(1, 36_600),
}

type Numbers = Readonly<Omit<Series, 'counts' | 'sketches'>>

export interface CountedGroup extends Numbers {
  /** Null for the events without the field, and for all events without `by`. */
  readonly value: string | null
  /** With `mask`: a value that has this pattern. */
  readonly example?: string
  /** With `mask` and `since`: the range of the same length before lacks it. Null if that range was cut. */
  readonly new?: boolean | null
  /** If `count` may be too low: the most events that can have this value. */
  readonly count_max?: number
  /** With `stepMs` or `stepDays`. */
  readonly intervals?: readonly (Numbers & { readonly since: string })[]
}

export interface GroupCounts {
  /** All matching events. It is always exact. */
  readonly count: number
  /** The largest first. */
  readonly groups: readonly CountedGroup[]
  /** If true, there were too many values: the commonest have groups, and `other` has the rest. */
  readonly cut: boolean
  /** With `cut`: the most events that a value without a group can have. */
  readonly unlisted_max?: number
  readonly other?: Omit<CountedGroup, 'value'>
}

export interface FieldsQuery extends ReadOptions, Filters {
  /** Only events whose timestamp is before this time. */
  readonly until?: Time
  /** The most values of one field. By default 10, and at most 100. */
  readonly limit?: number
}

export const FIELDS_OPTIONS: Rules<FieldsQuery> = {
  ...READ_OPTIONS,
  ...FILTER_OPTIONS,
  until: time,
  limit: whole(1, FIELD_VALUES_MAX),
}

export type FieldCounts = Omit<Fields, 'next'>

/** An event of follow(). */
export interface FollowedEvent extends StoredEvent {
  /** With several shards: how far all of them are read. Use it as `after` to continue later. */
  readonly place?: string
}

export type SeenId = SeenEventsAnswer['results'][number]
export type TopicSummary = TopicsPage['topics'][number]
