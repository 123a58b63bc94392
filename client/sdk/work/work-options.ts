// What a program gives to work(): its options and its handler.

import {
  DELIVERIES_MAX,
  GROUP_DEFAULT,
  type Message,
  PER_KEY_MAX,
  RETRIES_MAX,
  VISIBILITY_SECONDS_DEFAULT,
  VISIBILITY_SECONDS_MAX,
  WORK_ORDERS,
  type WorkOrder,
} from '../../contract/api/queue.ts'
import { patternFault, patternsOverlap } from '../../contract/api/topic.ts'
import type { EventInput } from '../base/encode.ts'
import { type Time, time } from '../base/filters.ts'
import {
  callback,
  checked,
  either,
  flag,
  listOf,
  oneOf,
  type Rules,
  text,
  whole,
  wholeOrInfinity,
} from '../base/options.ts'

export interface WorkOptions {
  /** Workers with the same topic and group share the messages. By default `default`. */
  readonly group?: string
  /**
   * Where a new group begins. By default `first`, which is the oldest stored event. With `since`, it
   * is the first event whose timestamp is at or after that time; a group that exists just continues.
   */
  readonly start?: 'first' | 'now' | number | { readonly since: Time }
  /** With `topic` or `source`, the messages of each are worked on one after another. */
  readonly order?: WorkOrder
  /** Allows `order` to differ from that of the existing group, which keeps its progress. */
  readonly changeOrder?: boolean
  /** Creates the group although one of this name has an overlapping topic. It repeats the jobs of that one. */
  readonly allowOverlap?: boolean
  /** @deprecated It has no effect: an overlap is refused unless `allowOverlap` is set. */
  readonly exclusive?: boolean
  /** With an order: how many messages of one topic or source may be worked on at the same time. */
  readonly perKey?: number
  /** A free slot goes to the source with the fewest running messages, so no tenant holds up another. */
  readonly fair?: boolean
  /** After this many failures, a message is dead. By default 10. */
  readonly maxDeliveries?: number
  /** How long a message waits after its first failure, after its second, and so on. */
  readonly retrySeconds?: readonly number[]
  /** How many messages this worker works on at the same time. By default 1. */
  readonly concurrency?: number
  /** If this program dies, others get its messages after this time. By default 30 s. */
  readonly timeoutSeconds?: number
  /**
   * A handler that takes longer has failed: its signal aborts, its result is dropped, and the next
   * message takes its place. By default, there is no limit.
   */
  readonly maxSeconds?: number
  /**
   * So long after stop(), the signals of running handlers abort. One that throws then counts no
   * failure. By default, stop() waits until all handlers have ended.
   */
  readonly graceSeconds?: number
  /** Gets a line when the worker cannot reach the cluster, and when it can again. By default that of the client. */
  readonly onWarning?: (text: string) => void
  /**
   * Called when a message has failed, when a result is not stored (a ResultError), or when the worker
   * has ended (then without a message). By default, the process prints a warning.
   */
  readonly onError?: (error: unknown, message?: Message) => void
}

/** A week. Timers overflow after 24 days. */
export const HANDLER_SECONDS_MAX = 604_800

export const WORK_OPTIONS: Rules<WorkOptions> = {
  group: text,
  start: either(either(oneOf(['first', 'now']), whole(0)), {
    must: '{ since } with a time',
    holds: (value) =>
      Object.keys(value as object).join() === 'since' &&
      time.holds((value as { since: unknown }).since),
  }),
  order: oneOf(WORK_ORDERS),
  changeOrder: flag,
  allowOverlap: flag,
  exclusive: flag,
  perKey: whole(1, PER_KEY_MAX),
  fair: flag,
  maxDeliveries: whole(1, DELIVERIES_MAX),
  retrySeconds: listOf(whole(1, VISIBILITY_SECONDS_MAX), RETRIES_MAX),
  concurrency: wholeOrInfinity(1),
  timeoutSeconds: whole(1, VISIBILITY_SECONDS_MAX),
  maxSeconds: {
    must: `a number above 0, and at most ${HANDLER_SECONDS_MAX}`,
    takesNumbers: true,
    holds: (value) => typeof value === 'number' && value > 0 && value <= HANDLER_SECONDS_MAX,
  },
  graceSeconds: {
    must: `a number from 0 to ${HANDLER_SECONDS_MAX}`,
    takesNumbers: true,
    holds: (value) => typeof value === 'number' && value >= 0 && value <= HANDLER_SECONDS_MAX,
  },
  onError: callback,
  onWarning: callback,
}

const DEFAULTS = {
  group: GROUP_DEFAULT,
  concurrency: 1,
  timeoutSeconds: VISIBILITY_SECONDS_DEFAULT,
}

export type Settings = WorkOptions & typeof DEFAULTS

export function settingsOf(given: WorkOptions): Settings {
  return { ...DEFAULTS, ...checked('work()', given, WORK_OPTIONS) }
}

/** One topic or pattern, or several that do not overlap. */
export type Topics = string | readonly string[]

export function checkedTopics(given: Topics): readonly string[] {
  const topics: readonly string[] = [given].flat()
  if (topics.length === 0) throw new RangeError('the list of topics is empty')
  for (const [place, topic] of topics.entries()) {
    const fault = typeof topic === 'string' ? patternFault(topic) : 'is not a string'
    if (fault !== null) throw new RangeError(`the topic ${topic} ${fault}`)
    const other = topics.slice(0, place).find((earlier) => patternsOverlap(earlier, topic))
    if (other !== undefined)
      throw new RangeError(
        `the topics ${other} and ${topic} overlap, so jobs would run twice; list only topics that have no event in common`,
      )
  }
  return topics
}

/** A message as its handler gets it. */
export type Job<Payload = Message['payload']> = Omit<Message, 'payload'> & {
  readonly group: string
  payload: Payload
}

/** Events to store: one, several or none. */
export type Returned = EventInput | readonly EventInput[] | undefined | ReturnType<() => void>

/** `signal` aborts when another worker may have the message, after `maxSeconds`, or after `graceSeconds`. */
export type JobHandler<Payload = Message['payload']> = (
  job: Job<Payload>,
  context: JobContext,
) => Returned | Promise<Returned>

export interface JobContext {
  readonly signal: AbortSignal
  /** @internal For the SDK's handlers that let a message wait: true if it must be released. */
  readonly isStale?: () => Promise<boolean>
}

export const jobOf = (message: Message, group: string): Job => Object.assign(message, { group })

type Failed = Pick<Message, 'topic' | 'id' | 'deliveries'>

/** Names a failed delivery in a log, so that a search for its id finds it. */
export function deliveryText(
  { topic, id, deliveries }: Failed,
  group: string = GROUP_DEFAULT,
): string {
  return `message ${id} of ${topic}, group ${group}, delivery ${deliveries}`
}
