// The requests of a consumer to its group.
//
// A worker creates its group only when it starts. A group that it created again later would have the
// default settings, and deliver all history once more.

import {
  type AckAnswer,
  type AckRequest,
  ackAnswerSchema,
  type ConsumeAnswer,
  type ConsumeRequest,
  consumeAnswerSchema,
  extendAnswerSchema,
  type Group,
  nackAnswerSchema,
} from '../../contract/api/queue.ts'
import { SekaliError } from '../../errors.ts'
import type { Connection } from '../call/connection.ts'
import { Span } from '../call/span.ts'
import type { Held, Renewal } from '../locks/leases.ts'
import type { HowBack } from './failures.ts'
import type { Home, WorkerParts } from './parts.ts'
import { type GroupNames, readGroup, setUpGroup } from './set-up.ts'
import type { Job } from './work-options.ts'

/** For so long, a delivery or a read of the group counts as current. */
const FRESH_MS = 1_000
const LOOK_MS_MAX = 3_000
/** A stop waits so long to learn whether its last poll has taken messages. */
const LAST_POLL_MS = 1_000

type Wanted = Omit<ConsumeRequest, keyof GroupNames> & { readonly wait_sec: number }

export class Membership {
  readonly #connection: Connection
  readonly #parts: WorkerParts
  readonly #names: GroupNames
  #seen: { readonly atMs: number; readonly group: Promise<Group | 'removed' | 'unknown'> } | null =
    null

  constructor({ connection, topic }: Home, parts: WorkerParts) {
    this.#connection = connection
    this.#parts = parts
    this.#names = { topic, group: parts.options.group }
  }

  join(): Promise<void> {
    const { options, stopping } = this.#parts
    return this.#until(stopping, async (span) => {
      await this.#connection.caller.checkShard(this.#names.topic, span)
      await setUpGroup(this.#connection, this.#names, options, span)
    })
  }

  async poll(wanted: Wanted): Promise<ConsumeAnswer> {
    const { stopping, reporter } = this.#parts
    // A poll that does not wait must not sit out the Retry-After of a full group with its slots.
    const final = wanted.wait_sec === 0 ? 'limit_reached' : undefined
    try {
      return await this.#until(stopping, (span) => this.#consume(wanted, span, final))
    } catch (error) {
      if (error instanceof SekaliError && error.code === final) return { messages: [] }
      if (!stopping.aborted) throw error
      // The stop may have cut off a response with messages, whose timeout would count as a failure.
      // The same attempt gets them again, so that they can be released.
      const span = reporter.watched(this.#connection.span({ deadlineMs: LAST_POLL_MS }))
      return this.#consume({ ...wanted, max: 1, wait_sec: 0 }, span)
    }
  }

  get tenure(): AbortSignal {
    return this.#connection.tenure
  }

  /** Resolves when a message may be available. */
  awaitMessages(wait_sec: number, skip_suspects: boolean): Promise<unknown> {
    return this.#until(this.#parts.stopping, (span) =>
      this.#consume({ max: 0, wait_sec, skip_suspects }, span),
    )
  }

  /** `events`: the results, each as JSON. */
  async ack(
    ack: Omit<AckRequest, keyof GroupNames>,
    events: readonly string[],
    { lost, tenure }: Held,
  ): Promise<AckAnswer> {
    const { payloads, stopping } = this.#parts
    const head = JSON.stringify({ ...this.#names, ...ack })
    const body = events.length === 0 ? head : `${head.slice(0, -1)},"publish":[${events}]}`
    const send = (span: Span): Promise<AckAnswer> =>
      this.#connection.ask('POST /queue/ack', ackAnswerSchema, {
        body,
        span: span.child(tenure),
        payloads,
      })
    return this.#until(lost.signal, send).catch((error) => {
      if (!lost.signal.aborted) throw error
      // Perhaps only the response was lost. If another worker has the message, this is refused.
      return this.#until(stopping, send)
    })
  }

  /** Never rejects: without a nack, the message comes back when its lease expires. */
  async nack(delivery: Held, job: Job, how: HowBack): Promise<void> {
    const { reporter, abandoned } = this.#parts
    const body = { ...this.#names, token: delivery.token, positions: [job.position], ...how }
    const span = reporter.watched(this.#connection.span({ signal: abandoned }, delivery.tenure))
    await this.#connection.ask('POST /queue/nack', nackAnswerSchema, { body, span }).catch(() => {})
  }

  /** False if the lease has ended. */
  async extend({ tokens: [token], deadlineMs, urgentMs, tenure }: Renewal): Promise<boolean> {
    const { options, ports, reporter, abandoned } = this.#parts
    const body = { token, visibility_timeout_sec: options.timeoutSeconds }
    const span = reporter.watched(new Span(ports, deadlineMs, [abandoned, tenure]))
    try {
      await this.#connection.ask('POST /queue/extend', extendAnswerSchema, { body, span, urgentMs })
      return true
    } catch (error) {
      if (isNotHeld(error)) return false
      throw error
    }
  }

  async isRemoved(): Promise<boolean> {
    return (await this.#look()) === 'removed'
  }

  /**
   * True if a message that has waited in this process must not begin: its group is paused or removed,
   * or its delivery has left the window of the rate, which has admitted others in its place.
   */
  async isStale(arrivedMs: number): Promise<boolean> {
    const waitedMs = this.#parts.ports.monotonicMs() - arrivedMs
    if (waitedMs <= FRESH_MS) return false
    const group = await this.#look()
    if (typeof group === 'string') return group === 'removed'
    return group.paused || waitedMs > 1_000 * (group.rate?.seconds ?? Number.POSITIVE_INFINITY)
  }

  /** Waits out any outage. */
  async #until<Result>(
    signal: AbortSignal,
    call: (span: Span) => Promise<Result>,
  ): Promise<Result> {
    const { reporter, fail } = this.#parts
    const result = await call(reporter.watched(this.#connection.spanUntilClosed(signal)))
    try {
      this.#connection.caller.shardCheck.need(this.#names.topic)
    } catch (error) {
      fail(error) // The cluster has become a shard. The messages of this response are released.
    }
    return result
  }

  #consume(wanted: Wanted, span: Span, final?: 'limit_reached'): Promise<ConsumeAnswer> {
    const body = (ms: number) => ({
      ...this.#names,
      ...wanted,
      wait_sec: ms / 1_000,
      create_group: false,
    })
    const { payloads } = this.#parts
    const options = { body, span, final, waitMs: 1_000 * wanted.wait_sec, payloads }
    return this.#connection.ask('POST /queue/consume', consumeAnswerSchema, options)
  }

  #look(): Promise<Group | 'removed' | 'unknown'> {
    const atMs = this.#connection.ports.monotonicMs()
    if (this.#seen !== null && atMs - this.#seen.atMs < FRESH_MS) return this.#seen.group
    const span = this.#parts.reporter.watched(this.#connection.span({ deadlineMs: LOOK_MS_MAX }))
    const group = readGroup(this.#connection, this.#names, span).catch((error) =>
      error?.code === 'group_not_found' ? 'removed' : 'unknown',
    )
    this.#seen = { atMs, group }
    return group
  }
}

export function isNotHeld(error: unknown): boolean {
  return error instanceof SekaliError && error.code === 'not_held'
}
