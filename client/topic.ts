// A topic with the type of its payloads: a thin layer over publish(), work() and follow().

import { isPattern } from './contract/api/topic.ts'
import { SekaliError } from './errors.ts'
import { type EventInput, encodeEvent } from './sdk/base/encode.ts'
import { anything, checked, type Rules } from './sdk/base/options.ts'
import type { Published } from './sdk/base/outcome.ts'
import type { PayloadJson } from './sdk/base/payload.ts'
import { PayloadError, type PayloadSchema, pathOf, type Verdict } from './sdk/base/schema.ts'
import { type FollowedEvent, PUBLISH_OPTIONS, type PublishOptions } from './sdk/client-options.ts'
import type { FollowQuery } from './sdk/read/follow.ts'
import type { RecurOptions, Recurring, RecurringJob } from './sdk/recurring/recurring.ts'
import {
  checkedTopics,
  type JobHandler,
  type Topics,
  type WorkOptions,
} from './sdk/work/work-options.ts'
import type { WorkerCalls } from './sdk/work/worker.ts'

export interface TopicPublishOptions
  extends PublishOptions,
    Pick<EventInput, 'source' | 'timestamp' | 'run_at' | 'delay_sec'> {}

/** Without an `event_id`, a handler's result gets one that is the same in each delivery. */
export type TopicEventOptions = Omit<EventInput, 'topic' | 'payload' | 'key_from'>

export type BuiltEvent<Payload> = EventInput & { readonly payload: Payload & object }

export interface TopicWorkOptions extends WorkOptions {
  /** Workers with the same topic and group share the messages. */
  readonly group: string
}

export type TopicEvent<Payload> = Omit<FollowedEvent, 'payload'> & { readonly payload: Payload }

/** They are checked as fields of the event. */
const FIELDS = { source: anything, timestamp: anything, run_at: anything, delay_sec: anything }

export const TOPIC_PUBLISH_OPTIONS: Rules<TopicPublishOptions> = { ...PUBLISH_OPTIONS, ...FIELDS }

interface Client {
  publish(event: EventInput, options: PublishOptions): Promise<Published>
  work(topic: Topics, options: WorkOptions, handler: JobHandler): WorkerCalls
  follow(query: FollowQuery): AsyncIterable<FollowedEvent>
}

/** Programs publish an `Input`. Handlers and followers get the `Output` that the schema makes of it. */
export class Topic<Input, Output = Input> {
  readonly #client: Client
  readonly #payloads: PayloadJson
  readonly #recur: (job: RecurringJob) => Recurring
  readonly #names: readonly string[]
  readonly #schema: PayloadSchema<Input, Output>['~standard'] | undefined

  /** @internal */
  constructor(
    client: Client,
    payloads: PayloadJson,
    recur: (job: RecurringJob) => Recurring,
    name: Topics,
    schema?: PayloadSchema<Input, Output>,
  ) {
    this.#client = client
    this.#payloads = payloads
    this.#recur = recur
    this.#names = checkedTopics(name)
    this.#schema = schema?.['~standard']
    if (schema !== undefined && typeof this.#schema?.validate !== 'function')
      throw new TypeError('topic() needs a Standard Schema, such as one of zod 3.24 or later')
  }

  /** Stores the payload once under this id. If a worker would refuse it, this rejects with `invalid_event`. */
  async publish(id: string, payload: Input, given: TopicPublishOptions = {}): Promise<Published> {
    const { source, timestamp, run_at, delay_sec, ...options } = checked(
      'publish()',
      given,
      TOPIC_PUBLISH_OPTIONS,
    )
    const fields = { event_id: id, source, timestamp, run_at, delay_sec }
    const event = this.#built('publish()', payload, fields)
    // Without a schema, publish() finds the same mistakes.
    const verdict = this.#schema && this.#check(event)
    // Without an await, flush() and close() see this call at once.
    if (verdict) await verdict
    return this.#client.publish(event, options)
  }

  /**
   * An event of this topic, for a handler to return. It is checked as in publish(), and nothing is sent.
   *
   * @example
   * ```ts
   * orders.work({ group: 'billing' }, ({ payload }) => invoices.event({ amount: payload.total }))
   * ```
   */
  event(payload: Input, given: TopicEventOptions = {}): BuiltEvent<Input> {
    const event = this.#built('event()', payload, fieldsOf('event()', given))
    const verdict = this.#check(event)
    if (!verdict) return event
    verdict.catch(() => {})
    throw new TypeError('the schema is asynchronous, so use await eventAsync() in place of event()')
  }

  /** Like event(), for a schema that validates asynchronously. */
  async eventAsync(payload: Input, given: TopicEventOptions = {}): Promise<BuiltEvent<Input>> {
    const event = this.#built('eventAsync()', payload, fieldsOf('eventAsync()', given))
    await this.#check(event)
    return event
  }

  /**
   * Publishes the payload whenever the cron expression falls due, until stop() or the client's close().
   * Every instance of a program may call it: each run is stored once, under the id `NAME/TIME`.
   *
   * @example
   * ```ts
   * sekali.topic('reports').recur('daily', {}, { cron: '0 9 * * 1-5', timeZone: 'Europe/Berlin' })
   * ```
   */
  recur(name: string, payload: Input, options: RecurOptions): Recurring {
    const event = this.#built('recur()', payload, {})
    const verdict = this.#check(event)
    verdict?.catch(() => {}) // Each round reports it.
    return this.#recur({ name, event, options, verdict })
  }

  /** A message that does not fit the schema fails with a PayloadError, and is retried like any other. */
  work(options: TopicWorkOptions, handler: JobHandler<Output>): WorkerCalls {
    if (typeof options?.group !== 'string' || typeof handler !== 'function')
      throw new TypeError("work() needs a group and a handler: work({ group: 'mailer' }, handler)")
    return this.#client.work(this.#names, options, async (job, context) =>
      handler({ ...job, payload: await this.#parse(job) }, context),
    )
  }

  /** Throws a PayloadError at an event that does not fit the schema. */
  async *follow(
    query: Omit<FollowQuery, 'topic'> = {},
  ): AsyncGenerator<TopicEvent<Output>, void, undefined> {
    for await (const event of this.#client.follow({ ...query, topic: this.#onlyName('follow()') }))
      yield { ...event, payload: await this.#parse(event) }
  }

  #built(call: string, payload: Input, fields: TopicEventOptions): BuiltEvent<Input> {
    const topic = this.#onlyName(call)
    if (isPattern(topic))
      throw new RangeError(`${topic} is a pattern; publish to one of its topics`)
    return { topic, ...fields, payload: payload as Input & object }
  }

  /** Validates the event as a worker will see it. Returns a promise only if the schema does. */
  #check(event: EventInput): Promise<void> | undefined {
    const { json } = encodeEvent(event, 0, () => 'unnamed', this.#payloads)
    if (this.#schema === undefined) return
    const [stored] = this.#payloads.exact([JSON.parse(json)], json)
    const verdict = this.#schema.validate(stored.payload ?? {})
    return 'then' in verdict ? verdict.then(throwIssue) : throwIssue(verdict)
  }

  #onlyName(call: string): string {
    if (this.#names.length === 1) return this.#names[0]!
    throw new RangeError(
      `${call} needs one topic; call topic() with one of ${this.#names.join(', ')}`,
    )
  }

  async #parse({ payload, position }: { payload: unknown; position: number }): Promise<Output> {
    if (this.#schema === undefined) return payload as Output
    const verdict = await this.#schema.validate(payload)
    if (verdict.issues) throw new PayloadError(verdict.issues, position)
    return verdict.value
  }
}

/** An `event_id` without a value stays, so that it is refused, and not replaced by another id. */
function fieldsOf(call: string, given: TopicEventOptions): TopicEventOptions {
  const fields = checked(call, given, { event_id: anything, ...FIELDS })
  return 'event_id' in given ? { ...fields, event_id: given.event_id } : fields
}

function throwIssue({ issues }: Verdict<unknown>): undefined {
  if (!issues) return
  const field = ['payload', ...pathOf(issues[0])].join('.')
  throw new SekaliError('invalid_event', `${field}: ${issues[0]?.message}`, { field })
}
