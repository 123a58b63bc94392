// The client of a sekali cluster. It publishes events and reads what is stored.
//
// It reads from one node while that node answers, and then moves to another. It publishes to the
// leader if it knows it, and repeats a publish with the same ids until a node says what happened, or
// until the deadline. It never guesses.
//
// This class is the public surface. A new capability is a folder in sdk/, which makes its calls through
// the Connection, and a member of Target.

import type { StoredEvent } from './contract/api/event.ts'
import type { EventsPage } from './contract/api/read.ts'
import { type Cluster, clusterSchema, type Stats, statsSchema } from './contract/api/state.ts'
import { type EventInput, encodeEvent } from './sdk/base/encode.ts'
import { eventIds } from './sdk/base/event-id.ts'
import { checked } from './sdk/base/options.ts'
import type { Published } from './sdk/base/outcome.ts'
import type { PayloadSchema } from './sdk/base/schema.ts'
import { CACHE_OPTIONS, type CacheCalls as Cache, type CacheOptions } from './sdk/cache/cache.ts'
import { CALL_OPTIONS, type CallOptions, Connection } from './sdk/call/connection.ts'
import { type Ports, systemPorts } from './sdk/call/ports.ts'
import type { Span } from './sdk/call/span.ts'
import {
  COUNT_OPTIONS,
  type CountedGroup,
  type CountQuery,
  type EventCounts,
  type EventsQuery,
  FIELDS_OPTIONS,
  type FieldCounts,
  type FieldsQuery,
  type FollowedEvent,
  type GroupCounts,
  HISTOGRAM_OPTIONS,
  type HistogramQuery,
  PUBLISH_OPTIONS,
  type PublishOptions,
  type ReadOptions,
  SEKALI_OPTIONS,
  type SeenId,
  type SekaliOptions,
  type TopicSummary,
} from './sdk/client-options.ts'
import { adapted } from './sdk/edge/adapter.ts'
import { type Lock, type LockOptions, tenureOf } from './sdk/locks/locks.ts'
import type { Terms } from './sdk/publish/publish-call.ts'
import { PublishQueue } from './sdk/publish/queue.ts'
import { Pusher } from './sdk/push/push.ts'
import type { PushOptions } from './sdk/push/push-options.ts'
import type { Queue } from './sdk/queue/queue.ts'
import { countOf } from './sdk/read/count.ts'
import { fieldsOf, histogramOf } from './sdk/read/counts.ts'
import type { FollowQuery } from './sdk/read/follow.ts'
import { ReadPositions } from './sdk/read/read-positions.ts'
import { type RecurClient, Scheduler } from './sdk/recurring/recurring.ts'
import type { RetentionCalls as Retention } from './sdk/retention/retention.ts'
import { ShardList } from './sdk/shards/shard-list.ts'
import { oneCluster } from './sdk/target/one-cluster.ts'
import { router } from './sdk/target/router.ts'
import type { Target } from './sdk/target/target.ts'
import type { JobHandler, Topics, WorkOptions } from './sdk/work/work-options.ts'
import {
  Worker as RunningWorker,
  type Work,
  type WorkerCalls as Worker,
} from './sdk/work/worker.ts'
import { Topic } from './topic.ts'

export type {
  CountedGroup,
  CountQuery,
  EventCounts,
  EventsQuery,
  FieldCounts,
  FieldsQuery,
  FollowedEvent,
  GroupCounts,
  HistogramQuery,
  PublishOptions,
  ReadOptions,
  SeenId,
  SekaliOptions,
  TopicSummary,
}

/**
 * The client of a cluster. Create one for the whole program.
 *
 * @example
 * ```ts
 * const sekali = new Sekali({ nodes: 'http://n1:8001,http://n2:8001,http://n3:8001' })
 * ```
 */
export class Sekali {
  /** How long events are kept, and how to forget some. */
  readonly retention: Retention
  /** Shows and steers consumer groups and their messages. */
  readonly queue: Queue
  readonly #connection: Connection
  readonly #target: Target
  /** Empty if there is only one cluster. */
  readonly #shards: readonly Sekali[]
  readonly #publishes: PublishQueue
  readonly #makeId: () => string
  readonly #workers = new Set<Worker>()
  readonly #recurring = new Set<string>()

  /** `ports`: time, random numbers and the network. Tests replace them. */
  constructor(given: SekaliOptions, ports?: Ports) {
    const options = checked('new Sekali()', given, SEKALI_OPTIONS)
    const { inOrder = false, outbox, onRefused, shards, ...rest } = options
    if (shards !== undefined && options.nodes !== undefined) {
      throw new TypeError('nodes and shards both name the nodes; give one of them')
    }
    if (shards !== undefined && options.shard !== undefined) {
      throw new TypeError('shard goes with nodes. With shards, use sekali.shards[number]')
    }
    const nodes = shards?.join() ?? options.nodes
    this.#connection = new Connection(
      { ...options, nodes },
      ports ?? adapted(systemPorts({ ...options, token: undefined })),
    )
    this.#makeId = eventIds(this.#connection.ports)
    this.#shards =
      shards?.map((own, shard) => new Sekali({ ...rest, nodes: own, shard }, ports)) ?? []
    const all = this.#shards.map((client) => ({ client, connection: client.#connection }))
    const list = shards ? new ShardList(all, this.#connection) : null
    this.#publishes = new PublishQueue(this.#connection, list, { inOrder, outbox, onRefused })
    // A job whose results are not stored runs again, so the outbox must not keep them.
    const publishResults = (events: readonly EventInput[], span: Span) =>
      this.#publish(events, span, { mayOutlast: false })
    this.#target = list
      ? router(list, this.#connection, publishResults)
      : oneCluster(this.#connection, this.#makeId)
    this.retention = this.#target.retention
    this.queue = this.#target.queue
  }

  /**
   * Publishes one event or a list. Resolves when the outcome of each event is known. An event
   * without `event_id` gets a UUIDv7. The results of a list are in the same order. Calls at the
   * same time share requests. With `run_at` or `delay_sec`, no worker gets an event before that time.
   *
   * Rejects with a SekaliError. If the client sees that an event is wrong, nothing is sent. A later
   * error is a PublishError, which has the events with their ids. If a signal ends the call, it
   * rejects with the reason of the signal, and the events may still be stored.
   *
   * @example
   * ```ts
   * const order = { topic: 'orders', event_id: 'o-1', payload: { total: 42 } }
   * const { outcome, position } = await sekali.publish(order)
   * const results = await sekali.publish([order, { topic: 'invoices', event_id: 'i-1' }])
   * ```
   */
  publish(event: EventInput, options?: PublishOptions): Promise<Published>
  publish(events: readonly EventInput[], options?: PublishOptions): Promise<Published[]>
  async publish(
    given: EventInput | readonly EventInput[],
    givenOptions?: PublishOptions,
  ): Promise<Published | Published[]> {
    const options = givenOptions ? checked('publish()', givenOptions, PUBLISH_OPTIONS) : {}
    const list: readonly EventInput[] = Array.isArray(given) ? given : [given as EventInput]
    const span = this.#connection.span(options, tenureOf(options.ifHeld))
    const { ifHeld } = options
    const results = await this.#publish(list, span, { ifHeld, mayOutlast: ifHeld === undefined })
    return Array.isArray(given) ? results : results[0]!
  }

  /**
   * Takes a lock, and renews it until you release it. `lock.signal` aborts when you may have lost
   * the lock. Each call counts as a client of its own, even in the same program. Rejects with
   * `locked` or `deadlock`.
   *
   * @example
   * ```ts
   * await using lock = await sekali.lock('invoices/2026-12', { waitMs: 5_000 })
   * await sekali.publish({ topic: 'invoices.closed' }, { ifHeld: lock })
   * ```
   */
  lock(resource: string, options: LockOptions = {}): Promise<Lock> {
    return this.#target.lock(resource, options)
  }

  /**
   * Values that are the same for everybody and never out of date.
   *
   * @example
   * ```ts
   * const prices = sekali.cache({ near: true })
   * const { value } = await prices.get('tea', { load: () => priceOf('tea'), ttlMs: 60_000 })
   * ```
   */
  cache(options: CacheOptions = {}): Cache {
    return this.#target.cache(checked('cache()', options, CACHE_OPTIONS))
  }

  /**
   * Calls `handler` for each event of the topic or pattern that no worker of the group has
   * finished. If the handler returns events, they are stored in the same step in which the message
   * is done. If it throws, the message comes back later. The `key` of a message is its idempotency
   * key. `stop()` ends the worker after its present messages.
   *
   * @example
   * ```ts
   * const worker = sekali.work('payments', { concurrency: 16 }, async ({ payload }) => {
   *   return { topic: 'invoices', payload: await makeInvoice(payload) }
   * })
   * process.once('SIGTERM', () => worker.stop())
   * ```
   */
  work(topic: Topics, handler: JobHandler): Worker
  work(topic: Topics, options: WorkOptions, handler: JobHandler): Worker
  work(topic: Topics, given: WorkOptions | JobHandler, last?: JobHandler): Worker {
    if (typeof given === 'function') return this.#start({ topic, options: {}, handler: given })
    return this.#start({ topic, options: given, handler: last! })
  }

  /**
   * A topic or pattern with the type of its payloads. A schema also checks them at run time. It can be
   * any Standard Schema, such as one of zod or Valibot. A list of topics can only be worked on.
   *
   * @example
   * ```ts
   * const invoices = sekali.topic<{ amount: number }>('invoices')
   * await invoices.publish('inv-17', { amount: 1200 }, { delay_sec: 60 })
   * invoices.work({ group: 'mailer' }, ({ payload }) => console.log(payload.amount))
   * ```
   */
  topic<Input = Record<string, unknown>, Output = Input>(
    name: Topics,
    schema?: PayloadSchema<Input, Output>,
  ): Topic<Input, Output> {
    const connection = this.#connection
    const client: RecurClient = {
      connection,
      recurring: this.#recurring,
      events: (query) => this.events(query),
      // The next round publishes a run again, so the outbox need not keep it.
      publish: (events, signal) =>
        this.#publish(events, connection.span({ signal }), { mayOutlast: false }),
    }
    return new Topic(this, connection.payloads, (job) => new Scheduler(client, job), name, schema)
  }

  /**
   * A worker that POSTs each event of the topic or pattern to `url`, signed as a Standard Webhook.
   * A 2xx is the ack. After a 410, `ended` rejects with a PushError.
   *
   * @example
   * ```ts
   * const secret = process.env.WEBHOOK_SECRET!
   * const pusher = sekali.push('orders.**', { url: 'https://crm.example/hooks', secret, group: 'crm' })
   * process.once('SIGTERM', () => pusher.stop())
   * ```
   */
  push(topic: string, options: PushOptions): Worker {
    return new Pusher(this.#connection.ports, topic, options, (work) => this.#start(work)).worker
  }

  /**
   * Resolves when there is room for more events. For loops that do not await each publish.
   *
   * @example
   * ```ts
   * for await (const event of source) {
   *   await sekali.ready
   *   sekali.publish(event).catch(report)
   * }
   * await sekali.flush()
   * ```
   */
  get ready(): Promise<void> {
    return this.#connection.inFlight.ready
  }

  /**
   * The position of each id, in the same order. Null means that it was never accepted.
   *
   * @example
   * ```ts
   * const [{ position }] = await sekali.seen([{ topic: 'orders', event_id: 'o-1' }])
   * ```
   */
  async seen(
    ids: readonly { readonly topic: string; readonly event_id: string }[],
    given: ReadOptions = {},
  ): Promise<SeenId[]> {
    return this.#target.seen(ids, given)
  }

  /**
   * All matching events. Pages are fetched when needed, each with its own deadline.
   *
   * @example
   * ```ts
   * for await (const { position, payload } of sekali.events({ topic: 'orders.**' })) {
   *   console.log(position, payload)
   * }
   * ```
   */
  async *events(query: EventsQuery = {}): AsyncGenerator<StoredEvent, void, undefined> {
    const read = new ReadPositions(query)
    for await (const page of this.#target.eventsPages(query, read)) yield* read.checked(page.events)
  }

  /**
   * Like events(), but returns whole pages. A later call can continue from `next` of a page.
   *
   * @example
   * ```ts
   * const { value: page } = await sekali.eventsPages({ topic: 'orders', pageSize: 50 }).next()
   * const rest = sekali.eventsPages({ topic: 'orders', after: page.next })
   * ```
   */
  async *eventsPages(given: EventsQuery = {}): AsyncGenerator<EventsPage, void, undefined> {
    const read = new ReadPositions(given)
    for await (const page of this.#target.eventsPages(given, read)) yield* read.checked([page])
  }

  /**
   * Returns each matching event once, in order, as soon as it is accepted. If a node fails, it
   * continues at another one, without a gap or a repeat. It has no deadline. To end it, leave the
   * loop, abort the signal or close the client. Events are fetched only as fast as you read them.
   * To continue later, save the `position` of the last event and use it as `after`. Save `history`
   * with it, so that you notice when the cluster was restored or replaced.
   *
   * @example
   * ```ts
   * for await (const event of sekali.follow({ topic: 'orders', ...saved })) {
   *   const place = { after: event.position, history: sekali.history }
   *   await handle(event)
   *   saved = place
   * }
   * ```
   */
  follow(query: FollowQuery = {}): AsyncGenerator<FollowedEvent, void, undefined> {
    return this.#target.follow(query)
  }

  /**
   * How many matching events each interval has, by their timestamps. It resolves when the whole
   * store is searched; each request has its own deadline.
   *
   * @example
   * ```ts
   * const since = new Date(Date.now() - 3_600_000)
   * const { counts } = await sekali.histogram({ where: { level: 'error' }, since, stepMs: 60_000 })
   * ```
   */
  async histogram(given: HistogramQuery): Promise<EventCounts> {
    const query = checked('histogram()', given ?? {}, HISTOGRAM_OPTIONS)
    if (query.since === undefined) throw new TypeError('histogram() needs since')
    // Fixed here, so that all pages and shards count the same intervals.
    const until = new Date(this.#connection.ports.wallMs())
    return histogramOf(await this.#target.connectionsFor(query), { until, ...query })
  }

  /**
   * Counts the matching events by the values or patterns of a field, with percentiles of another.
   *
   * @example
   * ```ts
   * const { groups } = await sekali.count({ q: 'status:>=500', by: 'path', mask: true, of: 'ms' })
   * for (const { value, count, p95 } of groups) console.log(value, count, p95)
   * ```
   */
  async count(given: CountQuery = {}): Promise<GroupCounts> {
    const query = checked('count()', given, COUNT_OPTIONS)
    if (query.stepMs && !query.since) throw new TypeError('count() needs since for stepMs')
    if (query.stepDays && (query.stepMs || !query.since))
      throw new TypeError('count() needs since, and no stepMs, for stepDays')
    if (query.mask && !query.by) throw new TypeError("count() needs by for mask, such as 'message'")
    const end = query.since && { until: new Date(this.#connection.ports.wallMs()) }
    return countOf(await this.#target.connectionsFor(query), { ...end, ...query })
  }

  /**
   * The commonest fields of the matching events, each with its commonest values. Of many matches it
   * counts a sample, and `sampled` says so.
   *
   * @example
   * ```ts
   * const { fields } = await sekali.fields({ q: 'level:>=error', limit: 3 })
   * console.log(fields.find(({ name }) => name === 'host')?.values)
   * ```
   */
  async fields(given: FieldsQuery = {}): Promise<FieldCounts> {
    const query = checked('fields()', given, FIELDS_OPTIONS)
    return fieldsOf(await this.#target.connectionsFor(query), query)
  }

  /** Positions belong to this history. Each cluster has its own, and each restore begins a new one. */
  get history(): string {
    return this.#target.history
  }

  /**
   * Null if the event was never accepted.
   *
   * @example
   * ```ts
   * const order = await sekali.get('orders', 'o-1')
   * console.log(order?.payload)
   * ```
   */
  async get(topic: string, eventId: string, given: ReadOptions = {}): Promise<StoredEvent | null> {
    return this.#target.get({ topic, event_id: eventId }, given)
  }

  /**
   * In the order of their names.
   *
   * @example
   * ```ts
   * for await (const { topic, events } of sekali.topics()) console.log(topic, events)
   * ```
   */
  async *topics(given: ReadOptions = {}): AsyncGenerator<TopicSummary, void, undefined> {
    yield* this.#target.topics(given)
  }

  /** One client for each shard, for calls about the cluster itself, such as stats(). */
  get shards(): readonly Sekali[] {
    return this.#shards.length > 0 ? [...this.#shards] : [this]
  }

  /**
   * `node`: the id or URL of the node to ask. By default, the leader or any other node.
   *
   * @example
   * ```ts
   * const { unique_processed } = await sekali.stats()
   * const { digest } = await sekali.stats('n2')
   * ```
   */
  async stats(node?: string, options: CallOptions = {}): Promise<Stats> {
    return this.#target.inspect(
      '/stats',
      statsSchema,
      checked('stats()', options, CALL_OPTIONS),
      node,
    )
  }

  /**
   * The members of the cluster, as one node sees them. The leader also knows how far each one is.
   *
   * @example
   * ```ts
   * const { leader, members } = await sekali.cluster()
   * ```
   */
  async cluster(node?: string, given: CallOptions = {}): Promise<Cluster> {
    const options = checked('cluster()', given, CALL_OPTIONS)
    return this.#target.inspect('/cluster', clusterSchema, options, node)
  }

  /**
   * Resolves when all earlier calls have ended and the outbox is empty.
   * Rejects if close() leaves events in the outbox.
   *
   * @example
   * ```ts
   * for (const event of events) sekali.publish(event).catch(report)
   * await sekali.flush()
   * ```
   */
  async flush(): Promise<void> {
    await this.#connection.inFlight.ended()
    await Promise.all(this.#shards.map((shard) => shard.flush()))
    await this.#publishes.flush()
  }

  /**
   * Stops all workers, and releases all locks and copies. Accepts no new calls, ends follow() loops
   * and waits for locks, and waits for the other calls. The outbox gets eight seconds for the part
   * that is on its way, and warns if events stay in it. Then the connections are closed.
   *
   * @example
   * ```ts
   * process.once('SIGTERM', () => sekali.close())
   * ```
   */
  async close(): Promise<void> {
    // If there are no workers, new calls are refused from now on.
    if (this.#workers.size > 0) {
      await Promise.all([...this.#workers].map((worker) => worker.stop()))
    }
    // These calls begin before new calls are refused.
    const released = this.#target.release()
    await this.#connection.close()
    await released
    await this.#publishes.close()
    await Promise.all(this.#shards.map((shard) => shard.close()))
    this.#connection.ports.transport.close()
  }

  /** close() stops the worker. */
  #start(work: Work): RunningWorker {
    const connection = this.#connection
    connection.throwIfClosed()
    const { homesOf } = this.#target
    const worker = new RunningWorker({ connection, makeId: this.#makeId, homesOf }, work)
    this.#workers.add(worker)
    void worker.finished.then(() => this.#workers.delete(worker))
    return worker
  }

  #publish(list: readonly EventInput[], span: Span, terms: Terms): Promise<Published[]> {
    const events = list.map((event, index) =>
      encodeEvent(event, index, this.#makeId, this.#connection.payloads),
    )
    if (events.length === 0) return Promise.resolve([])
    return this.#connection.run(() => this.#publishes.send(events, span, terms), events)
  }
}
