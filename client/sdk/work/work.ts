// The loop of a worker for one consumer group in one shard: take messages, run the handler for each,
// and acknowledge it or give it back.
//
// It holds at most `concurrency` messages. Each counts from `#take` until the end of `#work`.

import { type AckAnswer, type Message, TAKE_MAX } from '../../contract/api/queue.ts'
import { Deferred } from '../base/deferred.ts'
import { Quarantine } from '../base/quarantine.ts'
import { stopwatch } from '../locks/leases.ts'
import { Acks, type Ask } from './acks.ts'
import { Deliveries, type Delivery } from './deliveries.ts'
import { howBack, Nack } from './failures.ts'
import { Membership } from './membership.ts'
import type { Home, WorkerParts } from './parts.ts'
import { Runner } from './runner.ts'
import { type Job, jobOf } from './work-options.ts'

/** Of a long poll. A node that hangs is noticed only after it. */
const WAIT_SECONDS = 5
/** The same while it skips suspects: soon it may take one again. */
const WAIT_SECONDS_WITH_SUSPECT = 1

export class Consumer {
  readonly #parts: WorkerParts
  readonly #membership: Membership
  readonly #deliveries: Deliveries
  readonly #runner: Runner
  readonly #acks: Acks
  readonly #quarantine: Quarantine
  #held = 0
  /** Requests in flight that can bring messages. */
  #takes = 0
  #changed: Deferred<void> | null = null

  constructor(home: Home, parts: WorkerParts) {
    this.#parts = parts
    this.#quarantine = parts.ports.quarantine ?? new Quarantine()
    this.#membership = new Membership(home, parts)
    this.#deliveries = new Deliveries(this.#membership, parts)
    this.#runner = new Runner(this.#membership, this.#deliveries, parts)
    this.#acks = new Acks(home, parts, {
      membership: this.#membership,
      whenStarted: () => this.#runner.whenStarted(),
      takeWith: (ending, ack) => this.#take(this.#roomAfter(ending), ack, ending),
    })
  }

  /** Resolves when the worker stops, and this consumer holds no message any more. */
  async run(): Promise<void> {
    const { stopping, fail } = this.#parts
    try {
      await this.#membership.join()
      while (!stopping.aborted) {
        if (this.#free > 0 && this.#takes === 0) await this.#take(this.#free, this.#poll)
        else await this.#nextChange()
      }
    } catch (error) {
      fail(error)
    }
    while (this.#held > 0) await this.#nextChange()
  }

  readonly #poll: Ask<Taken> = (wanted) => {
    const wait_sec = this.#quarantine.isTaken() ? WAIT_SECONDS_WITH_SUSPECT : WAIT_SECONDS
    return this.#membership.poll({ ...wanted, wait_sec })
  }

  /** Asks for up to `room` messages, in a poll or in the ack of those that are `ending`. */
  async #take<Answer extends Taken>(
    room: number,
    ask: Ask<Answer>,
    ending: readonly Message[] = [],
  ): Promise<Answer> {
    if (room <= 0) return ask(undefined)
    const { ports, makeId, options } = this.#parts
    const ageMs = stopwatch(ports)
    this.#takes += 1
    try {
      const answer = await ask({
        max: Math.min(room, TAKE_MAX),
        attempt_id: makeId(),
        visibility_timeout_sec: options.timeoutSeconds,
        ...(this.#quarantine.isTaken(ending) && { skip_suspects: true }),
      })
      this.#quarantine.release(ending)
      const { token, messages = [] } = answer
      if (token === undefined) return answer
      const delivery = this.#deliveries.begin(token, messages.length, ageMs)
      for (const message of messages) void this.#work(jobOf(message, options.group), delivery)
      return answer
    } finally {
      this.#takes -= 1
      this.#noteChange()
    }
  }

  async #work(job: Job, delivery: Delivery): Promise<void> {
    this.#held += 1
    try {
      if (!this.#quarantine.admit(job)) throw new Nack({ mode: 'release' })
      const returned = await this.#runner.run(job, delivery)
      await this.#acks.acknowledge(job, delivery, returned)
    } catch (error) {
      await this.#giveBack(job, delivery, error)
    } finally {
      this.#quarantine.release([job])
      this.#deliveries.finishOne(delivery)
      this.#held -= 1
      this.#noteChange()
    }
  }

  async #giveBack(job: Job, { token, lost }: Delivery, thrown: unknown): Promise<void> {
    const { how, cause } = howBack(thrown)
    if (how.mode === 'retry' || how.mode === 'dead') this.#parts.reporter.error(cause, job)
    // Its lease expires by itself. A nack would clear the suspicion of a message that blocks workers.
    if (lost.signal.aborted && how.mode !== 'dead') return
    await this.#membership.nack(token, job, how)
  }

  get #free(): number {
    return this.#parts.options.concurrency - this.#held
  }

  #roomAfter(ending: readonly Message[]): number {
    if (this.#parts.stopping.aborted) return 0
    if (this.#takes === 0) return this.#free + ending.length
    // The poll in flight skips suspects, so only this ack can bring the next one.
    return ending[0]!.suspect ? 1 : 0
  }

  #nextChange(): Promise<void> {
    this.#changed = new Deferred()
    return this.#changed.promise
  }

  #noteChange(): void {
    this.#changed?.resolve()
    this.#changed = null
  }
}

type Taken = Pick<AckAnswer, 'messages' | 'token'>
