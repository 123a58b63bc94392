// The loop of a worker for one consumer group in one shard: take messages, run the handler for each,
// and acknowledge it or give it back.
//
// It holds at most `concurrency` messages. Each counts from `#take` until the end of `#work`.

import { type AckAnswer, type Message, TAKE_MAX } from '../../contract/api/queue.ts'
import { Quarantine } from '../base/quarantine.ts'
import { stopwatch } from '../locks/leases.ts'
import { Acks, type Ask } from './acks.ts'
import { Deliveries, type Delivery } from './deliveries.ts'
import { howBack, Nack } from './failures.ts'
import { Membership } from './membership.ts'
import type { Home, WorkerParts } from './parts.ts'
import type { Runner } from './runner.ts'
import type { Claim } from './slots.ts'
import { type Job, jobOf } from './work-options.ts'

/** Of a long poll. A node that hangs is noticed only after it. */
const WAIT_SECONDS = 2
/** The same while it skips suspects: soon it may take one again. */
const WAIT_SECONDS_WITH_SUSPECT = 1

export class Consumer {
  readonly #parts: WorkerParts
  readonly #membership: Membership
  readonly #deliveries: Deliveries
  readonly #runner: Runner
  readonly #acks: Acks
  readonly #quarantine: Quarantine
  /** False if other consumers share the worker's slots. */
  readonly #isAlone: boolean
  #mayHaveMore = true
  #held = 0
  /** Requests in flight that can bring messages. */
  #takes = 0
  #changed: PromiseWithResolvers<void> | null = null

  constructor(home: Home, parts: WorkerParts, runner: Runner, isAlone: boolean) {
    this.#isAlone = isAlone
    this.#parts = parts
    this.#quarantine = parts.ports.quarantine ?? new Quarantine()
    this.#membership = new Membership(home, parts)
    this.#deliveries = new Deliveries(this.#membership, parts)
    this.#runner = runner
    runner.deliveries.push(this.#deliveries)
    this.#acks = new Acks(home, parts, {
      membership: this.#membership,
      whenStarted: () => this.#runner.whenStarted(),
      takeWith: (ending, ack) => this.#take(this.#claim(this.#roomAfter(ending)), ack, ending),
    })
  }

  /** Resolves when the worker stops, and this consumer holds no message any more. */
  async run(): Promise<void> {
    const { stopping, fail } = this.#parts
    try {
      await this.#membership.join()
      while (!stopping.aborted) {
        if (this.#free <= 0 || this.#takes > 0) await this.#nextChange()
        else
          await this.#take(this.#isAlone ? this.#claim(this.#free) : await this.#turn(), this.#poll)
      }
    } catch (error) {
      fail(error)
    }
    while (this.#held > 0) await this.#nextChange()
    await this.#acks.whenReported()
  }

  readonly #poll: Ask<Taken> = async (wanted) => {
    if (wanted === undefined || this.#parts.stopping.aborted) return {}
    return this.#membership.poll({ ...wanted, wait_sec: this.#isAlone ? this.#waitSeconds : 0 })
  }

  #claim(count: number): Claim {
    return this.#isAlone ? { count, end() {} } : this.#parts.slots.claimFree(count)
  }

  /** A long poll would keep its slots from the other consumers, so this waits for messages without any. */
  async #turn(): Promise<Claim> {
    if (!this.#mayHaveMore)
      await this.#membership.awaitMessages(this.#waitSeconds, this.#quarantine.isTaken())
    return this.#parts.slots.claimInTurn(() => this.#free)
  }

  /** Asks for a message for each claimed slot, in a poll or in the ack of those that are `ending`. */
  async #take<Answer extends Taken>(
    claim: Claim,
    ask: Ask<Answer>,
    ending: readonly Message[] = [],
  ): Promise<Answer> {
    if (claim.count <= 0) return ask(undefined).finally(claim.end)
    const { ports, makeId, options } = this.#parts
    const ageMs = stopwatch(ports)
    this.#takes += 1
    try {
      const answer = await ask({
        max: Math.min(claim.count, TAKE_MAX),
        attempt_id: makeId(),
        visibility_timeout_sec: options.timeoutSeconds,
        ...(this.#quarantine.isTaken(ending) && { skip_suspects: true }),
      })
      this.#quarantine.release(ending)
      const { token, messages = [] } = answer
      this.#mayHaveMore = messages.length === claim.count
      if (token === undefined) return answer
      const delivery = this.#deliveries.begin(token, messages.length, ageMs)
      for (const message of messages) void this.#work(jobOf(message, options.group), delivery)
      return answer
    } finally {
      claim.end()
      this.#takes -= 1
      this.#noteChange()
    }
  }

  async #work(job: Job, delivery: Delivery): Promise<void> {
    this.#held += 1
    try {
      if (!this.#quarantine.admit(job)) throw new Nack({ mode: 'release' })
      const isStale = () => this.#membership.isStale(delivery.arrivedMs)
      const returned = await this.#runner.run(job, delivery, isStale)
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

  async #giveBack(job: Job, delivery: Delivery, thrown: unknown): Promise<void> {
    const { how, cause } = howBack(thrown)
    if (how.mode === 'retry' || how.mode === 'dead') this.#parts.reporter.error(cause, job)
    // Its lease expires by itself. A nack would clear the suspicion of a message that blocks workers.
    if (delivery.lost.signal.aborted && how.mode !== 'dead') return
    await this.#membership.nack(delivery, job, how)
  }

  get #waitSeconds(): number {
    return this.#quarantine.isTaken() ? WAIT_SECONDS_WITH_SUSPECT : WAIT_SECONDS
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
    this.#changed = Promise.withResolvers()
    return this.#changed.promise
  }

  #noteChange(): void {
    this.#changed?.resolve()
    this.#changed = null
  }
}

type Taken = Pick<AckAnswer, 'messages' | 'token'>
