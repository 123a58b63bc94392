// The life of a worker, from its start to its stop. It has one consumer (work.ts) for each of its
// topics in each shard.

import { jobScope, noteFailure } from '#platform'
import type { PayloadJson } from '../base/payload.ts'
import type { Connection } from '../call/connection.ts'
import type { Span } from '../call/span.ts'
import type { Home, WorkerParts } from './parts.ts'
import { Reporter } from './reporter.ts'
import { Runner } from './runner.ts'
import { Slots } from './slots.ts'
import { withTimeLimit } from './time-limit.ts'
import { Consumer } from './work.ts'
import {
  checkedTopics,
  type JobHandler,
  settingsOf,
  type Topics,
  type WorkOptions,
} from './work-options.ts'

/** After its signal, a handler has so long to end, and its message to be acknowledged or released. */
const WIND_DOWN_MS_MAX = 3_000

/** What programs see of a worker. */
export interface WorkerCalls {
  /** Resolves when the worker has stopped. Rejects if the cluster does not allow it to work. */
  readonly ended: Promise<void>
  /** Begins no more messages. Resolves when the running ones are finished, or soon after `graceSeconds`. */
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** @internal */
export interface Work {
  readonly topic: Topics
  readonly options: WorkOptions
  readonly handler: JobHandler
  /** In place of the client's parser. */
  readonly payloads?: PayloadJson
}

/** @internal */
export interface WorkClient {
  readonly connection: Connection
  readonly makeId: () => string
  readonly homesOf: (topic: string, span: Span) => Promise<readonly Home[]>
}

/** @internal */
export class Worker implements WorkerCalls {
  /** Like `ended`, but it never rejects, and does not count as handling a failure. */
  readonly finished: Promise<void>
  readonly #client: WorkClient
  readonly #parts: WorkerParts
  readonly #stopping = new AbortController()
  readonly #interrupted = new AbortController()
  readonly #abandoned = new AbortController()
  readonly #timeIsUp = Promise.withResolvers<void>()
  #cancelTimer: (() => void) | undefined
  #failure: { readonly error: unknown } | null = null
  #ended: Promise<void> | null = null

  constructor(client: WorkClient, work: Work) {
    const { topic, handler, payloads = client.connection.payloads } = work
    const options = settingsOf(work.options)
    if (typeof handler !== 'function') throw new TypeError('work() needs a handler')
    // The node checks a single topic, and its refusal ends the worker.
    const topics = Array.isArray(topic) ? checkedTopics(topic) : [topic as string]
    const { ports } = client.connection
    const inJob = jobScope()
    const limited = withTimeLimit(handler, options.maxSeconds, ports)
    this.#client = client
    this.#parts = {
      options,
      handler: (job, context) => inJob(job, () => limited(job, context)),
      ports,
      payloads: payloads.deferringErrors(),
      makeId: client.makeId,
      reporter: new Reporter(topics.join(' and '), options, client.connection),
      slots: new Slots(options.concurrency, ports),
      stopping: this.#stopping.signal,
      interrupted: this.#interrupted.signal,
      abandoned: this.#abandoned.signal,
      fail: (error) => this.fail(error),
    }
    const runner = new Runner(this.#parts)
    const consumed = Promise.all(
      topics.map((one) => this.#consume(one, runner, topics.length).catch(this.#parts.fail)),
    )
    this.finished = Promise.race([consumed, this.#timeIsUp.promise]).then(() => this.#end())
  }

  get ended(): Promise<void> {
    this.#ended ??= this.finished.then(() => {
      if (this.#failure !== null) throw this.#failure.error
    })
    this.#ended.catch(() => {}) // The reporter has told it, too.
    return this.#ended
  }

  get stopping(): AbortSignal {
    return this.#stopping.signal
  }

  stop(): Promise<void> {
    const { options, ports } = this.#parts
    if (!this.stopping.aborted && options.graceSeconds !== undefined)
      this.#cancelTimer = ports.after(1_000 * options.graceSeconds, () => this.#interrupt())
    this.#stopping.abort(new Error('the worker stops'))
    return this.finished
  }

  fail(error: unknown): void {
    if (this.stopping.aborted) return
    void this.stop()
    if (this.#client.connection.isClosed) return
    this.#failure = { error }
    this.#parts.reporter.error(error, undefined, () => this.#noteUnhandledEnd())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #consume(topic: string, runner: Runner, topicCount: number): Promise<void> {
    const { connection, homesOf } = this.#client
    const { options, reporter } = this.#parts
    const homes = await homesOf(topic, reporter.watched(connection.spanUntilClosed(this.stopping)))
    if (homes.length > 1 && typeof options.start === 'number' && options.start > 0) {
      throw new RangeError(
        `start is ${options.start}, but positions of different shards cannot be compared. Create the group in each shard first, with sekali.shards[number].work()`,
      )
    }
    const isAlone = topicCount * homes.length === 1
    await Promise.all(homes.map((home) => new Consumer(home, this.#parts, runner, isAlone).run()))
  }

  #interrupt(): void {
    const { ports, reporter } = this.#parts
    this.#cancelTimer = ports.after(WIND_DOWN_MS_MAX, () => {
      reporter.warn('has stopped with unfinished messages. They come back when their leases expire')
      this.#timeIsUp.resolve()
    })
    this.#interrupted.abort(new DOMException('the worker stops', 'AbortError'))
  }

  #end(): void {
    this.#cancelTimer?.()
    this.#parts.reporter.close()
    this.#abandoned.abort(new Error('the worker has stopped'))
    if (this.#failure !== null && this.#parts.options.onError === undefined)
      this.#noteUnhandledEnd()
  }

  #noteUnhandledEnd(): void {
    if (this.#ended === null && !this.#client.connection.isAborted) noteFailure()
  }
}
