// Publishes the runs of a recurring job as they fall due. Once a minute, it reads the newest checkpoint,
// and does what plan.ts decides. No failure ends it: the next round catches up.

import { z } from 'zod'
import type { StoredEvent } from '../../contract/api/event.ts'
import { CHECKPOINTS_LEVEL, topicFault } from '../../contract/api/topic.ts'
import { SekaliError } from '../../errors.ts'
import type { EventInput } from '../base/encode.ts'
import { guarded } from '../base/guarded.ts'
import { checked, type Rules, text, whole } from '../base/options.ts'
import type { Published } from '../base/outcome.ts'
import type { Connection } from '../call/connection.ts'
import type { EventsQuery } from '../client-options.ts'
import { type Checkpoint, type Progress, planOf } from './plan.ts'
import { MINUTE_MS, Schedule } from './schedule.ts'

export interface RecurOptions {
  /** Minute, hour, day, month and weekday, as in `0 9 * * 1-5`. */
  readonly cron: string
  /** Such as `Europe/Berlin`. By default UTC, whatever zone the machine has. */
  readonly timeZone?: string
  /** A run that is this late is reported instead of published. By default two days. */
  readonly catchUpSeconds?: number
}

export const RECUR_OPTIONS: Rules<RecurOptions> = {
  cron: text,
  timeZone: text,
  catchUpSeconds: whole(60),
}

export interface Recurring {
  /** This instance publishes no more runs. The client's close() does the same. */
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** @internal */
export interface RecurringJob {
  readonly name: string
  readonly event: EventInput
  readonly options: RecurOptions
  /** Of an asynchronous schema. */
  readonly verdict: Promise<void> | undefined
}

/** @internal */
export interface RecurClient {
  readonly connection: Connection
  /** The jobs that this client runs, by the topics of their checkpoints. */
  readonly recurring: Set<string>
  events(query: EventsQuery): AsyncIterable<StoredEvent>
  /** Resolves only when the cluster has the events. */
  publish(events: readonly EventInput[], signal: AbortSignal): Promise<Published[]>
}

const CATCH_UP_SECONDS = 2 * 86_400
/** After an outage, which the client reports by itself. */
const RETRY_MS = 1_000
/** A refusal in each round would look like an outage to the client, and fill the nodes' logs. */
const FORBIDDEN_RETRY_MS = 3_600_000
/** One level of a topic. */
const NAME = /^[\w-]{1,64}$/

const FORBIDDEN = Symbol('forbidden')

const checkpointSchema = z.object({
  cron: z.string(),
  time_zone: z.string(),
  since: z.iso.datetime(),
  until: z.iso.datetime(),
})

const iso = (ms: number): string => new Date(ms).toISOString()

/** @internal */
export class Scheduler implements Recurring {
  readonly #client: RecurClient
  readonly #job: RecurringJob
  readonly #schedule: Schedule
  readonly #catchUpMs: number
  readonly #checkpointTopic: string
  readonly #stopping = new AbortController()
  readonly #ended: Promise<void>
  #own: Progress
  #isFirst = true
  #isUnsaved = false
  /** By the monotonic clock. Until then, it leaves the checkpoints alone. */
  #forbiddenUntilMs = Number.NEGATIVE_INFINITY

  constructor(client: RecurClient, job: RecurringJob) {
    const options = checked('recur()', job.options ?? {}, RECUR_OPTIONS)
    const { cron, timeZone = 'UTC', catchUpSeconds = CATCH_UP_SECONDS } = options
    if (cron === undefined) throw new TypeError("recur() needs cron, such as '0 9 * * 1-5'")
    client.connection.throwIfClosed()
    this.#client = client
    this.#job = job
    this.#schedule = new Schedule(cron, timeZone)
    this.#catchUpMs = 1_000 * catchUpSeconds
    this.#checkpointTopic = checkpointTopicOf(job.event.topic, job.name)
    if (client.recurring.has(this.#checkpointTopic))
      throw new RangeError(
        `${this.#title} already runs in this client; give each payload or schedule its own name`,
      )
    client.recurring.add(this.#checkpointTopic)
    const startMs = this.#minuteMs()
    this.#own = { sinceMs: startMs, untilMs: startMs }
    this.#ended = this.#run()
  }

  stop(): Promise<void> {
    if (!this.#stopping.signal.aborted) this.#client.recurring.delete(this.#checkpointTopic)
    this.#stopping.abort(new Error('the recurring job stops'))
    return this.#ended
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #run(): Promise<void> {
    const span = this.#client.connection.spanUntilClosed(this.#stopping.signal)
    while (!span.isAborted) {
      const pauseMs = await this.#round().catch((error) => {
        if (span.isAborted || (error instanceof SekaliError && error.retryable)) return RETRY_MS
        this.#warn(`cannot publish, and keeps trying: ${error}`)
        return MINUTE_MS
      })
      if (pauseMs > 0) await span.sleep(pauseMs).catch(() => {})
    }
  }

  /** Returns the time until the next round. */
  async #round(): Promise<number> {
    await this.#job.verdict
    const newest = await this.#unlessForbidden(() => this.#newestCheckpoint())
    const { missed, runsMs, progress, needsCheckpoint } = planOf({
      schedule: this.#schedule,
      catchUpMs: this.#catchUpMs,
      own: this.#own,
      isFirst: this.#isFirst,
      isUnsaved: this.#isUnsaved,
      shared: newest && newest !== FORBIDDEN ? checkpointOf(newest, this.#schedule) : null,
      nowMs: this.#minuteMs(),
    })
    await this.#publishRuns(runsMs)
    this.#own = progress
    this.#isFirst = false
    if (missed)
      this.#warn(`has missed its runs from ${iso(missed.firstMs)} to ${iso(missed.untilMs)}`)
    if (needsCheckpoint && newest !== FORBIDDEN) {
      const write = () =>
        this.#client.publish([this.#checkpointAfter(newest)], this.#stopping.signal)
      this.#isUnsaved = (await this.#unlessForbidden(write)) === FORBIDDEN
    }
    return Math.min(
      MINUTE_MS,
      progress.untilMs + MINUTE_MS - this.#client.connection.ports.wallMs(),
    )
  }

  /** The runs matter more than their checkpoints, so they go on by this instance's own progress. */
  async #unlessForbidden<T>(call: () => Promise<T>): Promise<T | typeof FORBIDDEN> {
    const nowMs = this.#client.connection.ports.monotonicMs()
    if (nowMs < this.#forbiddenUntilMs) return FORBIDDEN
    try {
      return await call()
    } catch (error) {
      if (!(error instanceof SekaliError && error.code === 'forbidden')) throw error
      const pattern = `${this.#checkpointTopic.slice(0, -this.#job.name.length)}*`
      this.#warn(
        `will not catch up after a restart: its token needs the rights publish and read for ${pattern}`,
      )
      this.#forbiddenUntilMs = nowMs + FORBIDDEN_RETRY_MS
      return FORBIDDEN
    }
  }

  async #newestCheckpoint(): Promise<StoredEvent | null> {
    const query = { order: 'desc', pageSize: 1, consistency: 'linearizable' } as const
    const where = { topic: this.#checkpointTopic, signal: this.#stopping.signal }
    for await (const event of this.#client.events({ ...query, ...where })) return event
    return null
  }

  async #publishRuns(runsMs: readonly number[]): Promise<void> {
    const runs = runsMs.map((atMs) => this.#runAt(iso(atMs)))
    const results = await this.#client.publish(runs, this.#stopping.signal)
    const lost = results.find(({ conflict }) => conflict)
    if (lost)
      this.#warn(
        `has lost its run ${lost.event_id} to one with another payload; give each payload its own name`,
      )
  }

  /** With `run_at`, an instance whose clock is ahead cannot start a run early. */
  #runAt(time: string): EventInput {
    const { name, event } = this.#job
    return { ...event, event_id: `${name}/${time}`, timestamp: time, run_at: time }
  }

  /** The instances that have read the same checkpoint in one minute store one successor. */
  #checkpointAfter(newest: StoredEvent | null): EventInput {
    const { cron, timeZone } = this.#schedule
    const [since, until] = [iso(this.#own.sinceMs), iso(this.#own.untilMs)]
    return {
      topic: this.#checkpointTopic,
      event_id: `${newest?.position ?? 0}/${until}`,
      payload: { cron, time_zone: timeZone, since, until },
    }
  }

  #minuteMs(): number {
    return Math.floor(this.#client.connection.ports.wallMs() / MINUTE_MS) * MINUTE_MS
  }

  get #title(): string {
    return `the recurring job ${this.#job.name} of ${this.#job.event.topic}`
  }

  #warn(text: string): void {
    guarded('onWarning', () => this.#client.connection.onWarning(`${this.#title} ${text}`))
  }
}

/** It is not below the job's topic, where the workers of a pattern would get it. */
function checkpointTopicOf(topic: string, name: string): string {
  if (typeof name !== 'string' || !NAME.test(name))
    throw new RangeError(`the name ${name} must have 1 to 64 letters, digits, - or _`)
  const own = `${CHECKPOINTS_LEVEL}${topic.startsWith('/') ? '' : '.'}${topic}.${name}`
  const fault = topicFault(own)
  if (fault !== null) throw new RangeError(`the topic of the checkpoints, ${own}, ${fault}`)
  return own
}

function checkpointOf(event: StoredEvent, { cron, timeZone }: Schedule): Checkpoint | null {
  const { data } = checkpointSchema.safeParse(event.payload)
  if (data?.cron !== cron || data.time_zone !== timeZone) return null
  return {
    sinceMs: Date.parse(data.since),
    untilMs: Date.parse(data.until),
    receivedMs: Date.parse(event.received_at),
  }
}
