// Acknowledges finished messages. Those of one delivery that end together share a request, which also
// stores their results (results.ts) and asks for the next messages.

import type { AckAnswer, AckRequest } from '../../contract/api/queue.ts'
import { SekaliError } from '../../errors.ts'
import { Span } from '../call/span.ts'
import type { Delivery } from './deliveries.ts'
import { isNotHeld, type Membership } from './membership.ts'
import type { Home, WorkerParts } from './parts.ts'
import { conflictOf, type Result, ResultWriter, refusalOf } from './results.ts'
import type { Job } from './work-options.ts'

/** How many acks may be in flight. Messages that end meanwhile share the next one. */
const REPORTS_MAX = 2
/** For the results of a message whose lease is lost, or whose worker stops. */
const LAST_TRY_MS = 12_000

/** Sends a request, with the wish for further messages if there is one. */
export type Ask<Answer> = (wanted: AckRequest['consume']) => Promise<Answer>

interface OfConsumer {
  readonly membership: Membership
  readonly whenStarted: () => Promise<void>
  readonly takeWith: (ending: readonly Job[], ack: Ask<AckAnswer>) => Promise<AckAnswer>
}

interface Finished {
  readonly job: Job
  readonly results: readonly Result[]
  readonly outcome: PromiseWithResolvers<void>
}

export class Acks {
  readonly #parts: WorkerParts
  readonly #consumer: OfConsumer
  readonly #results: ResultWriter
  readonly #unsent = new Map<Delivery, Finished[]>()
  readonly #reports = new Set<Promise<void>>()
  #senders = 0

  constructor({ connection, shards }: Home, parts: WorkerParts, consumer: OfConsumer) {
    this.#parts = parts
    this.#consumer = consumer
    this.#results = new ResultWriter(connection, parts.options.group, shards)
  }

  /** Rejects if the message must go back to the queue. */
  acknowledge(job: Job, delivery: Delivery, returned: unknown): Promise<void> {
    const results = this.#results.encode(job, returned)
    const outcome = Promise.withResolvers<void>()
    const batch = this.#unsent.get(delivery) ?? []
    batch.push({ job, results, outcome })
    this.#unsent.set(delivery, batch)
    if (this.#senders < REPORTS_MAX) void this.#sendAll()
    return outcome.promise
  }

  /** Resolves when the program has been told of each ack that was refused. */
  async whenReported(): Promise<void> {
    await Promise.all(this.#reports)
  }

  async #sendAll(): Promise<void> {
    this.#senders += 1
    for (;;) {
      await this.#consumer.whenStarted()
      const [next] = this.#unsent
      if (next === undefined) break
      this.#unsent.delete(next[0])
      await this.#settle(...next)
    }
    this.#senders -= 1
  }

  async #settle(delivery: Delivery, batch: readonly Finished[]): Promise<void> {
    const jobs = batch.map(({ job }) => job)
    const results = batch.flatMap((finished) => finished.results)
    try {
      await this.#send(
        delivery,
        jobs,
        results.length === 0 ? [] : await this.#prepare(results, delivery),
      )
    } catch (error) {
      if (batch.length > 1 && error instanceof SekaliError && !error.retryable) {
        // The request may be too large, or one of the messages may have caused the refusal.
        const middle = Math.ceil(batch.length / 2)
        const halves = [batch.slice(0, middle), batch.slice(middle)]
        await Promise.all(halves.map((half) => this.#settle(delivery, half)))
      } else if (isNotHeld(error)) {
        this.#reportRefusal(jobs[0]!, delivery, error)
      } else {
        const cause = (results.length > 0 && refusalOf(error)) || error
        for (const { outcome } of batch) outcome.reject(cause)
      }
    }
    for (const { outcome } of batch) outcome.resolve()
  }

  /** Finding the cause takes a request, for which neither other acks nor the job's slot wait. */
  #reportRefusal(job: Job, delivery: Delivery, refusal: unknown): void {
    const report = this.#consumer.membership.isRemoved().then((isRemoved) => {
      this.#parts.reporter.error(isRemoved ? removal() : lateness(delivery, refusal), job)
      this.#reports.delete(report)
    })
    this.#reports.add(report)
  }

  /** While another shard is down, the messages are kept, so that their work is not repeated. */
  async #prepare(results: readonly Result[], { lost }: Delivery): Promise<readonly Result[]> {
    const { ports, reporter, stopping, abandoned } = this.#parts
    const prepare = (span: Span) => this.#results.prepare(results, reporter.watched(span))
    const { here, conflicts } = await prepare(
      new Span(ports, undefined, [lost.signal, stopping]),
    ).catch((error) => {
      if (!lost.signal.aborted && !stopping.aborted) throw error
      return prepare(new Span(ports, LAST_TRY_MS, [abandoned]))
    })
    for (const result of conflicts) reporter.error(conflictOf(result), result.message)
    return here
  }

  async #send(delivery: Delivery, jobs: readonly Job[], results: readonly Result[]): Promise<void> {
    const { membership, takeWith } = this.#consumer
    const { reporter } = this.#parts
    const { token, lost } = delivery
    const isLate = lost.signal.aborted
    const positions = jobs.map(({ position }) => position)
    const events = results.map(({ encoded }) => encoded.json)
    const answer = await takeWith(jobs, (consume) =>
      membership.ack({ token, positions, consume }, events, delivery),
    )
    for (const [place, result] of results.entries())
      if (answer.results?.[place]?.conflict) reporter.error(conflictOf(result), result.message)
    if (!isLate) return
    const acked = new Set(answer.acked)
    for (const job of jobs) if (!acked.has(job.position)) reporter.error(lateness(delivery), job)
  }
}

/** Another worker may have done this message, too. The results of the first one are stored. */
function lateness({ lost }: Delivery, refusal?: unknown): SekaliError {
  const { reason: cause = refusal } = lost.signal
  const detail = `done too late: the lease had expired, and another worker has got the job as well (${(cause as Error).message}). A lease cannot be renewed while handlers block the event loop, so use a lower concurrency or a longer timeoutSeconds, or compute in a worker thread`
  return new SekaliError('not_held', detail, {}, { cause })
}

function removal(): SekaliError {
  return new SekaliError('group_not_found', 'not acknowledged, because its group was removed')
}
