// The share of the node that long searches get: one step at a time, and a duty cycle while the cluster
// writes. However many searches run, they add one step to a turn of the event loop.
//
// Half of the lane's time goes to the reader that has used the least, so a cheap one does not wait for a
// round of expensive ones. The other half goes to the one that has waited longest, so none starves.

import { setTimeout } from 'node:timers/promises'
import { termsOf } from '../../../../client/contract/query/query.mjs'
import { type Duty, type Load, pauseAfter } from '../../../background/pace.ts'
import { nextTurn } from '../../../front/admission/turns.ts'
import type { Filters } from '../../../machine/search/filters.ts'

const SEARCH: Duty = { cycle: 0.5, pauseMsMax: 100 }
const GATHER_MS = 20
/** A crowd of new readers must not pass one that has proved cheap. */
const NEW_READER_MS = 20
/** On small events all filters are cheap. Their terms tell which will be so on a large one. */
const TERM_MS = 1

/** What one page or stream costs the lane. */
export interface LaneAccount {
  usedMs: number
  readonly termsMs: number
}

export function laneAccount({ contains = [], where = [], query }: Filters = {}): LaneAccount {
  let terms = contains.length + where.length
  for (const term of query ? termsOf(query) : []) {
    terms += term.type === 'printed' ? term.parts.length : 1
  }
  return { usedMs: NEW_READER_MS, termsMs: terms * TERM_MS }
}

interface Waiting {
  readonly account: LaneAccount
  /** Never rejects. */
  readonly step: () => Promise<void>
}

export class SearchLane {
  /** The time that all steps have taken. */
  ms = 0
  readonly #load: Pick<Load, 'isBusy'>
  readonly #monotonicMs: () => number
  readonly #sleep: (ms: number) => Promise<void>
  /** In the order of arrival. */
  readonly #waiting: Waiting[] = []
  #isRunning = false

  constructor(
    load: Pick<Load, 'isBusy'>,
    monotonicMs: () => number,
    sleep: (ms: number) => Promise<void> = setTimeout,
  ) {
    this.#load = load
    this.#monotonicMs = monotonicMs
    this.#sleep = sleep
  }

  run<T>(step: () => Promise<T>, account: LaneAccount): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({
        account,
        step: () => Promise.resolve().then(step).then(resolve, reject),
      })
      if (!this.#isRunning) void this.#runAll()
    })
  }

  /**
   * For a reader that has seen everything: new events gather, and one step takes them all.
   * Its past fades, so that a stream does not count as expensive only because it is old.
   */
  async later<T>(step: () => Promise<T>, account: LaneAccount): Promise<T> {
    await this.#sleep(GATHER_MS)
    account.usedMs /= 2
    return this.run(step, account)
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true
    for (let owedToCheapestMs = 0; this.#waiting.length > 0;) {
      const isForCheapest = owedToCheapestMs > 0
      const { account, step } = this.#waiting.splice(isForCheapest ? this.#cheapest() : 0, 1)[0]!
      const startMs = this.#monotonicMs()
      await step()
      const workMs = this.#monotonicMs() - startMs
      this.ms += workMs
      account.usedMs += workMs
      owedToCheapestMs += isForCheapest ? -workMs : workMs
      const pauseMs = this.#load.isBusy ? pauseAfter(workMs, SEARCH) : 0
      await (pauseMs >= 1 ? this.#sleep(pauseMs) : nextTurn())
    }
    this.#isRunning = false
  }

  /** No heap, because a stream asks for its next step before its last one is charged. */
  #cheapest(): number {
    let [cheapest, leastMs] = [0, Number.POSITIVE_INFINITY]
    for (let place = 0; place < this.#waiting.length; place++) {
      const { usedMs, termsMs } = this.#waiting[place]!.account
      if (usedMs + termsMs >= leastMs) continue
      cheapest = place
      leastMs = usedMs + termsMs
    }
    return cheapest
  }
}
