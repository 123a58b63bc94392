// Lets the workers of one group wait at this node until the queue has messages for them.

import { SekaliError } from '../../../../client/errors.ts'
import type { Guard } from '../../../front/http/env.ts'
import type { AddressedOp } from '../../../machine/records/contract.ts'
import type { Group } from '../replicated/group.ts'
import {
  NOTHING_TAKEN,
  QUEUE,
  type RateTime,
  type Stock,
  type Take,
  type Taken,
} from '../replicated/ops.ts'
import type { QueueMachine } from '../replicated/queue-machine.ts'
import { allowanceOf, growsAtMs } from '../replicated/rate.ts'
import type { Finder } from './finder.ts'
import { fullError } from './full.ts'
import { readAheadBytesOf } from './read-ahead.ts'

const SPARE_MESSAGES = 100
const REFILL_EXTRA = SPARE_MESSAGES / 5
/** In one op of a group that reads ahead. */
const LOADED_AT_ONCE_MAX = 2_000
const EVENTS_WITHOUT_MATCH_MAX = 100_000
/** Longer than any sleep between two ticks. */
const TIMER_MS_MAX = 500

export type Wanted = Omit<Take, 'type' | 'group'>

export interface WaitingWorkersOptions {
  readonly number: number
  readonly finder: Finder
  readonly machine: QueueMachine
  readonly request: (ops: readonly AddressedOp[]) => Promise<readonly unknown[]>
  readonly catchUp: () => Promise<void>
  readonly monotonicMs: () => number
  readonly rateTimeOf: (group: Group) => Required<RateTime>
  /** A timer. Without one, a rate would lose the time until the node's next tick in each window. */
  readonly after?: ((ms: number, run: () => void) => unknown) | undefined
  readonly onFault: (error: unknown) => void
}

interface Worker {
  readonly wanted: Wanted
  readonly guard: Guard
  readonly untilMs: number
  /**
   * When the waiting time is over, the node first gets the newest events (`node catches up`). If
   * there is still no message, the worker gets an empty answer (`ends`).
   */
  state: 'waits' | 'node catches up' | 'ends'
  readonly end: (taken: Taken) => void
  readonly fail: (error: unknown) => void
}

export class WaitingWorkers {
  readonly #options: WaitingWorkersOptions
  readonly #waiting: Worker[] = []
  #messagesInFlight = 0
  #hasTimer = false

  constructor(options: WaitingWorkersOptions) {
    this.#options = options
  }

  get count(): number {
    return this.#waiting.length
  }

  get #group(): Group | undefined {
    return this.#options.machine.groupAt(this.#options.number)
  }

  noteNewEvents(firstRunAtMs?: number): void {
    this.#options.finder.noteNewEvents(firstRunAtMs)
  }

  wait(wanted: Wanted, guard: Guard, untilMs: number, gone: Promise<unknown>): Promise<Taken> {
    return new Promise((end, fail) => {
      const worker: Worker = { wanted, guard, untilMs, state: 'waits', end, fail }
      this.#waiting.push(worker)
      void gone.then(() => {
        if (this.#leave(worker)) end(NOTHING_TAKEN)
      })
      this.moved()
    })
  }

  async take(
    wanted: Wanted,
    send: (ops: readonly AddressedOp[]) => Promise<readonly unknown[]>,
  ): Promise<Taken> {
    const ops = this.#opsFor(wanted)
    const asked = ops.length === 0 ? 0 : wanted.max
    this.#messagesInFlight += asked
    const group = this.#group
    if (group && this.#shouldRead(group)) void this.read(group)
    let taken = NOTHING_TAKEN
    try {
      const answers = await send(ops)
      if (ops.length > 0) taken = answers.at(-1) as Taken
      return taken
    } finally {
      this.#messagesInFlight -= asked
      if (this.#messagesInFlight === 0 || taken.token === 0) this.#options.finder.proposeAgain()
      this.#serve()
    }
  }

  moved(): void {
    const nowMs = this.#options.monotonicMs()
    for (const worker of this.#waiting) {
      if (worker.state === 'waits' && worker.untilMs <= nowMs) void this.#endWait(worker)
    }
    this.#serve()
  }

  close(error: SekaliError): void {
    for (const worker of this.#waiting.splice(0)) worker.fail(error)
  }

  #leave(worker: Worker): boolean {
    const place = this.#waiting.indexOf(worker)
    if (place !== -1) this.#waiting.splice(place, 1)
    return place !== -1
  }

  /** A worker that acks and takes in one request never waits while there are retries, so nothing else would look for new events. */
  #shouldRead(group: Group): boolean {
    const { finder, machine } = this.#options
    if (group.readsAhead) return finder.mayFind && !finder.isReading && !machine.isFull(group)
    if (finder.shouldReadAhead(group)) return true
    const hasOnlyRetries =
      group.counts.back > 0 && !group.ready.hasWaiting && finder.countAfter(group) === 0
    return hasOnlyRetries && finder.mayFind && !finder.isReading
  }

  #opsFor(wanted: Wanted): AddressedOp[] {
    const group = this.#group
    if (group === undefined || wanted.max === 0) return []
    if (this.#supplyOf(group, wanted) <= 0 || !this.#mayTake(group)) return []
    const { number } = this.#options
    const stock = this.stockOf(group, wanted.max)
    const take: Take = {
      type: 'take',
      group: number,
      ...wanted,
      ...(group.record.rate && this.#options.rateTimeOf(group)),
    }
    return stock === null
      ? [[QUEUE, take]]
      : [
          [QUEUE, stock],
          [QUEUE, take],
        ]
  }

  /** The events that the group should load before a take of `max`. */
  stockOf(group: Group, max = 0): Stock | null {
    const { number, finder, machine } = this.#options
    // Without retries, or enough of them would keep new events out for ever.
    const ready = group.ready.count - group.counts.back
    const missing = this.#messagesInFlight + max + SPARE_MESSAGES - ready
    if (!group.readsAhead)
      return missing > 0 ? finder.stock(number, group, missing, REFILL_EXTRA) : null
    const aheadBytes = readAheadBytesOf(group, machine.groups, machine.roomBytesOf(group))
    const needed = missing > 0 ? Math.min(missing + REFILL_EXTRA, machine.roomForNew(group)) : 0
    const wanted = Math.max(needed, machine.roomForNew(group, aheadBytes))
    return wanted > 0 ? finder.stock(number, group, Math.min(wanted, LOADED_AT_ONCE_MAX), 0) : null
  }

  #supplyOf(group: Group, { skipsSuspects }: Pick<Wanted, 'skipsSuspects'>): number {
    const { finder, machine } = this.#options
    const found = machine.isFull(group) ? 0 : finder.countAfter(group)
    const skipped = skipsSuspects ? group.ready.suspectCount : 0
    return machine.readyCountOf(group) - skipped + found - this.#messagesInFlight
  }

  /** False while a pause or the rate would refuse a take, so that waiting writes nothing to the log. */
  #mayTake(group: Group): boolean {
    const { record } = group
    if (!record.rate || record.paused) return !record.paused
    const { rateTimeOf, after } = this.#options
    const time = rateTimeOf(group)
    if (allowanceOf(record, time) > this.#messagesInFlight) return true
    const waitMs = (growsAtMs(record, time) ?? Number.POSITIVE_INFINITY) - time.nowMs
    if (after !== undefined && !this.#hasTimer && waitMs <= TIMER_MS_MAX) {
      this.#hasTimer = true
      after(waitMs, () => {
        this.#hasTimer = false
        this.#serve()
      })
    }
    return false
  }

  #serve(): void {
    const group = this.#group
    if (group === undefined) {
      this.close(new SekaliError('group_not_found', 'the group was removed'))
      return
    }
    this.#options.finder.followOrder(group.record)
    while (this.#waiting.length > 0 && this.#supplyOf(group, {}) > 0 && this.#mayTake(group)) {
      const worker = this.#waiting.find(({ wanted }) => this.#supplyOf(group, wanted) > 0)
      if (worker === undefined) break
      this.#leave(worker)
      if (worker.wanted.max === 0) {
        worker.end(NOTHING_TAKEN)
        continue
      }
      const send = (ops: readonly AddressedOp[]) => this.#options.request([...worker.guard, ...ops])
      this.take(worker.wanted, send).then((taken) => {
        if (taken.token !== 0) return worker.end(taken)
        // Other nodes have already given these messages to their workers. Wait for new ones.
        this.#waiting.unshift(worker)
        this.#serve()
      }, worker.fail)
    }
    this.#searchOrEndWaits(group)
  }

  #searchOrEndWaits(group: Group): void {
    const { finder, machine } = this.#options
    if (finder.isReading || (this.#waiting.length === 0 && this.#messagesInFlight === 0)) return
    const wanted = this.#waiting.reduce((sum, { wanted }) => sum + wanted.max, SPARE_MESSAGES)
    if (
      !group.record.paused &&
      finder.mayFind &&
      !machine.isFull(group) &&
      (group.readsAhead || this.#supplyOf(group, {}) - group.counts.back < wanted)
    ) {
      void this.read(group)
      return
    }
    if (this.#messagesInFlight > 0) return
    for (const worker of this.#waiting.filter(({ state }) => state === 'ends')) {
      this.#leave(worker)
      if (machine.isFull(group) && this.#mayTake(group)) worker.fail(fullError(group, machine))
      else worker.end(NOTHING_TAKEN)
    }
  }

  read(group: Group): Promise<void> {
    return this.#options.finder.read(group).then(
      () => this.#found(group),
      (error) => {
        if (error instanceof SekaliError) this.close(error)
        else this.#options.onFault(error)
      },
    )
  }

  #found(group: Group): void {
    const { finder, number, request, onFault } = this.#options
    if (finder.countCheckedWithoutMatch(group) >= EVENTS_WITHOUT_MATCH_MAX) {
      const stock = finder.stock(number, group, 0, 0)!
      request([[QUEUE, stock]]).catch((error) => {
        if (!(error instanceof SekaliError)) onFault(error)
      })
    }
    this.#serve()
  }

  async #endWait(worker: Worker): Promise<void> {
    worker.state = 'node catches up'
    try {
      await this.#options.catchUp()
    } catch (error) {
      if (this.#leave(worker)) worker.fail(error)
    }
    worker.state = 'ends'
    // A snapshot may have brought new events, so search again.
    this.noteNewEvents()
    this.#serve()
  }
}
