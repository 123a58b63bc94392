// Works on the messages of a group. It takes messages, calls the function of the program for each,
// and reports the result to the cluster.
//
// The results of a message are stored in the same step in which the message is done (results.ts).

import {
  type AckAnswer,
  ackAnswerSchema,
  extendAnswerSchema,
  GROUP_DEFAULT,
  type Message,
  TAKE_MAX,
} from '../../contract/api/queue.ts'
import { spansShards } from '../../contract/api/shards.ts'
import { SekaliError } from '../../errors.ts'
import { Deferred } from '../base/deferred.ts'
import { checked } from '../base/options.ts'
import type { PayloadJson } from '../base/payload.ts'
import { Quarantine } from '../base/quarantine.ts'
import type { Connection } from '../call/connection.ts'
import { persistently } from '../call/persistently.ts'
import { Span } from '../call/span.ts'
import { type Held, Leases, stopwatch } from '../locks/leases.ts'
import { type HowBack, howBack, Nack } from './failures.ts'
import { Membership } from './membership.ts'
import { conflictOf, type OtherShards, type Result, ResultWriter, refusalOf } from './results.ts'
import { withTimeLimit } from './time-limit.ts'
import {
  type KeyedHandler,
  keyed,
  WORK_OPTIONS,
  type WorkOptions,
  warning,
} from './work-options.ts'

const TIMEOUT_SECONDS = 30
/** How long one request waits for a message. */
const WAIT_SECONDS = 20
/** The same while it skips suspects: soon it may take one again. */
const WAIT_SECONDS_WITH_SUSPECT = 1
/** How many reports may be sent at the same time. Messages that end later share the next report. */
const REPORTS_MAX = 2

/** The messages of one answer. */
interface Delivery extends Held {
  /** How many of these messages are not yet reported as finished. */
  left: number
  readonly isStale: () => Promise<boolean>
}

interface Job {
  readonly message: Message
  readonly delivery: Delivery
  readonly results: readonly Result[]
}

export class Worker {
  readonly #connection: Connection
  readonly #makeId: () => string
  readonly #options: WorkOptions
  readonly #handler: KeyedHandler
  readonly #results: ResultWriter
  readonly #payloads: PayloadJson | undefined
  readonly #quarantine: Quarantine
  /** Every request to the queue names the topic and the group. */
  readonly #names: { readonly topic: string; readonly group: string }
  readonly #membership: Membership
  readonly #timeoutSeconds: number
  readonly #leases: Leases<Delivery>
  readonly #stopping = new AbortController()
  readonly #ended = new Deferred<void>()
  #done: Job[] = []
  /** How many messages are being worked on or reported. */
  #busy = 0
  #reports = 0
  #isTaking = false
  /** Why the worker ends, unless it was stopped. Messages that have begun are finished first. */
  #failure: { readonly error: unknown } | null = null

  constructor(
    connection: Connection,
    makeId: () => string,
    topic: string,
    given: WorkOptions,
    handler: KeyedHandler,
  )
  /** @internal */
  constructor(
    connection: Connection,
    makeId: () => string,
    topic: string,
    given: WorkOptions,
    handler: KeyedHandler,
    shards: OtherShards | null,
    payloads?: PayloadJson,
  )
  constructor(
    connection: Connection,
    makeId: () => string,
    topic: string,
    given: WorkOptions,
    handler: KeyedHandler,
    shards: OtherShards | null = null,
    payloads?: PayloadJson,
  ) {
    const options = checked('work()', given, WORK_OPTIONS)
    const { group = GROUP_DEFAULT, timeoutSeconds = TIMEOUT_SECONDS } = options
    this.#connection = connection
    this.#makeId = makeId
    this.#options = options
    this.#handler = withTimeLimit(handler, options.maxSeconds, connection.ports)
    this.#payloads = payloads
    this.#results = new ResultWriter(connection, group, shards)
    this.#quarantine = connection.ports.quarantine ?? new Quarantine()
    this.#names = { topic, group }
    this.#membership = new Membership(connection, this.#names)
    this.#timeoutSeconds = timeoutSeconds
    const renew = ([token]: readonly number[], deadlineMs: number) => {
      return this.#extend(token!, deadlineMs)
    }
    this.#leases = new Leases(connection.ports, 1, renew)
    this.ended.catch(() => {}) // onError reports it, too
    this.#begin().catch((error) => this.#fail(error))
  }

  /** Resolves when the worker has stopped. Rejects if the cluster does not allow it to work. */
  get ended(): Promise<void> {
    return this.#ended.promise
  }

  /** Takes no more messages. Resolves when all messages that have begun are finished. */
  async stop(): Promise<void> {
    this.#stopping.abort(new Error('the worker stops'))
    this.#endIfIdle()
    await this.ended.catch(() => {})
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #begin(): Promise<void> {
    const span = this.#connection.spanUntilClosed(this.#stopping.signal)
    const { caller } = this.#connection
    if (spansShards(this.#names.topic)) await caller.checkShard(this.#names.topic, span)
    await this.#membership.join(this.#options, span)
    void this.#take()
  }

  /** Asks for messages while more of them can begin. */
  async #take(): Promise<void> {
    const { signal } = this.#stopping
    try {
      while (this.#free > 0 && !this.#isTaking && !signal.aborted) {
        this.#isTaking = true
        const passedMs = stopwatch(this.#connection.ports)
        const wait_sec = this.#quarantine.isTaken() ? WAIT_SECONDS_WITH_SUSPECT : WAIT_SECONDS
        const wanted = { ...this.#wanted(this.#free), wait_sec }
        const answer = await this.#membership.consume(wanted, {
          span: this.#connection.spanUntilClosed(signal),
          waitMs: wait_sec * 1_000,
          payloads: this.#payloads,
        })
        this.#isTaking = false
        this.#start(answer, passedMs)
      }
    } catch (error) {
      this.#fail(error)
    }
  }

  get #free(): number {
    return (this.#options.concurrency ?? 1) - this.#busy
  }

  /** `ending`: the messages that are done in the same step. */
  #wanted(max: number, ending: readonly Message[] = []) {
    const attempt_id = this.#makeId()
    const visibility_timeout_sec = this.#timeoutSeconds
    const skips = this.#quarantine.isTaken(ending) && { skip_suspects: true }
    return { max: Math.min(max, TAKE_MAX), attempt_id, visibility_timeout_sec, ...skips }
  }

  #start({ messages = [], token }: Pick<AckAnswer, 'messages' | 'token'>, passedMs: () => number) {
    this.#busy += messages.length
    this.#checkShard()
    if (token === undefined) return
    const waitedMs = stopwatch(this.#connection.ports)
    const delivery: Delivery = {
      token,
      name: 'this message',
      lost: new AbortController(),
      left: messages.length,
      isStale: () => this.#membership.isStale(waitedMs()),
    }
    const jobs = messages.map((message): Job => ({ message, delivery, results: [] }))
    // A suspect comes in a response of its own.
    const isWanted = !this.#stopping.signal.aborted && this.#quarantine.admit(messages[0]!)
    if (!isWanted) return this.#giveBack(jobs, { mode: 'release' })
    // If the answer took long, a part of the time for these messages is already over. Then begin()
    // first asks for more time.
    void this.#leases.begin(delivery, this.#timeoutSeconds * 1_000, passedMs).then(() => {
      for (const job of jobs) void this.#work(job)
    })
  }

  /** The cluster may have become a shard since the worker began. */
  #checkShard(): void {
    try {
      this.#connection.caller.shardCheck.need(this.#names.topic)
    } catch (error) {
      this.#fail(error)
    }
  }

  async #work(job: Job): Promise<void> {
    const { message, delivery } = job
    // Another message of the same answer may have kept the program busy for too long.
    if (delivery.lost.signal.aborted) {
      this.#forget([job])
      void this.#take()
      return
    }
    try {
      const context = { signal: delivery.lost.signal }
      // Not enumerable, because programs pass the context on as the options of a call.
      Object.defineProperty(context, 'isStale', { value: delivery.isStale })
      const returned = await this.#handler(keyed(message), context)
      const results = this.#results.encode(message, returned)
      this.#done.push({ ...job, results })
      // Messages that end at the same moment share the request.
      queueMicrotask(() => this.#report())
    } catch (error) {
      this.#failed(job, error)
    }
  }

  /** Reports messages that are done, and asks for the next ones in the same request. */
  #report(): void {
    while (this.#done.length > 0 && this.#reports < REPORTS_MAX) {
      const { delivery } = this.#done[0]!
      const jobs = this.#done.filter((job) => job.delivery === delivery)
      this.#done = this.#done.filter((job) => job.delivery !== delivery)
      this.#reports += 1
      void this.#finish(jobs).finally(() => {
        this.#reports -= 1
        this.#report()
      })
    }
  }

  async #finish(jobs: readonly Job[]): Promise<void> {
    const results = jobs.flatMap((job) => job.results)
    try {
      const here = results.length === 0 ? [] : await this.#prepare(results, jobs[0]!.delivery)
      await this.#ack(jobs, here)
    } catch (error) {
      if (jobs.length > 1 && error instanceof SekaliError && !error.retryable) {
        // The request may be too large, or one of the messages may have caused the refusal.
        const middle = Math.ceil(jobs.length / 2)
        await Promise.all([this.#finish(jobs.slice(0, middle)), this.#finish(jobs.slice(middle))])
      } else if (isNotHeld(error)) {
        if (await this.#membership.isRemoved()) this.#tell(removal(), jobs[0]!.message)
        else this.#tellLate(jobs[0]!, error)
        this.#forget(jobs)
      } else {
        const cause = (results.length > 0 && refusalOf(error)) || error
        for (const job of jobs) this.#failed(job, cause)
      }
    }
    void this.#take()
  }

  /** While another shard is down, the messages are kept, so that their work is not repeated. */
  async #prepare(results: readonly Result[], { lost }: Delivery): Promise<readonly Result[]> {
    const span = new Span(this.#connection.ports, Number.POSITIVE_INFINITY, [
      lost.signal,
      this.#stopping.signal,
    ])
    const { here, conflicts } = await persistently(span, () => this.#results.prepare(results))
    for (const result of conflicts) this.#tell(conflictOf(result), result.message)
    return here
  }

  async #ack(jobs: readonly Job[], results: readonly Result[]): Promise<void> {
    const { token, lost } = jobs[0]!.delivery
    const isLate = lost.signal.aborted
    const messages = jobs.map(({ message }) => message)
    const isRunning = !this.#stopping.signal.aborted
    const takes = !this.#isTaking && isRunning
    this.#isTaking ||= takes
    // A request that is waiting skips suspects. So the place of a suspect is filled here.
    const room = takes
      ? this.#free + jobs.length
      : Number(isRunning && messages[0]!.suspect === true)
    const passedMs = stopwatch(this.#connection.ports)
    const report = {
      ...{ ...this.#names, token, positions: positionsOf(jobs) },
      ...(room > 0 && { consume: this.#wanted(room, messages) }),
    }
    const publish = results.map(({ encoded }) => encoded.json).join(',')
    const body =
      publish === '' ? report : `${JSON.stringify(report).slice(0, -1)},"publish":[${publish}]}`
    const reportUntil = (signal: AbortSignal) => {
      const span = this.#connection.spanUntilClosed(signal)
      const payloads = this.#payloads
      return this.#connection.ask('POST /queue/ack', ackAnswerSchema, { body, span, payloads })
    }
    let answer: AckAnswer
    try {
      answer = await reportUntil(lost.signal).catch((error) => {
        if (!lost.signal.aborted) throw error
        // Perhaps only the answer was lost. If another worker has the message, this is refused.
        return reportUntil(this.#stopping.signal)
      })
    } finally {
      if (takes) this.#isTaking = false
    }
    for (const [place, result] of results.entries()) {
      if (answer.results?.[place]?.conflict) this.#tell(conflictOf(result), result.message)
    }
    if (isLate) {
      const done = new Set(answer.acked)
      for (const job of jobs) if (!done.has(job.message.position)) this.#tellLate(job)
    }
    this.#quarantine.release(messages)
    this.#start(answer, passedMs)
    this.#forget(jobs)
  }

  #failed(job: Job, error: unknown): void {
    const how = howBack(error)
    if (how.mode === 'retry' || how.mode === 'dead')
      this.#tell(error instanceof Nack ? error.cause : error, job.message)
    if (job.delivery.lost.signal.aborted && how.mode !== 'dead') {
      // Its time runs out by itself. A nack would clear the suspicion of a message that blocks workers.
      this.#forget([job])
      return void this.#take()
    }
    this.#giveBack([job], how)
  }

  /** Tells the cluster that messages are not done. Otherwise, they come back after a timeout. */
  #giveBack(jobs: readonly Job[], how: HowBack): void {
    const { token } = jobs[0]!.delivery
    const nack = { token, positions: positionsOf(jobs), ...how }
    void this.#membership
      .nack(nack, (error) => this.#tell(error, jobs[0]!.message))
      .catch(() => {})
      .then(() => {
        this.#forget(jobs)
        void this.#take()
      })
  }

  #forget(jobs: readonly Job[]): void {
    this.#busy -= jobs.length
    this.#quarantine.release(jobs.map(({ message }) => message))
    for (const { delivery } of jobs) {
      delivery.left -= 1
      if (delivery.left === 0) this.#leases.end(delivery)
    }
    this.#endIfIdle()
  }

  #endIfIdle(): void {
    if (this.#busy > 0 || !this.#stopping.signal.aborted) return
    this.#leases.close()
    if (this.#failure === null) this.#ended.resolve()
    else this.#ended.reject(this.#failure.error)
  }

  /** Asks for more time. Returns the token if the messages have ended. */
  async #extend(token: number, deadlineMs: number): Promise<readonly number[]> {
    const body = { token, visibility_timeout_sec: this.#timeoutSeconds }
    const span = new Span(this.#connection.ports, deadlineMs)
    try {
      await this.#connection.ask('POST /queue/extend', extendAnswerSchema, { body, span })
      return []
    } catch (error) {
      if (isNotHeld(error)) return [token]
      throw error
    }
  }

  /** Ends the worker after a refusal of the cluster. After stop(), an error is no failure. */
  #fail(error: unknown): void {
    this.#isTaking = false
    if (this.#stopping.signal.aborted || this.#connection.isClosed) return this.#endIfIdle()
    this.#tell(error)
    this.#stopping.abort(error)
    this.#failure = { error }
    this.#endIfIdle()
  }

  /** Another worker may have done this message, too. The results of the first one are stored. */
  #tellLate({ message, delivery }: Job, cause?: unknown): void {
    const { reason = cause } = delivery.lost.signal
    const detail = `done too late, so another worker has got it, too (${(reason as Error).message}). Use a longer timeoutSeconds, or compute in a worker thread`
    this.#tell(new SekaliError('not_held', detail, {}, { cause: reason }), message)
  }

  #tell(error: unknown, message?: Message): void {
    const { onError = warning(this.#names.topic, this.#names.group) } = this.#options
    onError(error, message)
  }
}

/** The public type, which the variant for shards has, too. Programs may also write `typeof Worker`. */
export type WorkerCalls = Pick<Worker, keyof Worker>
export declare const WorkerCalls: typeof Worker

function positionsOf(jobs: readonly Job[]): number[] {
  return jobs.map(({ message }) => message.position)
}

function removal(): SekaliError {
  return new SekaliError('group_not_found', 'not acknowledged, because its group was removed')
}

function isNotHeld(error: unknown): boolean {
  return error instanceof SekaliError && error.code === 'not_held'
}
